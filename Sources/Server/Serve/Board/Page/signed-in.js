// The page to which oauth2-proxy returns after a sign-in. The proxy adds the provider's token to its request, which
// the server exchanges for a session. The session then goes to the tab that opened this one.
import { byID, setText } from "./elements.js";
import { reason } from "./servers.js";

const ANSWER_MAX_MS = 8000;

async function startSession() {
  try {
    const answer = await fetch("session", { method: "POST", redirect: "error", signal: AbortSignal.timeout(ANSWER_MAX_MS) });
    return answer.ok ? { session: await answer.json() } : { problem: await reason(answer) };
  } catch {
    return { problem: "the server does not answer" };
  }
}

const outcome = await startSession();
// Delete the proxy's cookie, so that the next person at this desk cannot get a session from it.
await fetch("/oauth2/sign_out", { redirect: "manual", signal: AbortSignal.timeout(ANSWER_MAX_MS) }).catch(() => {});

// A channel works even if the provider's pages have cut the link to `window.opener`.
const channel = new BroadcastChannel(`sign-in ${new URLSearchParams(location.search).get("tab")}`);
channel.onmessage = () => close();
channel.postMessage(outcome);
setText(byID("sign-in"), "Close this tab, and go back to the board. If it still asks you to sign in, do so there.");
