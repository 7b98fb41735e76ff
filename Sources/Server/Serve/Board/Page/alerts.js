// Raises alerts for changes that a dispatcher must not miss. An alert stays until it is dismissed or no longer applies.
import { byID, setDisabled, setText } from "./elements.js";
import { areOwnNotes, isOwnValue } from "./own-changes.js";
import { ask } from "./servers.js";
import { describe, isRed, isStale, isUrgent, reference, service, state, unmarked } from "./state.js";

const TITLE = "Quartet dispatch board";
// The kinds of alert, from the highest priority to the lowest.
const KINDS = ["urgent", "danger", "left", "moved", "stood-down", "patient", "category", "amended", "claim"];
// These kinds report a change to a listed call, and end with it. The others report that something has left the lists.
const CHANGES = ["urgent", "danger", "moved", "patient", "category", "amended"];
const READING_MS = 1000;

// The pending alerts, as `{ task, kind, title, text, service }`. The title appears in the browser tab, so it holds no
// details of the call.
let alerts = [];
let audio = null;
let displacedAt = -Infinity;

const onTheirWay = (call) => call.units.filter(({ status }) => !status || status === "mobile");
const callsigns = (units) => units.map(({ callsign }) => callsign).join(", ");

function beep() {
  if (!audio) return;
  for (const delay of [0, 0.25, 0.5]) {
    const tone = new OscillatorNode(audio, { frequency: 880 });
    tone.connect(new GainNode(audio, { gain: 0.3 })).connect(audio.destination);
    tone.start(audio.currentTime + delay);
    tone.stop(audio.currentTime + delay + 0.15);
  }
}

export function toggleSound() {
  audio?.close();
  audio = audio ? null : new AudioContext();
  byID("sound").ariaPressed = String(Boolean(audio));
  setText(byID("sound"), audio ? "Sound is on" : "Sound is off");
  beep();
}

export function dismiss(task, kind) {
  alerts = alerts.filter((alert) => alert.task !== task || alert.kind !== kind);
}

// Dismisses those of this service's alerts that no longer apply. If the one on screen goes, the "Seen" button is briefly
// disabled, so that a click that was meant for it cannot dismiss the next.
export function dismissWhere(isOver) {
  const shown = alerts[0];
  alerts = alerts.filter((alert) => alert.service !== service() || !isOver(alert));
  if (alerts.length > 0 && shown !== alerts[0]) displacedAt = performance.now();
}

export function forgetAlerts() {
  alerts = [];
}

// Returns the alert's full text only while its service's lists are shown, which proves that the user may read them.
function shownText(alert) {
  if (alert.service === service() && state.view?.tasks) return alert.text();
  return `${alert.title} in ${alert.service}. ${alert.service === service() ? "Its text is shown with the lists." : "Choose that service to read it."}`;
}

// Adds an alert. If it replaces the one on screen, the "Seen" button is briefly disabled, so that a click cannot
// dismiss an unread alert.
export function raise(task, kind, title, text) {
  const shown = alerts[0];
  dismiss(task, kind);
  // Put a new Category 1 alert ahead of the older ones, which have already been shown.
  const alert = { task, kind, title, text, service: service() };
  alerts = (kind === "urgent" ? [alert, ...alerts] : [...alerts, alert]).sort((one, other) => KINDS.indexOf(one.kind) - KINDS.indexOf(other.kind));
  if (shown && shown !== alerts[0]) displacedAt = performance.now();
  byID("arrivals").textContent = text();
  beep();
  drawAlerts();
}

export const shownAlert = () => alerts[0];

// Raises an alert for units that have left a call on their way to it. The lists do not give the reason, so this fetches
// the task.
async function explainLeaving(call, units) {
  const task = await ask(`fhir/R4/Task/${call.task}`).then((answer) => (answer.ok ? answer.json() : null)).catch(() => null);
  const isOpen = ["requested", "received"].includes(task?.status);
  const cause = !task ? "has left the list" : isOpen ? "waits for another unit" : { completed: "is cleared", cancelled: "is stood down" }[task.status] ?? "goes on with another unit";
  const text = `Tell ${callsigns(units)} not to go on: ${call.priority} ${reference(call.task)} ${cause}. It was at ${call.lastPlace ?? "an unknown place"}.`;
  const sentAgain = () => [...state.calls.values()].flatMap((one) => one.units).filter((one) => units.some(({ callsign }) => callsign === one.callsign));
  const news = () => sentAgain().map((unit) => `${unit.callsign} has since been sent to ${describe(unit.task)}.`).join(" ");
  raise(call.task, "left", "Stand-down", () => (news() ? `${callsigns(units)} left call ${reference(call.task)}. ${news()}` : task ? text : `Check with ${callsigns(units)}: call ${reference(call.task)} ${cause}.`));
}

