// Identifies a call's patient. The server finds matching records, and the user chooses one.
import { perform, report, resultID, text } from "./actions.js";
import { act } from "./claims.js";
import { choice, option, optional, question } from "./dialogs.js";
import { byID, isoDate, tell } from "./elements.js";
import { asOwnChange } from "./own-changes.js";
import { forgetDetails } from "./panel.js";
import { ask, reason } from "./servers.js";
import { reference, service, state } from "./state.js";

const CANDIDATES_MAX = 8;
const isNationalNumber = ({ system }) => /\/(nhs|chi|hsc)-number$/.test(system);
export const britishDate = (born) => born?.split("-").reverse().join("/");

// Builds a Patient from the form's fields. Values that cannot be parsed are sent as typed, and the server reports the
// error.
export function patientResource(typed) {
  const [given, family, gender, born, number, postalCode] = ["given", "family", "gender", "born", "number", "postcode"].map((name) => typed[name]?.trim());
  const value = number?.replace(/[\s-]/g, "");
  // The leading digits determine whether it is a CHI, H&C or NHS number. A CHI number begins with a day of the month.
  const scheme = value < "32" ? "chi" : value < "4" ? "hsc" : "nhs";
  return {
    resourceType: "Patient", ...(gender && { gender }), ...(born && { birthDate: isoDate(born) ?? born }), ...(postalCode && { address: [{ postalCode }] }),
    ...((given || family) && { name: [{ ...(given && { given: [given] }), ...(family && { family }) }] }),
    ...(value && { identifier: [{ system: `https://fhir.nhs.uk/Id/${scheme}-number`, value }] }),
  };
}

export function candidateText({ name, born, gender, postcode, number, alerts = [] }) {
  return [name, born && `born ${britishDate(born)}`, gender, postcode && `home ${postcode}`, number, ...alerts.map((alert) => `⚠ ${alert}`)].filter(Boolean).join(", ");
}

function matchText({ resource, search }) {
  if (resource.meta?.security?.some(({ code }) => ["R", "V", "REDACTED"].includes(code))) return "⚠ A restricted record";
  const name = resource.name?.find(({ use }) => !["old", "maiden"].includes(use)) ?? {};
  const verdicts = (search.extension ?? []).map(({ valueCode, valueString }) => valueCode ?? `differs in ${valueString}`);
  const person = {
    name: name.text ?? [...(name.given ?? []), name.family].filter(Boolean).join(" "), born: resource.birthDate, gender: resource.gender,
    postcode: resource.address?.find(({ use, postalCode }) => postalCode && use !== "old")?.postalCode,
    number: resource.identifier?.find(isNationalNumber)?.value, alerts: resource.deceasedBoolean || resource.deceasedDateTime ? ["deceased"] : [],
  };
  return `${candidateText(person)} (${verdicts.join("; ")})`;
}

export function link(task, call, patient) {
  // After linking, discard the cached warnings and details, which may be about a different person.
  const next = () => {
    state.warnings.delete(task);
    forgetDetails(task);
    return [];
  };
  return asOwnChange({ encounter: call.id, patient }, () => act(task, "linkPatient", { patient: { valueReference: { reference: `Patient/${patient}` } }, reason: text("identified on the board") },
    { on: `Encounter/${call.id}`, keepsClaim: true, next, what: `name the patient of ${reference(task)}`, done: `Call ${reference(task)} has its patient.` }));
}

// Returns `{ matches, doubts }`.
async function search(resource) {
  const parameter = [{ name: "resource", resource }, { name: "count", valueInteger: CANDIDATES_MAX }];
  const request = { method: "POST", headers: { "content-type": "application/fhir+json" }, body: JSON.stringify({ resourceType: "Parameters", parameter }) };
  const answer = await ask("fhir/R4/Patient/$match?_partial=true", request).catch(() => null);
  if (!answer?.ok) return { matches: [], doubts: [`No record was searched: ${answer ? await reason(answer) : "the server does not answer"}`] };
  const { entry = [], total } = await answer.json();
  const doubts = entry.flatMap((one) => one.resource.issue ?? []).map(({ details }) => details.text);
  return { matches: entry.filter((one) => one.search.mode === "match"), doubts: total > CANDIDATES_MAX ? [...doubts, `${total} records fit: give more details`] : doubts };
}

