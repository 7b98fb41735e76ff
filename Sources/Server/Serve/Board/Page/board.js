// All text goes into the page as text. The page's policy makes the browser refuse anything else.
const SILENCE_MAX_MS = 3000;
const NEXT_STATUS = { allocated: "mobile", mobile: "on-scene", "on-scene": "conveying", conveying: "at-hospital", "at-hospital": "clear" };
const byID = (id) => document.getElementById(id);
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
// Two tabs of one person are two desks.
const tab = crypto.randomUUID().slice(0, 4);

let view = null;
let heardAt = performance.now();
let holder = "";
let stream = null;
let clusterText = "";
let noticeTimer = 0;
// An action keeps its request id until it has an answer, so that a second click cannot act twice.
const unanswered = new Map();

function element(tag, properties = {}, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children);
  return made;
}

function setText(node, text) {
  if (node.textContent !== text) node.textContent = text;
}

function service() {
  return location.hash.slice(1);
}

function ask(path, options = {}) {
  const token = sessionStorage.getItem("token");
  const headers = { ...options.headers, ...(token ? { authorization: `Bearer ${token}` } : {}) };
  return fetch(path, { signal: AbortSignal.timeout(10000), ...options, headers });
}

async function reason(answer) {
  return (await answer.json()).issue[0].details.text;
}

async function isNotApplied(answer) {
  return (await answer.clone().json()).issue[0].details.coding.some(({ code }) => code === "notApplied");
}

// Time

function clusterNow() {
  return view.now + performance.now() - heardAt;
}

function span(ms) {
  const seconds = Math.floor(Math.abs(ms) / 1000);
  if (seconds >= 172800) return `${Math.floor(seconds / 86400)} days`;
  if (seconds >= 3600) return `${Math.floor(seconds / 3600)} h ${Math.floor(seconds / 60) % 60} min`;
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
}

function isStale() {
  return view?.problem !== undefined || performance.now() - heardAt > SILENCE_MAX_MS;
}

// Lists

// Rows stay in the page from one event to the next, so that focus and typed text stay too.
function showRows(id, items, key, cells) {
  const body = byID(id);
  const focused = document.activeElement;
  const keys = new Set(items.map(key));
  for (const row of [...body.rows]) if (!keys.has(row.dataset.key)) row.remove();
  const rows = new Map([...body.rows].map((row) => [row.dataset.key, row]));
  items.forEach((item, place) => {
    const row = rows.get(key(item)) ?? element("tr");
    row.dataset.key = key(item);
    cells(item, row).forEach(({ state, make, className = "" }, column) => {
      const cell = row.cells[column] ?? row.insertCell();
      cell.className = className;
      if (cell.dataset.state === state) return;
      const hadFocus = cell.contains(document.activeElement);
      cell.dataset.state = state;
      cell.replaceChildren(...[make ? make() : state].flat());
      if (hadFocus) cell.querySelector("input, button")?.focus();
    });
    if (body.rows[place] !== row) body.insertBefore(row, body.rows[place] ?? null);
  });
  if (focused.isConnected && focused !== document.activeElement && body.contains(focused)) focused.focus();
}

function category(item) {
  return element("span", { className: `category rank-${item.rank}` }, item.priority || "?");
}

function categoryCell(item) {
  return { state: item.priority, make: () => category(item) };
}

function timeLeftCell(item) {
  if (item.deadline === undefined) return { state: "no target" };
  const left = item.deadline - clusterNow();
  return left < 0 ? { state: `▲ ${span(left)} late`, className: "late" } : { state: span(left) };
}

function runningClaim(item) {
  return item.claim?.until > clusterNow() ? item.claim : null;
}

function button(text, label, onclick, className = "") {
  return element("button", { type: "button", ariaLabel: label, onclick, className }, text);
}

function deskCell(task, row) {
  const claim = runningClaim(task);
  const call = `${task.priority} at ${task.place ?? "an unknown place"}`;
  row.className = claim?.holder === holder ? "mine" : "";
  if (task.damaged) return { state: `⚠ Damaged record ${task.task}`, className: "wraps bad" };
  if (task.handed_over) return { state: "Being handed over" };
  if (claim && claim.holder !== holder) return { state: `With ${claim.holder}`, className: "wraps" };
  if (!claim) {
    const take = () => act("claimTask", task.task, { holder: { valueString: holder } }, `You have the ${call}.`);
    return { state: "free", make: () => button("Claim", `Claim ${call}`, take) };
  }
  return { state: `mine ${claim.lease}`, make: () => allocationForm(task, claim, call) };
}

