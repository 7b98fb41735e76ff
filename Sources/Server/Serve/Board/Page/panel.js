// Says which call the panel shows. It is separate from call.js, so that the panel's actions can change the call without
// importing the module that offers them.
import { byID, hidePanel, showPanel } from "./elements.js";
import { state } from "./state.js";

/**
 * @typedef {object} Opened
 * @property {string} task The task's id, or `Encounter/ID` for a call without a task.
 * @property {string} kind "dispatch", "callback", or "call" if there is no task.
 * @property {Map<string, object>} shownRows The lines that each row last showed, which are kept through an outage.
 * @property {string} [breakGlass]
 * @property {Record<string, any>} [details]
 * @property {number} [readAt] The time at which the details were current.
 * @property {string} [problem]
 */

/** @type {Opened | null} */
export let opened = null;
let draw = () => {};

/** @param {() => void} listener Called when the panel must be drawn at once. */
export function watchPanel(listener) {
  draw = listener;
}

/** @returns {string | undefined} */
export const openedTask = () => (byID("call")?.hidden ? undefined : opened?.task);

/**
 * @param {string} task
 * @param {string} [kind]
 */
export function openCall(task, kind = (state.calls.get(task) ?? state.others.get(task))?.kind ?? "dispatch") {
  // Clear the panel first. Elements with unchanged text are reused, and the old buttons would act on the previous call.
  for (const id of ["call-facts", "call-actions"]) byID(id)?.replaceChildren();
  opened = { task, kind, shownRows: new Map() };
  showPanel("call");
  draw();
  byID("call-title")?.focus();
}

export function closeCall() {
  opened = null;
  hidePanel("call");
  byID("call-facts")?.replaceChildren();
}

/**
 * Discards the details and any read that is under way, and reads the call again.
 * @param {string} task
 */
export function forgetDetails(task) {
  if (opened?.task !== task) return;
  opened = { task, kind: opened.kind, breakGlass: opened.breakGlass, shownRows: new Map() };
  draw();
}
