// Manages this tab's claims on tasks: it renews those that the user is working on, and raises an alert if one is lost.
import { perform, report, result } from "./actions.js";
import { dismiss, raise } from "./alerts.js";
import { tell } from "./elements.js";
import { clusterNow, describe, isStale, keepWarnings, service, state } from "./state.js";

const RENEW_BEFORE_MS = 60000;
// How long the lists may take to show a new claim, on a busy server.
const ECHO_MAX_MS = 10000;
const ENDED_MAX = 200;
// A clinician who drives to a visit cannot renew its claim.
const LABELLED_CLAIM_SECONDS = 4 * 3600;
// A claim is not renewed after this much inactivity, so that an unattended screen does not block a call.
const IDLE_MAX_MS = { dispatch: 3 * 60000, callback: 30 * 60000 };

// This tab's claims, as `{ lease, touchedAt }` by task. The task ids are saved in session storage, so that a claim that
// is lost during a refresh still raises an alert.
const held = new Map();
// The lease numbers of the claims that this tab has ended, by task. Lists that were read earlier may still arrive with
// such a claim, even after a list without it.
const ended = new Map();
// The latest pending request of each task. Requests about one task run one at a time, because a renewal changes the
// claim's lease number.
const turns = new Map();

const storageKey = () => `claims of ${service()}`;
const remember = () => sessionStorage.setItem(storageKey(), JSON.stringify([...held.keys()]));

function end(task) {
  ended.set(task, held.get(task)?.lease);
  if (ended.size > ENDED_MAX) ended.delete(ended.keys().next().value);
  held.delete(task);
  remember();
}

export function recallClaims() {
  held.clear();
  for (const task of JSON.parse(sessionStorage.getItem(storageKey()) ?? "[]")) held.set(task, { lease: 0, touchedAt: performance.now() });
}

// Returns a name that is unique to this tab, so that two tabs of one user hold separate claims. A duplicated tab
// inherits the name through session storage, but cannot get its lock, and so picks a new one.
export function deskName() {
  return new Promise((resolve) => {
    const hold = (name) => navigator.locks.request(`desk ${name}`, { signal: AbortSignal.timeout(500) }, () => {
      sessionStorage.setItem("desk", name);
      resolve(name);
      return new Promise(() => {});
    });
    const fresh = () => crypto.randomUUID().slice(0, 4);
    hold(sessionStorage.getItem("desk") ?? fresh()).catch(() => {
      for (const key of Object.keys(sessionStorage)) if (key.startsWith("claims of ")) sessionStorage.removeItem(key);
      hold(fresh());
    });
  });
}

export function runningClaim(task) {
  const claim = state.calls.get(task)?.waiting?.claim;
  return claim?.until > clusterNow() ? claim : null;
}

export const isMine = (task) => runningClaim(task)?.holder === state.holder;

export function touch(task) {
  if (held.has(task)) held.get(task).touchedAt = performance.now();
}

function inTurn(task, work) {
  const turn = (turns.get(task) ?? Promise.resolve()).then(work).finally(() => turns.get(task) === turn && turns.delete(task));
  turns.set(task, turn);
  return turn;
}

async function request(task) {
  const operation = state.calls.get(task)?.kind === "callback" ? "claimCallback" : "claimTask";
  const duration = state.calls.get(task)?.label && { seconds: { valueInteger: LABELLED_CLAIM_SECONDS } };
  const outcome = await perform(`Task/${task}/$${operation}`, { holder: { valueString: state.holder }, ...duration });
  if (!outcome.results) return outcome;
  held.set(task, { touchedAt: performance.now(), ...held.get(task), lease: result(outcome, "lease").valueInteger, claimedAt: performance.now() });
  remember();
  dismiss(task, "claim");
  keepWarnings(task, outcome.warnings);
  return outcome;
}

export function claim(task) {
  return inTurn(task, async () => report(await request(task), `claim ${describe(task)}`, `You have ${describe(task)}.`));
}

// Runs an operation on a task and shows the outcome.
// - `needsClaim` adds the claim's current lease number, and claims the task first if necessary.
// - `on` is the resource in the operation's path.
// - `next` sends follow-up requests after a success, and returns their warnings.
// - `send` replaces the function that sends the request.
export function act(task, operation, values, { what, done, needsClaim = false, keepsClaim = false, on = `Task/${task}`, next, send = perform }) {
  if (turns.get(task)?.isAction) return tell("⚠ The last request about this call is still under way. Wait for its answer.", "warned");
  tell(`… ${what}`, "waiting");
  const turn = inTurn(task, async () => {
    const isClaimedForIt = needsClaim && !held.has(task);
    const claimed = isClaimedForIt ? await request(task) : undefined;
    if (claimed && !claimed.results) return report(claimed, what);
    const lease = needsClaim ? { lease: { valueInteger: held.get(task).lease } } : {};
    const outcome = await send(`${on}/$${operation}`, { ...values, ...lease });
    // If the user lacks permission, release the claim that was just taken, so that it does not block other dispatchers.
    const isGivenBack = isClaimedForIt && outcome.status === 403 && (await perform(`Task/${task}/$releaseTask`, lease)).results;
    if ((outcome.results || isGivenBack) && !keepsClaim && held.has(task)) end(task);
    if (outcome.results && next) outcome.warnings.push(...(await next(outcome)));
    keepWarnings(task, outcome.warnings);
    if (claimed) outcome.warnings?.unshift(...claimed.warnings);
    return report(outcome, what, done);
  });
  turn.isAction = true;
  return turn;
}

export function releaseAll() {
  return Promise.all([...held.keys()].map((task) => inTurn(task, () => {
    const lease = { valueInteger: held.get(task)?.lease };
    end(task);
    return perform(`Task/${task}/$releaseTask`, { lease });
  })));
}

function lossText(task) {
  const other = runningClaim(task)?.holder;
  if (other) return `Your claim is lost: ${other} has ${describe(task)}.`;
  return state.calls.get(task)?.waiting ? `Your claim is over, and this still waits: ${describe(task)}.` : `Your claim is over: ${describe(task)} has left the queue.`;
}

export function keepClaims() {
  if (!state.view?.tasks || isStale()) return;
  for (const task of state.calls.keys()) {
    if (!isMine(task) || turns.has(task) || ended.get(task) >= runningClaim(task).lease) continue;
    const isNew = !held.has(task);
    if (isNew) held.set(task, { lease: 0, touchedAt: performance.now() });
    if (isNew) remember();
    const mine = held.get(task);
    const { lease, until } = runningClaim(task);
    if (lease < mine.lease) continue;
    Object.assign(mine, { lease, claimedAt: undefined });
    const isWorkedOn = performance.now() - mine.touchedAt < IDLE_MAX_MS[state.calls.get(task).kind];
    if (!isWorkedOn || until - clusterNow() > RENEW_BEFORE_MS || performance.now() - mine.renewedAt < 5000) continue;
    mine.renewedAt = performance.now();
    inTurn(task, () => request(task));
  }
  for (const [task, { lease, claimedAt }] of held) {
    // Until the lists have shown a new claim, they may have been read before it was made. Only a later claim disproves that.
    const mayBeOlder = state.listsAt < claimedAt + ECHO_MAX_MS && !(runningClaim(task)?.lease > lease);
    if (isMine(task) || turns.has(task) || mayBeOlder) continue;
    held.delete(task);
    remember();
    raise(task, "claim", "Claim lost", () => lossText(task));
  }
}
