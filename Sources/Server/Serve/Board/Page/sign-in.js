// The sign-in form of the board and of the cluster page. It takes a pasted token, or gets a session through
// oauth2-proxy.
import { button, byID, element, setText } from "./elements.js";
import { account, canReload, signInProxies, survey, useCredential } from "./servers.js";

const EXPIRY_WARNING_MINUTES = 30;

// The name under which the sign-in tab sends its session to this tab, and to no other.
const tab = crypto.getRandomValues(new Uint32Array(4)).join("-");
const channel = new BroadcastChannel(`sign-in ${tab}`);
// Signing out also ends the person's other tabs, which the next person at the desk could otherwise use.
const signOuts = new BroadcastChannel("sign-out");

const page = { now: Date.now };
const isSamePerson = (one, other) => Boolean(one && other) && one.issuer === other.issuer && one.subject === other.subject;

// The person who is signed in, or was until their session expired or was refused.
const lastPerson = () => account() ?? JSON.parse(sessionStorage.getItem("refused session"));

// Signs in through a second tab. This one stays open, and keeps its claims and any half-typed call.
function openProvider() {
  open(`/oauth2/start?rd=${encodeURIComponent(`/board/signed-in?tab=${tab}`)}`, "_blank", "noopener");
}

// Another proxy has a page of its own. That opens in a new tab if this one still works, because the proxy may be down.
function offer(proxy, text) {
  if (proxy.isOwn) return button(text, openProvider, "main");
  const href = `${proxy.origin}/${location.pathname.split("/").pop()}${location.hash}`;
  return element("a", { href, target: account() ? "_blank" : "_self" }, `${text} at ${new URL(proxy.origin).host}`);
}

// Redraws only after a change, so that a control keeps the focus.
function drawOffers(parent, proxies, text) {
  const offered = JSON.stringify([proxies, location.hash, account()]);
  if (parent.offered !== offered) parent.replaceChildren(...proxies.map((proxy) => offer(proxy, text)));
  parent.offered = offered;
}

// A session that the servers have refused can be tried again until it expires. The cause may be a mistake in
// their settings, and the session cannot be replaced while the provider is down.
function refusedSession() {
  const session = JSON.parse(sessionStorage.getItem("refused session"));
  return session?.expires > page.now() ? session : null;
}

function draw() {
  const [person, proxies, refused] = [account(), signInProxies(), refusedSession()];
  drawOffers(byID("providers"), proxies, "Use your organisation's account");
  byID("retry").hidden = !refused;
  setText(byID("retry"), refused ? `Try the session of ${refused.name} again` : "");
  byID("sign-out").hidden = !sessionStorage.getItem("token") && !refused;
  byID("account").hidden = !person;
  if (!person) return;
  const minutes = Math.max(Math.floor((person.expires - page.now()) / 60000), 0);
  const isEnding = minutes < EXPIRY_WARNING_MINUTES;
  byID("account").classList.toggle("warned", isEnding);
  setText(byID("account-text"), isEnding ? `⚠ The session of ${person.name} ends in ${minutes || "under 1"} min` : person.name);
  drawOffers(byID("renewal"), !isEnding ? [] : proxies[0]?.isOwn && canReload() ? [proxies[0]] : proxies, "Sign in again");
}

// Stops using the credential, and shows the form. `refusal` is the server's reason, and is empty after signing out.
export function showSignIn(refusal) {
  const token = sessionStorage.getItem("token");
  if (token || !refusal) setText(byID("sign-in-reason"), refusal);
  if (!refusal) sessionStorage.removeItem("refused session");
  else if (account()) sessionStorage.setItem("refused session", JSON.stringify({ token, ...account() }));
  useCredential(null);
  byID("sign-in").hidden = false;
  draw();
  // Each pending request brings its own refusal, and a late one must not move the focus while a token is being entered.
  if (!byID("sign-in").contains(document.activeElement)) (byID("providers").querySelector("button") ?? byID("token")).focus();
}

async function accept({ token, ...person }) {
  const isRenewal = isSamePerson(account(), person);
  if (person.issuer && !isSamePerson(lastPerson(), person)) signOuts.postMessage({ person: lastPerson(), isHandover: true });
  if (sessionStorage.getItem("token") && !isRenewal) await page.signOut({ isHandover: true });
  await survey();
  await useCredential(token, person.issuer ? person : null);
  sessionStorage.removeItem("refused session");
  const wasWorking = byID("sign-in").hidden;
  byID("sign-in").hidden = true;
  draw();
  page.onSignedIn({ isRenewal: isRenewal && wasWorking });
}

// Connects the form to its page.
// - `onSignedIn` is called once a new credential is in use.
// - `signOut` ends the work of the person who is signed in. With `isHandover`, another takes over at once.
// - `onRefused` gets the reason why a sign-in failed while the form is hidden.
// - `now` gives the time against which a session's end is measured.
export function watchSignIn(handlers) {
  Object.assign(page, handlers);
  byID("sign-out").onclick = () => {
    const person = lastPerson();
    signOuts.postMessage({ person });
    page.signOut();
    // The provider's page gets a tab of its own, so that the board stays usable if the provider is down. A handover
    // does not open it, because the provider's session is by then the next person's.
    if (person?.signOutURL) open(person.signOutURL, "_blank", "noopener");
  };
  signOuts.onmessage = ({ data: { person, isHandover } }) => isSamePerson(lastPerson(), person) && page.signOut({ isHandover });
  byID("retry").onclick = () => refusedSession() && accept(refusedSession());
  byID("sign-in").onsubmit = (event) => {
    event.preventDefault();
    const token = byID("token").value.trim();
    byID("token").value = "";
    if (!/^[!-~]+$/.test(token)) return setText(byID("sign-in-reason"), "That is not a valid token. Paste it again.");
    accept({ token });
  };
  channel.onmessage = ({ data: { session, problem } }) => {
    channel.postMessage("received");
    if (session) return accept(session);
    const text = `The sign-in failed: ${problem}.`;
    setText(byID("sign-in-reason"), text);
    if (byID("sign-in").hidden) page.onRefused(text);
  };
  draw();
  setInterval(draw, 500);
}
