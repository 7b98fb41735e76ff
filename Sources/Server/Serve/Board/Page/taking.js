// Takes a call, or a paper record of one. One request opens the encounter, and one asks for the ambulance or the callback.
import { perform, place, report, result, resultID, scene, warningsOf } from "./actions.js";
import { CALLBACKS } from "./amending.js";
import { claim } from "./claims.js";
import { question } from "./dialogs.js";
import { button, byID, element, hidePanel, setChildren, setDisabled, setText, showPanel, span, tell } from "./elements.js";
import { asOwnChange } from "./own-changes.js";
import { openCall } from "./panel.js";
import { Mistake, pastInstant } from "./paper-time.js";
import { patientResource } from "./patients.js";
import { callsAt, callsFrom, clusterNow, describe, keepSent, keepWarnings, knownCalls, reference, service, serviceName, state } from "./state.js";

const DAY_MS = 86400000;
const form = byID("new-call");

// The call being submitted, as `{ service, at, opening, takenAt, encounter, isUnknown, wasUnanswered, id }`. Values
// that may already have been stored stay unchanged for retries.
let sent = null;
let isSending = false;
// The draft, as `{ values, sent }`, that was put aside when the user opened a similar call from a hint.
let setAside = null;

const typed = (name) => form.elements[name].value.trim();
const isCallback = () => typed("priority") in CALLBACKS;

const ambulanceService = (call) => serviceName(byID("new-service").value.trim() || call.service);

export const hasDraft = () => [...form.elements].some((field) => field.name && typed(field.name));

export function openForm() {
  showPanel("taking");
  drawForm();
  if (!hasDraft() || sent?.isUnknown) return form.querySelector("fieldset:enabled input, #new-send").focus();
  // Warn, and keep the focus out of the fields, so that the next caller's location is not appended to the previous
  // draft.
  tell("⚠ The form still holds a call that is not in the queue. Finish it, or clear the form.", "warned");
  byID("taking-close").focus();
}

export function clearForm() {
  sent = null;
  setAside = null;
  // Keep the ambulance service across resets, so that clinicians need to enter it only once.
  byID("new-service").defaultValue = byID("new-service").value;
  form.reset();
  setText(byID("new-problem"), "");
  drawForm();
}

// Opens a similar call from a hint, and puts the draft aside. The caller is usually dealt with in that call, and the
// next caller must not inherit these details. A form whose request got no answer stays, because it must be sent again.
function followHint({ task, kind }) {
  if (!sent?.isUnknown) {
    const fields = [...form.elements].filter(({ name }) => name);
    const draft = { values: Object.fromEntries(fields.map(({ name, value }) => [name, value])), sent };
    clearForm();
    setAside = draft;
    tell("What you typed is not in the queue. If it is another incident, press F2 and Restore.");
  }
  openCall(task, kind);
}

function restore() {
  for (const [name, value] of Object.entries(setAside.values)) form.elements[name].value = value;
  sent = setAside.sent;
  setAside = null;
  drawForm();
  form.elements.place.focus();
}

// Renders a hint about a similar call. Only listed calls are labelled as open, because the page does not know the
// status of others.
function hintLine(call) {
  const warning = state.calls.has(call.task) ? "⚠ Already open" : call.sentTo && `⚠ Sent to ${call.sentTo}`;
  const text = ` ${warning ?? "Earlier call"}: ${describe(call.task, call)}`;
  return element("p", { className: warning ? "doubt" : "quiet" }, button("Open", () => followHint(call)), text);
}

function hintLines() {
  if (setAside && !hasDraft()) {
    const text = ` Typed before, and not queued: ${setAside.values.place || setAside.values.phone}`;
    return [element("p", { className: "quiet" }, button("Restore", restore), text)];
  }
  const same = new Set([...callsAt(typed("place")), ...callsFrom(typed("phone"))]);
  return knownCalls().filter((call) => same.has(call)).slice(0, 3).map(hintLine);
}

export function drawForm() {
  const categories = state.view?.categories?.map(({ priority }) => priority);
  if (categories) setChildren(form.elements.priority, ["", ...categories, ...Object.keys(CALLBACKS)].map((value) => element("option", { value }, CALLBACKS[value] ?? (value || "–"))));
  setChildren(byID("new-hint"), isSending ? [] : hintLines());
  byID("new-ambulance").disabled = byID("new-service").disabled = Boolean(sent?.isUnknown);
  byID("new-encounter").disabled = Boolean(sent?.isUnknown || sent?.encounter);
  setText(byID("taking-title"), `Take a call for ${sent?.service ?? service()}`);
  setText(byID("new-send"), sent?.isUnknown ? "Send it again" : "Put it in the queue");
  for (const id of ["new-send", "new-clear"]) setDisabled(byID(id), isSending);
}

const paperTime = () => (typed("time") || typed("day") ? pastInstant(typed("time"), typed("day")) : undefined);

function patient() {
  const contact = [{ relationship: [{ text: "caller" }], telecom: [{ system: "phone", value: typed("phone") }] }];
  return { ...patientResource(Object.fromEntries(new FormData(form))), ...(typed("phone") && { contact }) };
}

function readForm() {
  if (!typed("place") && !isCallback()) throw new Mistake("place", "Give the place.");
  if (!typed("priority")) throw new Mistake("priority", "Choose a category.");
  if (isCallback() && !typed("phone") && !sent?.encounter) throw new Mistake("phone", "Give the number to ring.");
  if (sent?.isUnknown || sent?.encounter) return;
  const emergency = { system: "http://terminology.hl7.org/CodeSystem/v3-ActCode", code: "EMER" };
  const encounter = { resourceType: "Encounter", class: emergency, ...(typed("complaint") && { reasonCode: [{ text: typed("complaint") }] }) };
  const opening = { details: { resource: patient() }, encounter: { resource: encounter } };
  const time = paperTime();
  sent = { service: service(), opening, at: time && { at: { valueInstant: time } }, takenAt: new Date(clusterNow()).toISOString(), warnings: [] };
}

