// The board's entry point. It signs the user in, receives the server's events, and has the other scripts draw them.
import { isSending } from "./actions.js";
import { dismiss, drawAlerts, forgetAlerts, notice, shownAlert, toggleSound } from "./alerts.js";
import { drawCall } from "./call.js";
import { deskName, keepClaims, recallClaims, releaseAll, touch } from "./claims.js";
import { watchCluster } from "./cluster.js";
import { askedTask, closeQuestion, drawQuestion } from "./dialogs.js";
import { byID, element, hidePanel, pause, setText, span, tell, timeOfDay } from "./elements.js";
import { shareColumns } from "./layout.js";
import { drawLists } from "./lists.js";
import { takeOtherCalls } from "./other-calls.js";
import { drawOtherCalls, watchPages } from "./other-list.js";
import { closeCall, openCall, openedTask } from "./panel.js";
import "./paper.js";
import { askForPrescription } from "./pharmacy.js";
import { askForReport } from "./report.js";
import { account, ask, canReload, connectionText, currentServer, forgetRefusals, isTrusted, leave, leaveRefusing, noteIsolated, reason, survey } from "./servers.js";
import { showSignIn, watchSignIn } from "./sign-in.js";
import { forgetStandDowns, noticeStandDowns } from "./stand-downs.js";
import { SILENCE_MAX_MS, clusterNow, departedCalls, forgetView, isFound, isStale, service, state, takeView } from "./state.js";
import { clearForm, drawForm, hasDraft, openForm } from "./taking.js";

const [desk] = await Promise.all([deskName(), survey()]);
const SEARCH_MAX_MS = 30000;
let searchTimer = 0;
let stream = null;
// The previous lists, as `{ service, calls }`. They are kept when the user must sign in again, so that changes in
// between still raise alerts.
let compared = null;

const isSignedIn = () => byID("sign-in").hidden;

// Drawing

function drawStatus() {
  const { view, refusal } = state;
  const stale = state.isListening && (isStale() || refusal !== "");
  const trouble = view?.trouble ? `⚠ New calls may be missing, and units may not be sent. ${view.trouble}` : "";
  const cause = !isTrusted(currentServer()) ? "The server's supplier is isolated." : refusal ? `The server says: ${refusal}.` : view?.problem ? "The cluster does not answer." : "The server does not answer.";
  byID("banner").hidden = !stale && !trouble;
  setText(byID("banner-text"), stale ? `⚠ NOT LIVE. ${cause}${view?.tasks ? " New calls may be missing. Print the lists, and go on with paper." : ""}` : trouble);
  setText(byID("banner-age"), stale && view?.tasks ? `Age of the lists: ${view.age_is_least ? "at least " : ""}${span(performance.now() - state.listsAt)}` : "");
  setText(byID("link"), stale ? "✕ Not live" : view ? "● Live" : !service() && isSignedIn() ? "No service chosen" : "Not connected");
  setText(byID("server"), connectionText());
  setText(byID("clock"), view ? timeOfDay(clusterNow()) : "");
}

function drawColumns() {
  setText(byID("covered"), shareColumns() ? "⚠ More calls: move the pointer off the rows" : "");
}

function draw() {
  keepClaims();
  for (const drawPart of [drawStatus, drawLists, drawOtherCalls, drawColumns, drawAlerts, drawCall, drawForm, drawQuestion]) drawPart();
}

// Events

function receive(next) {
  state.refusal = "";
  takeView(next);
  takeOtherCalls();
  noteIsolated(next.isolated ?? [], { isCurrent: !next.problem });
  if (state.view.tasks) {
    if (compared?.service === service()) notice(compared.calls, state.calls);
    compared = { service: service(), calls: state.calls };
    noticeStandDowns();
  }
  draw();
}

// Handles a 401 or 403. A session that only lacks a role is kept, because it may work for another service.
async function handleRefusal(server, status, text) {
  const token = sessionStorage.getItem("token");
  if ((await leaveRefusing(server)) || token !== sessionStorage.getItem("token")) return;
  if (status === 401 || !account()) return askForToken(text);
  const loss = closeUnsaved();
  if (state.view) tell(loss, loss ? "refused" : "");
  forgetView();
  closeCall();
  state.refusal = text;
}

