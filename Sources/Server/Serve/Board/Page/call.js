// The panel of one call: what is known of it, and what a desk can do with it.
import { askForAmbulance, askForCategory, askToAmend, askToRingSooner } from "./amending.js";
import { claim, isMine, runningClaim } from "./claims.js";
import * as dialogs from "./dialogs.js";
import { button, byID, category, dayOf, element, hidePanel, setChildren, setDisabled, showPanel, span, words } from "./elements.js";
import { NEXT_STATUSES, askToComplete, askToDivert, askToJoin, askToStandDown, stepUnit } from "./ending.js";
import { ENDS, historyLines, when } from "./history.js";
import { askForPatient, britishDate, candidateText, link } from "./patients.js";
import { ask, reason } from "./servers.js";
import { clusterNow, complaintOf, isStale, reference, service, state } from "./state.js";

const REREAD_MS = 3000;
const MISSING = {
  withheld: "Your role may not read this.", unchecked: "This could not be checked just now.", restricted: "Hidden, because the record is restricted.",
};
const WITHHELD = Object.fromEntries(["place", "complaint", "patient", "allergies", "history", "others", "warnings"].map((name) => [name, { missing: "withheld" }]));
const ALERTS = {
  deceased: "The record says that the patient has died. Such entries can be wrong: check who it is.",
  restricted: "The record is restricted. Read out no details.", inactive: "The record is marked as not in use.",
};

const REPEAT_CALLER = { yes: "Repeat caller: a clinician must assess this patient.", partial: "This may be a repeat caller: ask about calls in the last four days." };

// `call` is missing once the task has left the lists.
const isFree = (call) => call?.waiting && !runningClaim(call.task) && !call.waiting.handed_over;
const isOurs = (call) => isFree(call) || isMine(call?.task);
const isHeld = (call) => isMine(call?.task);
const isRead = (call, details) => call && details?.call;
const AMENDING = [["Amend", isRead, askToAmend], ["Patient", isRead, askForPatient]];
// Each button keeps its place, whether it applies or not.
const ACTIONS = {
  dispatch: [
    ["Claim", isFree, claim], ["Send a unit", isOurs, dialogs.askToSend], ["Release", isHeld, dialogs.release],
    ["Second unit", (call) => call?.units.length, dialogs.askForSecondUnit], ...AMENDING, ["Category", Boolean, askForCategory], ["Duplicate", isOurs, askToJoin],
    ["Mutual aid", isOurs, dialogs.askForMutualAid], ["Stand down", Boolean, askToStandDown],
    ["Queue again", (call, details) => !call && details?.call && ENDS[details.task.status] && !details.task.successor, askForAmbulance],
  ],
  callback: [
    ["Claim", isFree, claim], ["Complete", isHeld, askToComplete], ["Put back", isHeld, dialogs.askToPutBack],
    ["Ambulance", (_, details) => details?.call?.is_open, askForAmbulance], ...AMENDING, ["Sooner", isRead, askToRingSooner], ["Stand down", isOurs, askToStandDown],
  ],
};

// `{ task, actions, details, readAt, problem, breakGlass }`
let opened = null;

export const openedTask = () => (byID("call").hidden ? undefined : opened?.task);

export function openCall(task, kind = state.calls.get(task)?.kind ?? "dispatch") {
  const actions = ACTIONS[kind];
  // The last call's buttons may have the same text.
  byID("call-facts").replaceChildren();
  opened = { task, actions };
  byID("call").dataset.kind = kind;
  byID("call-actions").replaceChildren(...actions.map(([name, , run]) => button(name, () => run(task, opened.details))));
  showPanel("call");
  drawCall();
  byID("call-title").focus();
}

export function closeCall() {
  opened = null;
  hidePanel("call");
  byID("call-facts").replaceChildren();
}

export function readDetails(task, headers) {
  return ask(`board/call?task=${encodeURIComponent(task)}&nation=${service().split("/")[0]}`, { headers });
}

