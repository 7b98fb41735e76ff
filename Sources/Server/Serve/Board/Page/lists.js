// Draws the calls, units and callbacks. All rows of a list have one height, and none moves under the pointer or the focus.
import { claim, isMine, runningClaim } from "./claims.js";
import { release, sendUnit } from "./dialogs.js";
import { button, byID, category, element, setChildren, setDisabled, setText, shortUrgency, span, timeOfDay, words } from "./elements.js";
import { NEXT_STATUSES, stepUnit } from "./ending.js";
import { openCall } from "./panel.js";
import { arrangeTexts } from "./row-texts.js";
import { attemptsText, awaitsRetry, clusterNow, complaintOf, deadlineOf, departedCalls, describe, isFound, isRed, isStale, isUrgent, placeOf, reference, service, state, telephoneOf } from "./state.js";

// The maximum height of a row.
const ROW_HEIGHT_REM = 2.7;
const RETURN_TO_TOP_MS = 20000;
// Rows further than this from the scroll position are out of sight on any screen.
const ROWS_IN_SIGHT = 60;
const UNSEEN_REDRAW_MS = 20000;
const DEPARTED_SHOWN_MAX = 8;

// Returns how many rows must stay where they are: those down to the one under the pointer or the focus.
function heldRowCount(body) {
  const focused = body.contains(document.activeElement) ? document.activeElement.closest("tr") : null;
  const pointed = matchMedia("(hover: none)").matches ? null : body.querySelector("tr:hover");
  return Math.max(focused?.sectionRowIndex ?? -1, pointed?.sectionRowIndex ?? -1) + 1;
}

// Draws a cell from `{ state, make, className, labels }`. It is rebuilt only when `state` changes, so that typed text
// survives. `labels` are the ARIA labels of its controls, and are updated every time.
function fillCell(cell, { state: next, make, className = "", labels = [] }) {
  const box = cell.firstChild ?? cell.appendChild(element("div"));
  if (cell.className !== className) cell.className = className;
  if (cell.drawn !== next) {
    const hadFocus = cell.contains(document.activeElement);
    cell.drawn = next;
    box.replaceChildren(...[make ? make() : next].flat());
    cell.controls = [...box.querySelectorAll("input, button")];
    // Move the focus to a text field or the row, never to a button that the next keystroke could press by accident.
    if (hadFocus) (box.querySelector("input") ?? cell.parentNode).focus({ preventScroll: true });
  }
  labels.forEach((label, place) => {
    const control = cell.controls[place];
    if (control.ariaLabel !== label) control.ariaLabel = label;
    if (control.type !== "text" && !control.matches(".reference")) setDisabled(control, isStale());
  });
}

// Pads a list that shrinks while in use, because it would move under the pointer if it were scrolled to its end. Also
// scrolls an idle list of waiting calls back to the top, where the urgent ones are.
function keepScrollPosition(body, isHeld) {
  const count = body.rows.length;
  body.heldLength = isHeld ? Math.max(body.heldLength ?? 0, count) : count;
  body.parentNode.style.marginBottom = `${(body.heldLength - count) * ROW_HEIGHT_REM}rem`;
  const box = body.closest(".rows");
  if (isHeld || box.matches(":hover, :focus-within")) body.usedAt = performance.now();
  box.onscroll ??= () => (body.usedAt = performance.now());
  if (body.id !== "tasks" || !(performance.now() - body.usedAt > RETURN_TO_TOP_MS)) return;
  box.scrollTop = 0;
  body.usedAt = undefined;
}

// Returns whether a row needs redrawing. Lists are drawn several times a second, so unchanged off-screen rows update
// their timers only occasionally.
function isDue(row, item, isInSight) {
  const values = JSON.stringify([item, complaintOf(item.task), noteOf(item), isStale(), Boolean(runningClaim(item.task))]);
  if (!isInSight && row.values === values && performance.now() - row.drawnAt < UNSEEN_REDRAW_MS) return false;
  Object.assign(row, { values, drawnAt: performance.now() });
  return true;
}

function rowClass({ task, isStoodDown }, isMisplaced) {
  const call = state.calls.get(task);
  return [call?.waiting && isUrgent(call) && "urgent", isStoodDown && "stood-down", isRed(call) && "red", isMine(task) && "mine", isMisplaced && "misplaced"].filter(Boolean).join(" ");
}

