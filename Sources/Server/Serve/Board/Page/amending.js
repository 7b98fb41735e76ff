// Dialogs that correct an open call. The call keeps its position in the queue, and the dispatcher keeps the claim.
import { perform, place, report, result, resultID, scene, text } from "./actions.js";
import { act } from "./claims.js";
import { readDetails } from "./details.js";
import { choice, input, option, optional, question, reasonField } from "./dialogs.js";
import { byID, tell } from "./elements.js";
import { ENDS, when } from "./history.js";
import { asOwnChange } from "./own-changes.js";
import { openCall } from "./panel.js";
import { clusterNow, describe, keepSent, keepWarnings, reference, service, serviceName, state, unmarked } from "./state.js";

export const CALLBACKS = { "callback-20m": "Ring in 20 min", "callback-1h": "Ring in 1 hour", "callback-4h": "Ring in 4 hours" };
// A labelled task is no telephone call, and may be due later than any callback.
const DEADLINES = {
  "callback-20m": "Within 20 min", "callback-1h": "Within 1 hour", "primary-care-2h": "Within 2 hours", "callback-4h": "Within 4 hours",
  "primary-care-6h": "Within 6 hours", "primary-care-24h": "Within 24 hours",
};

const knownPlace = (details) => unmarked(details.place?.lines?.[0] ?? "");
const categoryChoice = (label, categories) => choice("priority", label, categories.map(({ priority }) => [priority, priority]));

const replaceable = (details) => ({ location: knownPlace(details), complaint: details.complaint?.text, scene: details.scene?.text });

// Work for a call that never had a task here, such as one from a supplier's system, can count its wait from the call.
const waitFields = ({ call }) => (call?.is_open && call.has_tasks === false && call.start < clusterNow()
  ? [option("checkbox", "keepsTime", `It has waited since the call began, at ${when(call.start)}`, { checked: true })] : []);
const sinceCall = (keepsTime, { call }) => keepsTime && { at: { valueInstant: new Date(call.start).toISOString() } };

export function askToAmend(task, details) {
  let seen = replaceable(details);
  const fields = [
    optional("location", "Address", knownPlace(details)), optional("complaint", "Complaint", details.complaint?.text),
    optional("telephone", "Number to ring", details.patient?.phones?.[0]?.number), optional("note", "Add a note"), optional("danger", "Add a danger at the scene"),
  ];
  // Remember the initial values. Only edited fields are sent, so that another dispatcher's correction is not
  // overwritten.
  const before = Object.fromEntries(fields.map(({ control }) => [control.name, control.value.trim()]));
  if (details.scene?.is_safe === false) fields.push(option("checkbox", "isSafe", `The scene is safe now. Before: ${details.scene.text}`));
  question({
    task, mayBeUnlisted: true, title: "Amend the call", fields, confirm: "Save", isAskedAgain: true,
    run: async ({ isSafe, ...typed }) => {
      const changed = Object.entries(typed).map(([name, value]) => [name, value.trim()]).filter(([name, value]) => value && value !== before[name]);
      const values = Object.fromEntries(changed.map(([name, value]) => (name === "danger" ? ["scene", scene("U", value)] : [name, (name === "location" ? place : text)(value)])));
      if (isSafe) values.scene ??= scene("S");
      if (Object.keys(values).length === 0) {
        tell("Nothing was changed. An empty field erases nothing.");
        return true;
      }
      // Read the call again, and refuse once if this would overwrite an address or complaint, or clear a danger, that
      // another dispatcher has entered meanwhile. The refusal shows the new value.
      const current = await readDetails(task);
      const now = replaceable(current);
      const unseen = Object.keys(now).filter((name) => values[name] && (name !== "scene" || isSafe) && now[name] && now[name] !== seen[name]);
      seen = { ...seen, ...Object.fromEntries(unseen.map((name) => [name, now[name]])) };
      if (unseen.length > 0) return report({ refusal: `the call has changed meanwhile: ${unseen.map((name) => now[name]).join("; ")}` }, "your change. Save again to replace that");
      const { location, ...texts } = Object.fromEntries(changed);
      const noteNumber = (current.notes?.length ?? state.calls.get(task)?.notes ?? 0) + 1;
      return asOwnChange({ encounter: details.call.id, ...texts, place: location, noteNumber }, () => act(task, "amendEncounter", values,
        { on: `Encounter/${details.call.id}`, keepsClaim: true, what: `amend ${describe(task)}`, done: `Call ${reference(task)} is amended.` }));
    },
  });
}

