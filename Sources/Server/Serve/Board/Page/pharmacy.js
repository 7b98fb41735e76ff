// Lets a pharmacy find a prescription by its number, and record the dispense. It needs none of the board's lists.
import { report, text } from "./actions.js";
import { input, option, optional, question } from "./dialogs.js";
import { dateAndTime, element, tell } from "./elements.js";
import { askNext, entriesOf, odsCode, odsField, paragraphs, performOnce, read, reporting } from "./forms.js";
import { Mistake } from "./paper-time.js";
import { britishDate } from "./patients.js";

/**
 * @typedef {import("./forms.js").Json} Json
 * @typedef {import("./forms.js").Answers} Answers
 * @typedef {{ headers: Record<string, string> }} Reading
 */

const SYSTEMS = { paper: "https://quartet.example/Id/prescription-form", electronic: "https://fhir.nhs.uk/Id/prescription-order-number" };
const ELECTRONIC_NUMBER = /^[0-9a-f]{6}-[0-9a-z]{6}-[0-9a-f]{5}[0-9a-z+]$/i;
const SAFETY_LABELS = { allergy: "Allergy: ", possibleAllergy: "Possibly allergic, according to another record: ", alert: "Alert: ", flag: "Alert: ", unread: "" };
let pharmacy = "";

/** @param {Json} resource */
const isMasked = (resource) => resource.meta?.security?.some((/** @type {Json} */ { code }) => code === "REDACTED");

/** @param {Json} item */
function itemText({ medicationCodeableConcept: concept, medicationReference: medicine, dispenseRequest, dosageInstruction = [] }) {
  const name = concept?.text ?? concept?.coding?.[0].display ?? concept?.coding?.[0].code ?? medicine?.display ?? "A medicine that is not named here: see the form";
  const { value, unit = "" } = dispenseRequest?.quantity ?? {};
  return [name, value && `${value} ${unit}`.trim(), ...dosageInstruction.map((/** @type {Json} */ dosage) => dosage.text)].filter(Boolean).join(", ");
}

/**
 * @param {Json[]} parts The parameters of the safety summary.
 * @param {Reading} reading
 * @returns {Promise<HTMLElement[]>} The patient, their allergies and alerts, and their recent medicines.
 */
async function safetyLines(parts, reading) {
  /** @param {string} wanted */
  const values = (wanted) => parts.filter(({ name }) => name === wanted).map((part) => part.valueCode ?? part.valueCoding?.display ?? part.valueReference.display ?? part.valueReference.reference);
  const [record] = values("patient");
  /** @type {Json | undefined} */
  const patient = record && (await read(`fhir/R4/${record}`, reading).catch(() => undefined));
  const name = patient?.name?.find((/** @type {Json} */ { use }) => !["old", "maiden"].includes(use));
  const person = [name?.text ?? ([...(name?.given ?? []), name?.family].filter(Boolean).join(" ") || "Name not known"), patient?.birthDate && `born ${britishDate(patient.birthDate)}`];
  const dangers = Object.entries(SAFETY_LABELS).flatMap(([part, label]) => values(part).map((value) => label + value));
  const medicines = values("medicine");
  return [
    ...paragraphs([patient ? person.filter(Boolean).join(", ") : "The patient's name could not be read: check the form."], "large"),
    ...paragraphs(values("allergy").length > 0 ? [] : values("allergyStatus")), ...paragraphs(dangers, "bad"),
    ...(medicines.length > 0 ? [element("details", {}, element("summary", {}, `Recent medicines and supplies (${medicines.length})`), ...paragraphs(medicines))] : []),
  ];
}

/**
 * Records the ticked items one by one. One that succeeds is locked, so that a repeat after a failure leaves it out.
 * @param {[Json, any][]} boxes Each open item with the label of its checkbox.
 * @param {Answers} answers
 */
async function dispense(boxes, answers) {
  const ticked = boxes.filter(([, { control }]) => control.checked && !control.disabled);
  if (ticked.length === 0) throw new Mistake("", "tick the items that you have handed over");
  pharmacy = odsCode(answers.pharmacy);
  const warnings = [];
  /** @type {string[]} */
  const recorded = [];
  tell("… The dispense is being recorded.", "waiting");
  for (const [item, label] of ticked) {
    const part = answers[`part ${item.id}`].trim();
    const amount = part && { quantity: { valueQuantity: { value: Number(part), unit: item.dispenseRequest?.quantity?.unit } } };
    const outcome = await performOnce(`MedicationRequest/${item.id}/$recordDispense`, { pharmacy: text(pharmacy), isWhole: { valueBoolean: !part }, ...amount });
    if (!outcome.results) return report(outcome, `record the dispense of ${itemText(item)}${recorded.length > 0 ? `. BUT THESE ARE RECORDED AS HANDED OVER: ${recorded.join("; ")}` : ""}`, "");
    label.control.disabled = true;
    label.append(" (recorded as handed over)");
    recorded.push(itemText(item));
    warnings.push(...outcome.warnings);
  }
  return report({ results: [], warnings }, "", `The dispense of ${ticked.length} item${ticked.length === 1 ? "" : "s"} is recorded.`);
}

