// The view of the cluster's nodes and keyspaces.
import { byID, element, setChildren, span, words } from "./elements.js";
import { ask, reason } from "./servers.js";
import { SILENCE_MAX_MS } from "./state.js";

// The number of a system's error means nothing to a desk. Its text stands before it.
const plain = (text) => text.replaceAll(/ \(errno \d+\)/g, "");

function nodeCard(node) {
  const isWell = node.state === "serving";
  const backup = node.backup && (node.backup.problem ? `✕ Backup: ${node.backup.problem}` : `Writes backups, ${span(node.backup.lag_ms)} behind`);
  const lines = [`Supplier ${node.supplier}`, node.leads?.length && `★ Leads ${node.leads.join(", ")}`, backup].filter(Boolean);
  return element("p", { className: isWell ? "node" : "node down" },
    element("strong", {}, node.name), element("span", { className: isWell ? "good" : "bad" }, ` ${isWell ? "✓" : "✕"} ${plain(node.state)}`),
    ...lines.map((line) => element("small", {}, plain(line))));
}

function table(titles, rows) {
  const row = (tag) => (cells) => element("tr", {}, ...cells.map((cell) => element(tag, {}, plain(cell))));
  return element("table", {}, element("thead", {}, row("th")(titles)), element("tbody", {}, ...rows.map(row("td"))));
}

function headline(status) {
  if (!status.writes_possible) return ["bad", "✕"];
  if (status.keyspaces.some((keyspace) => keyspace.may_lose_nodes === 0)) return ["bad", "⚠ The loss of one more node can stop writes."];
  return status.nodes.every((node) => node.state === "serving") ? ["good", "✓"] : ["doubt", "⚠"];
}

function sections(status) {
  const section = (title, ...content) => element("section", {}, element("h2", {}, title), ...content);
  const placements = status.keyspaces.flatMap((keyspace) => keyspace.ruled_at_home?.text ?? []);
  const lines = [`May be lost now without harm: ${status.margin}`, ...placements, ...status.warnings.map((warning) => `⚠ ${warning}`)];
  if (!status.nodes.some((node) => node.backup)) lines.push("⚠ No node that answers writes backups.");
  const nations = [...Map.groupBy(status.nodes, (node) => node.nation)].map(([nation, nodes]) => element("div", {}, element("h3", {}, words(nation)), ...nodes.map(nodeCard)));
  const [className, lead] = headline(status);
  return [
    section(element("span", { className }, `${lead} ${plain(status.summary)}`), ...lines.map((line) => element("p", {}, plain(line)))),
    section("Nations", element("div", { className: "nations" }, ...nations)),
    section("Keyspaces", table(["Keyspace", "Leader", "Writes", "May be lost"], status.keyspaces.map((keyspace) =>
      [keyspace.name, keyspace.leader ?? "none", keyspace.writes_possible ? "✓ possible" : `✕ ${keyspace.writes_refused}`, keyspace.margin]))),
  ];
}

export async function drawCluster() {
  if (byID("cluster").hidden || document.hidden) return;
  const failure = (text) => [element("section", { className: "bad" }, `✕ ${text}`)];
  try {
    const answer = await ask("board/cluster", { signal: AbortSignal.timeout(SILENCE_MAX_MS) });
    setChildren(byID("cluster"), answer.ok ? sections(await answer.json()) : failure(await reason(answer)));
  } catch {
    setChildren(byID("cluster"), failure("The server does not tell the cluster's state."));
  }
}
