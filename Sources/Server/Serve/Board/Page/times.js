// Shows each unit's times, and corrects them or the start of the call.
import { text } from "./actions.js";
import { act } from "./claims.js";
import { panelButton } from "./clinician.js";
import { choice, input, question, reasonField } from "./dialogs.js";
import { element, words } from "./elements.js";
import { performOnce, reporting, sideBySide, timeFields } from "./forms.js";
import { when } from "./history.js";
import { pastInstant } from "./paper-time.js";
import { reference, service, state } from "./state.js";

/**
 * @typedef {import("./forms.js").Json} Json
 * @typedef {import("./forms.js").Answers} Answers
 */

const STATUSES = ["sent", "mobile", "on-scene", "conveying", "at-hospital", "clear"];
const LETTERS = { e: "england", s: "scotland", w: "wales", n: "northern-ireland" };

/**
 * @param {Json} details
 * @param {string[]} statuses
 */
const unitFields = ({ history }, statuses) => sideBySide(
  input("callsign", "Callsign", { maxLength: 16, value: history?.attendances?.at(-1)?.callsign ?? "" }), choice("status", "Status", statuses.map((status) => [status, words(status)])));

/**
 * Returns the unit's full name. After mutual aid, a unit that was on the task may be another service's.
 * @param {string} task
 * @param {Json} details
 * @param {string} typed
 */
function unitName(task, details, typed) {
  const callsign = typed.replace(/\s/g, "").toUpperCase();
  const nation = Object.entries(LETTERS).find(([letter]) => task.startsWith(`${letter}-`))?.[1] ?? service().split("/")[0];
  const known = details.history?.attendances?.findLast((/** @type {Json} */ one) => one.callsign === callsign);
  return { callsign, isKnown: Boolean(known), name: `${nation}/${known?.service ?? details.task.service}/${callsign}` };
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askForTime(task, details) {
  const what = `enter the time for ${reference(task)}`;
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Enter or correct a unit's time", confirm: "Save it",
    effect: "For a job from paper, begin with sent, and end with clear. The unit may be on another job by now.", fields: [unitFields(details, STATUSES), sideBySide(...timeFields("Time"))],
    run: (/** @type {Answers} */ { callsign: typed, status, time, day }) => reporting(what, () => {
      const { callsign, isKnown, name } = unitName(task, details, typed);
      const values = { unit: text(name), at: { valueInstant: pastInstant(time, day) } };
      const options = { what, done: `${callsign} was ${words(status)} at ${when(Date.parse(values.at.valueInstant))}.`, send: performOnce };
      if (status !== "sent") return act(task, "updateUnitStatus", { ...values, status: { valueCode: status } }, /** @type {any} */ ({ ...options, keepsClaim: true }));
      const isWaiting = ["requested", "received"].includes(details.task.status);
      const part = !isKnown && !isWaiting && { part: { valueCode: "support" } };
      return act(task, "allocateUnit", { ...values, ...part }, /** @type {any} */ ({ ...options, needsClaim: isWaiting && state.calls.has(task) }));
    }),
  });
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askToWithdraw(task, details) {
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, isEnding: true, title: "Withdraw a false status", confirm: "Withdraw it",
    effect: "Withdrawing sent removes a wrong callsign with all its times. The task's history keeps every entry.", fields: [unitFields(details, STATUSES.slice(0, -1))],
    run: (/** @type {Answers} */ { callsign: typed, status }) => {
      const { callsign, name } = unitName(task, details, typed);
      return act(task, "withdrawUnitStatus", { unit: text(name), status: { valueCode: status } }, /** @type {any} */ ({
        keepsClaim: true, send: performOnce, what: `withdraw ${words(status)} of ${callsign}`, done: `${callsign} was not ${words(status)}.`,
      }));
    },
  });
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askForStart(task, { call }) {
  const what = `correct the time of ${reference(task)}`;
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Correct the time of the call", confirm: "Correct it",
    effect: "Its tasks move to their true places in the queues.", fields: [sideBySide(...timeFields("The call began at")), reasonField()],
    run: (/** @type {Answers} */ { time, day, reason }) => reporting(what, () => {
      const start = pastInstant(time, day);
      return act(task, "correctEncounter", { start: { valueInstant: start }, reason: text(reason) }, /** @type {any} */ ({
        on: `Encounter/${call.id}`, keepsClaim: true, send: performOnce, what, done: `Call ${reference(task)} began at ${when(Date.parse(start))}.`,
      }));
    }),
  });
}

/**
 * @param {Json} details
 * @returns {HTMLElement[]}
 */
export function timeLines({ call, task, history, may_write: types = [] }) {
  if (!call?.status) return [];
  /** @type {Json[]} */
  const attendances = history?.attendances ?? [];
  const texts = attendances.map(({ callsign, times }) => `${callsign}: ${times.map((/** @type {Json} */ { status, at }) => `${words(status)} ${when(at)}`).join(", ")}`);
  const hasUnits = task?.kind === "dispatch" && types.includes("Task");
  const buttons = [
    hasUnits && panelButton("Enter a time", askForTime), hasUnits && attendances.length > 0 && panelButton("Withdraw a status", askToWithdraw),
    types.includes("Encounter") && panelButton("Correct the call's time", askForStart),
  ].filter(Boolean);
  const lines = [...(call.start === undefined ? [] : [`The call began at ${when(call.start)}`]), ...texts].map((line) => element("p", {}, line));
  return buttons.length > 0 ? [...lines, element("p", { className: "buttons" }, ...buttons)] : lines;
}