// Compares the calls before and after an update, and raises alerts for the changes.
export function notice(before, after) {
  for (const call of after.values()) {
    const { task } = call;
    if (call.isPassing) continue;
    const old = before.get(task)?.isPassing ? undefined : before.get(task);
    if (isUrgent(call) && (!isUrgent(old) || call.rank < old.rank || (call.waiting && !old.waiting))) {
      const change = !old ? "New" : call.rank < old.rank ? "Upgraded" : "Waits again";
      raise(task, "urgent", "Category 1", () => `${change}: ${describe(task)}.`);
    }
    if (!old || (call.units.length === 0 && call.waiting?.claim?.holder !== state.holder)) continue;
    const whom = () => callsigns((state.calls.get(task) ?? call).units) || "your call";
    // This tab's own change is announced only if a crew must be told of it. Its own notes and complaints never are.
    const isNews = (field) => call.units.length > 0 || !isOwnValue(call, field, call[field]);
    if (call.danger && call.danger !== old.danger && isNews("danger")) raise(task, "danger", "Danger", () => `Danger for ${whom()}: ${call.danger}. ${describe(task)}.`);
    if (call.rank !== old.rank && !isUrgent(call) && isNews("priority")) raise(task, "category", "New category", () => `New category for ${whom()}: ${describe(task)}.`);
    if (old.patient && call.patient && call.patient !== old.patient && isNews("patient")) {
      raise(task, "patient", "New patient", () => `New patient record for ${whom()}, so check its allergies: ${describe(task)}.`);
    }
    const hasNewNote = call.notes > old.notes && !areOwnNotes(call, old.notes);
    const hasNewComplaint = call.complaint && old.complaint !== undefined && call.complaint !== old.complaint && !isOwnValue(call, "complaint", call.complaint);
    if (hasNewNote || hasNewComplaint) {
      const news = () => state.calls.get(task)?.[hasNewNote ? "latestNote" : "complaint"] ?? "";
      raise(task, "amended", "Amended", () => `New complaint or note for ${whom()}: ${describe(task)}. ${news()}`);
    }
    if (old.lastPlace && call.place && unmarked(call.place) !== unmarked(old.lastPlace) && isNews("place")) {
      raise(task, "moved", "New address", () => `New address for ${whom()}: ${describe(task)}.`);
    }
  }
  for (const old of before.values()) {
    const left = onTheirWay(old).filter(({ callsign }) => !after.get(old.task)?.units.some((unit) => unit.callsign === callsign));
    if (left.length > 0) explainLeaving(old, left);
    // Dismiss the Category 1 alert once the call no longer waits, because it has a unit or has ended.
    if (old.waiting && !after.get(old.task)?.waiting) dismiss(old.task, "urgent");
  }
  dismissWhere(({ task, kind }) => !after.has(task) && (CHANGES.includes(kind) || (kind === "claim" && before.has(task))));
}

// Draws the counts of calls that need attention. They have their own place, so that no alert or banner hides them.
function drawReminders() {
  const urgent = [...state.calls.values()].filter((call) => call.waiting && isUrgent(call));
  byID("reminder").classList.toggle("red", isRed(urgent[0]));
  setText(byID("reminder"), urgent.length ? `Category 1 calls waiting: ${urgent.length}` : "");
  setText(byID("stood-down"), state.otherList?.stood_down ? `⚠ Stood down, still open: ${state.otherList.stood_down}` : "");
}

export function drawAlerts() {
  const [shown, ...rest] = alerts;
  const behind = rest.length ? ` Next: ${[...new Set(rest.map(({ title }) => title))].join(", ")}.` : "";
  setDisabled(byID("alert-seen"), performance.now() - displacedAt < READING_MS);
  drawReminders();
  byID("alert").className = shown ? `raised ${shown.kind}` : "";
  byID("alert").classList.toggle("red", isRed(state.calls.get(shown?.task)));
  const quiet = "F2 takes a call, F3 searches, F4 opens an alert's call, and Esc hides a panel.";
  setText(byID("alert-text"), shown ? `⚠ ${shownText(shown)}${behind}` : state.view ? quiet : "");
  byID("alert-open").hidden = byID("alert-seen").hidden = !shown || !state.view?.tasks;
  if (!state.view) byID("arrivals").replaceChildren();
  setText(byID("alert-seen"), rest.length ? `Seen (${rest.length} more)` : "Seen");
  const titles = alerts.length ? [`(${alerts.length}) ${[...new Set(alerts.map(({ title }) => title))].join(", ")}`] : [];
  const title = [...(state.isListening && isStale() ? ["NOT LIVE"] : []), ...titles, TITLE].join(" – ");
  if (document.title !== title) document.title = title;
}
