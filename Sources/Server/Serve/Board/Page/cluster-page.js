// The page at /cluster: the board's cluster view on its own, for people who have no dispatch role.
import { fetchWithFailover, watchCluster } from "./cluster.js";
import { byID, setText } from "./elements.js";
import { connectionText, survey } from "./servers.js";

function showSignIn(isShown) {
  byID("sign-in").hidden = !isShown;
  byID("cluster").hidden = byID("connection").hidden = isShown;
  byID("sign-out").hidden = !sessionStorage.getItem("token");
}

function askForToken(text) {
  setText(byID("sign-in-reason"), sessionStorage.getItem("token") ? text : "");
  sessionStorage.removeItem("token");
  showSignIn(true);
  byID("token").focus();
}

function showConnection(isLive) {
  setText(byID("link"), isLive ? "● Live" : "✕ Not live");
  setText(byID("server"), connectionText());
}

byID("sign-in").onsubmit = async (event) => {
  event.preventDefault();
  const token = byID("token").value.trim();
  byID("token").value = "";
  if (!/^[!-~]+$/.test(token)) return setText(byID("sign-in-reason"), "That is not a valid token. Paste it again.");
  await survey();
  sessionStorage.setItem("token", token);
  showSignIn(false);
  byID("cluster").focus();
};
byID("sign-out").onclick = () => askForToken("");

await survey();
setInterval(survey, 10000);
showSignIn(false);
watchCluster({ askForToken, poll: fetchWithFailover, showConnection });
