// Turns the details of a call into the rows of its panel. A row says what is recorded, and what could not be read.
import { byLevel, warningText } from "./actions.js";
import { isMine, runningClaim } from "./claims.js";
import { deskLines } from "./clinician.js";
import { practiceLines } from "./closing.js";
import { question } from "./dialogs.js";
import { button, dayOf, element, span, words } from "./elements.js";
import { NEXT_STATUSES, askToDivert, stepUnit } from "./ending.js";
import { gap } from "./gaps.js";
import { ENDS, historyLines, when } from "./history.js";
import { britishDate, candidateText, link } from "./patients.js";
import { clusterNow, complaintOf, encounterOf, isStale, reference, state } from "./state.js";
import { timeLines } from "./times.js";

const MISSING = { withheld: "Your role may not read this.", restricted: "Hidden, because the record is restricted." };
const ALERTS = {
  "being-erased": "The record is being erased, so allergies and alerts may be missing. Ask the patient.",
  deceased: "The record says that the patient has died. Such entries can be wrong: check who it is.",
  restricted: "The record is restricted. Read out no details.", inactive: "The record is marked as not in use.",
};

const CREW_WARNINGS = ["tell-crew", "already-assigned"];
const REPEAT_CALLER = { yes: "Repeat caller: a clinician must assess this patient.", partial: "This may be a repeat caller: ask about calls in the last four days." };

export const line = (text, className = "") => element("p", { className }, text);
export const harm = (text) => line(`⚠ ${text}`, "bad");
const doubt = (text) => line(`⚠ ${text}`, "doubt");
const quiet = (text) => line(text, "quiet");
const plain = (text) => line(text);
const missingLine = (cause, prefix = "") => (cause === "unchecked" ? gap() : doubt(prefix + MISSING[cause]));

// Renders one part of the details, or the reason why it is missing. Parts that an older server does not send get no
// row.
function part(found, lines = () => []) {
  if (!found) return [];
  return found.missing ? [missingLine(found.missing)] : lines(found);
}

function recorded(lines, gaps, emptyText, reasons = []) {
  return lines.length + gaps.length > 0 ? [...lines, ...gaps.map((text, place) => gap(text, reasons[place]))] : [quiet(emptyText)];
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
  const person = [name ?? "Name not known", born ? age(born) : "age not known", gender !== "unknown" && gender];
  const facts = [born && `Born ${britishDate(born)}`, number && `Number ${number}`];
  return [line(person.filter(Boolean).join(", "), name ? "large" : ""), line(facts.filter(Boolean).join(". "))];
}

// Returns the call's own address. The location of its visit follows, unless that is the same.
function placeLines(lines, { visit, patient }) {
  const large = (text) => line(text, "large");
  if (lines.length > 0) return [...lines.map(large), ...(visit?.text && !lines[0].startsWith(visit.text) ? [line(`The visit's location: ${visit.text}`)] : [])];
  if (visit?.text || visit?.missing) return part(visit, ({ text }) => [large(text)]);
  return [doubt(patient?.home ? "This call has no place of its own. Confirm that it is the home address." : "No place is recorded.")];
}

function documentLines({ lines, withheld }) {
  return [...lines.map(plain), ...(withheld ? [doubt(`The patient has ${withheld} document${withheld === 1 ? "" : "s"}, which may include a special patient note. Your role may not read documents.`)] : [])];
}

function phoneLines({ phones, caller_missing: missing }, visit) {
  const lines = [...phones, ...(visit?.phones ?? []).map((number) => ({ number, whose: "at the visit's location" }))].map(({ number, whose }) => line(`${number} (${whose})`));
  if (missing) lines.push(missingLine(missing, "The caller's own number: "));
  return recorded(lines, [], "No number is recorded here.");
}

function alertLines(call, details) {
  const { alerts = [], other_alerts: others = [], flags = [], candidates = [], allergies, scene, patient } = details;
  const danger = scene ? !scene.is_safe && scene.text : call?.danger?.replace(/^/, "The scene is unsafe: ");
  const texts = [danger, ...alerts.map((alert) => ALERTS[alert] ?? alert), ...others, ...flags, REPEAT_CALLER[details.call?.repeat_caller]];
  const lines = texts.filter(Boolean).map(harm);
  if (details.recent_calls?.list?.some((past) => past.danger)) lines.push(harm("A danger is recorded under Past calls."));
  if (!patient) return [...lines, gap("Alerts and allergies have not been read yet.")];
  if (patient.missing) return [...lines, ...part(patient)];
  if (details.has_possible_flags || candidates.some((one) => one.alerts.length)) {
    lines.push(doubt("A record that may be this patient's has an alert: identify the patient."));
  }
  return recorded(lines, allergies.missing ? [""] : allergies.unchecked, "No alert is recorded here.", allergies.reasons);
}

