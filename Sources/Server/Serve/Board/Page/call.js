// The panel of one call: reads its details, keeps them through an outage, and offers the actions that apply.
import { askForAmbulance, askForBackup, askForCategory, askForCallback, askForLabelledTask, askToAmend, askToRingSooner } from "./amending.js";
import { claim, isMine, runningClaim } from "./claims.js";
import { readDetails, requestDetails } from "./details.js";
import * as dialogs from "./dialogs.js";
import { button, byID, category, element, setChildren, setDisabled, shortUrgency, span, words } from "./elements.js";
import { askToComplete, askToEnd, askToJoin, askToStandDown, isOwnOpenCall } from "./ending.js";
import { facts, harm, line } from "./facts.js";
import { withGapsGathered } from "./gaps.js";
import { ENDS } from "./history.js";
import { forgetDetails, openCall, opened, openedTask, watchPanel } from "./panel.js";
import { askForPatient } from "./patients.js";
import { ask, reason } from "./servers.js";
import { isStale, reference, state } from "./state.js";

const REREAD_MS = 3000;
const LOOKUP_MAX_MS = 2000;
const NO_QUORUM = "The cluster does not answer";
const WITHHELD = Object.fromEntries(["place", "complaint", "patient", "allergies", "history", "others", "warnings"].map((name) => [name, { missing: "withheld" }]));

// The conditions under which each action is offered. `call` is undefined if the task is not in this board's lists,
// because it has ended or another service has it.
const isFree = (call) => call?.waiting && !runningClaim(call.task) && !call.waiting.handed_over;
const isOurs = (call) => isFree(call) || isMine(call?.task);
const isHeld = (call) => isMine(call?.task);
const hasUnit = (call) => call?.units.length > 0;
const isRead = (call, details) => call && details?.call;
const isOpen = (_, details) => details?.call?.is_open;
const isOpenOrEnded = (_, details) => details?.call && !details.kept;
const canAmend = (call, details) => isRead(call, details) || isOpen(call, details);
const canBackUp = (call, details) => hasUnit(call) && isRead(call, details);
const canChangeCategory = (call, details) => call || (details?.task?.rank > 0 && !ENDS[details.task.status]);
const hasEnded = (call, details) => !call && details?.call && ENDS[details.task.status] && !details.task.successor;
const isOpenUnlisted = (call, details) => !call && isOpen(call, details);
const canGetAmbulance = (call, details) => isOpen(call, details) || hasEnded(call, details);
const hasOpenTask = ({ id, needs = [] }) => needs.length > 0 || [...state.calls.values()].some(({ encounter }) => encounter === id);
const canEnd = (call, details) => hasEnded(call, details) && isOwnOpenCall(details.call) && !hasOpenTask(details.call);
const canEndTaskless = (_, details) => details?.call && isOwnOpenCall(details.call) && !hasOpenTask(details.call);
const wasServed = ({ task, warnings }) => task.status === "completed" && !warnings?.list?.some(({ code }) => code === "not-reached");

const OPEN_KEPT = ["Kept call", (_, details) => details?.kept?.task, (_, { kept }) => openCall(kept.task, kept.kind)];
const OPEN_SUCCESSOR = ["Follow", (_, details) => details?.task?.successor, (_, { task }) => openCall(task.successor, task.kind)];
const END = ["End call", canEnd, askToEnd];

// Each line is one cell in the grid of buttons, and lists actions as `[label, condition, handler]`. The cell shows the
// first that applies, or stays empty, so that the other buttons do not move.
const ACTIONS = {
  dispatch: [
    [["Claim", isFree, claim], ["Send a unit", isHeld, dialogs.askToSend], ["Second unit", hasUnit, dialogs.askForSecondUnit], OPEN_KEPT, OPEN_SUCCESSOR],
    [["Send a unit", isFree, dialogs.askToSend], ["Release", isHeld, dialogs.release], ["Backup", canBackUp, askForBackup], ["Queue again", hasEnded, askForAmbulance]],
    [["Amend", canAmend, askToAmend]],
    [["Patient", canAmend, askForPatient]],
    [["Mutual aid", isOurs, dialogs.askForMutualAid], ["Callback", isOpenUnlisted, askForCallback]],
    [["Duplicate", isOurs, askToJoin], ["Visit or other", isOpenUnlisted, askForLabelledTask]],
    [["Category", canChangeCategory, askForCategory]],
    [["Stand down", Boolean, askToStandDown], END],
  ],
  callback: [
    [["Claim", isFree, claim], ["Complete", isHeld, askToComplete], OPEN_KEPT, OPEN_SUCCESSOR],
    [["Put back", isHeld, dialogs.askToPutBack], ["Queue again", hasEnded, askForCallback]],
    [["Amend", canAmend, askToAmend]],
    [["Patient", canAmend, askForPatient]],
    [["Ambulance", canGetAmbulance, askForAmbulance]],
    [["Release", isHeld, dialogs.release], ["Visit or other", canGetAmbulance, askForLabelledTask]],
    [["Sooner", isRead, askToRingSooner]],
    [["Stand down", isOurs, askToStandDown], END],
  ],
  call: [
    [["Ambulance", isOpenOrEnded, askForAmbulance]],
    [["Callback", isOpenOrEnded, askForCallback]],
    [["Amend", isOpen, askToAmend]],
    [["Patient", isOpen, askForPatient]],
    [],
    [["Visit or other", isOpen, askForLabelledTask]],
    [],
    [["End call", canEndTaskless, askToEnd]],
  ],
};

