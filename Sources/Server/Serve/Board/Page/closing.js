// Closes a call with its outcome and the practice that is told, or tells the practice later.
import { perform, text } from "./actions.js";
import { act } from "./claims.js";
import { panelButton } from "./clinician.js";
import { choice, input, question } from "./dialogs.js";
import { element } from "./elements.js";
import { odsCode, odsField, performOnce } from "./forms.js";
import { reference } from "./state.js";

/**
 * @typedef {import("./forms.js").Json} Json
 * @typedef {import("./forms.js").Answers} Answers
 */

/** @type {Record<string, string>} What was done. The codes describe no diagnosis or treatment. */
const OUTCOMES = {
  "called-back": "Called back", advised: "Advice given", prescribed: "Medicine prescribed or supplied", booked: "Appointment booked", seen: "Seen by a clinician",
  "to-practice": "To contact their own practice", "to-hospital": "Referred to hospital", "no-contact": "The patient could not be reached",
  "crew-cleared": "Attended by an ambulance crew", "task-completed": "Task completed",
};
/** @type {Record<string, string>} The step that a call in this status needs before it can be closed. */
const STEPS = { planned: "attend", arrived: "attend", onleave: "comeBack" };

/**
 * @param {string} code
 * @param {string} remark
 */
const coded = (code, remark) => ({ valueCoding: { system: "https://quartet.example/CodeSystem/call-outcome", code, display: [OUTCOMES[code], remark.trim()].filter(Boolean).join(": ") } });

/**
 * @param {string} chosen The outcome to begin with.
 * @param {string[][]} [others] Further choices.
 */
export function outcomeField(chosen, others = []) {
  const field = choice("result", "How the call ends", [...others, ...Object.entries(OUTCOMES)]);
  field.control.value = chosen;
  return field;
}

/** @param {Json | undefined} details */
export const practiceField = (details) => odsField("practice", "ODS code of the practice that is told, if known", details?.patient?.practice, false);

/**
 * @param {Json} details
 * @param {{ outcome: string, remark?: string, practice?: string }} ending The practice defaults to the patient's.
 * @returns {Promise<Json>}
 */
export async function closeCall({ call, patient }, { outcome, remark = "", practice = patient?.practice ?? "" }) {
  const path = `Encounter/${call.id}`;
  // If this fails, so does the closing, which then gives the reason.
  if (STEPS[call.status]) await perform(`${path}/$moveEncounter`, { step: { valueCode: STEPS[call.status] } }, undefined);
  const message = practice.trim() ? { sendTo: text(odsCode(practice)) } : { suppressed: text("the board knows no practice") };
  const closed = await performOnce(`${path}/$closeEncounter`, { outcome: coded(outcome, remark), ...message });
  if (!practice.trim()) closed.warnings?.push({ code: "untold", level: "information", text: "the call was closed without a practice: use Tell the practice when it is known" });
  return closed;
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askToTell(task, { call, patient }) {
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Tell the practice", confirm: "Queue the message",
    effect: call.told.length > 0 ? `This replaces the message to ${call.told.join(", ")}.` : "", fields: [odsField("practice", "The practice's ODS code", patient?.practice)],
    run: (/** @type {Answers} */ { practice }) => act(task, "correctEncounter", { sendTo: text(odsCode(practice)), reason: text("the practice was named on the board") }, /** @type {any} */ ({
      on: `Encounter/${call.id}`, send: performOnce, what: `tell the practice of ${reference(task)}`, done: `The message about ${reference(task)} is queued for ${odsCode(practice)}.`,
    })),
  });
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askToCorrectOutcome(task, { call }) {
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Correct the outcome", confirm: "Correct it", fields: [outcomeField(""), input("remark", "What was done")],
    run: (/** @type {Answers} */ { result, remark }) => act(task, "correctEncounter", { outcome: coded(result, remark), reason: text("the outcome was corrected") }, /** @type {any} */ ({
      on: `Encounter/${call.id}`, send: performOnce, what: `correct the outcome of ${reference(task)}`, done: `The outcome of ${reference(task)} is corrected.`,
    })),
  });
}

/**
 * @param {Json} details
 * @returns {HTMLElement[]} Who is told of a closed call.
 */
export function practiceLines({ call, may_write: types = [] }) {
  if (call?.status !== "finished") return [];
  const isTold = call.told.length > 0;
  const line = element("p", { className: isTold ? "" : "doubt" }, isTold ? `Its message is for ${call.told.join(", ")}.` : "⚠ No message to a practice is recorded here.");
  const buttons = [panelButton(isTold ? "Change the practice" : "Tell the practice", askToTell), panelButton("Correct the outcome", askToCorrectOutcome)];
  return types.includes("Encounter") ? [line, element("p", { className: "buttons" }, ...buttons)] : [line];
}
