// A clinician's dialogs for allergies, supplies and paper prescriptions. They record, and give no clinical advice.
import { report, text, warningsOf } from "./actions.js";
import { askToBook } from "./booking.js";
import { act } from "./claims.js";
import { readDetails } from "./details.js";
import { input, option, optional, question, reasonField } from "./dialogs.js";
import { button, element } from "./elements.js";
import { link, odsCode, odsField, paragraphs, performOnce, reporting, sideBySide } from "./forms.js";
import { opened } from "./panel.js";
import { Mistake } from "./paper-time.js";
import { candidateText } from "./patients.js";
import { isStale, reference, service } from "./state.js";

/**
 * @typedef {import("./forms.js").Json} Json
 * @typedef {import("./forms.js").Answers} Answers
 */

const ITEM_SUFFIXES = ["", "2", "3", "4"];
/** @type {Record<string, { operation: string, noun: string, values?: Json }>} */
const CANCELLATIONS = {
  AllergyIntolerance: { operation: "endAllergy", noun: "allergy", values: { status: { valueCode: "entered-in-error" } } },
  Appointment: { operation: "cancelAppointment", noun: "booking" },
  MedicationDispense: { operation: "voidDispense", noun: "supply" },
  MedicationRequest: { operation: "cancelItem", noun: "prescription item" },
};
let prescriber = "";

/** @param {Json} details */
const patientText = ({ patient }) => (patient.missing ? "The patient's details are not shown." : `For ${candidateText(patient) || "a patient who is not identified"}.`);

/**
 * @param {Json} details
 * @returns {string[]} What a prescriber must have seen.
 */
function safetyTexts({ allergies, alerts = [], other_alerts: others = [], flags = [] }) {
  if (!allergies || allergies.missing) return ["The allergies could not be read: ask the patient."];
  const { text: status, active, possible = [], unchecked } = allergies;
  const lines = [...active.map((/** @type {string} */ one) => `Allergy: ${one}`), ...possible, ...unchecked];
  return [...(lines.length > 0 ? lines : [status]), ...[...alerts, ...others, ...flags].map((one) => `Alert: ${one}`)];
}

/** @param {Json} details */
const safetyLines = (details) => paragraphs(safetyTexts(details), "bad");

/**
 * @param {string} name
 * @param {string} code
 */
const concept = (name, code) => ({ ...(code.trim() && { coding: [{ system: "https://dmd.nhs.uk", code: code.trim() }] }), text: name.trim() });

/** @param {string} typed Such as "21 capsules". */
function quantity(typed) {
  const [, value, unit] = typed.trim().match(/^(\d+(?:\.\d+)?)\s*([^\d.,\s].*)?$/) ?? [];
  if (!(Number(value) > 0)) throw new Mistake("quantity", "write the quantity as a number and a unit, such as 21 capsules");
  return { value: Number(value), ...(unit && { unit }) };
}

/**
 * @param {string} suffix
 * @param {boolean} required
 */
function medicineFields(suffix, required) {
  const field = required ? input : optional;
  return [
    sideBySide(field(`medicine${suffix}`, "Medicine, with form and strength"), optional(`code${suffix}`, "dm+d code, if known")),
    sideBySide(field(`dosage${suffix}`, "Directions"), field(`quantity${suffix}`, "Quantity, as 21 capsules")),
  ];
}

/**
 * Queues a correction for the practices of a closed call, because their letter may be out of date now.
 * @param {Json} call
 * @returns {Promise<Json[]>} The warnings.
 */
async function correctLetter({ id, status, told }) {
  if (status !== "finished" || told.length === 0) return [];
  const values = { sendTo: told.map(text), reason: text("a medicine, allergy or booking has changed") };
  return warningsOf(await performOnce(`Encounter/${id}/$correctEncounter`, values), `tell ${told.join(", ")} of this change yourself, because no correction was queued`);
}

/**
 * Sends an operation about the call, and keeps the user's claim on its task.
 * @param {string} task
 * @param {Json} call
 * @param {string} path
 * @param {Json} values
 * @param {{ what: string, done: string }} texts
 */
