// Asks before anything that cannot be taken back. The question names the call by its present values.
import { result } from "./actions.js";
import { act } from "./claims.js";
import { byID, element, setDisabled, setText, words } from "./elements.js";
import { clusterNow, complaintOf, describe, isStale, reference, service, state } from "./state.js";

let asked = null;

const text = (valueString) => ({ valueString });
const unit = (callsign) => text(`${service()}/${callsign}`);
const plain = (callsign) => callsign.replace(/\s/g, "").toUpperCase();
const input = (name, label, properties = {}) =>
  element("label", {}, label, element("input", { name, required: true, maxLength: 200, pattern: ".*\\S.*", ...properties }));
const choice = (name, label, options) => element("label", {}, label,
  element("select", { name, required: true }, ...[["", "–"], ...options].map(([value, shown]) => element("option", { value }, shown))));
const reasonField = () => input("reason", "Reason");
const callsignField = () => input("callsign", "Callsign", { maxLength: 16 });
const leadOf = (task) => state.calls.get(task)?.units.find(({ part }) => part === "lead")?.callsign;

// `applies` says whether the question still makes sense. Without a task it always does.
export function question({ task, title, effect = "", fields = [], confirm, applies = () => true, run }) {
  asked = { task, applies, run };
  setText(byID("question-title"), title);
  setText(byID("question-effect"), effect);
  setText(byID("question-confirm"), confirm);
  byID("question-fields").replaceChildren(...fields);
  drawQuestion();
  byID("question").showModal();
  (fields[0]?.control ?? byID("question-back")).focus();
}

export const askedTask = () => (byID("question").open ? asked.task : undefined);

function obstacle() {
  const { task, applies } = asked;
  if (!task) return "";
  if (isStale()) return "The board is not live. Wait, or go back.";
  return state.calls.has(task) && applies(state.calls.get(task)) ? "" : "The call has changed meanwhile. Go back and look at it.";
}

export function drawQuestion() {
  if (!asked) return;
  byID("question-call").hidden = !asked.task;
  if (asked.task) setText(byID("question-call"), obstacle() ? `⚠ ${obstacle()}` : `${describe(asked.task)}. ${complaintOf(asked.task)}.`);
  setDisabled(byID("question-confirm"), obstacle() !== "");
}

export function closeQuestion() {
  byID("question").close();
}

byID("question-back").onclick = closeQuestion;
byID("question").onclose = () => {
  if (byID("question").open) return;
  asked = null;
  for (const id of ["question-call", "question-fields"]) byID(id).replaceChildren();
};
byID("question-form").onsubmit = (event) => {
  event.preventDefault();
  if (obstacle()) return;
  const { run } = asked;
  const answers = Object.fromEntries(new FormData(event.target));
  closeQuestion();
  run(answers);
};

export function sendUnit(task, callsign) {
  const what = `send ${plain(callsign)} to ${describe(task)}`;
  return act(task, "allocateUnit", { unit: unit(plain(callsign)) }, { what, done: `${plain(callsign)} is sent to ${describe(task)}.`, needsClaim: true });
}

export function release(task) {
  return act(task, "releaseTask", {}, { what: `release ${describe(task)}`, done: `Any desk may take ${describe(task)}.`, needsClaim: true });
}

export function askToSend(task) {
  question({ task, title: "Send a unit", fields: [callsignField()], confirm: "Send", applies: (call) => call.waiting, run: ({ callsign }) => sendUnit(task, callsign) });
}

export function askForStatus(task, callsign, status) {
  const done = `${callsign} is ${words(status)}`;
  const effect = status === "clear" && state.calls.get(task)?.units.length === 1 ? "This ends the task for good." : "A unit's status cannot be set back.";
  question({
    task, title: `${done}?`, effect, confirm: `Yes, ${words(status)}`,
    applies: (call) => call.units.some((one) => one.callsign === callsign && one.status !== status),
    run: () => act(task, "updateUnitStatus", { unit: unit(callsign), status: { valueCode: status } }, { what: `mark ${callsign} as ${words(status)}`, done: `${done}.` }),
  });
}

export function askForSecondUnit(task) {
  question({
    task, title: "Send a second unit", fields: [callsignField()], confirm: "Send", applies: () => leadOf(task),
    run: ({ callsign }) => act(task, "allocateUnit", { unit: unit(plain(callsign)), part: { valueCode: "support" } },
      { what: `send ${plain(callsign)} to ${describe(task)}`, done: `${plain(callsign)} is sent as support to ${describe(task)}.` }),
  });
}

export function higherCategories(call) {
  return state.view.categories.filter(({ rank }) => rank < (call.rank ?? Infinity));
}

