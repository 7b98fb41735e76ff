// Chooses the server that the page talks to. The page never navigates, so everything in it survives a change of server.
import { pause } from "./elements.js";

const PROBE_MAX_MS = 1200;

const own = { origin: location.origin, isOwn: true };
let servers = [own];
let hasList = false;
let current = own;
// Requests to a server end when the page leaves it.
let leaving = new AbortController();
let search = null;
let isolated = JSON.parse(sessionStorage.getItem("isolated") ?? "[]");

// A server of an unknown supplier may be that of an isolated one.
export function isTrusted(server) {
  return isolated.length === 0 || (server.supplier !== undefined && !isolated.includes(server.supplier));
}

// A probe carries no token.
async function probe(server, path) {
  const answer = await fetch(address(server, path), { signal: AbortSignal.timeout(PROBE_MAX_MS) });
  if (!answer.ok) throw new Error("The server is not ready.");
  return answer;
}

// The page's own server may stand under a path behind a proxy.
function address(server, path) {
  return server.isOwn ? path : `${server.origin}/${path}`;
}

async function learnServers() {
  const { supplier, others } = await (await fetch("board/servers", { signal: AbortSignal.timeout(5000) })).json();
  const isOwn = ({ origin }) => [location.origin, location.origin.replace("//localhost:", "//127.0.0.1:")].includes(origin);
  own.supplier = others.find(isOwn)?.supplier ?? supplier;
  if (!hasList) servers = [own, ...others.filter((other) => !isOwn(other))];
  hasList = true;
}

// Asks the servers which suppliers are isolated, before a token goes anywhere. A server in an attacker's hands may lie.
// So its word on its own supplier counts only while none is isolated, and most other suppliers must agree on an isolation.
export async function survey({ skipped } = {}) {
  if (!hasList) await learnServers().catch(() => {});
  const reports = new Map();
  await Promise.all(servers.filter((server) => server !== skipped && isTrusted(server)).map(async (server) => {
    const report = await probe(server, "board/servers").then((answer) => answer.json()).catch(() => null);
    server.isSilent = !report;
    if (isolated.length === 0) server.supplier ??= report?.supplier;
    if (report && server.supplier) reports.set(server.supplier, [...(reports.get(server.supplier) ?? []), ...(report.isolated ?? [])]);
  }));
  const isAgreed = (supplier) => {
    const votes = [...reports].filter(([witness]) => witness !== supplier).map(([, named]) => named.includes(supplier));
    return 2 * votes.filter(Boolean).length > votes.length;
  };
  noteIsolated([...reports.values()].flat().filter(isAgreed));
}

// Only a server that hears the cluster can tell that an isolation is over.
export function noteIsolated(suppliers, { isCurrent = false } = {}) {
  const wasTrusted = isTrusted(current);
  isolated = [...new Set([...suppliers, ...(isCurrent ? [] : isolated)])];
  sessionStorage.setItem("isolated", JSON.stringify(isolated));
  if (wasTrusted && !isTrusted(current)) endRequests();
}

function endRequests() {
  leaving.abort();
  leaving = new AbortController();
}

export const currentServer = () => current;

export function connectionText() {
  const spare = servers.filter((server) => server !== current && isTrusted(server) && !server.isSilent).length;
  if (!isTrusted(current)) return "its supplier is isolated";
  return current.isOwn ? `${spare || "no"} other server${spare === 1 ? "" : "s"}` : `via ${new URL(current.origin).host}`;
}

// Moves to another server that is ready. If none is, it takes one that answers at all, for its last lists.
export function leave(server, { isAnswering = false } = {}) {
  if (server !== current) return Promise.resolve();
  search ??= (async () => {
    const others = servers.filter((other) => other !== server && isTrusted(other));
    const surveyed = survey({ skipped: server });
    const isReady = await Promise.all(others.map((other) => probe(other, "readyz").catch(() => null)));
    await surveyed;
    const answering = others.filter((other) => isTrusted(other) && !other.isSilent);
    const ready = answering.filter((other) => isReady[others.indexOf(other)]);
    // The desks of a lost server spread over all others.
    const next = ready[Math.floor(Math.random() * ready.length)] ?? (isAnswering ? null : answering[0]);
    if (next) {
      current = next;
      endRequests();
    } else {
      await pause(500);
    }
    search = null;
  })();
  return search;
}

// A frozen server never answers. This tells it from one that is only waiting for silent nodes.
export function leaveIfSilent(server) {
  if (isTrusted(server)) probe(server, "board/servers").catch(() => leave(server));
}

export function ask(path, { signal = AbortSignal.timeout(8000), headers = {}, ...options } = {}) {
  if (!isTrusted(current)) return Promise.reject(new Error("The server's supplier is isolated."));
  const token = sessionStorage.getItem("token");
  if (token) headers = { ...headers, authorization: `Bearer ${token}` };
  return fetch(address(current, path), { ...options, headers, redirect: "error", signal: AbortSignal.any([signal, leaving.signal]) });
}

export async function reason(answer) {
  const outcome = await answer.json().catch(() => null);
  return outcome?.issue?.[0].details.text ?? `the server answered with the status ${answer.status}`;
}