function allocationForm(task, claim, call) {
  const lease = { valueInteger: claim.lease };
  const callsign = element("input", { placeholder: "Callsign", ariaLabel: `Callsign for ${call}`, required: true, maxLength: 16 });
  const release = () => act("releaseTask", task.task, { lease }, `The ${call} is free again.`);
  const onsubmit = (event) => {
    event.preventDefault();
    const unit = callsign.value.trim().toUpperCase();
    act("allocateUnit", task.task, { unit: { valueString: `${service()}/${unit}` }, lease }, `${unit} is sent to the ${call}.`);
  };
  return element("form", { onsubmit }, callsign, element("button", { className: "main" }, "Send"), button("Release", `Release ${call}`, release));
}

function unitCells(unit) {
  const status = unit.status ?? "allocated";
  const words = (code) => code.replace("-", " ");
  const step = (next) => {
    const values = { unit: { valueString: `${service()}/${unit.callsign}` }, status: { valueCode: next } };
    const text = `${unit.callsign} is ${words(next)}`;
    return button(`→ ${words(next)}`, text, () => act("updateUnitStatus", unit.task, values, `${text}.`));
  };
  const steps = [NEXT_STATUS[status], ...(status === "on-scene" ? ["clear"] : [])].filter(Boolean);
  return [
    { state: unit.callsign + unit.part, make: () => [element("strong", {}, unit.callsign), ...(unit.part === "lead" ? [] : [element("small", {}, unit.part)])] },
    { state: [unit.priority, unit.place].filter(Boolean).join(" · "), className: "wraps" },
    { state: words(status) },
    { state: status + unit.task, make: () => element("form", {}, ...steps.map(step)) },
  ];
}

function showCounts(tasks) {
  const groups = new Map();
  for (const task of tasks) groups.set(task.priority, [...(groups.get(task.priority) ?? []), task]);
  const counts = [...groups.values()].map((group) => {
    const late = group.filter((task) => task.deadline < clusterNow()).length;
    return element("li", {}, category(group[0]), element("strong", {}, ` ${group.length}`), late ? ` (${late} late)` : "");
  });
  const list = byID("counts");
  if (list.textContent !== counts.map((count) => count.textContent).join("")) list.replaceChildren(...counts);
}

function note(id, items, hasMore, none) {
  setText(byID(`${id}-note`), !view?.tasks ? "" : hasMore ? `More wait behind these first ${items.length}.` : items.length ? "" : none);
}

function draw() {
  const { tasks = [], callbacks = [], units = [] } = view ?? {};
  showCounts(tasks);
  showRows("tasks", tasks, (task) => task.task, (task, row) => [
    categoryCell(task), timeLeftCell(task), { state: task.start === undefined ? "unknown" : span(clusterNow() - task.start) },
    { state: task.place ?? "unknown", className: "wraps" }, deskCell(task, row),
  ]);
  showRows("units", units, (unit) => unit.callsign, unitCells);
  showRows("callbacks", callbacks, (item) => item.task, (item) => [
    categoryCell(item), timeLeftCell(item), { state: runningClaim(item)?.holder ?? "nobody yet", className: "wraps" },
  ]);
  note("tasks", tasks, view?.more_tasks, "Nobody waits.");
  note("units", units, false, "No unit is on a task.");
  note("callbacks", callbacks, view?.more_callbacks, "Nobody waits.");
  setText(byID("damage"), view?.damaged ? `⚠ Tell an administrator that these rows are damaged: ${view.damaged.join("; ")}` : "");
  const stale = stream !== null && isStale();
  const trouble = view?.trouble ? `⚠ New calls may be missing, and units may not be sent. ${view.trouble}` : "";
  byID("banner").hidden = !stale && !trouble;
  const cause = view?.problem ? "The cluster does not answer." : "The server does not answer.";
  setText(byID("banner-text"), stale ? `⚠ NOT LIVE. ${cause} New calls may be missing. Do not dispatch from this board.` : trouble);
  setText(byID("banner-age"), stale && view?.tasks ? `Age of the lists: ${view.age_is_least ? "at least " : ""}${span((view.age_ms ?? 0) + performance.now() - heardAt)}` : "");
  setText(byID("link"), stale ? "✕ Not live" : view ? "● Live" : "Not connected");
  setText(byID("clock"), view ? new Date(clusterNow()).toLocaleTimeString("en-GB") : "");
  for (const control of byID("desk").querySelectorAll("button")) control.disabled = stale;
}

// Actions

