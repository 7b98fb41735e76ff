// The panel of one call: what is known of it, and what a desk can do with it.
import { claim, isMine, runningClaim } from "./claims.js";
import * as dialogs from "./dialogs.js";
import { button, byID, category, dateAndTime, dayOf, element, hidePanel, setChildren, setDisabled, showPanel, span, timeOfDay, words } from "./elements.js";
import { ask, reason } from "./servers.js";
import { clusterNow, complaintOf, isStale, reference, service, state } from "./state.js";

const REREAD_MS = 3000;
const MISSING = {
  withheld: "Your role may not read this.", unchecked: "This could not be checked just now.", restricted: "Hidden, because the record is restricted.",
};
const WITHHELD = Object.fromEntries(["place", "complaint", "patient", "allergies", "history"].map((name) => [name, { missing: "withheld" }]));
const ALERTS = {
  deceased: "The record says that the patient has died. Such entries can be wrong: check who it is.",
  restricted: "The record is restricted. Read out no details.", inactive: "The record is marked as not in use.",
};
const ENDS = { completed: "Completed", cancelled: "Stood down", failed: "Failed", rejected: "Rejected", "entered-in-error": "Entered in error" };

const isFree = (call) => call.waiting && !runningClaim(call.task) && !call.waiting.handed_over;
const isOurs = (call) => isFree(call) || isMine(call.task);
const hasUnit = (call) => call.units.length > 0;
// Each button keeps its place, whether it applies or not.
const ACTIONS = {
  dispatch: [
    ["Claim", isFree, (task) => claim(task)], ["Send a unit", isOurs, (task) => dialogs.askToSend(task)],
    ["Release", (call) => isMine(call.task), (task) => dialogs.release(task)], ["Second unit", hasUnit, (task) => dialogs.askForSecondUnit(task)],
    ["Upgrade", (call) => dialogs.higherCategories(call).length > 0, (task) => dialogs.askToUpgrade(task)],
    ["Reject", hasUnit, (task) => dialogs.askToReject(task)], ["Mutual aid", isOurs, (task) => dialogs.askForMutualAid(task)],
    ["Stand down", () => true, (task) => dialogs.askToStandDown(task)],
  ],
  callback: [
    ["Claim", isFree, (task) => claim(task)], ["Complete", (call) => isMine(call.task), (task) => dialogs.askToComplete(task)],
    ["Put back", (call) => isMine(call.task), (task) => dialogs.askToPutBack(task)],
  ],
};

// `{ task, actions, details, readAt, problem, breakGlass }`
let opened = null;

export const openedTask = () => (byID("call").hidden ? undefined : opened?.task);

export function openCall(task) {
  const actions = ACTIONS[state.calls.get(task)?.kind ?? "dispatch"];
  opened = { task, actions };
  byID("call-actions").replaceChildren(...actions.map(([name, , run]) => button(name, () => run(task))));
  showPanel("call");
  drawCall();
  byID("call-title").focus();
}

export function closeCall() {
  opened = null;
  hidePanel("call");
  byID("call-facts").replaceChildren();
}

async function read(own) {
  own.isReading = true;
  try {
    const headers = own.breakGlass ? { "x-break-glass": encodeURIComponent(own.breakGlass) } : {};
    const answer = await ask(`board/call?task=${encodeURIComponent(own.task)}&nation=${service().split("/")[0]}`, { headers });
    if (answer.ok) Object.assign(own, { details: await answer.json(), readAt: performance.now(), problem: "" });
    else if (answer.status === 403) Object.assign(own, { details: WITHHELD, problem: "" });
    else own.problem = await reason(answer);
  } catch {
    own.problem = "the server does not answer";
  }
  Object.assign(own, { isReading: false, triedAt: performance.now() });
  drawCall();
}

const line = (text, className = "") => element("p", { className }, text);
const doubt = (text) => line(`⚠ ${text}`, "doubt");

