// What the dialogs for clinical work, times and reports share: fields, reads and requests that are safe to repeat.
import { perform, report } from "./actions.js";
import { input, optional, question } from "./dialogs.js";
import { byID, element, tell } from "./elements.js";
import { Mistake } from "./paper-time.js";
import { ask, currentServer, leave, reason } from "./servers.js";

/**
 * @typedef {Record<string, any>} Json
 * @typedef {Record<string, string>} Answers A dialog's fields by name.
 */

const READ_ATTEMPTS = 3;
/** @type {Map<string, string>} The ids of the requests that got no answer, by their content. */
const unanswered = new Map();

/** @param {string} reference */
export const link = (reference) => ({ valueReference: { reference } });

/** @param {string} text */
export const odsCode = (text) => text.trim().toUpperCase();

/**
 * @param {string} name
 * @param {string} label
 * @param {string} [value]
 * @param {boolean} [required]
 */
export const odsField = (name, label, value = "", required = true) =>
  input(name, label, { value, required, maxLength: 20, pattern: "\\s*[A-Za-z0-9]+\\s*", title: "An ODS code has only letters and digits." });

/** @param {string} label */
export const timeFields = (label) => [input("time", `${label}, as 23:40`, { maxLength: 10 }), optional("day", "Date, if not within the last 24 hours")];

/**
 * @param {Node[]} fields
 * @returns {HTMLElement} The fields side by side.
 */
export const sideBySide = (...fields) => element("div", { className: "pair" }, ...fields);

/**
 * @param {string[]} texts
 * @param {string} [className]
 */
export const paragraphs = (texts, className = "") => texts.map((text) => element("p", { className }, text));

/**
 * Sends an operation. If the user repeats one that got no answer, it keeps its id, and so takes effect once.
 * @param {string} path
 * @param {Json} values
 * @returns {Promise<Json>}
 */
export async function performOnce(path, values) {
  const content = JSON.stringify([path, values]);
  /** @type {Json} */
  const outcome = await perform(path, values, unanswered.get(content));
  if (outcome.isUnknown) unanswered.set(content, outcome.id);
  else unanswered.delete(content);
  return outcome;
}

/**
 * Reads JSON, from another server if this one is lost. It throws a `Mistake` with the reason for a refusal.
 * @param {string} path
 * @param {{ headers?: Record<string, string>, waitMs?: number }} [options]
 * @returns {Promise<Json>}
 */
export async function read(path, options) {
  const { headers = {}, waitMs = 8000 } = options ?? {};
  for (let attempt = 0; attempt < READ_ATTEMPTS; attempt += 1) {
    const server = currentServer();
    const answer = await ask(path, { headers, signal: /** @type {any} */ (AbortSignal).timeout(waitMs) }).catch(() => undefined);
    if (answer && !answer.ok) throw new Mistake("", (await reason(answer)).replace(" in 'X-Break-Glass'", ""));
    const json = await answer?.json().catch(() => undefined);
    if (json) return json;
    await leave(server);
  }
  throw new Mistake("", "no server answers");
}

/**
 * Runs a dialog's work, and shows a `Mistake` as a refusal.
 * @param {string} what
 * @param {() => Promise<unknown> | unknown} work
 * @returns {Promise<unknown>} False after a mistake, so that the dialog is shown again.
 */
export async function reporting(what, work) {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof Mistake)) throw error;
    return report({ refusal: error.message.replace(/\.$/, "") }, what, "");
  }
}

/**
 * Opens the dialog that follows a read, unless the user has signed out or begun something else meanwhile.
 * @param {Json} asking
 * @returns {true}
 */
export function askNext(asking) {
  const isFree = byID("sign-in")?.hidden && !(/** @type {HTMLDialogElement} */ (byID("question")).open);
  tell(isFree ? "" : "⚠ The search was cancelled, because you started something else.", isFree ? "" : "warned");
  if (isFree) question(asking);
  return true;
}

/**
 * @param {Json} bundle
 * @returns {{ found: Json[], doubts: string[] }} The matches of a search, and the reasons why it may lack some.
 */
export function entriesOf({ entry = [] }) {
  /** @type {Json[]} */
  const entries = entry;
  return {
    found: entries.filter(({ search }) => search?.mode === "match").map(({ resource }) => resource),
    doubts: entries.flatMap(({ resource }) => resource.issue ?? []).map(({ details }) => `⚠ ${details.text}.`),
  };
}
