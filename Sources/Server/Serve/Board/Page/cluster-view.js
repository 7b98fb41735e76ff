// Draws the verdict, the warnings, the table of nations against suppliers, and the events.
import { chart } from "./cluster-chart.js";
import { problemOf, seen } from "./cluster-history.js";
import { byID, dateAndTime, dayOf, element, setChildren, setText, span, timeOfDay, words } from "./elements.js";

const NATIONS = ["england", "scotland", "wales", "northern-ireland"];

const verdict = element("h2", { ariaLive: "polite" }, "Connecting");
const nextStep = element("p");
const headline = element("section", { id: "verdict" }, verdict, nextStep);
const suppliers = element("tbody");
const writes = element("tfoot");
const remarks = element("section", { id: "warnings", ariaLabel: "Warnings" });
const events = element("ol", { id: "events", tabIndex: 0, ariaLabel: "Events" });
const titles = element("tr", {}, element("td"), ...NATIONS.map((nation) => element("th", { scope: "col" }, words(nation))));
const table = element("table", { ariaLabel: "Nodes by supplier and nation" }, element("thead", {}, titles), suppliers, writes);
const picture = element("section", { id: "nodes", tabIndex: 0, ariaLabel: "Nodes" }, table);
byID("cluster").append(headline, remarks, picture, element("section", { id: "history" }, element("h2", {}, "Events"), events));

// Removes "(errno N)" from a message. The number means nothing to a reader, and its description is already there.
const plain = (text) => text.replaceAll(/ \(errno \d+\)/g, "");

function nodeCard(node, status) {
  const problem = problemOf(node, status);
  const backup = node.backup && (node.backup.problem ? `✕ Backup: ${node.backup.problem}` : `Writes backups, ${span(node.backup.lag_ms)} behind`);
  const lines = [node.not_serving, node.drained && "Drained", backup].filter(Boolean);
  return element("p", { className: problem ? "node down" : "node" },
    element("strong", {}, node.name),
    element("span", { className: problem ? "bad" : "good" }, problem ? `✕ ${problem}` : "✓ up"),
    ...(node.leads ?? []).map((keyspace) => element("span", { className: "leader" }, `★ leads ${keyspace}`)),
    ...lines.map((line) => element("small", {}, plain(line))));
}

function supplierRows(status) {
  const isolated = status.suppliers.filter(({ state }) => state === "isolated").map(({ name }) => name);
  const names = new Set([...status.nodes.map((node) => node.supplier), ...isolated]);
  return [...names].sort().map((name) => {
    const nodes = status.nodes.filter((node) => node.supplier === name);
    const cards = (nation) => nodes.filter((node) => node.nation === nation).map((node) => nodeCard(node, status));
    return element("tr", { className: nodes.every((node) => problemOf(node, status)) ? "lost" : "" },
      element("th", { scope: "row" }, `Supplier ${name}${isolated.includes(name) ? ", isolated" : ""}`),
      ...NATIONS.map((nation) => element("td", {}, ...cards(nation))));
  });
}

function writesRow(status) {
  const state = (nation) => {
    const keyspace = status.keyspaces.find(({ name }) => name === nation);
    if (!keyspace) return element("span", { className: "doubt" }, "No status");
    if (keyspace.writes_possible) return element("span", { className: "good" }, "✓ Writes work");
    return element("span", { className: "bad" }, "✕ Writes fail from here");
  };
  return element("tr", {}, element("th", { scope: "row" }, "Writes a second"),
    ...NATIONS.map((nation) => element("td", {}, chart(nation), state(nation))));
}

function remarkLines(status) {
  const lines = status.keyspaces.flatMap((keyspace) => keyspace.ruled_at_home?.text ?? []);
  if (!status.writes_possible) lines.unshift(`✕ ${status.summary}`);
  lines.push(...status.warnings.map((warning) => `⚠ ${warning}`));
  if (!status.nodes.some((node) => node.backup)) lines.push("No reachable node makes backups.");
  return lines.map((line) => element("p", {}, plain(line)));
}

function severity(status) {
  if (!status.writes_possible) return "unavailable";
  return status.next_step || status.nodes.some((node) => problemOf(node, status)) ? "degraded" : "healthy";
}

const timeOf = (ms) => (dayOf(ms) === dayOf(Date.now()) ? timeOfDay(ms) : dateAndTime(ms));

function drawEvents() {
  setChildren(events, seen.events.map(({ at, kind, text }) =>
    element("li", {}, element("time", {}, timeOf(at)), element("span", { className: kind }, plain(text)))));
}

export function drawCluster() {
  const { status } = seen;
  headline.className = severity(status);
  picture.className = remarks.className = "";
  setText(verdict, plain(status.verdict ?? status.summary));
  setText(nextStep, status.next_step ?? "");
  setChildren(suppliers, supplierRows(status));
  writes.replaceChildren(writesRow(status));
  setChildren(remarks, remarkLines(status));
  drawEvents();
}

// Marks the view as not live. The last status stays on screen in grey, because it may show how the outage began.
export function drawNotLive(cause) {
  headline.className = remarks.className = picture.className = "stale";
  setText(verdict, `Not live: ${plain(cause)}.`);
  setText(nextStep, seen.status ? `The picture below is from ${timeOf(seen.at)}.` : "");
  drawEvents();
}
