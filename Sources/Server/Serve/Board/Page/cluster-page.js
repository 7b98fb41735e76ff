// The page at /cluster: the board's cluster view on its own, for people who have no dispatch role.
import { addEvent } from "./cluster-history.js";
import { fetchWithFailover, watchCluster } from "./cluster.js";
import { byID, setText } from "./elements.js";
import { connectionText, survey } from "./servers.js";
import { showSignIn, watchSignIn } from "./sign-in.js";

function showCluster(isShown) {
  byID("cluster").hidden = byID("connection").hidden = !isShown;
}

function askForToken(text) {
  showSignIn(text);
  showCluster(false);
}

function showConnection(isLive) {
  setText(byID("link"), isLive ? "● Live" : "✕ Not live");
  setText(byID("server"), connectionText());
}

function onSignedIn() {
  showCluster(true);
  byID("cluster").focus();
}

await survey();
setInterval(survey, 10000);
showCluster(true);
watchSignIn({ onSignedIn, signOut: () => askForToken(""), onRefused: (text) => addEvent("bad", text) });
watchCluster({ askForToken, poll: fetchWithFailover, showConnection });
