// The board's state. Patient data is kept only in memory, never in the browser's storage.

export const SILENCE_MAX_MS = 3000;
const DEPARTED_MAX = 200;
// The letters used in call references. I, O and Q are omitted, because they look like digits.
const REFERENCE_LETTERS = "ABCDEFGHJKLMNPRSTUVWXYZ";

export const state = {
  // The latest event from the server, combined with the newest lists received from any server.
  view: null,
  heardAt: performance.now(),
  // The time at which the lists were current, on the `performance.now()` clock.
  listsAt: 0,
  isListening: false,
  // Why the server refuses to show this service.
  refusal: "",
  // The name under which this tab claims tasks.
  holder: "",
  // Each task of the lists: `{ task, priority, rank, place, danger, encounter, patient, need, label, notes, latestNote, complaint, telephone, kind, waiting, units }`.
  calls: new Map(),
  // Like `calls`, for tasks that recently left the lists or that this page sent to another service (`sentTo`). Oldest
  // first.
  departed: new Map(),
  // The shown page of the service's other open calls, as the server sent it, and its entries by task (other-calls.js).
  otherList: null,
  others: new Map(),
  // The page of that list that the user wants.
  otherPage: 1,
  // The warnings returned to this page's own requests, by task. The cluster stores only some of them.
  warnings: new Map(),
  // The number of this page's operations that have finished.
  answerCount: 0,
  // Whether a unit of this service has been seen. A service of clinicians has none.
  hasUnits: false,
};

export const service = () => serviceName(location.hash.slice(1));

export function serviceName(text) {
  const [nation, ...rest] = text.split("/");
  return [nation.toLowerCase(), ...rest.map((part) => part.toUpperCase())].join("/");
}

export function clusterNow() {
  return state.view ? state.view.now + performance.now() - state.heardAt : Date.now();
}

export function isStale() {
  return state.view?.problem !== undefined || performance.now() - state.heardAt > SILENCE_MAX_MS;
}

export function forgetView() {
  Object.assign(state, { view: null, heardAt: performance.now(), calls: new Map(), departed: new Map(), warnings: new Map(), refusal: "", hasUnits: false });
  Object.assign(state, { otherList: null, others: new Map(), otherPage: 1 });
}

// Applies an event from the server. The page keeps its lists if the event has none or possibly older ones, as happens
// when the server cannot reach the cluster.
export function takeView(next) {
  const listsAt = performance.now() - (next.age_ms ?? 0);
  const isNewer = next.tasks && (!next.problem || !state.view?.tasks || (listsAt > state.listsAt && !next.age_is_least));
  state.view = isNewer ? next : { ...state.view, problem: next.problem, now: next.now };
  state.heardAt = performance.now();
  if (!isNewer) return;
  state.listsAt = listsAt;
  const calls = new Map();
  const add = (item, kind) => {
    const { task, priority, rank, place, danger, encounter, patient, need, label, notes, is_place_withheld: isPlaceWithheld } = item;
    const texts = { complaint: next.complaints?.[task], telephone: next.telephones?.[task], latestNote: next.latest_notes?.[task] };
    if (!calls.has(task)) calls.set(task, { task, priority, rank, place, danger, encounter, patient, need, label, notes, ...texts, isPlaceWithheld, kind, units: [] });
    return calls.get(task);
  };
  for (const item of next.tasks) add(item, "dispatch").waiting = item;
  for (const item of next.callbacks) add(item, "callback").waiting = item;
  for (const unit of next.units) add(unit, "dispatch").units.push(unit);
  for (const call of calls.values()) {
    const old = state.calls.get(call.task);
    // Remember the last readable location, so that a change of address is detected even after a failed read.
    call.lastPlace = call.place ?? old?.lastPlace;
    // Mark tasks that are only in transit. A request to another nation briefly appears in the local queue, under a
    // reference that no user is given.
    call.isPassing = Boolean(call.waiting?.handed_over) && (old?.isPassing ?? true);
  }
  const departed = [...state.departed, ...state.calls].filter(([task, call]) => !calls.has(task) && !call.isPassing);
  state.departed = new Map(departed.slice(-DEPARTED_MAX));
  state.calls = calls;
  state.hasUnits ||= next.units.length > 0;
}

// Remembers a task that was sent to another service. It never enters this board's lists, but the search and the
// new-call form's hints must find it.
export function keepSent(call, sentTo) {
  if (sentTo !== service()) state.departed.set(call.task, { ...call, kind: "dispatch", sentTo });
}

// Returns the calls in the lists, followed by those that have left them, newest first.
export const knownCalls = () => [...state.calls.values(), ...[...state.departed.values()].reverse()];

// A call without a task goes by this name wherever the page expects a task's id.
export const tasklessName = (encounter) => `Encounter/${encounter}`;
export const encounterOf = (name) => name.match(/^Encounter\/(.+)/)?.[1];