// Draws a list without moving the "held" rows, which are those down to the pointer or focus. A held row whose item has
// gone stays as a placeholder. Items that belong among the held rows appear just below them until the hold ends.
// Returns the number of those misplaced items.
export function showRows(id, items, keyOf, cellsOf, page = 1) {
  const body = byID(id);
  const itemsByKey = new Map(items.map((item) => [keyOf(item), item]));
  const rows = new Map([...body.rows].map((row) => [row.key, row]));
  // Hold no rows after the search or the page has changed, or those that it hides would be shown as having left the list.
  const isSameSelection = body.search === byID("search").value && body.page === page;
  if (body.page !== page) body.closest(".rows").scrollTop = 0;
  Object.assign(body, { search: byID("search").value, page });
  const held = new Set(state.view && isSameSelection ? [...rows.keys()].slice(0, heldRowCount(body)) : []);
  const keys = [...itemsByKey.keys()];
  const lastHeld = keys.findLastIndex((key) => held.has(key));
  const misplaced = new Set(keys.slice(0, Math.max(lastHeld, 0)).filter((key) => !held.has(key)));
  const box = body.closest(".rows");
  const firstInSight = (rows.size * box.scrollTop) / (box.scrollHeight || 1);
  for (const [key, row] of rows) if (!held.has(key) && !itemsByKey.has(key)) row.remove();
  let next = body.firstChild;
  for (const [position, key] of [...held, ...keys.filter((one) => !held.has(one))].entries()) {
    const row = rows.get(key) ?? element("tr", { key, tabIndex: -1 });
    const item = itemsByKey.get(key);
    if (row === next) next = row.nextSibling;
    else body.insertBefore(row, next);
    const className = item ? rowClass(item, misplaced.has(key)) : "gone";
    if (row.className !== className) row.className = className;
    if (!item) {
      fillCell(row.lastChild, { state: "Has left this list" });
      // Move the focus off a placeholder row, where it could keep the list frozen indefinitely.
      if (document.activeElement === row) box.focus({ preventScroll: true });
      continue;
    }
    row.task = item.task;
    if (!isDue(row, item, Math.abs(position - firstInSight) < ROWS_IN_SIGHT)) continue;
    cellsOf(item).forEach((cell, column) => fillCell(row.cells[column] ?? row.insertCell(), cell));
  }
  keepScrollPosition(body, held.size > 0);
  return misplaced.size;
}

const clamped = (text, className = "") => element("span", { className: `clamped ${className}`, title: text }, text);

export function textCell(className, text) {
  return { state: text, className, make: () => clamped(text) };
}

// Returns the call's latest note. If its text is withheld, returns the number of notes, so that a new one is still
// noticed.
function noteOf({ task, notes }) {
  return state.calls.get(task)?.latestNote || (notes ? `${notes} note${notes === 1 ? "" : "s"}` : "");
}

function complaintCell(item) {
  const { task, danger } = item;
  const need = item.label ?? words(item.need ?? "");
  const latest = noteOf(item);
  const make = () => [
    danger && element("strong", { className: "bad unsafe", title: danger }, "⚠\u00a0UNSAFE"),
    need && element("strong", { className: "need" }, need),
    clamped(complaintOf(task)),
    latest && clamped(`✎ ${latest}`, "latest"),
  ].filter(Boolean);
  return { state: JSON.stringify([need, danger, complaintOf(task), latest]), className: "complaint", make };
}

const waitedText = ({ start }) => (start === undefined ? "wait unknown" : `waited ${span(clusterNow() - start)}`);

// Shows the time until the call's deadline. A call without one shows its waiting time instead, because this cell is
// always visible.
function timeCell(item) {
  if (awaitsRetry(item)) return { state: `retry at ${timeOfDay(item.deadline).slice(0, 5)}`, className: "time" };
  if (item.deadline === undefined) return { state: waitedText(item), className: "time" };
  const left = deadlineOf(item) - clusterNow();
  return left < 0 ? { state: `▲\u00a0${span(left)} late`, className: "time late" } : { state: `${span(left)} left`, className: "time" };
}

export function openCell({ task }) {
  return { state: task, className: "open", make: () => button(reference(task), () => openCall(task), "reference"), labels: [`Open ${describe(task)}`] };
}

// Returns a cell that says why the user cannot work on the item, or undefined if they can.
function obstacleCell(item) {
  if (item.damaged) return { state: `⚠ Corrupt record ${item.task}`, className: "bad" };
  if (item.handed_over) return { state: "Being handed over" };
  return runningClaim(item.task) && !isMine(item.task) ? textCell("holder", `With ${item.claim.holder}`) : undefined;
}

function claimCell(task, onClaim = () => claim(task)) {
  return { state: "free", make: () => button("Claim", onClaim), labels: [`Claim ${describe(task)}`] };
}

function allocationForm(task) {
  const callsign = element("input", { placeholder: "Callsign", required: true, maxLength: 16, autocomplete: "off", spellcheck: false });
  const onsubmit = (event) => {
    event.preventDefault();
    sendUnit(task, callsign.value);
  };
  return element("form", { onsubmit }, callsign, element("button", { className: "main" }, "Send"), button("Release", () => release(task)));
}

