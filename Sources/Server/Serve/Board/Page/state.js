// What the board knows. Patients' data is kept here in memory, and nowhere else.

export const SILENCE_MAX_MS = 3000;
const DEPARTED_MAX = 200;
// These letters are not mistaken for digits.
const REFERENCE_LETTERS = "ABCDEFGHJKLMNPRSTUVWXYZ";

export const state = {
  // The last event, with the last lists that any server has sent.
  view: null,
  heardAt: performance.now(),
  // The moment at which the lists were true.
  listsAt: 0,
  isListening: false,
  // Why the server refuses to show this service.
  refusal: "",
  // The name under which this desk claims.
  holder: "",
  // Each task of the lists: `{ task, priority, rank, place, danger, encounter, patient, need, notes, latestNote, complaint, telephone, kind, waiting, units }`.
  calls: new Map(),
  // The same of the last tasks that have left the lists, or that this desk sent to the service `sentTo`. The latest is last.
  departed: new Map(),
  // The warnings that this desk's own requests have had, by task. The store keeps only some of them.
  warnings: new Map(),
  // How many requests of this desk have ended.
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
}

// A server that has lost the cluster may send older lists than the page has, or none.
export function takeView(next) {
  const listsAt = performance.now() - (next.age_ms ?? 0);
  const isNewer = next.tasks && (!next.problem || !state.view?.tasks || (listsAt > state.listsAt && !next.age_is_least));
  state.view = isNewer ? next : { ...state.view, problem: next.problem, now: next.now };
  state.heardAt = performance.now();
  if (!isNewer) return;
  state.listsAt = listsAt;
  const calls = new Map();
  const add = (item, kind) => {
    const { task, priority, rank, place, danger, encounter, patient, need, notes, is_place_withheld: isPlaceWithheld } = item;
    const texts = { complaint: next.complaints?.[task], telephone: next.telephones?.[task], latestNote: next.latest_notes?.[task] };
    if (!calls.has(task)) calls.set(task, { task, priority, rank, place, danger, encounter, patient, need, notes, ...texts, isPlaceWithheld, kind, units: [] });
    return calls.get(task);
  };
  for (const item of next.tasks) add(item, "dispatch").waiting = item;
  for (const item of next.callbacks) add(item, "callback").waiting = item;
  for (const unit of next.units) add(unit, "dispatch").units.push(unit);
  for (const call of calls.values()) {
    const old = state.calls.get(call.task);
    // A change of place is noticed against the last place that could be read.
    call.lastPlace = call.place ?? old?.lastPlace;
    // A request to another nation passes through the queue at home, under a reference that nobody is given.
    call.isPassing = Boolean(call.waiting?.handed_over) && (old?.isPassing ?? true);
  }
  const departed = [...state.departed, ...state.calls].filter(([task, call]) => !calls.has(task) && !call.isPassing);
  state.departed = new Map(departed.slice(-DEPARTED_MAX));
  state.calls = calls;
  state.hasUnits ||= next.units.length > 0;
}

// Such a task never enters this board's lists, but the search and the form's hints must find it.
export function keepSent(call, sentTo) {
  if (sentTo !== service()) state.departed.set(call.task, { ...call, kind: "dispatch", sentTo });
}

// The listed calls come first, and then the latest of the others.
export const knownCalls = () => [...state.calls.values(), ...[...state.departed.values()].reverse()];

// Every desk derives the same short reference from a task's id, with the hash FNV-1a. So does `radioReference` in Swift.
export function reference(task) {
  let hash = 2166136261;
  for (const character of task) hash = Math.imul(hash ^ character.charCodeAt(0), 16777619) >>> 0;
  const letter = (position) => REFERENCE_LETTERS[Math.floor(hash / 10000 / REFERENCE_LETTERS.length ** position) % REFERENCE_LETTERS.length];
  return `${letter(0)}${letter(1)}${letter(2)}-${String(hash % 10000).padStart(4, "0")}`;
}

export const isUrgent = (call) => call?.kind === "dispatch" && call.rank <= 1;
// Wales and Scotland have two urgent categories, purple and red.
export const isRed = (call) => call?.rank === 1;

// A callback that was put back is still late by its original deadline. Its `deadline` is then the time of the next try.
export const deadlineOf = (item) => item.original_deadline ?? item.deadline;
export const awaitsRetry = (item) => item.deadline !== deadlineOf(item) && !item.is_due_again;

export function placeOf(task) {
  const call = state.calls.get(task);
  return call?.place ?? (call?.isPlaceWithheld ? "Your role may not read this place: tell another desk" : "Place not known: open the call");
}

export function complaintOf(task) {
  const complaint = state.view?.complaints?.[task];
  if (complaint === null) return "You may not read the complaint";
  return complaint === undefined ? "Complaint not read yet" : complaint || "No complaint is recorded";
}

// The server marks a place while its nation is away, but the address is the same.
export const unmarked = (place) => place.replace(/^(last known: )+/, "");

export const telephoneOf = (task) => state.view?.telephones?.[task] ?? "";

const wordsOf = (text) => text.normalize("NFD").toLowerCase().replace(/[\p{M}'’]/gu, "").match(/[\p{L}\p{N}]+/gu) ?? [];

// The last nine digits are the same with and without the country's code.
function hasNumber(telephone, typed) {
  const digits = typed.replace(/\D/g, "").slice(-9);
  return digits.length === 9 && telephone.replace(/\D/g, "").includes(digits);
}

// Every word of the search must stand in one of the call's texts.
export function isFound(task, search) {
  const { place = "", complaint, telephone = "", units = [] } = state.calls.get(task) ?? state.departed.get(task) ?? {};
  if (hasNumber(telephone, search)) return true;
  // A word matches from its start and may run on, because postcodes are typed without their blank.
  const tails = (text) => wordsOf(text).map((_, at, all) => all.slice(at).join(""));
  const texts = [reference(task), place, complaint ?? "", telephone, ...units.map(({ callsign }) => callsign)].map(tails);
  return texts.some((text) => wordsOf(search).every((word) => text.some((tail) => tail.startsWith(word))));
}

// Two callers seldom give an address alike, so a house number with the next word is enough for a hint.
export function callsAt(place) {
  const pairs = (text) => wordsOf(text).flatMap((word, at, all) => (/^\d+[a-z]?$/.test(word) && all[at + 1] ? [`${word} ${all[at + 1]}`] : []));
  const [typed, houses] = [wordsOf(place), pairs(place)];
  const isWithin = (some, all) => some.length > 1 && some.every((word) => all.includes(word));
  return knownCalls().filter(({ place: other }) => typed.length > 1 && other
    && (pairs(other).some((house) => houses.includes(house)) || isWithin(typed, wordsOf(other)) || isWithin(wordsOf(other), typed)));
}

export const callsFrom = (telephone) => knownCalls().filter((call) => hasNumber(call.telephone ?? "", telephone));

// The latest comes first.
export const departedCalls = (search) => [...state.departed.values()].filter(({ task }) => isFound(task, search)).reverse();

export function keepWarnings(task, warnings = []) {
  if (warnings.length) state.warnings.set(task, [...(state.warnings.get(task) ?? []), ...warnings.map((warning) => ({ at: clusterNow(), ...warning }))]);
}

// Names a call by its present values.
export function describe(task, call = state.calls.get(task)) {
  if (!call) return `call ${reference(task)}`;
  if (call.kind === "callback") return `callback ${reference(task)}`;
  return `${call.priority || "call"} ${call.need ? `${call.need} ` : ""}${reference(task)} at ${call.place ?? "an unknown place"}`;
}