export function askToUpgrade(task) {
  const categories = higherCategories(state.calls.get(task)).map(({ priority }) => [priority, priority]);
  question({
    task, title: "Upgrade the call", fields: [choice("priority", "New category", categories), reasonField()], confirm: "Upgrade",
    run: ({ priority, reason }) => act(task, "upgradePriority", { priority: { valueCode: priority }, reason: text(reason) },
      { what: `upgrade ${describe(task)}`, done: `It is ${priority} now: ${describe(task).replace(/^\S+ /, "")}.` }),
  });
}

export function askToReject(task) {
  const lead = leadOf(task);
  const isAlone = state.calls.get(task).units.length === 1;
  question({
    task, title: `${lead} cannot go`, effect: isAlone ? "The call returns to its place in the queue." : "The other units stay, and one takes the lead.",
    fields: [reasonField()], confirm: "Reject", applies: () => leadOf(task) === lead,
    run: ({ reason }) => act(task, "rejectTask", { reason: text(reason), unit: unit(lead) },
      { what: `take ${lead} off ${describe(task)}`, done: `${lead} is free, and this ${isAlone ? "waits again" : "goes on"}: ${describe(task)}.` }),
  });
}

export function askToStandDown(task) {
  const unitsOf = (call) => call.units.map(({ callsign }) => callsign).join(", ");
  const units = unitsOf(state.calls.get(task));
  question({
    applies: (call) => unitsOf(call) === units,
    task, title: "Stand the call down", effect: `${units ? `This frees ${units}.` : "No ambulance will go."} This cannot be taken back.`, fields: [reasonField()], confirm: "Stand down",
    run: ({ reason }) => act(task, "standDown", { reason: text(reason) }, { what: `stand down ${describe(task)}`, done: `Stood down: ${describe(task)}.` }),
  });
}

function handOver(task, to, reason) {
  const call = describe(task);
  const done = (outcome) => `${to} has ${call}. Its reference there is ${reference(result(outcome, "resource").valueReference.reference.split("/")[1])}.`;
  return act(task, "mutualAid", { service: text(to), reason: text(reason) }, { what: `hand ${call} to ${to}`, done });
}

export function askForMutualAid(task) {
  const field = input("to", "Service, as wales/RT4", { pattern: "\\s*[A-Za-z\\-]+/[A-Za-z0-9]+\\s*" });
  field.control.setAttribute("list", "services");
  const known = [...byID("service").options].filter(({ disabled, value }) => !disabled && value !== service());
  const list = element("datalist", { id: "services" }, ...known.map(({ value }) => element("option", { value })));
  question({
    task, title: "Ask for mutual aid", effect: "The call leaves this board, and joins the other service's queue. Ring that service too.",
    fields: [field, reasonField(), list], confirm: "Hand it over", applies: (call) => call.waiting,
    run: ({ to, reason }) => {
      const [nation, code] = to.trim().split("/");
      const name = `${nation.toLowerCase()}/${code.toUpperCase()}`;
      if (known.some(({ value }) => value === name)) return handOver(task, name, reason);
      question({
        task, title: `Is ${name} right?`, effect: "No call waits there now. If the code is mistyped, no desk will see this call.",
        confirm: "Yes, hand it over", applies: (call) => call.waiting, run: () => handOver(task, name, reason),
      });
    },
  });
}

export function askToBreakGlass(run) {
  question({
    title: "Open a restricted record", effect: "Your name and your reason go on the patient's record of reads.",
    fields: [reasonField()], confirm: "Open", run,
  });
}

export function askToComplete(task) {
  question({
    task, title: "Complete the callback", effect: "It leaves the queue. This cannot be taken back.", fields: [input("outcome", "Outcome")], confirm: "Complete",
    run: ({ outcome }) => act(task, "completeCallback", { outcome: text(outcome) },
      { what: `complete ${describe(task)}`, done: `Completed: ${describe(task)}.`, needsClaim: true }),
  });
}

export function askToPutBack(task) {
  const delays = [5, 10, 20, 30, 60].map((minutes) => [minutes, `${minutes} minutes`]);
  question({
    task, title: "Put the callback back", fields: [choice("minutes", "Try again in", delays), reasonField()], confirm: "Put back",
    run: ({ minutes, reason }) => act(task, "putBackCallback", { due: { valueInstant: new Date(clusterNow() + minutes * 60000).toISOString() }, reason: text(reason) },
      { what: `put back ${describe(task)}`, done: `Due again in ${minutes} minutes: ${describe(task)}.`, needsClaim: true }),
  });
}