// Opens the encounter, unless an earlier attempt did, and requests the ambulance or callback. Returns the last outcome.
async function send(call) {
  const common = { service: { valueString: call.service }, ...call.at };
  if (!call.encounter) {
    const opened = await perform("Encounter/$takeCall", { ...common, ...call.opening }, call.id);
    if (!opened.results) return opened;
    call.encounter = result(opened, "encounter").valueReference.reference;
    call.warnings = opened.warnings;
    call.id = undefined;
  }
  const priority = { valueCode: typed("priority") };
  if (isCallback()) return perform(`${call.encounter}/$requestCallback`, { provider: common.service, ...call.at, priority }, call.id);
  // Start the waiting time at the first attempt, so that a call that is resent after an outage keeps its position.
  const start = !call.at && { clockStart: { valueInstant: call.takenAt } };
  return perform(`${call.encounter}/$requestAmbulance`, { ...common, service: { valueString: ambulanceService(call) }, ...start, priority, location: place(typed("place")) }, call.id);
}

function problemText(outcome) {
  if (outcome.isUnknown) return "No answer came, so the call may not be in the queue. Write it on paper. Sending it again cannot make a second call.";
  const advice = outcome.status === 403 ? " Taking a call needs the role call-handling." : "";
  return `The call is not in the queue: ${outcome.refusal}.${advice}`;
}

form.onsubmit = (event) => {
  event.preventDefault();
  if (isSending) return;
  try {
    readForm();
  } catch (mistake) {
    setText(byID("new-problem"), mistake.message);
    return form.elements[mistake.field].focus();
  }
  const age = clusterNow() - Date.parse(sent.at?.at.valueInstant);
  if (!(age > DAY_MS) || sent.isUnknown || sent.encounter) return submit(sent);
  question({
    title: `Was this call made ${span(age)} ago?`, effect: "It goes before all newer calls of its category.", confirm: "Yes, put it in the queue", run: () => submit(sent),
  });
};

async function submit(call) {
  // The fields are locked while the requests are under way, so the focus must leave them.
  byID("new-send").focus();
  isSending = call.isUnknown = true;
  setText(byID("new-problem"), "");
  tell("… The call is being sent.", "waiting");
  drawForm();
  const outcome = await send(call);
  // Treat a call whose earlier attempt got no answer as a paper record. The user was told to continue on paper, so a
  // unit may already have been sent.
  const wasOnPaper = call.at || call.wasUnanswered;
  call.wasUnanswered ||= outcome.isUnknown;
  [isSending, call.isUnknown, call.id] = [false, outcome.isUnknown, outcome.id];
  drawForm();
  if (!outcome.results) {
    setText(byID("new-problem"), problemText(outcome));
    return tell(`✕ ${problemText(outcome)}`, "refused");
  }
  const task = resultID(outcome, "task");
  const danger = typed("danger");
  const facts = { ...(danger && { scene: scene("U", danger) }), ...(isCallback() && typed("place") && { location: place(typed("place")) }) };
  const kind = isCallback() ? "callback" : "dispatch";
  const other = !isCallback() && ambulanceService(call) !== call.service && ambulanceService(call);
  const isClaimed = wasOnPaper && !isCallback() && !other;
  const isStillHere = !byID("taking").hidden && !byID("question").open;
  const texts = { priority: typed("priority"), place: typed("place"), complaint: typed("complaint"), telephone: typed("phone") };
  if (other) keepSent({ task, encounter: call.encounter.split("/")[1], ...texts }, other);
  clearForm();
  if (isStillHere) openCall(task, kind);
  // Claim a call from paper at once, so that no other dispatcher sends a unit when one may already have gone.
  const claiming = isClaimed && claim(task);
  const warnings = [...call.warnings, ...outcome.warnings];
  // Store the danger and a callback's location only now, so that they cannot delay the ambulance or callback request.
  if (Object.keys(facts).length > 0) {
    const amend = () => perform(`${call.encounter}/$amendEncounter`, facts);
    const amended = await asOwnChange({ encounter: call.encounter.split("/")[1], danger }, amend, ({ results }) => results);
    warnings.unshift(...warningsOf(amended, `amend the call, which may lack ${danger ? `the danger "${danger}"` : "its place"}`));
  }
  keepWarnings(task, warnings);
  if (isClaimed && !(await claiming)) return;
  const advice = isClaimed ? " It is claimed for you. If a unit has gone already, send that one now. If your role sends no units, release it." : "";
  const mayLackAmbulances = kind === "dispatch" && !other && !state.hasUnits;
  const hint = mayLackAmbulances ? ` If ${call.service} has no ambulances, pass the call on with Mutual aid.` : "";
  report({ ...outcome, warnings }, "", `Call ${reference(task)} is in the queue${other ? ` of ${other}` : ""}.${advice}${hint}`);
}

byID("new-clear").onclick = () => hasDraft() && question({
  title: "Clear the form?", effect: sent?.isUnknown ? "The call may or may not be in the queue. Look for it in the list." : "This call is not in the queue.",
  confirm: "Clear it", run: clearForm,
});
addEventListener("hashchange", () => !sent && Object.assign(byID("new-service"), { value: "", defaultValue: "" }));
byID("taking-close").onclick = () => hidePanel("taking");
