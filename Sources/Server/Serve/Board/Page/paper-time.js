// Reads a past time as people write it on paper.
import { dayOf, isoDate, momentOf } from "./elements.js";
import { clusterNow } from "./state.js";

const DAY_MS = 86400000;

/** A value that the user must correct. */
export class Mistake extends Error {
  /**
   * @param {string} field
   * @param {string} message
   */
  constructor(field, message) {
    super(message);
    this.field = field;
  }
}

/** @param {string} text */
function pastDay(text) {
  const day = isoDate(text);
  if (!day) throw new Mistake("day", "Write the date as 31/12/2026, or leave it empty.");
  if (day > dayOf(clusterNow())) throw new Mistake("day", "That date is in the future.");
  return day;
}

/**
 * @param {string} clock The UK time, such as 23:40.
 * @param {string} date Empty for the last 24 hours.
 * @returns {string} A FHIR instant.
 */
export function pastInstant(clock, date) {
  const [, hours, minutes] = clock.trim().match(/^([01]?\d|2[0-3])[:. ]?([0-5]\d)$/) ?? [];
  if (!hours) throw new Mistake("time", "Write the time on the paper as 23:40.");
  const now = clusterNow();
  const days = date.trim() ? [pastDay(date.trim())] : [dayOf(now), dayOf(now - DAY_MS)];
  const time = days.map((day) => momentOf(day, `${hours.padStart(2, "0")}:${minutes}`)).find((moment) => moment <= now);
  // Without a date, reject a time up to an hour ahead. It is far more likely a typing error than a call from yesterday.
  if (time === undefined || (!date.trim() && now - time > DAY_MS - 3600000)) throw new Mistake("time", "That time is in the future. If it was yesterday, give the date.");
  return new Date(time).toISOString();
}
