// Shows the service's response times for a period, and downloads the rows as CSV.
import { closeQuestion, optional, question } from "./dialogs.js";
import { button, dateAndTime, dayOf, element, tell } from "./elements.js";
import { askNext, paragraphs, read, reporting, sideBySide, timeFields } from "./forms.js";
import { openCall } from "./panel.js";
import { pastInstant } from "./paper-time.js";
import { clusterNow, reference, service } from "./state.js";

/**
 * @typedef {import("./forms.js").Json} Json
 * @typedef {import("./forms.js").Answers} Answers
 */

const WAIT_MS = 120000;

/** @param {number | null} seconds */
const duration = (seconds) => (seconds === null ? "–" : `${Math.floor(seconds / 60)} min ${String(seconds % 60).padStart(2, "0")} s`);

/** @param {Json[]} categories */
function figures(categories) {
  /**
   * @param {string} tag
   * @param {unknown[]} cells
   */
  const row = (tag, cells) => element("tr", {}, ...cells.map((cell) => element(tag, {}, String(cell))));
  const rows = categories.map((one) => row("td", [one.work, one.category, one.tasks, one.answered, duration(one.mean_seconds), duration(one.centile_90_seconds)]));
  return element("table", {}, element("thead", {}, row("th", ["Work", "Category", "Tasks", "Answered", "Mean", "90th centile"])), element("tbody", {}, ...rows));
}

/** @param {Json[]} calls */
function untoldLines(calls) {
  if (calls.length === 0) return [];
  const buttons = calls.map(({ encounter, start }) => button(`${reference(encounter)}, ${dateAndTime(Date.parse(start)).slice(-8, -3)}`, () => {
    closeQuestion();
    openCall(encounter, "call");
  }));
  return [...paragraphs([`Closed without a message to a practice: ${calls.length}`], "doubt"), element("p", { className: "buttons" }, ...buttons)];
}

/**
 * @param {string} csv
 * @param {string} name
 */
function download(csv, name) {
  const href = URL.createObjectURL(new Blob([csv], { type: "text/csv" }));
  element("a", { href, download: name }).click();
  URL.revokeObjectURL(href);
  return true;
}

/** @param {Answers} answers */
async function show({ time, day, endTime, endDay }) {
  const since = pastInstant(time, day);
  const before = endTime.trim() || endDay.trim() ? pastInstant(endTime, endDay) : new Date(clusterNow()).toISOString();
  const name = service();
  tell("… The report is being read.", "waiting");
  const report = await read(`board/report?${new URLSearchParams({ service: name, since, before })}`, { waitMs: WAIT_MS });
  const impossible = report.impossible_times.map((/** @type {string} */ task) => `${reference(task.split("/")[1])} was answered before it began to wait, so the figures omit it`);
  return askNext({
    title: `Calls of ${name}: ${report.calls}`, effect: `From ${dateAndTime(Date.parse(since))} to ${dateAndTime(Date.parse(before))}.`, confirm: "Download as CSV",
    fields: [...paragraphs([...report.gaps, ...impossible].map((gap) => `⚠ ${gap}.`), "bad"), figures(report.categories), ...untoldLines(report.without_practice)],
    run: () => download(report.csv, `${name.replace("/", "-")}-${dayOf(Date.parse(since))}${report.gaps.length > 0 ? "-incomplete" : ""}.csv`),
  });
}

export function askForReport() {
  question({
    title: "Report the calls of a period", confirm: "Show it", isAskedAgain: true,
    fields: [sideBySide(...timeFields("From")), sideBySide(optional("endTime", "Until, if not now"), optional("endDay", "Date, if not within the last 24 hours"))],
    run: (/** @type {Answers} */ answers) => reporting("read the report", () => show(answers)),
  });
}
