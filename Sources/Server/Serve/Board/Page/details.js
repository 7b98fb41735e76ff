// Fetches the details of one call. A call is named by its task's id, or by `Encounter/ID` if it has no task.
import { ask } from "./servers.js";
import { encounterOf, service, state } from "./state.js";

/**
 * @param {string} task
 * @param {Record<string, string>} [headers]
 * @returns {Promise<Response>}
 */
export function requestDetails(task, headers) {
  const encounter = encounterOf(task);
  const nation = state.others.get(task)?.nation ?? service().split("/")[0];
  return ask(`board/call?${encounter ? "encounter" : "task"}=${encodeURIComponent(encounter ?? task)}&nation=${nation}`, { headers });
}

/**
 * Returns an empty object if the call cannot be read.
 * @param {string} task
 * @returns {Promise<Record<string, any>>}
 */
export function readDetails(task) {
  return requestDetails(task).then((answer) => (answer.ok ? answer.json() : {})).catch(() => ({}));
}