// Opens the dialog that changes a call's category. Another service's call can only be raised, not lowered.
export function askForCategory(task, details) {
  const isListed = state.calls.has(task);
  const { rank: present } = state.calls.get(task) ?? details.task;
  const others = state.view.categories.filter(({ rank }) => (isListed ? rank !== present : rank < present));
  question({
    task, mayBeUnlisted: !isListed, title: "Change the category",
    fields: [categoryChoice("New category", others), reasonField()], confirm: "Change it", applies: ({ rank }) => rank === present,
    run: ({ priority, reason }) => {
      const isLower = others.find((one) => one.priority === priority).rank > present;
      const change = { encounter: state.calls.get(task)?.encounter, priority };
      return asOwnChange(change, () => act(task, isLower ? "downgradePriority" : "upgradePriority", { priority: { valueCode: priority }, reason: text(reason) },
        { keepsClaim: true, what: `make ${describe(task)} a ${priority}`, done: `It is ${priority} now: ${describe(task).replace(/^\S+ /, "")}.` }));
    },
  });
}

export function askToRingSooner(task, details) {
  // The request must have the task's label, or it would queue a second task.
  const label = state.calls.get(task)?.label;
  const urgencies = label ? DEADLINES : CALLBACKS;
  question({
    task, title: label ? "Make it due sooner" : "Ring sooner", effect: "It stays as it is if it is due sooner already.",
    fields: [choice("priority", "Urgency", Object.entries(urgencies))], confirm: "Change it",
    run: ({ priority }) => act(task, "requestCallback", { provider: text(service()), priority: { valueCode: priority }, ...(label && { label: text(label) }) },
      { on: `Encounter/${details.call.id}`, keepsClaim: true, what: `make ${reference(task)} due sooner`, done: `${reference(task)}: ${urgencies[priority]} at the latest.` }),
  });
}

// Opens the dialog that requests backup. A call has one open task per `need`, so this picks an unused name, such as
// "backup-2". It does so when the dialog opens: if another dispatcher requests backup meanwhile, both use the same
// name, and the requests merge into one task.
export function askForBackup(task, { call: { id, needs = [] } }, cause = "") {
  let need = "backup";
  for (let number = 2; needs.includes(need); number += 1) need = `backup-${number}`;
  const served = [...state.calls.values()].filter((call) => call.encounter === id && call.units.length > 0).map((call) => call.need ?? "ambulance");
  const fields = [categoryChoice("Category", state.view.categories)];
  if (needs.some((one) => !served.includes(one))) {
    fields.push(option("checkbox", "isAnother", "Another ambulance is already requested for this call. Queue one more.", { required: true }));
  }
  const done = (outcome) => `The backup is call ${reference(resultID(outcome, "task"))}.`;
  const next = (outcome) => (result(outcome, "wasMerged").valueBoolean ? [{ text: "Nothing new was queued, because that backup had been requested already" }] : []);
  question({
    task, title: "Queue backup", effect: `${cause} Backup waits in the queue until a dispatcher sends a unit.`, fields, confirm: "Put it in the queue",
    run: ({ priority }) => act(task, "requestAmbulance", { service: text(service()), priority: { valueCode: priority }, need: text(need) },
      { on: `Encounter/${id}`, what: `queue backup for ${describe(task)}`, done, next }),
  });
}

// Returns a function that requests an ambulance or callback for the task's call. An ended call is reopened first, but
// not again if the request is refused and retried. `done` receives the new task and its encounter.
function helpRequester(task, details, kind) {
  let reopened;
  return async (values, { what, done }) => {
    const { call = details.call, task: shown = details.task } = await readDetails(task);
    if (!call.is_open && !reopened?.results) {
      reopened = await perform(`Encounter/${call.id}/$reopenEncounter`, {}, reopened?.id);
      if (!reopened.results) return report(reopened, what);
    }
    const encounter = reopened ? resultID(reopened, "encounter") : call.id;
    return act(task, kind === "callback" ? "requestCallback" : "requestAmbulance", values, {
      on: `Encounter/${encounter}`, keepsClaim: true, what,
      next: () => reopened?.warnings ?? [],
      done: (outcome) => {
        const made = resultID(outcome, "task");
        keepWarnings(made, outcome.warnings);
        // Switch the panel to the new task unless it shows an open one. Otherwise it would still say that nothing is
        // waiting, and pressing its button again could reopen the call twice.
        if (reopened || !shown.status || ENDS[shown.status]) openCall(made, kind);
        return done(made, encounter);
      },
    });
  };
}