// A part that is missing says why.
function part(found, lines) {
  if (!found) return [doubt(opened.problem ? MISSING.unchecked : "This is being read.")];
  return found.missing ? [doubt(MISSING[found.missing])] : lines(found);
}

// The reason counts until the panel is closed.
function glassLines() {
  if (opened.details?.is_glass_broken !== false) return [];
  const open = ({ reason }) => {
    if (opened) Object.assign(opened, { breakGlass: reason, triedAt: undefined });
    drawCall();
  };
  return [button("Give a reason to see it", () => dialogs.askToBreakGlass(open))];
}

function age(born) {
  const [year, month, day] = born.split("-").map(Number);
  const today = dayOf(clusterNow());
  const [thisYear, thisMonth, thisDay] = today.split("-").map(Number);
  if (!day) return `about ${thisYear - year} years`;
  const months = (thisYear - year) * 12 + thisMonth - month - (thisDay < day ? 1 : 0);
  if (months >= 24) return `${Math.floor(months / 12)} years`;
  return months >= 2 ? `${months} months` : `age in days: ${(Date.parse(today) - Date.parse(born)) / 86400000}`;
}

function patientLines({ name, born, gender, number }) {
  const facts = [born && `Born ${born.split("-").reverse().join("/")}`, number && `Number ${number}`].filter(Boolean);
  return [line([name ?? "Name not known", born ? age(born) : "age not known", gender === "unknown" ? "" : gender].filter(Boolean).join(", ")), line(facts.join(". "))];
}

function phoneLines({ phones, caller_missing: missing }) {
  const lines = phones.map(({ number, whose }) => line(`${number} (${whose})`));
  if (missing) return [...lines, doubt(`The caller's own number: ${MISSING[missing]}`)];
  return lines.length > 0 ? lines : [line("No number is recorded.")];
}

// Without a number, an empty answer says little about the person.
function emptyLines(what) {
  return [opened.details.patient.number ? line(`No ${what} is on record.`) : doubt("Not known: the patient has no number, so other records may have been missed.")];
}

function alertLines({ alerts, other_alerts: others, flags = [], allergies }) {
  const lines = [...alerts.map((alert) => ALERTS[alert] ?? alert), ...others, ...flags].map((text) => line(`⚠ ${text}`, "bad"));
  if (allergies.unchecked?.length) return [...lines, doubt("Not all alerts could be checked. The reason is under Allergies.")];
  return lines.length > 0 ? lines : emptyLines("alert");
}

function allergyLines({ active, unchecked }) {
  const lines = [...active.map((text) => line(`⚠ ${text}`, "bad")), ...unchecked.map(doubt)];
  return lines.length > 0 ? lines : emptyLines("allergy");
}

// Says what distinguishes a version of the task from the one before.
function changes(old, now) {
  if (!old) return [opened.details.history.is_whole ? `Joined the queue as ${now.priority}` : "Earlier events are left out"];
  const added = now.support.filter((unit) => !old.support.includes(unit));
  const told = [
    now.priority !== old.priority && `Changed from ${old.priority} to ${now.priority}`,
    now.moved_to !== old.moved_to && "The address changed",
    now.service !== old.service && `Moved to the queue of ${now.service}`,
    now.holder && now.holder !== old.holder && `Claimed by ${now.holder}`,
    now.lead && now.lead !== old.lead && (old.lead ? `${old.lead} left, and ${now.lead} leads` : `${now.lead} was sent`),
    old.lead && !now.lead && `${old.lead} was taken off`,
    old.holder && !now.holder && now.status === "requested" && "Put back in the queue",
    now.unit_status && now.unit_status !== old.unit_status && `${now.lead} is ${words(now.unit_status)}`,
    added.length > 0 && `${added.join(", ")} was sent as support`,
    now.status !== old.status && (now.successor ? `Handed over as ${reference(now.successor)}` : ENDS[now.status]),
  ].filter(Boolean);
  const remark = now.outcome ?? (now.reason !== old.reason && now.reason);
  return told.length && remark ? [`${told.join(". ")}: ${remark}`] : told;
}

