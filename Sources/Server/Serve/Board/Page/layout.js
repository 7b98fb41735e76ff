// Shares the height of each column between its two lists, by what they hold. No row moves under the pointer.
import { byID } from "./elements.js";
import { state } from "./state.js";

// A service that has units keeps room for this many more waiting calls, so that a new call usually moves nothing.
const SPARE_ROWS = 2;
// However long the upper list is, the lower one may take this share of the column.
const LOWER_SHARE = 1 / 3;
// The other open calls give way to the units, and keep only their stood-down calls and this many rows.
const OTHER_ROWS = 1.4;

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (byID(id));
/** @param {HTMLElement} section */
const boxOf = (section) => /** @type {HTMLElement} */ (section.querySelector(".rows"));
/** @param {HTMLElement} section */
const rowsOf = (section) => /** @type {HTMLTableSectionElement} */ (section.querySelector("tbody")).rows;

/**
 * Returns the height at which a list shows all that it holds, and the part of that which its rows do not take.
 * @param {HTMLElement} section
 */
function measure(section) {
  const box = boxOf(section);
  const edges = [...box.children].map((child) => child.getBoundingClientRect());
  const content = edges[edges.length - 1].bottom - edges[0].top;
  const style = getComputedStyle(section);
  const below = parseFloat(style.paddingBottom) + parseFloat(style.borderBottomWidth);
  const frame = box.getBoundingClientRect().top - section.getBoundingClientRect().top + below;
  const heading = /** @type {HTMLElement} */ (section.querySelector("h2")).offsetHeight;
  return { frame, whole: Math.ceil(frame + Math.max(content, heading)) };
}

/**
 * Returns the height that the upper list may have without moving what is under the pointer.
 * @param {HTMLElement} upper
 * @param {HTMLElement} lower
 * @param {number} wanted
 */
function heldHeight(upper, lower, wanted) {
  if (matchMedia("(hover: none)").matches) return wanted;
  const { top, height } = upper.getBoundingClientRect();
  if (lower.querySelector("tr:hover, button:hover")) return height;
  const pointed = upper.querySelector("tr:hover");
  if (!pointed) return wanted;
  // A list that is scrolled to its end would scroll back if it grew.
  return boxOf(upper).scrollTop > 0 ? height : Math.max(wanted, Math.min(pointed.getBoundingClientRect().bottom - top, height));
}

/**
 * @param {HTMLElement} upper
 * @param {HTMLElement} lower
 * @param {{ spareRows?: number, lowerRows?: number }} rules `lowerRows` limits what the lower list takes from a full upper one.
 * @returns {boolean} Whether the pointer keeps the upper list from growing.
 */
function share(upper, lower, { spareRows = 0, lowerRows = Infinity }) {
  const isStacked = upper.offsetLeft === lower.offsetLeft;
  const isIdle = isStacked && rowsOf(upper).length + rowsOf(lower).length === 0;
  for (const section of [upper, lower]) {
    section.classList.toggle("empty", rowsOf(section).length === 0);
    section.classList.toggle("idle", isIdle);
  }
  lower.style.marginTop = isIdle ? `calc(${upper.offsetHeight}px + .4rem)` : "";
  const total = lower.getBoundingClientRect().bottom - upper.getBoundingClientRect().top;
  if (!isStacked || isIdle || total <= 0) return false;
  const [above, below] = [measure(upper), measure(lower)];
  const room = upper.getBoundingClientRect().height + lower.getBoundingClientRect().height;
  const rowHeight = (rowsOf(upper)[0] ?? rowsOf(lower)[0])?.getBoundingClientRect().height ?? 0;
  const least = Math.min(below.whole, room * LOWER_SHARE, rowHeight ? below.frame + lowerRows * rowHeight : Infinity);
  // Space that neither list needs goes to the spare rows, and then to the lower list, unless that is empty.
  const spare = Math.min(Math.max(room - above.whole - below.whole, 0), rowsOf(lower).length === 0 ? Infinity : spareRows * rowHeight);
  const wanted = Math.min(above.whole + spare, room - least);
  const height = heldHeight(upper, lower, wanted);
  for (const section of [upper, lower]) section.style.setProperty("--upper", `${(100 * height) / total}%`);
  return height < Math.min(wanted, above.whole) - rowHeight / 2;
}

/** @returns {boolean} Whether waiting calls are out of sight only because of the pointer. */
export function shareColumns() {
  const stoodDown = [...state.others.values()].filter(({ isStoodDown }) => isStoodDown).length;
  share(part("busy"), part("elsewhere"), { lowerRows: stoodDown + OTHER_ROWS });
  return share(part("waiting"), part("due"), { spareRows: state.hasUnits ? SPARE_ROWS : 0 });
}