function record(task, call, path, values, texts) {
  const [on, operation] = path.split("/$");
  return act(task, operation, values, /** @type {any} */ ({ ...texts, on, keepsClaim: true, send: performOnce, next: () => correctLetter(call) }));
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askForAllergy(task, details) {
  const { id, patient } = details.call;
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Record an allergy", effect: patientText(details), confirm: "Record it",
    fields: [input("substance", "Substance"), optional("reaction", "Reaction"), option("checkbox", "isHigh", "High risk")],
    run: (/** @type {Answers} */ { substance, reaction, isHigh }) => {
      const resource = {
        resourceType: "AllergyIntolerance", code: { text: substance.trim() }, ...(isHigh && { criticality: "high" }),
        ...(reaction.trim() && { reaction: [{ manifestation: [{ text: reaction.trim() }] }] }),
      };
      return record(task, details.call, `Patient/${patient}/$recordAllergy`, { allergy: { resource }, encounter: link(`Encounter/${id}`) },
        { what: `record the allergy for ${reference(task)}`, done: `The allergy is recorded for ${reference(task)}.` });
    },
  });
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askForSupply(task, details) {
  const { id, patient } = details.call;
  const what = `record the supply for ${reference(task)}`;
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Record a supply without a prescription", effect: patientText(details), confirm: "Record it",
    fields: [...safetyLines(details), ...medicineFields("", true), odsField("supplier", "ODS code of the service or pharmacy that supplied it", service().split("/")[1])],
    run: (/** @type {Answers} */ answers) => reporting(what, () => {
      const resource = {
        resourceType: "MedicationDispense", medicationCodeableConcept: concept(answers.medicine, answers.code),
        quantity: quantity(answers.quantity), dosageInstruction: [{ text: answers.dosage.trim() }],
      };
      const values = { supply: { resource }, pharmacy: text(odsCode(answers.supplier)), encounter: link(`Encounter/${id}`), patient: link(`Patient/${patient}`) };
      return record(task, details.call, "MedicationDispense/$recordSupply", values, { what, done: `The supply is recorded for ${reference(task)}.` });
    }),
  });
}

/**
 * @param {Answers} answers
 * @param {string} patient The server refuses the items if the call has since been linked to somebody else.
 */
function items(answers, patient) {
  const typed = ITEM_SUFFIXES.map((suffix) => ["medicine", "code", "dosage", "quantity"].map((name) => answers[name + suffix].trim()));
  return typed.filter((values) => values.some(Boolean)).map(([medicine, code, dosage, amount]) => {
    if (!medicine || !dosage) throw new Mistake("medicine", "each item needs its medicine, directions and quantity");
    const resource = {
      resourceType: "MedicationRequest", subject: { reference: `Patient/${patient}` }, medicationCodeableConcept: concept(medicine, code),
      dosageInstruction: [{ text: dosage }], dispenseRequest: { quantity: quantity(amount) }, requester: { display: answers.prescriber.trim() },
    };
    return { resource };
  });
}

/**
 * @param {string} task
 * @param {Json} details
 */
