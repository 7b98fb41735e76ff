// Corrects an open call. It keeps its place in the queue, and this desk keeps its claim.
import { place, resultID, scene, text } from "./actions.js";
import { act } from "./claims.js";
import { choice, input, option, optional, question, reasonField } from "./dialogs.js";
import { tell } from "./elements.js";
import { describe, reference, service, state, unmarked } from "./state.js";

const knownPlace = (details) => unmarked(details.place?.lines?.[0] ?? "");
const categoryChoice = (label, categories) => choice("priority", label, categories.map(({ priority }) => [priority, priority]));

export function askToAmend(task, details) {
  const fields = [
    optional("location", "Address", knownPlace(details)), optional("complaint", "Complaint", details.complaint?.text),
    optional("telephone", "Number to ring", details.patient?.phones?.[0]?.number), optional("note", "Add a note"), optional("danger", "Add a danger at the scene"),
  ];
  // Only what was changed is sent, so that another desk's correction is not put back.
  const before = Object.fromEntries(fields.map(({ control }) => [control.name, control.value.trim()]));
  if (details.scene?.is_safe === false) fields.push(option("checkbox", "isSafe", "The scene is safe now"));
  question({
    task, title: "Amend the call", fields, confirm: "Save", isAskedAgain: true,
    run: ({ isSafe, ...typed }) => {
      const changed = Object.entries(typed).map(([name, value]) => [name, value.trim()]).filter(([name, value]) => value && value !== before[name]);
      const values = Object.fromEntries(changed.map(([name, value]) => (name === "danger" ? ["scene", scene("U", value)] : [name, (name === "location" ? place : text)(value)])));
      if (isSafe) values.scene ??= scene("S");
      if (Object.keys(values).length === 0) {
        tell("Nothing was changed. An empty field erases nothing.");
        return true;
      }
      return act(task, "amendEncounter", values, { on: `Encounter/${details.call.id}`, keepsClaim: true, what: `amend ${describe(task)}`, done: `Call ${reference(task)} is amended.` });
    },
  });
}

export function askForCategory(task) {
  const { rank: present } = state.calls.get(task);
  const others = state.view.categories.filter(({ rank }) => rank !== present);
  question({
    task, title: "Change the category", fields: [categoryChoice("New category", others), reasonField()], confirm: "Change it", applies: ({ rank }) => rank === present,
    run: ({ priority, reason }) => {
      const isLower = others.find((one) => one.priority === priority).rank > present;
      return act(task, isLower ? "downgradePriority" : "upgradePriority", { priority: { valueCode: priority }, reason: text(reason) },
        { keepsClaim: true, what: `make ${describe(task)} a ${priority}`, done: `It is ${priority} now: ${describe(task).replace(/^\S+ /, "")}.` });
    },
  });
}

// It names no task in its question, because that may have ended.
export function askForAmbulance(task, details) {
  // A clinicians' service has no ambulances, so it is no default.
  const hasAmbulances = [...state.calls.values()].some(({ kind }) => kind === "dispatch") || details.task.kind === "dispatch";
  const address = input("address", "Address", { maxLength: 1000, value: knownPlace(details) });
  const before = address.control.value;
  question({
    title: `Send an ambulance for ${reference(task)}`, confirm: "Put it in the queue", isAskedAgain: true,
    fields: [categoryChoice("Category", state.view.categories), address, input("to", "Ambulance service, as england/RX6", { value: hasAmbulances ? service() : "" })],
    run: ({ priority, address: typed, to }) => act(task, "requestAmbulance",
      { service: text(to.trim()), priority: { valueCode: priority }, ...(typed !== before && { location: place(typed.trim()) }) }, {
        on: `Encounter/${details.call.id}`, keepsClaim: true, what: `ask for an ambulance for ${reference(task)}`,
        done: (outcome) => `${to.trim()} is asked for an ambulance: call ${reference(resultID(outcome, "task"))}.`,
      }),
  });
}
