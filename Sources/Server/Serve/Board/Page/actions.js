// Sends operations to the server. Retries reuse the request's id, so an operation is never applied twice.
import { pause, tell } from "./elements.js";
import { account, ask, currentServer, leave, leaveRefusing, reason } from "./servers.js";
import { knownCalls, reference, state } from "./state.js";

const RESEND_MAX_MS = 30000;
const LEVEL_URL = "https://quartet.example/StructureDefinition/warning-level";
const NOUNS = {
  AllergyIntolerance: ["allergy", "allergies"],
  Appointment: ["appointment", "appointments"],
  Communication: ["message", "messages"],
  Condition: ["condition", "conditions"],
  Encounter: ["call", "calls"],
  Flag: ["alert", "alerts"],
  Location: ["address", "addresses"],
  MedicationDispense: ["dispense", "dispenses"],
  MedicationRequest: ["prescription item", "prescription items"],
  Observation: ["observation", "observations"],
  Patient: ["patient record", "patient records"],
  Procedure: ["procedure", "procedures"],
};
const OTHER_NOUNS = ["record", "records"];
let underWay = 0;

export const isSending = () => underWay > 0;

// Groups warnings by level. One without a known level needs action: the page makes some itself, and a server of the
// previous release sends no levels.
export function byLevel(warnings) {
  const groups = Object.groupBy(warnings, ({ level }) => (["danger", "information"].includes(level) ? level : "action"));
  return { danger: [], action: [], information: [], ...groups };
}

async function codesOf(answer) {
  const outcome = await answer.clone().json().catch(() => null);
  return outcome?.issue?.[0].details.coding?.map(({ code }) => code) ?? [];
}

const withReferences = (text) => text.replace(/Task\/([\w.-]+)/g, (_, task) => `call ${reference(task)}`);

function taskOf(resource) {
  const [type, id] = resource.split("/");
  if (type === "Encounter") return knownCalls().find(({ encounter }) => encounter === id)?.task;
  return type === "Task" ? id : undefined;
}

// Formats a warning. Resource ids mean nothing to a dispatcher, so calls are named by their short references, and other
// resources are only counted.
export function warningText(message, about = []) {
  const calls = new Set(about.map(taskOf).filter(Boolean).map((task) => `call ${reference(task)}`));
  const kinds = Map.groupBy(about.filter((id) => !taskOf(id)), (id) => NOUNS[id.split("/")[0]] ?? OTHER_NOUNS);
  const counts = [...kinds].map(([[one, many], { length }]) => `${length} ${length === 1 ? one : many}`);
  return withReferences(message) + (about.length > 0 ? ` (${[...calls, ...counts].join(", ")})` : "");
}

// Parses a warning, whose text ends with resource ids in brackets. If it names an allergy's substance, that is shown
// instead of the ids.
function readWarning(parameter) {
  const { code, display, extension } = parameter.valueCoding;
  const level = parameter.extension?.find(({ url }) => url === LEVEL_URL)?.valueCode;
  const [, message, ids] = display.match(/^(.*?)(?: \(((?:[A-Z]\w+\/[^\s,)]+(?:, )?)+)\))?$/s);
  const about = ids?.split(", ");
  return { code, level, about, text: extension ? `${extension[0].valueString}: ${warningText(message)}` : warningText(message, about) };
}

export const text = (valueString) => ({ valueString });
export const place = (description) => ({ resource: { resourceType: "Location", description } });

export function scene(code, danger) {
  const coding = [{ system: "https://fhir.nhs.uk/CodeSystem/scene-safety-codes-bars", code }];
  return { resource: { resourceType: "Flag", status: "active", code: { coding, text: danger } } };
}

// Sends an operation, with retries and failover for up to 30 seconds. Returns `{ results, warnings, codes }`, `{
// refusal, codes }` or `{ isUnknown, id }`. After an unknown outcome, pass `id` as `unansweredID` to retry safely.
export async function perform(path, values, unansweredID) {
  const parameter = Object.entries(values).flatMap(([name, given]) => [given].flat().map((value) => ({ name, ...value })));
  const body = JSON.stringify({ resourceType: "Parameters", parameter });
  let isUnknown = unansweredID !== undefined;
  const id = unansweredID ?? crypto.randomUUID();
  const request = { method: "POST", headers: { "content-type": "application/fhir+json", "x-request-id": id }, body };
  const end = performance.now() + RESEND_MAX_MS;
  let refusal = "";
  // Retries stop once another person has signed in, because they would be logged under that name.
  const sender = account()?.subject;
  underWay += 1;
  try {
    do {
      const server = currentServer();
      try {
        const answer = await ask(`fhir/R4/${path}`, request);
        if (answer.ok) {
          const results = (await answer.json()).parameter ?? [];
          const warnings = results.filter(({ name }) => name === "warning").map(readWarning);
          return { results, warnings, codes: warnings.map(({ code }) => code) };
        }
        const isFinal = answer.status < 500 && answer.status !== 429;
        if (!isFinal && answer.status !== 429 && !(await codesOf(answer)).includes("notApplied")) isUnknown = true;
        const codes = await codesOf(answer);
        refusal = withReferences((await reason(answer)).replace(/\.$/, ""));
        if (answer.status === 401 && (await leaveRefusing(server))) continue;
        // A 401 or 403 does not say whether an earlier attempt was applied, so the outcome stays unknown.
        if (isUnknown && [401, 403].includes(answer.status)) break;
        if (isFinal || (answer.status === 500 && !isUnknown)) return { refusal, status: answer.status, codes };
        await pause(500);
      } catch {
        isUnknown = true;
        await leave(server);
      }
    } while (performance.now() < end && account()?.subject === sender);
    return isUnknown ? { isUnknown, id } : { refusal };
  } finally {
    underWay -= 1;
    state.answerCount += 1;
  }
}

export function result(outcome, name) {
  return outcome.results.find((one) => one.name === name);
}

export const resultID = (outcome, name) => result(outcome, name).valueReference.reference.split("/")[1];

// Returns the warnings of a follow-up request. If it failed, the failure is returned as a warning.
export function warningsOf(outcome, failure) {
  return outcome.warnings ?? [{ text: `${failure}: ${outcome.refusal ?? "no answer came"}` }];
}

function tellDone(done, warnings) {
  const { danger, action, information } = byLevel(warnings);
  const prominent = [...danger.map(({ text }) => `⚠ DANGER: ${text}.`), ...action.map(({ text }) => `⚠ ${text}.`)];
  const remarks = information.map(({ text }) => `Note: ${text}.`);
  tell([`✓ ${done}`, ...new Set(prominent), ...remarks].join(" "), prominent.length > 0 ? "warned" : "");
}

// Shows a request's outcome, and returns true if it succeeded. `what` names the action. `done` is the success message,
// or a function that builds it from the outcome.
export function report(outcome, what, done) {
  if (outcome.isUnknown) tell(`✕ ${what}: no answer came, so it may or may not be done. Look at the list before you do it again.`, "refused");
  else if (outcome.refusal !== undefined) tell(`✕ Refused: ${outcome.refusal}. Not done: ${what}.${outcome.codes?.includes("unauthorised") ? " Ask a colleague with that role." : ""}`, "refused");
  else tellDone(typeof done === "function" ? done(outcome) : done, outcome.warnings);
  return outcome.results !== undefined;
}