/** @param {Json} item */
const isPartSupplied = (item) => item.extension?.some((/** @type {Json} */ { url }) => url.endsWith("/last-dispensed"));

/**
 * @param {Json} item
 * @param {Reading} reading
 * @returns {Promise<HTMLElement[]>} A line that says how much of the item has been handed over, if any.
 */
async function suppliedLines(item, reading) {
  if (!isPartSupplied(item)) return [];
  const { found } = entriesOf(await read(`fhir/R4/MedicationDispense?context=${item.encounter?.reference}&_partial=true`, reading).catch(() => ({})));
  const own = found.filter(({ status, authorizingPrescription }) => status === "completed" && authorizingPrescription?.[0].reference === `MedicationRequest/${item.id}`);
  const amounts = own.map(({ quantity, whenHandedOver }) => `${quantity ? `${quantity.value} ${quantity.unit ?? ""}`.trim() : "an unknown quantity"} on ${dateAndTime(Date.parse(whenHandedOver))}`);
  return paragraphs([`⚠ Handed over already: ${amounts.join("; ") || "a part of the item below"}`], "bad");
}

/**
 * @param {Json[]} items The items of one prescription.
 * @param {string[]} doubts
 * @param {Reading} reading
 */
async function offerItems(items, doubts, reading) {
  const [first] = items;
  /** @type {Json[]} */
  const parts = (await read(`fhir/R4/MedicationRequest/${first.id}/$safetySummary`, reading)).parameter;
  const open = items.filter(({ status }) => status === "active");
  const ended = items.filter((item) => !open.includes(item)).map((item) => `⚠ Do not dispense: ${itemText(item)}. It is ${item.status === "completed" ? "dispensed already" : item.status}.`);
  const boxes = open.map((item) => option("checkbox", item.id, itemText(item), { checked: open.length === 1 && !isPartSupplied(item) }));
  const supplied = await Promise.all(open.map((item) => suppliedLines(item, reading)));
  const fields = open.flatMap((item, place) => [
    ...supplied[place], boxes[place], input(`part ${item.id}`, "If some is still owed: the quantity handed over now", { required: false, pattern: "\\s*\\d+(\\.\\d+)?\\s*", inputMode: "decimal" }),
  ]);
  const issue = [first.authoredOn?.includes("T") && `Issued ${dateAndTime(Date.parse(first.authoredOn))}`, first.requester?.display].filter(Boolean).join(" by ");
  const form = open.length > 0 ? [...fields, odsField("pharmacy", "Your pharmacy's ODS code", pharmacy)] : [];
  return askNext({
    title: `Prescription ${first.groupIdentifier?.value ?? ""}`, effect: [issue && `${issue}.`, ...doubts].join(" "), isAskedAgain: true, isWithoutLists: true,
    fields: [...(await safetyLines(parts, reading)), ...paragraphs(ended, "bad"), ...form], confirm: open.length > 0 ? "Record the dispense" : "Close",
    run: (/** @type {Answers} */ answers) => open.length === 0 || reporting("record the dispense", () => dispense(open.map((item, place) => [item, boxes[place]]), answers)),
  });
}

/** @param {Answers} answers */
async function find({ number, reason }) {
  tell("… The prescription is being searched.", "waiting");
  /** @type {Reading} */
  const reading = { headers: reason.trim() ? { "x-break-glass": encodeURIComponent(reason.trim()) } : {} };
  const system = ELECTRONIC_NUMBER.test(number.trim()) ? SYSTEMS.electronic : SYSTEMS.paper;
  const query = new URLSearchParams({ "group-identifier": `${system}|${number.trim()}`, _partial: "true" });
  const { found, doubts } = entriesOf(await read(`fhir/R4/MedicationRequest?${query}`, reading));
  if (found.some(isMasked)) throw new Mistake("reason", "the patient's record is or may be restricted: give your reason to see it");
  if (found.length === 0) throw new Mistake("number", ["no prescription with this number was found: check the number.", ...doubts].join(" "));
  // Two nations can use the same serial number of a paper form.
  const patients = [...new Set(found.map(({ subject }) => subject?.reference))];
  const prescriptions = patients.map((patient) => found.filter(({ subject }) => subject?.reference === patient));
  if (prescriptions.length === 1) return offerItems(found, doubts, reading);
  return askNext({
    title: "Which prescription is on the form?", effect: "Prescriptions of several patients have this number.", confirm: "Go on",
    fields: prescriptions.map((items, place) => option("radio", "place", items.map(itemText).join("; "), { value: place, required: true })),
    run: (/** @type {Answers} */ { place }) => reporting("read the prescription", () => offerItems(prescriptions[Number(place)], doubts, reading)),
  });
}

export function askForPrescription() {
  question({
    title: "Find a prescription", confirm: "Search", isAskedAgain: true, isWithoutLists: true,
    fields: [input("number", "Prescription number, or the serial number of the paper form", { maxLength: 64 }), optional("reason", "Only for a restricted record: your reason, which is logged")],
    run: (/** @type {Answers} */ answers) => reporting("find the prescription", () => find(answers)),
  });
}