function tell(text, isRefusal = false) {
  byID("notice").className = isRefusal ? "refused" : "";
  byID("notice").textContent = text;
  clearTimeout(noticeTimer);
  if (!isRefusal) noticeTimer = setTimeout(() => byID("notice").replaceChildren(), 10000);
}

async function act(operation, task, values, done) {
  const parameter = Object.entries(values).map(([name, value]) => ({ name, ...value }));
  const body = JSON.stringify({ resourceType: "Parameters", parameter });
  const path = `fhir/R4/Task/${task}/$${operation}`;
  if (!unanswered.has(path + body)) unanswered.set(path + body, crypto.randomUUID());
  const headers = { "content-type": "application/fhir+json", "x-request-id": unanswered.get(path + body) };
  try {
    const answer = await ask(path, { method: "POST", headers, body });
    if (answer.status >= 500 && !(await isNotApplied(answer))) throw new Error(await reason(answer));
    if (answer.status < 500) unanswered.delete(path + body);
    if (!answer.ok) return tell(`✕ Refused: ${await reason(answer)}`, true);
    const warnings = (await answer.json()).parameter.filter(({ name }) => name === "warning");
    tell([`✓ ${done}`, ...warnings.map((warning) => `⚠ ${warning.valueCoding.display}`)].join(" "), warnings.length > 0);
  } catch {
    tell("✕ No answer came, so it may or may not be done. Press again: it will not be done twice.", true);
  }
}

// Events

function receive(next) {
  const known = new Set((view?.tasks ?? []).map((task) => task.task));
  const urgent = view && next.tasks?.find((task) => task.rank <= 1 && !known.has(task.task));
  if (urgent) byID("arrivals").textContent = `New ${urgent.priority} call at ${urgent.place ?? "an unknown place"}.`;
  [view, heardAt] = [next, performance.now()];
  draw();
}

function askForToken(text) {
  stream?.abort();
  [stream, view] = [null, null];
  byID("sign-in-reason").textContent = sessionStorage.getItem("token") ? text : "";
  sessionStorage.removeItem("token");
  for (const id of ["desk", "cluster", "sign-out"]) byID(id).hidden = true;
  byID("sign-in").hidden = false;
  byID("token").focus();
  draw();
}

async function readEvents(own) {
  // A server that has frozen never closes its connection.
  const silence = new AbortController();
  const giveUp = () => setTimeout(() => silence.abort(), 3 * SILENCE_MAX_MS);
  let timer = giveUp();
  const answer = await ask(`board/events?service=${encodeURIComponent(service())}`, { signal: AbortSignal.any([own.signal, silence.signal]) });
  if (answer.status === 401) return askForToken(await reason(answer));
  if (!answer.ok) return tell(`✕ ${await reason(answer)}`, true);
  holder = `${answer.headers.get("x-caller").split("/").pop().slice(0, 40)} ${tab}`;
  const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let piece = await reader.read(); !piece.done; piece = await reader.read()) {
    clearTimeout(timer);
    timer = giveUp();
    const events = (rest + piece.value).split("\n\n");
    rest = events.pop();
    if (events.length === 0) continue;
    const newest = JSON.parse(events.pop().slice("data: ".length));
    if (newest.end) return newest.status < 500 ? askForToken(newest.end) : undefined;
    receive(newest);
  }
}

// A browser has six connections to a host, so a hidden tab keeps no stream.
async function listen() {
  stream?.abort();
  stream = null;
  if (document.hidden || !service() || !byID("sign-in").hidden) return;
  const own = (stream = new AbortController());
  while (!own.signal.aborted) {
    // The banner tells of a failure.
    await readEvents(own).catch(() => {});
    await pause(500);
  }
}

async function fillMenu() {
  if (document.hidden || !byID("sign-in").hidden) return;
  const answer = await ask("board/queues");
  if (answer.status === 401) return askForToken(await reason(answer));
  if (!answer.ok) throw new Error(await reason(answer));
  const { queues, silent, refused } = await answer.json();
  const waiting = new Map();
  for (const queue of queues) waiting.set(queue.service, (waiting.get(queue.service) ?? 0) + queue.waiting);
  const missing = [...silent.map((nation) => `${nation} does not answer`), ...refused.map((nation) => `you may not read ${nation}`)];
  if (!service() && waiting.size > 0) location.hash = [...waiting.keys()][0];
  if (!service() && waiting.size === 0) {
    const found = missing.length ? `No queue is listed: ${missing.join(", ")}.` : "No queue has a task.";
    tell(`${found} Add #england/ODS to the address to watch one.`, missing.length > 0);
  }
  const isKnown = ![...silent, ...refused].includes(service().split("/")[0]);
  if (service() && !waiting.has(service())) waiting.set(service(), isKnown ? 0 : "?");
  showMenu(waiting, missing);
}

