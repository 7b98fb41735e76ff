// Derives a task's history from its versions.
import { dateAndTime, element, timeOfDay, words } from "./elements.js";
import { clusterNow, reference } from "./state.js";

export const ENDS = { completed: "Completed", cancelled: "Stood down", failed: "Failed", rejected: "Rejected", "entered-in-error": "Entered in error" };
export const when = (at) => (clusterNow() - at < 12 * 3600000 ? timeOfDay(at) : dateAndTime(at));

// Says what distinguishes a version of the task from the one before.
function changes(old, now, isWhole) {
  if (!old) return [isWhole ? `Joined the queue as ${now.priority}` : "Earlier events are left out"];
  const added = now.support.filter((unit) => !old.support.includes(unit));
  const left = old.support.filter((unit) => ![now.lead, ...now.support].includes(unit));
  // A late entry that completes a task names its unit again, although that has left.
  const isCompletedLate = !old.lead && now.unit_status === "clear";
  const told = [
    now.priority !== old.priority && `Changed from ${old.priority} to ${now.priority}`,
    now.start !== old.start && now.start && `It waits since ${when(now.start)}`,
    now.moved_to !== old.moved_to && "The address changed",
    now.is_unsafe !== old.is_unsafe && `The scene was declared ${now.is_unsafe ? "unsafe" : "safe"}`,
    left.length > 0 && `${left.join(", ")} left`,
    now.service !== old.service && `Moved to the queue of ${now.service}`,
    now.holder && now.holder !== old.holder && `Claimed by ${now.holder}`,
    now.lead && now.lead !== old.lead && !isCompletedLate && (old.lead ? `${old.lead} left, and ${now.lead} leads` : `${now.lead} was sent`),
    old.lead && !now.lead && `${old.lead} was taken off`,
    old.holder && !now.holder && now.status === "requested" && "Put back in the queue",
    now.unit_status && now.unit_status !== old.unit_status && now.withdrawn_at === old.withdrawn_at && !isCompletedLate && `${now.lead} is ${words(now.unit_status)}`,
    now.missed && (now.missed !== old.missed || now.missed_at !== old.missed_at) && `Entered later: ${words(now.missed)}`,
    now.withdrawn && now.withdrawn_at !== old.withdrawn_at && `Withdrawn as false: ${words(now.withdrawn)}`,
    added.length > 0 && `${added.join(", ")} was sent as support`,
    now.status !== old.status && (now.successor ? `Handed over as ${reference(now.successor)}` : ENDS[now.status]),
  ].filter(Boolean);
  const remark = now.outcome ?? ((now.reason !== old.reason || now.priority !== old.priority) && now.reason);
  return told.length && remark ? [`${told.join(". ")}: ${remark}`] : told;
}

export function historyLines({ versions, is_whole: isWhole }) {
  return versions.flatMap((version, place) => changes(versions[place - 1], version, isWhole).map((text) => element("p", {}, `${when(version.at)} ${text}`))).reverse();
}