function allergyLines({ status, text, active, possible = [], other = [], unchecked, reasons }, patient) {
  const summary = text && active.length === 0 ? [status === "unread" ? gap(text) : line(text)] : [];
  const lines = recorded([...summary, ...active.map(harm), ...possible.map(doubt), ...other.map(quiet)], unchecked, "No active allergy is recorded here.", reasons);
  if (!patient.missing && !patient.number) lines.push(quiet("The patient has no number, so other records may have been missed."));
  return lines;
}

// Says what was searched in vain. An older server does not name its sources.
const nothingText = (nothing, noun) => (nothing ? `Last 90 days: ${nothing}` : `No ${noun} is recorded here for the last 90 days.`);

function medicineLines({ list, gaps, reasons, nothing }) {
  return recorded(list.map(({ at, text }) => line(at ? `${when(at)} ${text}` : text)), gaps, nothingText(nothing, "medicine"), reasons);
}

function recentCallLines({ list, gaps, reasons, nothing }) {
  const lines = list.map(({ at, complaint, danger }) => {
    const text = `${at ? when(at) : "Time not recorded:"} ${complaint || "No complaint is recorded"}`;
    return danger ? harm(`${text}. Danger then: ${danger}`) : line(text);
  });
  return recorded(lines, gaps, nothingText(nothing, "other call"), reasons);
}

function noteLines({ notes, patient }) {
  if (!notes) return part(patient);
  return notes.map(({ at, text }) => line(`${at ? when(at) : ""} ${text}`)).reverse();
}

// Renders a unit with buttons for its next statuses. The leading unit's next status is the call's highlighted action.
function unitLine({ task, callsign, part: role, status = "allocated" }) {
  const control = (text, label, run) => Object.assign(button(text, () => !isStale() && run()), { ariaLabel: label });
  const statuses = [...new Set([...(NEXT_STATUSES[status] ?? []), "clear"])];
  const steps = statuses.map((next) => control(`Mark ${words(next)}`, `${callsign} is ${words(next)}`, () => stepUnit(task, callsign, next)));
  if (role === "lead") steps[0].className = "main";
  const text = element("span", {}, `${callsign} is ${words(status)}.`);
  return element("p", { className: "unit" }, text, ...steps, control("divert", `Divert ${callsign}`, () => askToDivert(task, callsign)));
}

function candidateLine(candidate, opened) {
  const { task, details } = opened;
  const text = candidateText(candidate);
  const run = () => link(task, details.call, candidate.id);
  const confirm = () => question({ task, mayBeUnlisted: true, title: "Replace the patient?", effect: text, confirm: "Replace", run });
  const choose = button("It is", () => (opened.details.call.is_callers_record ? run() : confirm()));
  choose.ariaLabel = `It is ${text}`;
  // Offer no button for a restricted record, whose hidden details cannot be confirmed. It must be found by patient
  // number.
  return element("p", {}, `May be on record as: ${text} `, candidate.alerts.includes("restricted") ? "" : choose);
}

// True if a warning about the crew no longer applies, because the task has since lost its units and been requeued. A
// warning that may concern another task's crew is kept.
function isOutdated({ code, at, about }, task, { call, history }) {
  if (!CREW_WARNINGS.includes(code)) return false;
  const mayMeanAnother = about ? about.some((id) => id !== `Task/${task}`) : call?.needs?.length > 1;
  const isRequeued = (version, place, all) => version.status === "requested" && all[place - 1]?.lead;
  return !mayMeanAnother && history?.versions?.findLast(isRequeued)?.at >= at;
}

// Returns the stored warnings and those from this page's own requests, without duplicates, newest first.
function allWarnings(task, details) {
  const isCurrent = (warning) => !isOutdated(warning, task, details);
  const own = (state.warnings.get(task) ?? []).filter(isCurrent);
  const others = (details.warnings?.list ?? [])
    .filter((stored) => isCurrent(stored) && !own.some((one) => one.text.includes(warningText(stored.text))))
    .map((stored) => ({ ...stored, text: warningText(stored.text, stored.about) }));
  const sorted = [...others, ...own].sort((one, other) => other.at - one.at);
  return [...Map.groupBy(sorted, ({ text }) => text).values()].map(([latest]) => latest);
}