// Reads the event stream until it ends. Returns true if the page should fail over to another server.
async function readEvents(own) {
  // Use timers to detect a frozen server, which never closes its connection.
  const server = currentServer();
  const silence = new AbortController();
  const watch = () => [setTimeout(() => leave(server), SILENCE_MAX_MS - 500), setTimeout(() => silence.abort(), 3 * SILENCE_MAX_MS)];
  let timers = watch();
  try {
    const answer = await ask(`board/events?service=${encodeURIComponent(service())}&page=${state.otherPage}`, { signal: AbortSignal.any([own.signal, silence.signal]) });
    if (answer.status === 401 || (answer.status === 403 && account())) return await handleRefusal(server, answer.status, await reason(answer));
    if (!answer.ok) {
      state.refusal = answer.status === 400 ? "the address must end with a service, such as #england/RX6" : await reason(answer);
      return answer.status !== 400;
    }
    state.holder = `${[...(account()?.name ?? answer.headers.get("x-caller").split("/").pop())].slice(0, 40).join("")} ${desk}`;
    const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
    let rest = "";
    for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
      timers.forEach(clearTimeout);
      timers = watch();
      const events = (rest + piece.value).split("\n\n");
      rest = events.pop();
      if (events.length === 0) continue;
      const newest = JSON.parse(events.pop().slice("data: ".length));
      if (newest.end) return newest.status < 500 ? await handleRefusal(server, newest.status, newest.end) : true;
      receive(newest);
      // This server cannot read the cluster. Try another, which may still reach it.
      if (newest.problem) leave(server, { isAnswering: true });
    }
    return true;
  } finally {
    timers.forEach(clearTimeout);
  }
}

async function listen() {
  stream?.abort();
  state.isListening = Boolean(service()) && isSignedIn();
  if (!state.isListening) return;
  const own = (stream = new AbortController());
  while (!own.signal.aborted) {
    const server = currentServer();
    // Errors need no message here, because the banner shows that the board is not live.
    const isFailure = await readEvents(own).catch(() => true);
    if (isFailure && !own.signal.aborted) await leave(server);
    await pause(state.refusal ? 1000 : 50);
  }
}

// The menu of services

async function fillMenu() {
  if (document.hidden || !isSignedIn()) return;
  const server = currentServer();
  const answer = await ask("board/queues");
  if (answer.status === 401 && !state.isListening) return handleRefusal(server, answer.status, await reason(answer));
  if (!answer.ok) throw new Error(await reason(answer));
  const { queues, silent, refused, may_dispense: mayDispense } = await answer.json();
  byID("pharmacy").hidden = !mayDispense;
  const waiting = new Map();
  for (const queue of queues) waiting.set(queue.service, (waiting.get(queue.service) ?? 0) + queue.waiting);
  const missing = [...silent.map((nation) => `${nation} does not answer`), ...refused.map((nation) => `you may not read ${nation}`)];
  if (!service() && waiting.size > 0) location.hash = [...waiting.keys()][0];
  // A pharmacy may read no queue, and needs none.
  const isPharmacy = mayDispense && queues.length === 0 && refused.length > 0;
  if (isPharmacy && !service() && !byID("notice").textContent) tell("To find a prescription, press Pharmacy.");
  if (!service() && waiting.size === 0 && !isPharmacy) {
    const found = missing.length ? `No queue is listed: ${missing.join(", ")}.` : "No queue has a task.";
    tell(`${found} Add #england/ODS to the address to watch one.`, missing.length > 0 ? "refused" : "");
  }
  const isKnown = ![...silent, ...refused].includes(service().split("/")[0]);
  if (service() && !waiting.has(service())) waiting.set(service(), isKnown ? 0 : "?");
  showMenu(waiting, missing);
}

function showMenu(waiting, missing) {
  if (document.activeElement === byID("service")) return;
  byID("service").replaceChildren(
    ...[...waiting].sort().map(([name, count]) => element("option", { value: name, selected: name === service() }, `${name} (${count})`)),
    ...missing.map((cause) => element("option", { disabled: true }, `⚠ ${cause}`)));
}

function refreshMenu() {
  fillMenu().catch(() => showMenu(new Map(service() ? [[service(), "?"]] : []), ["the server lists no queues"]));
}

// Signing in, and the views

function show(name) {
  if (!isSignedIn()) return false;
  for (const id of ["desk", "cluster"]) {
    byID(id).hidden = id !== name;
    byID(`show-${id}`).ariaPressed = String(id === name);
  }
  return true;
}

function begin() {
  forgetRefusals();
  forgetView();
  recallClaims();
  clearSearch();
  closeQuestion();
  closeCall();
  tell("");
  listen();
  refreshMenu();
  draw();
}

