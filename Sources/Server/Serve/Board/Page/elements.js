// DOM and formatting helpers. Text is never inserted as HTML, which the Content-Security-Policy also enforces.

export const byID = (id) => document.getElementById(id);
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
export const words = (code) => code.replaceAll("-", " ");

// Always use UK time, to match the wall clock and paper records. A spare laptop may be set to any time zone.
const ZONE = { timeZone: "Europe/London" };

let noticeTimer = 0;
let opener = null;

export function element(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

export function setText(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

// Replaces the children only if their text has changed, so that a redraw does not clear the user's selection.
export function setChildren(parent, children) {
  if (parent.textContent === children.map((child) => child.textContent).join("")) return;
  // Move the focus to the container, not to a new button that the next keystroke could press by accident.
  if (parent !== document.activeElement && parent.contains(document.activeElement)) parent.closest("[tabindex]")?.focus({ preventScroll: true });
  parent.replaceChildren(...children);
}

export function button(text, onclick, className = "") {
  return element("button", { type: "button", onclick, className }, text);
}

// Disables a control with `aria-disabled`, because the `disabled` attribute would make it lose the focus.
export function setDisabled(control, isDisabled) {
  if (control.ariaDisabled !== String(isDisabled)) control.ariaDisabled = String(isDisabled);
}

export function category(item) {
  return element("span", { className: `category rank-${item.rank}` }, item.priority || "?");
}

// Shortens "primary-care-2h" to "in 2h".
export const shortUrgency = (priority) => words(priority?.replace(/^.*-(?=\d)/, "in ") || "?");

// Formats a duration, such as "1 h 5 min". It avoids colons, which would make it look like a time of day.
export function span(ms) {
  const minutes = Math.floor(Math.abs(ms) / 60000);
  if (minutes >= 2880) return `${Math.floor(minutes / 1440)}\u00a0days`;
  if (minutes >= 60) return `${Math.floor(minutes / 60)}\u00a0h ${minutes % 60}\u00a0min`;
  return minutes >= 1 ? `${minutes}\u00a0min` : `${Math.floor(Math.abs(ms) / 1000)}\u00a0s`;
}

export function timeOfDay(ms) {
  return new Date(ms).toLocaleTimeString("en-GB", ZONE);
}

export function dateAndTime(ms) {
  return new Date(ms).toLocaleString("en-GB", ZONE);
}

// Returns a date such as 2026-12-31.
export function dayOf(ms) {
  return new Date(ms).toLocaleDateString("sv-SE", ZONE);
}

// Converts 31/12/1950 or 1950-12-31, with any separator, to 1950-12-31. Returns undefined for an invalid date.
export function isoDate(text) {
  const numbers = text.match(/^(\d{1,4})\D+(\d{1,2})\D+(\d{1,4})$/)?.slice(1) ?? [];
  const [day, month, year] = (numbers[0]?.length === 4 ? numbers.reverse() : numbers).map(Number);
  const date = new Date(Date.UTC(year, month - 1, day));
  return year >= 1880 && date.getUTCMonth() === month - 1 && date.getUTCDate() === day ? date.toISOString().slice(0, 10) : undefined;
}

// Converts a UK date and time to a timestamp. The hour that repeats when the clocks go back is read as the earlier one,
// so that a call is not queued too late.
export function momentOf(day, time) {
  const inSummer = Date.parse(`${day}T${time}+01:00`);
  return timeOfDay(inSummer).startsWith(time) ? inSummer : Date.parse(`${day}T${time}Z`);
}

// Shows a notice in the footer for 15 seconds. With a `kind` ("refused", "warned" or "waiting"), it stays until the
// next one.
export function tell(text, kind = "") {
  byID("notice").className = kind;
  byID("notice").textContent = text;
  clearTimeout(noticeTimer);
  if (!kind) noticeTimer = setTimeout(() => byID("notice").replaceChildren(), 15000);
}

// One panel is shown at a time. When it closes, the focus returns to where it came from.
export function showPanel(id) {
  if (!document.activeElement.closest(".panel")) opener = document.activeElement;
  for (const panel of document.querySelectorAll(".panel")) panel.hidden = panel.id !== id;
}

export function hidePanel(id) {
  if (byID(id).hidden) return;
  byID(id).hidden = true;
  (opener?.checkVisibility() && opener !== document.body ? opener : byID("waiting")).focus();
}

// Ignore clicks on disabled buttons. Also ignore the second click of a double click, which would hit whatever button
// the first click has brought up.
document.addEventListener("click", (event) => {
  const control = event.target.closest("button");
  if (!control || (control.ariaDisabled !== "true" && event.detail < 2)) return;
  event.preventDefault();
  event.stopPropagation();
}, true);

// Ignore key repeats, so that holding a key down cannot confirm the dialog that it has just opened.
document.addEventListener("keydown", (event) => {
  if (event.repeat && (event.key === "Enter" || (event.key === " " && event.target.closest("button")))) event.preventDefault();
}, true);