async function read(own) {
  own.isReading = true;
  try {
    const headers = own.breakGlass ? { "x-break-glass": encodeURIComponent(own.breakGlass) } : {};
    const answer = await readDetails(own.task, headers);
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
  const facts = [born && `Born ${britishDate(born)}`, number && `Number ${number}`].filter(Boolean);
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

function alertLines({ alerts = [], other_alerts: others = [], flags = [], allergies, call, scene, candidates = [], has_possible_flags: hasPossibleFlags, patient }) {
  const danger = scene ? !scene.is_safe && scene.text : state.calls.get(opened.task)?.danger?.replace(/^/, "The scene is unsafe: ");
  const texts = [danger, ...alerts.map((alert) => ALERTS[alert] ?? alert), ...others, ...flags, REPEAT_CALLER[call?.repeat_caller]];
  const lines = texts.filter(Boolean).map((text) => line(`⚠ ${text}`, "bad"));
  if (!patient || patient.missing) return [...lines, ...part(patient)];
  if (hasPossibleFlags || candidates.some((one) => one.alerts.length)) lines.push(doubt("A record that may be this patient's has an alert: identify the patient."));
  if (allergies.unchecked?.length) return [...lines, doubt("Not all alerts could be checked. The reason is under Allergies.")];
  return lines.length > 0 ? lines : emptyLines("alert");
}

function allergyLines({ active, possible = [], unchecked }) {
  const lines = [...active.map((text) => line(`⚠ ${text}`, "bad")), ...[...possible, ...unchecked].map(doubt)];
  return lines.length > 0 ? lines : emptyLines("allergy");
}

function unitLine({ task, callsign, status = "allocated" }) {
  const step = (text, label, run) => Object.assign(button(text, () => !isStale() && run()), { ariaLabel: label });
  const statuses = [...new Set([...(NEXT_STATUSES[status] ?? []), "clear"])];
  return element("p", { className: "unit" }, element("span", {}, `${callsign} is ${words(status)}.`),
    ...statuses.map((next) => step(words(next), `${callsign} is ${words(next)}`, () => stepUnit(task, callsign, next))),
    step("divert", `Divert ${callsign}`, () => askToDivert(task, callsign)));
}

function candidateLine(candidate) {
  const { task, details } = opened;
  const text = candidateText(candidate);
  const run = () => link(task, details.call, candidate.id);
  // Nobody can confirm details that are not shown, so a restricted record must be found by its number.
  const choose = candidate.alerts.includes("restricted") ? "" : Object.assign(button("It is", () => (opened.details.call.is_callers_record ? run() : dialogs.question({ task, title: "Replace the patient?", effect: text, confirm: "Replace", run }))), { ariaLabel: `It is ${text}` });
  return element("p", { className: "doubt" }, `⚠ May be on record as: ${text} `, choose);
}

function warningLines(stored) {
  const own = state.warnings.get(opened.task) ?? [];
  const others = (stored?.list ?? []).filter(({ text }) => !own.some((one) => one.text.includes(text)));
  const latest = new Map([...others, ...own].sort((one, other) => one.at - other.at).map(({ at, text }) => [text, at]));
  return [...[...latest].reverse().map(([text, at]) => doubt(`${when(at)} ${text}`)), ...part(stored, () => [])];
}

function standing(call, task) {
  if (!call) return task?.successor ? "It was handed over." : `${ENDS[task?.status] ?? "It is not in this board's lists"}.`;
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
    ["Now", call?.units.length ? call.units.map(unitLine) : [line(standing(call, details.task))]],
    ["Place", isPlaceListed ? listed(call.place) : part(details.place, places)],
    ["Complaint", isComplaintListed ? listed(complaintOf(opened.task)) : part(details.complaint, ({ text }) => [line(text || "No complaint is recorded.", "large")])],
    ["Alerts", alertLines(details)],
    ["Scene", details.scene?.is_safe ? [line(details.scene.text)] : []],
    ["Patient", [...part(details.patient, patientLines), ...glassLines(), ...(details.candidates ?? []).map(candidateLine)]],
    ["Allergies", part(details.allergies, allergyLines)],
    ["Ring", part(details.patient, phoneLines)],
    ["Notes", (details.notes ?? []).map(({ at, text }) => line(`${at ? when(at) : ""} ${text}`)).reverse()],
    ["Triage", details.call?.triage ? [line(details.call.triage)] : []],
    ["Also", part(details.others, ({ lines, gaps }) => [...lines.map((text) => line(text)), ...gaps.map(doubt)])],
    ["Warnings", warningLines(details.warnings)],
    ["Before", details.earlier ? part(details.earlier, ({ lines }) => lines.map((text) => line(text))) : []],
    ["So far", part(details.history, historyLines)],
    ["Id", details.call ? [line(`Encounter/${details.call.id}`), line(`Task/${opened.task}`)] : []],
  ].filter(([, lines]) => lines.length > 0);
}

export function drawCall() {
  if (!openedTask()) return;
  const { task, actions, details, problem } = opened;
  const call = state.calls.get(task);
  // A change in the lists, or a request of this desk, has the call read again at once.
  const listed = JSON.stringify([call, state.answerCount]);
  if (!opened.isReading && (listed !== opened.listed || !(performance.now() - opened.triedAt < REREAD_MS))) {
    opened.listed = listed;
    read(opened);
  }
  setChildren(byID("call-title"), [category(call ?? details?.task ?? {}), element("span", {}, ` ${reference(task)}`)]);
  actions.forEach(([, applies], place) => setDisabled(byID("call-actions").children[place], isStale() || !applies(call, details)));
  const rows = facts(call, details);
  if (problem) rows.unshift(["Not live", [line(`⚠ ${problem}.${details ? ` These details are ${span(performance.now() - opened.readAt)} old.` : ""}`, "bad")]]);
  const list = byID("call-facts").firstChild ?? byID("call-facts").appendChild(element("dl"));
  // A row that stays keeps its nodes, and so the focus.
  for (const row of [...list.children]) if (!rows.some(([name]) => name === row.key)) row.remove();
  rows.forEach(([name, lines], place) => {
    if (list.children[place]?.key !== name) list.insertBefore(element("div", { key: name }, element("dt", {}, name), element("dd")), list.children[place] ?? null);
    setChildren(list.children[place].lastChild, lines);
  });
}