function historyLines({ versions }) {
  const when = (at) => (clusterNow() - at < 12 * 3600000 ? timeOfDay(at) : dateAndTime(at));
  return versions.flatMap((version, place) => changes(versions[place - 1], version).map((text) => line(`${when(version.at)} ${text}`))).reverse();
}

function standing(call, task) {
  if (!call) return task?.successor ? "It was handed over." : `${ENDS[task?.status] ?? "It is not in this board's lists"}.`;
  if (!call.waiting) return call.units.map(({ callsign, status }) => `${callsign} is ${words(status ?? "allocated")}.`).join(" ");
  const holder = isMine(call.task) ? "You have it." : runningClaim(call.task) ? `It is with ${call.waiting.claim.holder}.` : "No desk has it.";
  return `${call.waiting.start === undefined ? "It waits." : `It has waited ${span(clusterNow() - call.waiting.start)}.`} ${holder}`;
}

// The lists still have the place and the complaint when the call itself cannot be read.
function facts(call, details = {}) {
  const listed = (text) => [line(text, "large"), ...(opened.details || opened.problem ? [doubt("This is from the list, and may be cut short.")] : [])];
  const places = ({ lines }) => (lines.length ? lines.map((text) => line(text, "large")) : [doubt("No place is recorded.")]);
  const isPlaceListed = call?.place && (!details.place?.lines || opened.problem);
  const isComplaintListed = details.complaint?.text === undefined && state.view?.complaints?.[opened.task];
  return [
    ["Now", [line(standing(call, details.task))]],
    ["Place", isPlaceListed ? listed(call.place) : part(details.place, places)],
    ["Complaint", isComplaintListed ? listed(complaintOf(opened.task)) : part(details.complaint, ({ text }) => [line(text || "No complaint is recorded.", "large")])],
    ...(details.scene ? [["Scene", [details.scene.is_safe ? line(details.scene.text) : line(`⚠ ${details.scene.text}`, "bad")]]] : []),
    ...(details.notes?.length ? [["Notes", details.notes.map(({ at, text }) => line(`${at ? timeOfDay(at) : ""} ${text}`))]] : []),
    ["Patient", [...part(details.patient, patientLines), ...glassLines()]],
    ["Alerts", details.alerts ? alertLines(details) : part(details.patient)],
    ["Allergies", part(details.allergies, allergyLines)],
    ["Ring", part(details.patient, phoneLines)],
    ["So far", part(details.history, historyLines)],
  ];
}

export function drawCall() {
  if (!openedTask()) return;
  const { task, actions, details, problem } = opened;
  const call = state.calls.get(task);
  // A change in the lists has the call read again at once.
  const listed = JSON.stringify(call);
  if (!opened.isReading && (listed !== opened.listed || !(performance.now() - opened.triedAt < REREAD_MS))) {
    opened.listed = listed;
    read(opened);
  }
  setChildren(byID("call-title"), [category(call ?? details?.task ?? {}), element("span", {}, ` ${reference(task)}`)]);
  actions.forEach(([, applies], place) => setDisabled(byID("call-actions").children[place], isStale() || !call || !applies(call)));
  const rows = facts(call, details);
  if (problem) rows.unshift(["Not live", [line(`⚠ ${problem}.${details ? ` These details are ${span(performance.now() - opened.readAt)} old.` : ""}`, "bad")]]);
  const list = byID("call-facts").firstChild ?? byID("call-facts").appendChild(element("dl"));
  if (rows.map(([name]) => name).join() !== [...list.querySelectorAll("dt")].map((term) => term.textContent).join()) list.replaceChildren(...rows.flatMap(([name]) => [element("dt", {}, name), element("dd")]));
  rows.forEach(([, lines], place) => setChildren(list.children[2 * place + 1], lines));
}