function showMenu(waiting, missing) {
  if (document.activeElement === byID("service")) return;
  byID("service").replaceChildren(
    ...[...waiting].sort().map(([name, count]) => element("option", { value: name, selected: name === service() }, `${name} (${count})`)),
    ...missing.map((cause) => element("option", { disabled: true }, `⚠ ${cause}`)));
}

function refreshMenu() {
  fillMenu().catch(() => showMenu(new Map(service() ? [[service(), "?"]] : []), ["the server lists no queues"]));
}

// The cluster

function nodeCard(node) {
  const isWell = node.state === "serving";
  const backup = node.backup && (node.backup.problem ? `✕ Backup: ${node.backup.problem}` : `Writes backups, ${span(node.backup.lag_ms)} behind`);
  return element("p", { className: isWell ? "node" : "node down" },
    element("strong", {}, node.name), element("span", { className: isWell ? "good" : "bad" }, ` ${isWell ? "✓" : "✕"} ${node.state}`),
    ...[`Supplier ${node.supplier}`, node.leads?.length && `★ Leads ${node.leads.join(", ")}`, backup].filter(Boolean).map((line) => element("small", {}, line)));
}

function table(titles, rows) {
  const row = (tag) => (cells) => element("tr", {}, ...cells.map((cell) => element(tag, { className: "wraps" }, cell)));
  return element("table", {}, element("thead", {}, row("th")(titles)), element("tbody", {}, ...rows.map(row("td"))));
}

function clusterSections(status) {
  const section = (title, ...content) => element("section", {}, element("h2", {}, title), ...content);
  const lines = [`May be lost now without harm: ${status.margin}`, ...status.warnings.map((warning) => `⚠ ${warning}`)];
  if (!status.nodes.some((node) => node.backup)) lines.push("⚠ No node that answers writes backups.");
  const nations = [...new Set(status.nodes.map((node) => node.nation))].map((nation) =>
    element("div", {}, element("h3", {}, nation.replace("-", " ")), ...status.nodes.filter((node) => node.nation === nation).map(nodeCard)));
  return [
    section(element("span", { className: status.writes_possible ? "good" : "bad" }, `${status.writes_possible ? "✓" : "✕"} ${status.summary}`),
      ...lines.map((line) => element("p", {}, line))),
    section("Nations", element("div", { className: "nations" }, ...nations)),
    section("Keyspaces", table(["Keyspace", "Leader", "Writes", "May be lost"], status.keyspaces.map((keyspace) =>
      [keyspace.name, keyspace.leader ?? "none", keyspace.writes_possible ? "✓ possible" : `✕ ${keyspace.writes_refused}`, keyspace.margin]))),
  ];
}

async function drawCluster() {
  if (byID("cluster").hidden || document.hidden) return;
  let sections;
  try {
    const answer = await ask("board/cluster", { signal: AbortSignal.timeout(SILENCE_MAX_MS) });
    if (answer.status === 401) return askForToken(await reason(answer));
    sections = answer.ok ? clusterSections(await answer.json()) : [element("section", { className: "bad" }, `✕ ${await reason(answer)}`)];
  } catch {
    sections = [element("section", { className: "bad" }, "✕ The server does not tell the cluster's state.")];
  }
  const text = sections.map((section) => section.textContent).join();
  if (text !== clusterText) byID("cluster").replaceChildren(...sections);
  clusterText = text;
}

function show(name) {
  if (!byID("sign-in").hidden) return;
  for (const id of ["desk", "cluster"]) {
    byID(id).hidden = id !== name;
    byID(`show-${id}`).ariaPressed = String(id === name);
  }
  drawCluster();
}

function begin() {
  [view, heardAt] = [null, performance.now()];
  byID("sign-out").hidden = !sessionStorage.getItem("token");
  tell("");
  listen();
  refreshMenu();
  draw();
}

byID("sign-in").onsubmit = (event) => {
  event.preventDefault();
  sessionStorage.setItem("token", byID("token").value.trim());
  byID("token").value = "";
  byID("sign-in").hidden = true;
  show("desk");
  begin();
};
byID("sign-out").onclick = () => askForToken("");
byID("show-desk").onclick = () => show("desk");
byID("show-cluster").onclick = () => show("cluster");
byID("service").onchange = (event) => (location.hash = event.target.value);
addEventListener("hashchange", begin);
document.addEventListener("visibilitychange", listen);
setInterval(draw, 250);
setInterval(drawCluster, 2000);
setInterval(refreshMenu, 10000);
begin();
