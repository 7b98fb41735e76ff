// Sends operations. A request keeps its id until it has an answer, so it is never carried out twice.
import { pause, tell } from "./elements.js";
import { ask, currentServer, leave, reason } from "./servers.js";

const RESEND_MAX_MS = 30000;
// The ids of the requests that may have been carried out, by their path and body.
const unanswered = new Map();
let underWay = 0;

export const isSending = () => underWay > 0;

async function isNotApplied(answer) {
  const outcome = await answer.clone().json().catch(() => null);
  return answer.status === 429 || Boolean(outcome?.issue?.[0].details.coding?.some(({ code }) => code === "notApplied"));
}

// Returns `{ results, warnings }`, `{ refusal }` or `{ isUnknown }`. It tries any server for half a minute.
export async function perform(path, values, { isRemembered = true } = {}) {
  const parameter = Object.entries(values).map(([name, value]) => ({ name, ...value }));
  const body = JSON.stringify({ resourceType: "Parameters", parameter });
  const key = path + body;
  let isUnknown = unanswered.has(key);
  const id = unanswered.get(key) ?? crypto.randomUUID();
  const request = { method: "POST", headers: { "content-type": "application/fhir+json", "x-request-id": id }, body };
  const end = performance.now() + RESEND_MAX_MS;
  let refusal = "";
  underWay += 1;
  try {
    do {
      const server = currentServer();
      try {
        const answer = await ask(`fhir/R4/${path}`, request);
        if (answer.ok) {
          const results = (await answer.json()).parameter ?? [];
          unanswered.delete(key);
          return { results, warnings: results.filter(({ name }) => name === "warning").map(({ valueCoding }) => valueCoding.display) };
        }
        const isFinal = answer.status < 500 && answer.status !== 429;
        if (!isFinal && !(await isNotApplied(answer))) isUnknown = true;
        refusal = await reason(answer);
        // A caller who is not let in learns nothing about an earlier try.
        if (isUnknown && [401, 403].includes(answer.status)) break;
        if (isFinal) unanswered.delete(key);
        if (isFinal || (answer.status === 500 && !isUnknown)) return { refusal, status: answer.status };
        await pause(500);
      } catch {
        isUnknown = true;
        await leave(server);
      }
    } while (performance.now() < end);
    if (!isUnknown) return { refusal };
    if (isRemembered) unanswered.set(key, id);
    return { isUnknown };
  } finally {
    underWay -= 1;
  }
}

export function result(outcome, name) {
  return outcome.results.find((one) => one.name === name);
}

// Tells how a request has ended. `what` names it, and `done` says that it was carried out.
export function report(outcome, what, done) {
  if (outcome.isUnknown) tell(`✕ ${what}: no answer came, so it may or may not be done. Look at the list before you do it again.`, "refused");
  else if (outcome.refusal !== undefined) tell(`✕ Refused: ${outcome.refusal}. Not done: ${what}.`, "refused");
  else tell([...outcome.warnings.map((warning) => `⚠ ${warning}.`), `✓ ${done}`].join(" "), outcome.warnings.length ? "warned" : "");
  return outcome.results !== undefined;
}
