// All text goes into the page as text. The page's policy makes the browser refuse anything else.

export const byID = (id) => document.getElementById(id);
export const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
export const words = (code) => code.replaceAll("-", " ");

// A spare laptop may be set to any time zone, but the clock on the wall and the times on paper are British.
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

// Nodes whose text is the same stay, so that a selection in them stays too.
export function setChildren(parent, children) {
  if (parent.textContent === children.map((child) => child.textContent).join("")) return;
  // The focus stays near, but not on a button that the next key would press unseen.
  if (parent !== document.activeElement && parent.contains(document.activeElement)) parent.closest("[tabindex]")?.focus({ preventScroll: true });
  parent.replaceChildren(...children);
}

export function button(text, onclick, className = "") {
  return element("button", { type: "button", onclick, className }, text);
}

// A button with the attribute `disabled` would lose the focus.
export function setDisabled(control, isDisabled) {
  if (control.ariaDisabled !== String(isDisabled)) control.ariaDisabled = String(isDisabled);
}

export function category(item) {
  return element("span", { className: `category rank-${item.rank}` }, item.priority || "?");
}

// No span is written with a colon, because it would read like a time of day.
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

// Reads 31/12/1950 or 1950-12-31, with any separator. It returns the latter, or nothing.
export function isoDate(text) {
  const numbers = text.match(/^(\d{1,4})\D+(\d{1,2})\D+(\d{1,4})$/)?.slice(1) ?? [];
  const [day, month, year] = (numbers[0]?.length === 4 ? numbers.reverse() : numbers).map(Number);
  const date = new Date(Date.UTC(year, month - 1, day));
  return year >= 1880 && date.getUTCMonth() === month - 1 && date.getUTCDate() === day ? date.toISOString().slice(0, 10) : undefined;
}

// The hour that is repeated in October is taken for the earlier one, so that no call loses its place.
export function momentOf(day, time) {
  const inSummer = Date.parse(`${day}T${time}+01:00`);
  return timeOfDay(inSummer).startsWith(time) ? inSummer : Date.parse(`${day}T${time}Z`);
}

// `kind` is "refused", "warned" or "waiting". Such a notice stays until the next one.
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

// The second click of a double click lands on whatever the first has put there.
document.addEventListener("click", (event) => {
  const control = event.target.closest("button");
  if (!control || (control.ariaDisabled !== "true" && event.detail < 2)) return;
  event.preventDefault();
  event.stopPropagation();
}, true);

// A key that is held down must not confirm the question that it has opened.
document.addEventListener("keydown", (event) => {
  if (event.repeat && (event.key === "Enter" || (event.key === " " && event.target.closest("button")))) event.preventDefault();
}, true);
