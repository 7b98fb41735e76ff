// Draws the list of the service's other open calls, and turns its pages.
import { byID, setDisabled, setText, span } from "./elements.js";
import { openCell, showRows, textCell } from "./lists.js";
import { otherDoubts, otherList } from "./other-calls.js";
import { clusterNow, isFound, isStale, state } from "./state.js";

// Each page needs a new stream. A server allows a caller only four, and takes a moment to notice that one has closed.
const TURN_MIN_MS = 1000;

let reconnect = () => {};
let turnedAt = -Infinity;
let turnTimer = 0;

/** @param {string} id */
const part = (id) => /** @type {HTMLElement} */ (byID(id));

/** @param {number} page */
function turnTo(page) {
  state.otherPage = page;
  clearTimeout(turnTimer);
  turnTimer = setTimeout(() => {
    turnedAt = performance.now();
    reconnect();
  }, Math.max(turnedAt + TURN_MIN_MS - performance.now(), 0));
}

/** @param {() => void} listener Opens the event stream again, for the page in `state.otherPage`. */
export function watchPages(listener) {
  reconnect = listener;
  for (const [id, step] of Object.entries({ "others-previous": -1, "others-next": 1 })) {
    part(id).onclick = () => {
      turnTo(state.otherPage + step);
      drawOtherCalls();
    };
  }
}

/** @param {import("./other-calls.js").OtherCall} call */
function cells(call) {
  return [
    textCell("place", `${call.isStoodDown ? "⚠ " : ""}${call.standing}`), openCell(call), textCell("complaint", call.shownComplaint),
    { state: call.start === undefined ? "" : `open ${span(clusterNow() - call.start)}`, className: "waited" },
  ];
}

function drawPager() {
  const { page = 1, pages = 1 } = otherList() ?? {};
  // Follow a list that has shrunk, or the view would jump forward when it grows again.
  if (otherList() && state.otherPage > pages) turnTo(pages);
  part("others-pages").hidden = pages === 1;
  setText(part("others-page"), `${page} of ${pages}`);
  setDisabled(part("others-previous"), isStale() || state.otherPage <= 1);
  setDisabled(part("others-next"), isStale() || state.otherPage >= pages);
}

export function drawOtherCalls() {
  const list = otherList();
  const search = /** @type {HTMLInputElement} */ (part("search")).value.trim();
  const found = [...state.others.values()].filter(({ task }) => !search || isFound(task, search));
  showRows("others", found, (/** @type {{ encounter: string }} */ call) => call.encounter, cells, list?.page);
  const hasLists = /** @type {{ tasks?: unknown } | null} */ (state.view)?.tasks;
  const doubts = hasLists ? otherDoubts() : [];
  const isEmpty = list?.count === 0 && doubts.length === 0;
  if (search && list && list.pages > 1) doubts.push(`The search covers only page ${list.page} of ${list.pages}.`);
  setText(part("others-title"), `Other open calls${list?.count ? ` (${list.count})` : ""}`);
  setText(part("others-doubts"), doubts.length > 0 ? `⚠ ${doubts.join(" ")}` : "");
  setText(part("others-note"), !isEmpty ? "" : isStale() ? "The last list was empty." : "No other call is open.");
  drawPager();
}