// Closes any open dialog, which may show patient data. Returns a warning if there was one.
function closeUnsaved() {
  const warning = byID("question").open ? `⚠ Not saved: ${byID("question-title").textContent}. Enter it again.` : "";
  closeQuestion();
  return warning;
}

// Shows the sign-in form. The new-call form is not cleared, so a half-typed call survives an expired token.
function askForToken(text) {
  byID("desk").hidden = byID("cluster").hidden = true;
  const loss = closeUnsaved();
  showSignIn(text && loss ? `${text}. ${loss}` : text);
  begin();
}

function clearSearch() {
  byID("search").value = "";
  drawLists();
  drawOtherCalls();
}

function takeCall() {
  if (service() && show("desk")) openForm();
}

function openAlert() {
  const alert = shownAlert();
  if (!alert || !show("desk")) return;
  if (alert.service !== service()) return void (location.hash = alert.service);
  // An alert about a crew stays until it is marked as seen, because somebody must still tell the crew.
  if (["urgent", "claim"].includes(alert.kind)) dismiss(alert.task, alert.kind);
  openCall(alert.task);
}

function onSignedIn({ isRenewal }) {
  if (isRenewal) return void listen();
  show("desk");
  begin();
  byID("waiting").focus();
}

async function signOut({ isHandover = false } = {}) {
  // Wait two seconds at most. Claims that cannot be released expire by themselves.
  await Promise.race([releaseAll(), pause(2000)]);
  clearForm();
  // The person who takes over needs the unseen alerts, because a crew may not have been told yet.
  if (!isHandover) {
    forgetAlerts();
    forgetStandDowns();
    compared = null;
  }
  askForToken("");
}

byID("skip").onclick = (event) => {
  event.preventDefault();
  if (!show("desk")) return;
  closeCall();
  hidePanel("taking");
  byID("waiting").focus();
};
byID("show-desk").onclick = () => show("desk");
byID("show-cluster").onclick = () => show("cluster");
byID("service").onchange = (event) => (location.hash = event.target.value);
byID("search").oninput = () => {
  // Clear the search after a while, because a forgotten search would hide new calls.
  clearTimeout(searchTimer);
  searchTimer = setTimeout(clearSearch, SEARCH_MAX_MS);
  drawLists();
  drawOtherCalls();
};
byID("search").onkeydown = ({ key, target }) => {
  const open = [...state.calls.values()].filter(({ task }) => isFound(task, target.value));
  const others = [...state.others.values()].filter(({ task }) => isFound(task, target.value));
  const found = open.length > 0 ? open : [...others, ...departedCalls(target.value).filter(({ task }) => !state.others.has(task))];
  if (key !== "Enter" || found.length !== 1) return;
  clearSearch();
  openCall(found[0].task, found[0].kind);
};
byID("take").onclick = takeCall;
byID("pharmacy").onclick = () => show("desk") && askForPrescription();
byID("report").onclick = () => service() && show("desk") && askForReport();
byID("sound").onclick = toggleSound;
byID("call-close").onclick = closeCall;
byID("alert-open").onclick = openAlert;
byID("alert-seen").onclick = () => {
  dismiss(shownAlert()?.task, shownAlert()?.kind);
  drawAlerts();
  if (!shownAlert()) byID("waiting").focus();
};

addEventListener("keydown", (event) => {
  const command = { F2: takeCall, F3: () => show("desk") && byID("search").select(), F4: openAlert, Escape: () => [clearSearch(), closeCall(), hidePanel("taking")] }[event.key];
  if (!command || event.altKey || event.ctrlKey || byID("question").open) return;
  event.preventDefault();
  command();
});
// Any activity in a call's row, panel or dialog counts as working on it, so that its claim keeps being renewed.
for (const type of ["keydown", "pointerdown", "pointermove"]) {
  addEventListener(type, ({ target }) => [target.closest?.("tr")?.task, openedTask(), askedTask()].forEach(touch));
}
// Ask for confirmation before a risky refresh. It would lose drafts and lists that exist only in memory, and it needs
// the page's original server, which may be down.
addEventListener("beforeunload", (event) => {
  if (hasDraft() || isSending() || (state.view?.tasks && (isStale() || !canReload()))) event.preventDefault();
});
addEventListener("hashchange", begin);
setInterval(draw, 500);
setInterval(refreshMenu, 10000);
setInterval(survey, 10000);
watchSignIn({ onSignedIn, signOut, onRefused: (text) => tell(`✕ ${text}`, "refused"), now: clusterNow });
watchPages(listen);
watchCluster({ askForToken });
begin();