// Reading

async function readResource(path) {
  const answer = await ask(`fhir/R4/${path}`, { signal: AbortSignal.timeout(LOOKUP_MAX_MS) });
  if (!answer.ok) throw new Error(await reason(answer));
  return answer.json();
}

const linkOf = (resource, name) => resource.extension?.find(({ url }) => url.endsWith(`/${name}`))?.valueReference.reference;

// Returns `{ encounter, task, kind }` of the call that a duplicate was joined to. `task` is undefined if none of that
// call's tasks can be read.
async function readKept(duplicate) {
  const encounter = linkOf(await readResource(`Encounter/${duplicate}`), "duplicate-of");
  if (!encounter) return undefined;
  const listed = [...state.calls.values()].find((call) => `Encounter/${call.encounter}` === encounter);
  if (listed) return { encounter, task: listed.task, kind: listed.kind };
  const { entry = [] } = await readResource(`Task?encounter=${encounter}`).catch(() => ({}));
  const tasks = entry.map(({ resource }) => resource).filter(({ resourceType }) => resourceType === "Task");
  const task = tasks.find(({ status }) => !ENDS[status]) ?? tasks.at(-1);
  return { encounter, task: task?.id, kind: task && (await readDetails(task.id)).task?.kind };
}

// Adds `kept`, the call that this duplicate was joined to. If the details are stale or the lookup fails, it reuses the
// previous value `shown`, so that an outage neither delays the details nor removes the link.
async function withKept(details, shown) {
  const mayBeJoined = details.call?.is_open === false && details.age_ms === undefined;
  return { ...details, kept: mayBeJoined ? await readKept(details.call.id).catch(() => shown) : shown };
}

const isHidden = (details) => ["restricted", "withheld"].includes(details?.patient.missing) || details?.alerts?.includes("restricted");

function takeDetails(own, details) {
  const isLive = details.age_ms === undefined;
  const readAt = performance.now() - (details.age_ms ?? 0);
  const hasBecomeHidden = isHidden(details) && !isHidden(own.details);
  own.problem = isLive ? "" : NO_QUORUM;
  // Keep the last live details if this stale read may be older than they are, unless the patient must now be hidden.
  const showsLiveAnswer = own.details && own.details.age_ms === undefined;
  const mayBeOlder = readAt < own.readAt || details.age_is_least;
  if (showsLiveAnswer && mayBeOlder && !hasBecomeHidden) return;
  const patient = details.call?.patient ?? own.patient;
  if (hasBecomeHidden || patient !== own.patient) own.shownRows.clear();
  Object.assign(own, { details, readAt, patient });
}

async function read(own) {
  own.isReading = true;
  try {
    const answer = await requestDetails(own.task, own.breakGlass);
    if (answer.ok) takeDetails(own, await withKept(await answer.json(), own.details?.kept));
    else if (answer.status === 403) takeDetails(own, WITHHELD);
    else own.problem = answer.status === 503 ? NO_QUORUM : await reason(answer);
  } catch {
    own.problem = "The server does not answer";
  }
  Object.assign(own, { isReading: false, triedAt: performance.now() });
  drawCall();
}

function readIfDue(call) {
  // Discard the details if the lists name a different patient. A reread may fail, which would leave the wrong patient
  // shown.
  const hasNewPatient = call?.patient && opened.patient && ![opened.listedPatient, opened.patient].includes(call.patient);
  if (hasNewPatient) forgetDetails(opened.task);
  opened.listedPatient = call?.patient ?? opened.listedPatient;
  // Read the call again at once if its list entry has changed, or if a request from this page has finished.
  const listed = JSON.stringify([call, state.answerCount]);
  const isFresh = listed === opened.listed && performance.now() - opened.triedAt < REREAD_MS;
  if (opened.isReading || isFresh) return;
  opened.listed = listed;
  read(opened);
}