function taskCells(item) {
  const { task } = item;
  const labels = ["Callsign for", "Send a unit to", "Release"].map((verb) => `${verb} ${describe(task)}`);
  return [
    { state: item.priority, make: () => category(item), className: "kind" }, textCell("place", placeOf(task)), openCell(item), complaintCell(item),
    { state: item.deadline === undefined ? "no target" : waitedText(item), className: "waited" }, timeCell(item),
    obstacleCell(item) ?? (isMine(task) ? { state: "mine", make: () => allocationForm(task), labels } : claimCell(task)),
  ];
}

function unitCells(unit) {
  const status = unit.status ?? "allocated";
  const steps = NEXT_STATUSES[status] ?? [];
  const stepButton = (step) => button(`Mark ${words(step)}`, () => stepUnit(unit.task, unit.callsign, step));
  return [
    textCell("kind callsign", `${unit.callsign}${unit.part === "lead" ? "" : " +"}`), textCell("place", `${unit.priority ?? "?"} · ${placeOf(unit.task)}`), openCell(unit),
    { state: words(status), className: "status" }, { state: unit.since === undefined ? "" : span(clusterNow() - unit.since), className: "since" }, complaintCell(unit),
    { state: status, make: () => steps.map(stepButton), labels: steps.map((step) => `${unit.callsign} is ${words(step)}`) },
  ];
}

function callbackCells(item) {
  const claimAndOpen = async () => (await claim(item.task)) && openCall(item.task);
  return [
    textCell("kind", shortUrgency(item.priority)), { ...complaintCell(item), className: "place" }, openCell(item), textCell("complaint", telephoneOf(item.task)),
    textCell("attempts doubt", attemptsText(item)), timeCell(item),
    obstacleCell(item) ?? (isMine(item.task) ? { state: "With you" } : claimCell(item.task, claimAndOpen)),
  ];
}

function showCounts(tasks) {
  const more = state.view?.more_tasks ? "+" : "";
  const now = clusterNow();
  setChildren(byID("counts"), [...Map.groupBy(tasks, (task) => task.priority).values()].map((group) => {
    const late = group.filter((task) => task.deadline < now).length;
    return element("li", {}, category(group[0]), element("strong", {}, ` ${group.length}${more}`), late ? ` (${late} late)` : "");
  }));
}

function note(id, items, hasMore, none) {
  setText(byID(`${id}-note`), !state.view?.tasks ? "" : hasMore ? `More wait behind these first ${items.length}.` : items.length ? "" : none);
}

function departedLine({ task, kind, priority, place, complaint }) {
  return element("p", {}, button(reference(task), () => openCall(task, kind), "reference"), ` Not in these lists: ${[priority, place, complaint].filter(Boolean).join(", ")}`);
}

export function drawLists() {
  const { tasks = [], callbacks = [], units = [], damaged } = state.view ?? {};
  const isUnknown = state.view?.is_unknown && !state.otherList?.count;
  showCounts(tasks);
  const search = byID("search").value.trim();
  const found = (items) => (search ? items.filter(({ task }) => isFound(task, search)) : items);
  const misplaced = showRows("tasks", found(tasks), (item) => item.task, taskCells);
  setText(byID("order"), search ? `⚠ The search hides ${tasks.length - found(tasks).length}` : misplaced ? `⚠ ${misplaced} more urgent below your row` : "");
  showRows("units", found(units), (unit) => `${unit.callsign} ${unit.task}`, unitCells);
  showRows("callbacks", found(callbacks), (item) => item.task, callbackCells);
  for (const id of ["tasks", "units"]) arrangeTexts(byID(id));
  setChildren(byID("departed"), search ? departedCalls(search).slice(0, DEPARTED_SHOWN_MAX).map(departedLine) : []);
  const none = (text) => (isStale() ? "The last list was empty." : text);
  const unknown = `⚠ No call of ${service()} is on record. Check the code in the address, or choose a service from the menu.`;
  note("tasks", tasks, state.view?.more_tasks, isUnknown ? unknown : none("This queue is empty."));
  byID("tasks-note").classList.toggle("bad", Boolean(isUnknown));
  note("units", units, false, isUnknown ? "" : none("No unit is recorded on a task."));
  note("callbacks", callbacks, state.view?.more_callbacks, isUnknown ? "" : none("This queue is empty."));
  setText(byID("callbacks-title"), callbacks.length ? `Callbacks (${callbacks.length})` : "Callbacks");
  setText(byID("units-title"), units.length ? `Units (${units.length})` : "Units");
  setText(byID("damage"), damaged ? `⚠ Tell an administrator that these rows are corrupt: ${damaged.join("; ")}` : "");
}