function askToPrescribe(task, details) {
  const { id, patient } = details.call;
  const what = `record the prescription for ${reference(task)}`;
  const safety = element("div", {}, ...safetyLines(details));
  const seen = option("checkbox", "hasSeen", "I have read these allergies and alerts", { required: true });
  const more = element("details", {}, element("summary", {}, "More items on the same form"), ...ITEM_SUFFIXES.slice(1).flatMap((suffix) => medicineFields(suffix, false)));
  const death = details.alerts?.includes("deceased") ? [option("checkbox", "despiteDeath", "The record says that the patient has died, and that is wrong")] : [];
  /** @param {Answers} answers */
  const issue = async (answers) => {
    const values = {
      number: text(answers.number.trim()), form: { valueCode: "paper" }, items: items(answers, patient),
      ...(answers.pharmacy.trim() && { pharmacy: text(odsCode(answers.pharmacy)) }), ...(answers.despiteDeath && { despiteDeath: { valueBoolean: true } }),
    };
    prescriber = answers.prescriber;
    // A colleague may have recorded an allergy while the form was open.
    const current = await readDetails(task, opened?.breakGlass);
    if (current.allergies && !current.allergies.missing && safetyTexts(current).some((line) => !safety.textContent.includes(line))) {
      safety.replaceChildren(...safetyLines(current));
      seen.control.checked = false;
      return report({ refusal: "the allergies or alerts have changed: read them again" }, what, "");
    }
    return record(task, details.call, `Encounter/${id}/$issuePrescription`, values, { what, done: `Prescription ${answers.number.trim()} is recorded for ${reference(task)}.` });
  };
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, title: "Record a paper prescription", confirm: "Record it",
    effect: `${patientText(details)} The pharmacy still needs the signed form. Check each entry, because a serial number can be recorded only once.`,
    fields: [
      safety, seen, ...death, sideBySide(input("number", "Serial number of the form", { maxLength: 64 }), input("prescriber", "Prescriber", { value: prescriber })),
      ...medicineFields("", true), more, odsField("pharmacy", "Pharmacy's ODS code, if known", "", false),
    ],
    run: (/** @type {Answers} */ answers) => reporting(what, () => issue(answers)),
  });
}

/**
 * @param {string} task
 * @param {Json} details
 * @param {Json[]} entries
 */
function askToCancel(task, details, entries) {
  question({
    task, mayBeUnlisted: true, isAskedAgain: true, isEnding: true, title: "Cancel or withdraw one entry", confirm: "Cancel it",
    effect: "Tell the patient. A cancelled item must be struck off its paper form. Withdraw an allergy or a supply only if it was entered by mistake.",
    fields: [...entries.map((entry) => option("radio", "entry", entry.text, { value: entry.reference, required: true })), reasonField()],
    run: (/** @type {Answers} */ { entry, reason }) => {
      const { operation, noun, values } = CANCELLATIONS[entry.split("/")[0]];
      return record(task, details.call, `${entry}/$${operation}`, { ...values, reason: text(reason) }, { what: `cancel the ${noun} for ${reference(task)}`, done: `The ${noun} for ${reference(task)} is cancelled.` });
    },
  });
}

/**
 * Returns a button that acts on what the panel shows when it is pressed. A button is kept while its text stays the same.
 * @param {string} name
 * @param {(task: string, details: Json) => unknown} run
 */
export const panelButton = (name, run) => button(name, () => !isStale() && opened?.details?.call && run(opened.task, opened.details));

/**
 * @param {Json} details
 * @returns {HTMLElement[]} The line of buttons that the user's roles allow, if there are any.
 */
export function deskLines({ call, task, patient, may_write: types = [], orders = [] }) {
  if (!call?.patient || patient?.missing || call.status === "entered-in-error") return [];
  const [mayPrescribe, mayBook] = [types.includes("MedicationRequest"), types.includes("Appointment")];
  // Dispatchers may record allergies too, but an ambulance's panel has no room to spare.
  if (task?.kind === "dispatch" && !mayPrescribe && !mayBook) return [];
  /** @param {Json[]} all */
  const cancellable = (all = []) => all.filter((order) => types.includes(order.reference.split("/")[0]));
  const buttons = [
    types.includes("AllergyIntolerance") && panelButton("Allergy", askForAllergy),
    call.is_open && mayPrescribe && panelButton("Prescribe", askToPrescribe),
    types.includes("MedicationDispense") && panelButton("Supply", askForSupply),
    call.is_open && mayBook && panelButton("Book", askToBook),
    cancellable(orders).length > 0 && panelButton("Cancel one", (name, details) => askToCancel(name, details, cancellable(details.orders))),
  ].filter(Boolean);
  return buttons.length > 0 ? [element("p", { className: "buttons" }, ...buttons)] : [];
}