// Drawing

// Keeps a row's earlier lines visible during an outage. If part of the row can no longer be read (a "gap"), the lines
// that vanished are appended with their age. A restricted or withheld part is not a gap, so its lines are dropped.
function withLostLines(name, lines) {
  if (!opened.details) return lines;
  const shown = opened.shownRows.get(name) ?? { lines: [] };
  const without = (some, others) => some.filter((one) => !others.some((other) => other.textContent === one.textContent && other.className === one.className));
  const hasNewGap = without(lines, shown.lines).some((one) => one.matches(".gap"));
  const lost = hasNewGap ? without(shown.lines, lines).filter((one) => one.matches("p:not(.gap)")) : [];
  if (lost.length > 0) return [...lines, line(`As it was ${span(performance.now() - shown.readAt)} ago:`, "quiet"), ...lost];
  opened.shownRows.set(name, { lines, readAt: opened.readAt });
  return lines;
}

// Returns the break-glass button if the record needs a reason. The reason stays in force until the panel is closed.
function glassButtons() {
  if (opened.details?.is_glass_broken !== false) return [];
  const open = ({ reason }) => {
    if (!opened) return;
    opened.breakGlass = reason;
    forgetDetails(opened.task);
  };
  return [button("Give a reason to see it", () => dialogs.askToBreakGlass(open))];
}

function problemLines({ problem, details, readAt }) {
  if (!problem) return [];
  const age = details ? ` These details are ${details.age_is_least ? "at least " : ""}${span(performance.now() - readAt)} old.` : "";
  return [harm(`${problem}.${age}`)];
}

// Chooses the button to highlight: normally the first that is offered, but "End call" once the patient has been
// attended to. If the call has a unit, none is chosen, because the unit's next status is highlighted instead.
function primaryAction(call, offered) {
  if (hasUnit(call)) return undefined;
  return offered.includes(END) && wasServed(opened.details) ? END : offered.find(Boolean);
}

function drawActions(call) {
  // An alert opens a task of which only the id is known, so the details have the last word on its kind.
  const kind = opened.details?.task?.kind ?? opened.kind;
  if (byID("call").dataset.kind !== kind) byID("call").dataset.kind = kind;
  const offered = ACTIONS[kind].map((choices) => choices.find(([, applies]) => applies(call, opened.details)));
  const primary = primaryAction(call, offered);
  offered.forEach((action, place) => {
    const box = byID("call-actions").children[place] ?? byID("call-actions").appendChild(element("div", { tabIndex: -1 }));
    if (!action) return setChildren(box, []);
    const [name, , run] = action;
    setChildren(box, [button(name, () => run(opened.task, opened.details))]);
    box.firstChild.classList.toggle("main", action === primary);
    setDisabled(box.firstChild, isStale());
  });
}

function drawFacts() {
  const known = facts(opened, glassButtons()).map(([name, lines]) => [name, withLostLines(name, lines)]);
  const rows = [["Not live", problemLines(opened)], ...withGapsGathered(known)].filter(([, lines]) => lines.length > 0);
  const list = byID("call-facts").firstChild ?? byID("call-facts").appendChild(element("dl"));
  // Update the rows in place, so that the focus is not lost.
  for (const row of [...list.children]) if (!rows.some(([name]) => name === row.key)) row.remove();
  rows.forEach(([name, lines], place) => {
    if (list.children[place]?.key !== name) list.insertBefore(element("div", { key: name }, element("dt", {}, name), element("dd")), list.children[place] ?? null);
    const cell = list.children[place].lastChild;
    const focused = [...cell.querySelectorAll("button")].find((one) => one === document.activeElement)?.textContent;
    setChildren(cell, lines);
    // A button keeps the focus when the text beside it changes, or the next keystroke would be lost.
    [...cell.querySelectorAll("button")].find(({ textContent }) => textContent === focused)?.focus({ preventScroll: true });
  });
}

export function drawCall() {
  if (!openedTask()) return;
  const call = state.calls.get(opened.task);
  readIfDue(call);
  const listed = call ?? opened.details?.task ?? {};
  const title = ` ${reference(opened.task)} ${listed.label ?? words(call?.need ?? "")}`;
  // A label needs the room that the urgency's full name would take.
  const badge = category(listed.label ? { ...listed, priority: shortUrgency(listed.priority) } : listed);
  setChildren(byID("call-title"), [opened.kind === "call" ? element("span", {}, "Call") : badge, element("span", {}, title)]);
  drawActions(call);
  drawFacts();
}

watchPanel(drawCall);
