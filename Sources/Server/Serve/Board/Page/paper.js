// Builds the printout from the lists in memory, so that printing works without a server.
import { runningClaim } from "./claims.js";
import { byID, dateAndTime, element, span, words } from "./elements.js";
import { otherDoubts, otherList } from "./other-calls.js";
import { attemptsText, awaitsRetry, clusterNow, complaintOf, deadlineOf, isStale, placeOf, reference, service, state } from "./state.js";

const moment = (ms) => (ms === undefined ? "–" : dateAndTime(ms).replace(/\/\d{4},/, "").slice(0, -3));
const text = (content) => element("td", { className: "text" }, content);
const place = (task) => text(`${placeOf(task)}${state.calls.get(task).danger?.replace(/^/, ". UNSAFE SCENE: ") ?? ""}`);
const complaint = (task) => text([complaintOf(task), state.calls.get(task).notes && `NOTES: ${state.view.notes?.[task] ?? "not shown"}`].filter(Boolean).join(". "));
const telephone = (task) => state.view.telephones?.[task] ?? "not shown";
const address = (task) => text(state.view.addresses?.[task] === "" ? "none recorded" : state.view.addresses?.[task] ?? "not shown");
const due = (item) => `${moment(deadlineOf(item))}${awaitsRetry(item) ? `, retry at ${moment(item.deadline)}` : ""}`;
const holder = (task) => (runningClaim(task) ? `With ${runningClaim(task).holder}` : "");

// Builds one list's table. The timestamp goes in the table's header, which is repeated on every printed page.
function list(title, stamp, columns, rows, hasMore) {
  const cell = (content) => (typeof content === "string" ? element("td", {}, content) : content);
  const head = element("thead", {}, element("tr", {}, element("th", { colSpan: columns.length }, stamp)), element("tr", {}, ...columns.map((name) => element("th", {}, name))));
  const body = element("tbody", {}, ...rows.map((cells) => element("tr", {}, ...cells.map(cell))));
  const heading = element("h2", {}, `${title}: ${rows.length}${hasMore ? ", and MORE THAT ARE NOT PRINTED" : ""}`);
  return rows.length ? [heading, element("table", {}, head, body)] : [heading];
}

// Builds the table of the other open calls. The page has only the part of that list which is on screen.
function otherCalls(stamp) {
  const doubts = otherDoubts().map((doubt) => element("p", {}, doubt));
  if (!otherList()) return [element("h2", {}, "Other open calls: NOT KNOWN"), ...doubts];
  const { page, pages, count } = otherList();
  const rows = [...state.others.values()].map((call) => [reference(call.task).replace("-", "\u2011"), moment(call.start), text(call.standing), text(call.shownComplaint), ""]);
  const title = `Other open calls${pages > 1 ? `, page ${page} of ${pages} (${count} in all)` : ""}`;
  const [heading, ...table] = list(title, stamp, ["Call", "Opened", "Where it is", "Complaint", "Notes"], rows, pages > 1);
  return [heading, ...doubts, ...table];
}

function sheets() {
  const { view } = state;
  if (!view?.tasks) return [element("h2", {}, "The board has no lists to print.")];
  const age = performance.now() - state.listsAt;
  const doubt = isStale() ? " NOT LIVE: newer calls may be missing." : "";
  const stamp = `${service()} as of ${dateAndTime(clusterNow() - age)}. The list was ${view.age_is_least ? "at least " : ""}${span(age)} old when it was printed.${doubt}`;
  const name = (task) => `${reference(task).replace("-", "\u2011")} ${state.calls.get(task).label ?? words(state.calls.get(task).need ?? "")}`;
  return [
    element("p", {}, `${stamp} A text that ends with … is cut short: the open call has all of it.`),
    ...(view.damaged ? [element("p", {}, "Some records are corrupt, so calls may be missing or incomplete.")] : []),
    ...list("Waiting for an ambulance", stamp, ["Call", "Category", "Called", "Due", "Place", "Complaint", "Ring", "Unit, times and notes"],
      view.tasks.map(({ task, priority, start, deadline }) => [name(task), priority, moment(start), moment(deadline), place(task), complaint(task), telephone(task), holder(task)]), view.more_tasks),
    ...list("Units on a task", stamp, ["Unit", "Status", "Call", "Category", "Place", "Complaint", "Ring", "Times and notes"],
      view.units.map(({ callsign, status, task, priority }) => [callsign, words(status ?? "allocated"), name(task), priority ?? "?", place(task), complaint(task), telephone(task), ""])),
    ...list("Callbacks", stamp, ["Call", "Urgency", "Due", "Place", "Complaint", "Ring", "Notes"],
      view.callbacks.map(({ task, priority, ...times }) => [name(task), words(priority), due(times), address(task), complaint(task), telephone(task),
        [attemptsText(times), holder(task)].filter(Boolean).join(". ")]), view.more_callbacks),
    ...otherCalls(stamp),
  ];
}

addEventListener("beforeprint", () => byID("paper").replaceChildren(...sheets()));
addEventListener("afterprint", () => byID("paper").replaceChildren());
byID("print").onclick = () => print();
