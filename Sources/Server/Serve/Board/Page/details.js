// Fetches the details of one call. A call is named by its task's id, or by `Encounter/ID` if it has no task.
import { ask } from "./servers.js";
import { encounterOf, service, state } from "./state.js";

/**
 * @param {string} task
  * @param {string} [breakGlass]
 * @returns {Promise<Response>}
 */
export function requestDetails(task, breakGlass) {
  const headers = breakGlass ? { "x-break-glass": encodeURIComponent(breakGlass) } : {};
  const encounter = encounterOf(task);
  const nation = state.others.get(task)?.nation ?? service().split("/")[0];
  return ask(`board/call?${encounter ? "encounter" : "task"}=${encodeURIComponent(encounter ?? task)}&nation=${nation}`, { headers });
}

/**
 * Returns an empty object if the call cannot be read.
 * @param {string} task
 * @param {string} [breakGlass] The reason for which the user has opened a restricted record.
 * @returns {Promise<Record<string, any>>}
 */
export function readDetails(task, breakGlass) {
  return requestDetails(task, breakGlass).then((answer) => (answer.ok ? answer.json() : {})).catch(() => ({}));
}
