// Remembers what this tab has just changed, so that it is not announced to the person who did it. Changes are matched
// by their values, so that a colleague's change at the same moment is still announced.

// How long the lists may take to show a change after its request has succeeded.
const ECHO_MAX_MS = 10000;

/**
 * @typedef {object} Change
 * @property {string} [encounter]
 * @property {string} [note]
 * @property {number} [noteNumber] How many notes the call has with this one.
 * @property {string} [complaint]
 * @property {string} [place]
 * @property {string} [danger]
 * @property {string} [priority]
 * @property {string} [patient]
 * @property {string} [endedTask] A task that is stood down in order to end its call.
 */

/** @type {Set<Change>} */
const changes = new Set();

/**
 * Runs `send`, and remembers the change from before the request, because the lists may show it before the answer comes.
 * @template Outcome
 * @param {Change} change
 * @param {() => Promise<Outcome> | Outcome} send
 * @param {(outcome: Outcome) => unknown} [isDone]
 * @returns {Promise<Outcome>}
 */
export async function asOwnChange(change, send, isDone = Boolean) {
  changes.add(change);
  let memory = 0;
  try {
    const outcome = await send();
    if (isDone(outcome)) memory = ECHO_MAX_MS;
    return outcome;
  } finally {
    setTimeout(() => changes.delete(change), memory);
  }
}

/**
 * @param {string | undefined} typed
 * @param {string} listed A text of the lists, which end a long one with an ellipsis.
 */
const isSame = (typed, listed) => typed === listed || (listed.endsWith("…") && Boolean(typed?.startsWith(listed.slice(0, -1))));

/** @param {string | undefined} encounter */
const changesOf = (encounter) => [...changes].filter((change) => encounter && change.encounter === encounter);

/**
 * @param {{ encounter?: string }} call
 * @param {"complaint" | "place" | "danger" | "priority" | "patient"} field
 * @param {string} [value]
 */
export const isOwnValue = ({ encounter }, field, value = "") => changesOf(encounter).some((change) => isSame(change[field], value));

/**
 * True if this tab wrote every note after the first `count`. The text of a restricted patient's note is not listed.
 * @param {{ encounter?: string, notes: number, latestNote?: string }} call
 * @param {number} count
 */
export function areOwnNotes({ encounter, notes, latestNote }, count) {
  const own = changesOf(encounter).filter(({ note, noteNumber = 0 }) => note && noteNumber > count && noteNumber <= notes);
  return own.length >= notes - count && (latestNote === undefined || own.some(({ note }) => isSame(note, latestNote)));
}

/** @param {string} task */
export const isBeingEnded = (task) => [...changes].some(({ endedTask }) => endedTask === task);
