// Lifts a row's complaint or note into the space beside a short address, if it would be cut on the second line. Rows
// cannot grow instead, because they must not move under the pointer.

const GAP_PX = 10;
// Less space than this shows nothing useful.
const ROOM_MIN_PX = 60;

/**
 * Chooses the arrangement that shows the most text. The measures do not depend on the present one, so it is stable.
 * @param {HTMLTableRowElement} row
 * @returns {{ row: HTMLTableRowElement, texts: Element[], lifted?: Element, left: number }}
 */
function arrangement(row) {
  const [address, cell] = [row.querySelector(".place .clamped"), row.querySelector(".complaint")];
  if (!address || !cell) return { row, texts: [], left: 0 };
  const texts = [...cell.querySelectorAll(".clamped")];
  const left = Math.ceil(address.getBoundingClientRect().right - row.getBoundingClientRect().left) + GAP_PX;
  const above = row.clientWidth - left;
  const below = [...cell.querySelectorAll("strong")].reduce((room, badge) => room - badge.offsetWidth - GAP_PX, cell.clientWidth);
  /** @param {Element} [lifted] */
  const shownWidth = (lifted) => Math.min(lifted?.scrollWidth ?? 0, above)
    + Math.min(texts.filter((text) => text !== lifted).reduce((width, text) => width + text.scrollWidth, 0), below - GAP_PX);
  const choices = above < ROOM_MIN_PX ? [] : [...texts].reverse();
  const lifted = choices.reduce((best, text) => (shownWidth(text) > shownWidth(best) + 1 ? text : best), /** @type {Element | undefined} */ (undefined));
  return { row, texts, lifted, left };
}

/**
 * Arranges the rows that are in sight. All are measured before any is changed, so that the page is laid out only once.
 * @param {HTMLTableSectionElement} body
 */
export function arrangeTexts(body) {
  const [box, height] = [body.closest(".rows"), body.rows[0]?.offsetHeight];
  if (!box || !height) return;
  const inSight = [...body.rows].slice(Math.floor(box.scrollTop / height), Math.ceil((box.scrollTop + box.clientHeight) / height) + 1);
  for (const { row, texts, lifted, left } of inSight.map(arrangement)) {
    if (lifted) row.style.setProperty("--lifted-left", `${left}px`);
    for (const text of texts) text.classList.toggle("lifted", text === lifted);
  }
}