// Amends the call's patient record. Only edited fields are replaced, so that a verified patient number stays verified.
async function correct(task, call, typed, before) {
  const what = `correct the patient of ${reference(task)}`;
  const answer = await ask(`fhir/R4/Patient/${call.patient}`).catch(() => null);
  if (!answer?.ok) return report({ refusal: "the record could not be read" }, what);
  const [stored, old] = [await answer.json(), patientResource(before)];
  const changed = Object.fromEntries(Object.entries(patientResource(typed)).filter(([name, value]) => JSON.stringify(value) !== JSON.stringify(old[name])));
  changed.identifier?.push(...(stored.identifier ?? []).filter((one) => !isNationalNumber(one)));
  return act(task, "amendPatient", { patient: { resource: { ...stored, ...changed } } },
    { on: `Patient/${call.patient}`, keepsClaim: true, what, done: `The patient of ${reference(task)} has these details.` });
}

async function register(task, call, typed) {
  const made = await perform("Patient/$registerPatient", { nation: { valueCode: service().split("/")[0] }, patient: { resource: patientResource(typed) } });
  return made.results ? link(task, call, resultID(made, "resource")) : report(made, "make a new record");
}

async function offer(task, details, typed, before) {
  tell("… The records are being searched.", "waiting");
  const { call } = details;
  const { matches, doubts } = await search(patientResource(typed));
  if (byID("question").open || !state.view) return tell("⚠ The patient search was cancelled, because you started something else.", "warned");
  tell("");
  const found = matches.filter(({ resource }) => resource.id !== call.patient);
  const present = call.is_callers_record ? [] : matches.filter(({ resource }) => resource.id === call.patient);
  const isNamed = Object.values(before).some(Boolean);
  const choices = [
    ...present.map((match) => ["keep", `Keep the call's present record: ${matchText(match)}`]),
    ...found.map((match) => [`=${match.resource.id}`, matchText(match)]), ["again", "Change the details, and search again"],
    ...(call.is_callers_record ? [["correct", `Put these details on the record that was made with this call${isNamed ? ": it is the same person" : ""}`]] : []),
    ...(!call.is_callers_record || isNamed ? [["new", "Make a new record: it is somebody else"]] : []),
  ];
  question({
    task, mayBeUnlisted: true, title: "Who is the patient?", confirm: "Go on",
    effect: doubts.map((doubt) => `⚠ ${doubt}.`).join(" ") || (found.length ? "Confirm the details with the caller." : "The search found no other record."),
    fields: choices.map(([value, label]) => option("radio", "chosen", label, { value, required: true })),
    run: ({ chosen }) => {
      if (chosen === "keep") return tell("The call keeps its patient.");
      if (chosen === "again") return askForPatient(task, details, typed);
      if (chosen === "correct") return correct(task, call, typed, before);
      return chosen === "new" ? register(task, call, typed) : link(task, call, chosen.slice(1));
    },
  });
}

export function askForPatient(task, details, typed) {
  // Prefill the search only from a record that was created with this call. Any other may be the wrong person's.
  const { given, family, gender, born, number } = details.call.is_callers_record ? details.patient : {};
  const before = { given, family, gender, born: britishDate(born), number };
  const shown = typed ?? before;
  const genders = choice("gender", "Gender", ["female", "male", "other"].map((one) => [one, one]));
  Object.assign(genders.control, { required: false, value: shown.gender ?? "" });
  question({
    task, mayBeUnlisted: true, title: "Find the patient", effect: "Give the number, or three of the other details.", confirm: "Search",
    fields: [
      optional("number", "NHS, CHI or H&C number", shown.number), optional("given", "Given name", shown.given), optional("family", "Family name", shown.family),
      optional("born", "Date of birth, as 31/12/1950", shown.born), genders, optional("postcode", "Home postcode", shown.postcode),
    ],
    run: (answers) => offer(task, details, answers, before),
  });
}