// Derives a short radio reference, such as ABB-9663, from the FNV-1a hash of a task's id, so that every dispatcher sees
// the same one. It must match `radioReference` in Swift.
export function reference(task) {
  let hash = 2166136261;
  for (const character of encounterOf(task) ?? task) hash = Math.imul(hash ^ character.charCodeAt(0), 16777619) >>> 0;
  const letter = (position) => REFERENCE_LETTERS[Math.floor(hash / 10000 / REFERENCE_LETTERS.length ** position) % REFERENCE_LETTERS.length];
  return `${letter(0)}${letter(1)}${letter(2)}-${String(hash % 10000).padStart(4, "0")}`;
}

export const isUrgent = (call) => call?.kind === "dispatch" && call.rank <= 1;
// Wales and Scotland have two urgent categories, purple and red.
export const isRed = (call) => call?.rank === 1;

// Returns the deadline that lateness is measured against. For a callback that was put back this is the original one,
// and `deadline` is the time of the next attempt.
export const deadlineOf = (item) => item.original_deadline ?? item.deadline;
export const awaitsRetry = (item) => item.deadline !== deadlineOf(item) && !item.is_due_again;
export const attemptsText = ({ failed_attempts: count }) => (count ? `${count} failed attempt${count === 1 ? "" : "s"}` : "");

export function placeOf(task) {
  const call = state.calls.get(task);
  return call?.place ?? (call?.isPlaceWithheld ? "Your role may not read this location: tell another dispatcher" : "Place not known: open the call");
}

export function complaintOf(task) {
  const complaint = state.view?.complaints?.[task];
  if (complaint === null) return "You may not read the complaint";
  return complaint === undefined ? "Complaint not read yet" : complaint || "No complaint is recorded";
}

// Removes the prefix that the server adds to a location while its nation is unreachable.
export const unmarked = (place) => place.replace(/^(last known: )+/, "");

export const telephoneOf = (task) => state.view?.telephones?.[task] ?? "";

const wordsOf = (text) => text.normalize("NFD").toLowerCase().replace(/[\p{M}'’]/gu, "").match(/[\p{L}\p{N}]+/gu) ?? [];

// Matches a telephone number by its last nine digits, which are the same with and without the country code.
function hasNumber(telephone, typed) {
  const digits = typed.replace(/\D/g, "").slice(-9);
  return digits.length === 9 && telephone.replace(/\D/g, "").includes(digits);
}

// True if the search matches the call's telephone number, or if one of the call's texts contains all its words.
export function isFound(task, search) {
  const { place = "", complaint, telephone = "", label = "", units = [] } = state.calls.get(task) ?? state.departed.get(task) ?? {};
  if (hasNumber(telephone, search)) return true;
  // A search word must match from the start of a word, but may span several, because postcodes are typed without the
  // space.
  const tails = (text) => wordsOf(text).map((_, at, all) => all.slice(at).join(""));
  const texts = [reference(task), place, complaint ?? "", telephone, label, ...units.map(({ callsign }) => callsign), ...(state.others.get(task)?.searched ?? [])].map(tails);
  return texts.some((text) => wordsOf(search).every((word) => text.some((tail) => tail.startsWith(word))));
}

// Returns the calls that may be at this address. Two callers seldom word an address identically, so a matching house
// number and following word are enough.
export function callsAt(place) {
  const pairs = (text) => wordsOf(text).flatMap((word, at, all) => (/^\d+[a-z]?$/.test(word) && all[at + 1] ? [`${word} ${all[at + 1]}`] : []));
  const [typed, houses] = [wordsOf(place), pairs(place)];
  const isWithin = (some, all) => some.length > 1 && some.every((word) => all.includes(word));
  return knownCalls().filter(({ place: other }) => typed.length > 1 && other
    && (pairs(other).some((house) => houses.includes(house)) || isWithin(typed, wordsOf(other)) || isWithin(wordsOf(other), typed)));
}

export const callsFrom = (telephone) => knownCalls().filter((call) => hasNumber(call.telephone ?? "", telephone));

// Returns the matching calls that have left the lists, newest first.
export const departedCalls = (search) => [...state.departed.values()].filter(({ task }) => isFound(task, search)).reverse();

export function keepWarnings(task, warnings = []) {
  if (warnings.length) state.warnings.set(task, [...(state.warnings.get(task) ?? []), ...warnings.map((warning) => ({ at: clusterNow(), ...warning }))]);
}

// Describes a call for messages, with its current category, reference and location.
export function describe(task, call = state.calls.get(task)) {
  if (!call) return `call ${reference(task)}`;
  if (call.kind === "callback") return `${call.label ?? "callback"} ${reference(task)}`;
  return `${call.priority || "call"} ${call.need ? `${call.need} ` : ""}${reference(task)} at ${call.place ?? "an unknown place"}`;
}