function idLine(task, call, warnings) {
  const ids = new Set([`Encounter/${call.id}`, ...(encounterOf(task) ? [] : [`Task/${task}`]), ...warnings.flatMap(({ about = [] }) => about)]);
  return line([...ids].join("\n"), "quiet ids");
}

function unlistedStanding({ task, kept, call }, other) {
  if (kept) return `It was joined to ${kept.task ? `call ${reference(kept.task)}` : `another call, ${kept.encounter}`}.`;
  if (other?.isStoodDown && call?.is_open !== false) return `${other.standing}. The call is still open, and nothing is waiting.`;
  if (!task?.status && call?.is_open === false) return "The call has ended.";
  if (!task?.status && other) return `${other.standing}.`;
  if (!task) return "It is not in this board's lists.";
  if (!task.status) return "Its ambulances and callbacks, if it has any, are under Also.";
  if (task.successor) return `It was handed over as ${reference(task.successor)}.`;
  if (ENDS[task.status]) return `${ENDS[task.status]}.`;
  return task.lead ? `${task.service} has sent ${task.lead}.` : `It waits in the queue of ${task.service}.`;
}

function standing({ task, waiting }) {
  const holder = isMine(task) ? "You have it." : runningClaim(task) ? `It is with ${waiting.claim.holder}.` : "Nobody has claimed it.";
  return `${waiting.start === undefined ? "It waits." : `It has waited ${span(clusterNow() - waiting.start)}.`} ${holder}`;
}

// Returns `[name, lines]` for each row of the panel. If the details cannot be read, the location and complaint come
// from the board's lists.
export function facts(opened, glassButtons) {
  const { task, details = {}, problem } = opened;
  const call = state.calls.get(task);
  const listed = (text) => [line(text, "large"), ...(opened.details || problem ? [quiet("This is from the list, and may be cut short.")] : [])];
  const places = ({ lines }) => placeLines(lines, details);
  const isListNewer = problem && !isStale();
  const isPlaceListed = call?.place && (!details.place?.lines || isListNewer);
  const isComplaintListed = details.complaint?.text === undefined && call?.complaint;
  const { danger, action, information } = byLevel(allWarnings(task, details));
  const dated = ({ at, text }) => `${when(at)} ${text}`;
  return [
    ["Now", call?.units.length ? call.units.map(unitLine) : [line(call ? standing(call) : unlistedStanding(details, state.others.get(task)))]],
    ["Place", isPlaceListed ? listed(call.place) : part(details.place, places)],
    ["Complaint", isComplaintListed ? listed(complaintOf(task)) : part(details.complaint, ({ text }) => [line(text || "No complaint is recorded.", "large")])],
    ["Alerts", alertLines(call, details)],
    ["Scene", details.scene?.is_safe ? [line(details.scene.text)] : []],
    ["Patient", [...part(details.patient, patientLines), ...glassButtons]],
    ["Allergies", part(details.allergies, (allergies) => allergyLines(allergies, details.patient))],
    ["Record", deskLines(details)],
    ["Practice", practiceLines(details)],
    ["Warnings", [...danger.map(dated).map(harm), ...action.map(dated).map(doubt), ...part(details.warnings)]],
    ["Ring", part(details.patient, (patient) => phoneLines(patient, details.visit))],
    ["Home", details.patient?.home ? [line(details.patient.home)] : []],
    ["Documents", part(details.documents, documentLines)],
    ["Notes", noteLines(details)],
    ["Past calls", part(details.recent_calls, recentCallLines)],
    ["Medicines", part(details.medicines, medicineLines)],
    ["Records", (details.candidates ?? []).map((candidate) => candidateLine(candidate, opened))],
    ["Triage", details.call?.triage ? [line(details.call.triage)] : []],
    ["Also", part(details.others, ({ lines, gaps }) => [...lines.map(plain), ...gaps.map((text) => gap(text))])],
    ["Before", part(details.earlier, ({ lines }) => lines.map(plain))],
    ["Times", timeLines(details)],
    ["So far", part(details.history, historyLines)],
    ["Remarks", information.map(dated).map(quiet)],
    ["Id", details.call ? [idLine(task, details.call, [...danger, ...action])] : []],
  ];
}
