// Dialogs that collect an action's input, or confirm an action that ends something. An open dialog keeps showing the
// call's current values.
import { resultID, text } from "./actions.js";
import { act } from "./claims.js";
import { byID, element, setDisabled, setText } from "./elements.js";
import { clusterNow, complaintOf, describe, isStale, keepSent, reference, service, state } from "./state.js";

let asked = null;

export const unit = (callsign) => text(`${service()}/${callsign}`);
const plain = (callsign) => callsign.replace(/\s/g, "").toUpperCase();
export const input = (name, label, properties = {}) =>
  element("label", {}, label, element("input", { name, required: true, maxLength: 200, pattern: ".*\\S.*", ...properties }));
export const choice = (name, label, options) => element("label", {}, label,
  element("select", { name, required: true }, ...[["", "–"], ...options].map(([value, shown]) => element("option", { value }, shown))));
export const optional = (name, label, value = "") => input(name, label, { required: false, pattern: ".*", maxLength: 1000, value });
export const option = (type, name, label, properties = {}) => element("label", { className: "option" }, element("input", { type, name, ...properties }), label);
export const reasonField = () => input("reason", "Reason");
const callsignField = () => input("callsign", "Callsign", { maxLength: 16 });
const leadOf = (task) => state.calls.get(task)?.units.find(({ part }) => part === "lead")?.callsign;

// Opens a dialog, and calls `run` with its fields when it is confirmed.
//
// A dialog with a `task` can be confirmed only while `applies` holds for the call. The task must also be in this
// board's lists, unless `mayBeUnlisted` is set. With `isAskedAgain`, the dialog reopens with its input if `run` fails.
// That needs the board's lists too, unless `isWithoutLists` is set.
export function question(asking) {
  const { title, effect = "", fields = [], confirm, isEnding = false } = asking;
  asked = { applies: () => true, ...asking };
  byID("question-confirm").className = isEnding ? "main ending" : "main";
  setText(byID("question-title"), title);
  setText(byID("question-effect"), effect);
  setText(byID("question-confirm"), confirm);
  byID("question-fields").replaceChildren(...fields);
  drawQuestion();
  byID("question").showModal();
  (byID("question-fields").querySelector("input, select") ?? byID("question-back")).focus();
}

export const askedTask = () => (byID("question").open ? asked.task : undefined);

function obstacle() {
  const { task, applies, mayBeUnlisted } = asked;
  if (!task) return "";
  if (isStale()) return "The board is not live. Wait, or go back.";
  const stillApplies = state.calls.has(task) ? applies(state.calls.get(task)) : mayBeUnlisted;
  return stillApplies ? "" : "The call has changed meanwhile. Go back and look at it.";
}

export function drawQuestion() {
  if (!asked) return;
  byID("question-call").hidden = !asked.task;
  const complaint = state.calls.has(asked.task) ? ` ${complaintOf(asked.task)}.` : "";
  if (asked.task) setText(byID("question-call"), obstacle() ? `⚠ ${obstacle()}` : `${describe(asked.task)}.${complaint}`);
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
byID("question-form").onsubmit = async (event) => {
  event.preventDefault();
  if (obstacle()) return;
  const asking = asked;
  const answers = Object.fromEntries(new FormData(event.target));
  closeQuestion();
  const isDone = await asking.run(answers);
  const isAllowed = state.view || (asking.isWithoutLists && byID("sign-in").hidden);
  if (!isDone && asking.isAskedAgain && isAllowed && !byID("question").open) question({ ...asking, effect: byID("notice").textContent });
};

export function sendUnit(task, callsign) {
  const what = `send ${plain(callsign)} to ${describe(task)}`;
  return act(task, "allocateUnit", { unit: unit(plain(callsign)) }, { what, done: `${plain(callsign)} is sent to ${describe(task)}.`, needsClaim: true });
}

export function release(task) {
  return act(task, "releaseTask", {}, { what: `release ${describe(task)}`, done: `Anybody may now claim ${describe(task)}.`, needsClaim: true });
}

export function askToSend(task) {
  question({ task, title: "Send a unit", fields: [callsignField()], confirm: "Send", applies: (call) => call.waiting, run: ({ callsign }) => sendUnit(task, callsign) });
}

export function askForSecondUnit(task) {
  question({
    task, title: "Send a second unit", fields: [callsignField()], confirm: "Send", applies: () => leadOf(task),
    run: ({ callsign }) => act(task, "allocateUnit", { unit: unit(plain(callsign)), part: { valueCode: "support" } },
      { what: `send ${plain(callsign)} to ${describe(task)}`, done: `${plain(callsign)} is sent as support to ${describe(task)}.` }),
  });
}

function handOver(task, to, reason) {
  const call = describe(task);
  const listed = state.calls.get(task);
  const done = (outcome) => {
    const successor = resultID(outcome, "resource");
    keepSent({ ...listed, task: successor }, to);
    return `${to} has ${call}. Its reference there is ${reference(successor)}.`;
  };
  return act(task, "mutualAid", { service: text(to), reason: text(reason) }, { what: `hand ${call} to ${to}`, done });
}

export function askForMutualAid(task) {
  const field = input("to", "Service, as wales/RT4", { pattern: "\\s*[A-Za-z\\-]+/[A-Za-z0-9]+\\s*" });
  field.control.setAttribute("list", "services");
  const known = [...byID("service").options].filter(({ disabled, value }) => !disabled && value !== service());
  const list = element("datalist", { id: "services" }, ...known.map(({ value }) => element("option", { value })));
  question({
    task, title: "Ask for mutual aid", effect: "The call leaves this board, and joins the other service's queue. Ring that service too.",
    fields: [field, reasonField(), list], confirm: "Hand it over", isEnding: true, applies: (call) => call.waiting,
    run: ({ to, reason }) => {
      const [nation, code] = to.trim().split("/");
      const name = `${nation.toLowerCase()}/${code.toUpperCase()}`;
      if (known.some(({ value }) => value === name)) return handOver(task, name, reason);
      question({
        task, title: `Is ${name} right?`, effect: "No call waits there now. If the code is mistyped, no dispatcher will see this call.",
        confirm: "Yes, hand it over", applies: (call) => call.waiting, run: () => handOver(task, name, reason),
      });
    },
  });
}

export function askToBreakGlass(run) {
  question({
    title: "Open a restricted record", effect: "Your name and your reason are recorded in the patient's access log.",
    fields: [reasonField()], confirm: "Open", run,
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