export function askForLabelledTask(task, details, value = "") {
  const request = helpRequester(task, details, "callback");
  question({
    title: `Queue a visit or other task for ${reference(task)}`, effect: "It waits among the callbacks, under its label.", confirm: "Put it in the queue", isAskedAgain: true,
    fields: [
      input("label", "Label, without patient data", { maxLength: 64, placeholder: "home visit", value }), choice("priority", "Urgency", Object.entries(DEADLINES)),
      input("to", "Service that will do it", { value: service() }), ...waitFields(details),
    ],
    run: ({ label, priority, to, keepsTime }) => request({ provider: text(serviceName(to.trim())), priority: { valueCode: priority }, label: text(label), ...sinceCall(keepsTime, details) }, {
      what: `queue ${label} for ${reference(task)}`,
      done: (made) => `${reference(made)} (${label}) is in the queue of ${serviceName(to.trim())}.`,
    }),
  });
}

// Queues a callback, or the task that the panel shows once more.
export function askForCallback(task, details) {
  if (details.task.label) return askForLabelledTask(task, details, details.task.label);
  const request = helpRequester(task, details, "callback");
  const subject = details.task.kind === "callback" ? `callback ${reference(task)} again` : `a callback for ${reference(task)}`;
  question({
    title: `Queue ${subject}`, confirm: "Put it in the queue", isAskedAgain: true,
    fields: [choice("priority", "Urgency", Object.entries(CALLBACKS)), ...waitFields(details)],
    run: ({ priority, keepsTime }) => request({ provider: text(service()), priority: { valueCode: priority }, ...sinceCall(keepsTime, details) }, {
      what: `queue ${subject}`,
      done: (made) => `Callback ${reference(made)} is in the queue.`,
    }),
  });
}

// Opens the dialog that requests an ambulance. The dialog is not tied to the task, which may already have ended.
export function askForAmbulance(task, details) {
  // Default to the service that had the ambulance task. Default to this board's service only if it seems to have
  // ambulances. A service of clinicians has none.
  const former = details.task.kind === "dispatch" && state.others.get(task)?.service;
  const hadOwnTask = details.task.kind === "dispatch" && details.task.service === service().split("/")[1];
  const usual = former || byID("new-service").value || (state.hasUnits || hadOwnTask ? service() : "");
  const address = input("address", "Address", { maxLength: 1000, value: knownPlace(details) });
  const before = address.control.value;
  address.control.value ||= details.visit?.text ?? "";
  const fields = [categoryChoice("Category", state.view.categories), address, input("to", "Ambulance service, as england/RX6", { value: usual }), ...waitFields(details)];
  if (details.task.kind === "dispatch" && details.task.start) fields.push(option("checkbox", "keepsTime", "It keeps the time that it has waited", { checked: true }));
  const what = `ask for an ambulance for ${reference(task)}`;
  const request = helpRequester(task, details, "dispatch");
  question({
    title: `Send an ambulance for ${reference(task)}`, confirm: "Put it in the queue", isAskedAgain: true, fields,
    run: ({ priority, address: typed, to, keepsTime }) => {
      const values = {
        service: text(serviceName(to.trim())), priority: { valueCode: priority }, ...(typed !== before && { location: place(typed.trim()) }),
        need: text(state.departed.get(task)?.need ?? "ambulance"),
        ...(keepsTime && { clockStart: { valueInstant: new Date(details.task.start ?? details.call.start).toISOString() } }),
      };
      const done = (made, encounter) => {
        const texts = { priority, place: typed.trim(), complaint: details.complaint?.text, telephone: details.patient?.phones?.[0]?.number };
        keepSent({ task: made, encounter, ...texts }, serviceName(to.trim()));
        return `${to.trim()} is asked for an ambulance: call ${reference(made)}.`;
      };
      return request(values, { what, done });
    },
  });
}
