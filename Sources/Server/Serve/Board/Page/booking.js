// Finds a service's free slots, and books one for the call.
import { act } from "./claims.js";
import { choice, input, option, question } from "./dialogs.js";
import { dateAndTime, tell } from "./elements.js";
import { askNext, entriesOf, link, performOnce, read, reporting, sideBySide } from "./forms.js";
import { Mistake } from "./paper-time.js";
import { clusterNow, reference, service } from "./state.js";

/**
 * @typedef {import("./forms.js").Json} Json
 * @typedef {import("./forms.js").Answers} Answers
 */

const NATIONS = ["england", "scotland", "wales", "northern-ireland"];
const SLOTS_MAX = 200;
/** @type {Answers | undefined} */
let lastClinic;

/** @param {string} instant */
const shown = (instant) => dateAndTime(Date.parse(instant)).slice(0, -3);

/**
 * @param {string} task
 * @param {Json} details
 * @param {Answers} clinic
 */
async function offerSlots(task, details, { nation, id }) {
  tell("… The free slots are being searched.", "waiting");
  const query = new URLSearchParams({ service: `${nation}/${id.trim()}`, status: "free", start: `ge${new Date(clusterNow()).toISOString()}`, _count: `${SLOTS_MAX}` });
  const { found, doubts } = entriesOf(await read(`fhir/R4/Slot?${query}`));
  if (found.length === 0) throw new Mistake("id", "no free slot is published for this service: check its id and nation, or ring it");
  lastClinic = { nation, id };
  const slots = choice("slot", "Slot", found.map((slot) => [slot.id, `${shown(slot.start)} to ${shown(slot.end).slice(-5)}`]));
  const death = details.alerts?.includes("deceased") ? [option("checkbox", "despiteDeath", "The record says that the patient has died, and that is wrong")] : [];
  return askNext({
    task, mayBeUnlisted: true, isAskedAgain: true, title: `Book at ${nation}/${id.trim()}`, confirm: "Book it", fields: [slots, ...death],
    effect: [...doubts, found.length === SLOTS_MAX ? `These are the first ${SLOTS_MAX} free slots.` : ""].join(" "),
    run: (/** @type {Answers} */ { slot, despiteDeath }) => {
      const values = { encounter: link(`Encounter/${details.call.id}`), ...(despiteDeath && { despiteDeath: { valueBoolean: true } }) };
      const start = shown(found.find((one) => one.id === slot)?.start);
      return act(task, "bookAppointment", values, /** @type {any} */ ({
        on: `Slot/${slot}`, keepsClaim: true, send: performOnce, what: `book ${start} for ${reference(task)}`, done: `${start} is booked for ${reference(task)}.`,
      }));
    },
  });
}

/**
 * @param {string} task
 * @param {Json} details
 */
export function askToBook(task, details) {
  const nation = choice("nation", "Nation", NATIONS.map((name) => [name, name]));
  nation.control.value = lastClinic?.nation ?? service().split("/")[0];
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Find a free slot", confirm: "Search",
    fields: [sideBySide(input("id", "The service's id in the directory of services", { maxLength: 64, value: lastClinic?.id ?? "" }), nation)],
    run: (/** @type {Answers} */ clinic) => reporting("find a slot", () => offerSlots(task, details, clinic)),
  });
}
