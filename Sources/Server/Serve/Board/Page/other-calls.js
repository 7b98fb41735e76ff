// Turns the server's list of the service's other open calls into the entries and notices that the board shows.
import { ENDS, when } from "./history.js";
import { reference, state, tasklessName } from "./state.js";

/**
 * @typedef {{ task: string, kind: string, label?: string, status: string, service?: string, at?: number }} Work
 * @typedef {{ encounter: string, nation?: string, state: string, lacks_help?: boolean, has_open_request?: boolean, start?: number, complaint?: string | null, tasks: Work[] }} Row
 *
 * @typedef {object} List One page of the list, as the server sends it.
 * @property {Row[]} list
 * @property {number} page
 * @property {number} pages
 * @property {number} count
 * @property {number} stood_down
 * @property {string[]} latest_stood_down The ids of the tasks that were stood down, newest first.
 * @property {string[]} silent
 *
 * @typedef {Partial<List> & { missing?: string, problem?: string }} Report
 *
 * @typedef {object} OtherCall
 * @property {string} task The task that opens the call, or `Encounter/ID`.
 * @property {string} kind
 * @property {string} encounter
 * @property {string} [nation]
 * @property {string} [service] The service that has or had the task.
 * @property {number} [start]
 * @property {boolean} isStoodDown
 * @property {string} standing Where the call is, in words.
 * @property {string} shownComplaint The complaint, or why there is none.
 * @property {string[]} searched The texts that the search looks in.
 */

/** @returns {Report | undefined} What the latest event says. A server of the previous release says nothing. */
export const otherReport = () => /** @type {{ other_calls?: Report } | null} */ (state.view)?.other_calls;

/** @returns {List | null} The list that is shown, which is an earlier one while the server cannot read it. */
export const otherList = () => state.otherList;

/** @param {Work} work */
const noun = ({ kind, label }) => label ?? (kind === "callback" ? "callback" : "ambulance");
/** @param {Work} work */
const byWhom = ({ service, at }) => `${service ? ` by ${service}` : ""}${at === undefined ? "" : ` at ${when(at).slice(0, -3)}`}`;

/** @param {Row} row */
function standing({ state: name, lacks_help: lacksHelp, has_open_request: hasOpenRequest, tasks }) {
  const [last] = tasks;
  if (name === "stood-down" && last.status === "completed") return `Cleared with no unit on scene${byWhom(last)} (${noun(last)})`;
  if (hasOpenRequest) return "⚠ It has an open request that is in no queue here";
  if (lacksHelp) return `⚠ Triaged as urgent, but no ambulance${last ? "" : " or callback"} was requested`;
  if (name === "stood-down") return `${/** @type {Record<string, string>} */ (ENDS)[last.status] ?? "Ended"}${byWhom(last)} (${noun(last)})`;
  if (name === "nothing-waiting") return last ? `Nothing is waiting: ${noun(last)} completed${byWhom(last)}` : "Nothing is waiting: no ambulance or callback";
  if (name === "with-service") return `With ${tasks.map((work) => `${work.service ?? "another service"} (${noun(work)})`).join(" and ")}`;
  return "Its ambulances and callbacks could not be read";
}

/**
 * @param {Row} row
 * @returns {OtherCall}
 */
function otherCall(row) {
  const { encounter, start, complaint, tasks } = row;
  /** @type {Work | undefined} */
  const work = tasks.find(({ kind }) => kind === "dispatch") ?? tasks[0];
  const where = standing(row);
  return {
    task: work?.task ?? tasklessName(encounter), kind: work?.kind ?? "call", encounter, start, standing: where,
    nation: work?.service?.split("/")[0] ?? row.nation, service: work?.service, isStoodDown: row.state === "stood-down",
    shownComplaint: complaint === null ? "You may not read the complaint" : complaint === undefined ? "Complaint not read yet" : complaint || "No complaint is recorded",
    searched: [where, complaint ?? "", ...tasks.map(({ task }) => reference(task))],
  };
}

/** Applies the latest event. While the server cannot read the list, the last one stays, so that it can be printed. */
export function takeOtherCalls() {
  const report = otherReport();
  if (report?.missing === "unchecked") return;
  const calls = (report?.list ?? []).map(otherCall);
  Object.assign(state, { otherList: report?.list ? report : null, others: new Map(calls.map((call) => [call.task, call])) });
}

/** @returns {string[]} The reasons why the list is absent, old or incomplete. */
export function otherDoubts() {
  const report = otherReport();
  if (!report) return ["The server has not listed these calls."];
  if (report.missing === "withheld") return ["Your role may not read these calls."];
  const silent = otherList()?.silent ?? [];
  const failure = otherList() ? "This list may be out of date" : "These calls could not be checked";
  return [
    ...(report.missing || report.problem ? [`${failure}${report.problem ? `: ${report.problem}` : ""}.`] : []),
    ...(silent.length > 0 ? [`Calls may be missing or out of date: no answer from ${silent.join(", ")}.`] : []),
  ];
}
