// Chooses the server that the page talks to. The page never navigates, so everything in it survives a change of server.
import { pause } from "./elements.js";

const PROBE_MAX_MS = 1200;

const own = { origin: location.origin, isOwn: true };
let servers = [own];
let current = own;
// Requests to a server end when the page leaves it.
let leaving = new AbortController();
let search = null;
let isolated = JSON.parse(sessionStorage.getItem("isolated") ?? "[]");
let nextLearning = 0;

// A server of an unknown supplier may be that of an isolated one.
function isTrusted(server) {
  return isolated.length === 0 || (server.supplier !== undefined && !isolated.includes(server.supplier));
}

// A probe carries no token.
async function probe(server, path) {
  const answer = await fetch(`${server.origin}/${path}`, { signal: AbortSignal.timeout(PROBE_MAX_MS) });
  if (!answer.ok) throw new Error("The server is not ready.");
  return answer;
}

// The page's own server may stand under a path behind a proxy.
function address(server, path) {
  return server.isOwn ? path : `${server.origin}/${path}`;
}

export async function learnServers() {
  const { supplier, others } = await (await fetch("board/servers", { signal: AbortSignal.timeout(5000) })).json();
  const isOwn = ({ origin }) => [location.origin, location.origin.replace("//localhost:", "//127.0.0.1:")].includes(origin);
  own.supplier = others.find(isOwn)?.supplier ?? supplier;
  servers = [own, ...others.filter((other) => !isOwn(other))];
}

// A server in an attacker's hands may lie about itself. So its word counts only while no supplier is isolated.
function learnSuppliers() {
  nextLearning = performance.now() + 60000;
  for (const server of servers.filter(({ supplier, isOwn }) => !supplier && !isOwn)) {
    probe(server, "board/servers").then(async (answer) => (server.supplier ??= (await answer.json()).supplier)).catch(() => {});
  }
}

export function noteIsolated(suppliers) {
  if (String(suppliers) !== String(isolated)) sessionStorage.setItem("isolated", JSON.stringify(suppliers));
  isolated = suppliers;
  if (isolated.length === 0 && performance.now() >= nextLearning) learnSuppliers();
  if (!isTrusted(current)) leave(current);
}

export const currentServer = () => current;

export function connectionText() {
  const spare = servers.filter((server) => server !== current && isTrusted(server)).length;
  if (!isTrusted(current)) return "its supplier is isolated";
  return current.isOwn ? `${spare || "no"} other server${spare === 1 ? "" : "s"}` : `via ${new URL(current.origin).host}`;
}

// Moves to the first other server that is ready. If none is, it takes one that answers at all, for its last lists.
export function leave(server, { isAnswering = false } = {}) {
  if (server !== current) return Promise.resolve();
  search ??= (async () => {
    const others = servers.filter((other) => other !== server && isTrusted(other));
    const first = (path) => Promise.any(others.map((other) => probe(other, path).then(() => other))).catch(() => null);
    const [ready, alive] = [first("readyz"), isAnswering ? null : first("livez")];
    const next = (await ready) ?? (await alive);
    if (next && isTrusted(next)) {
      current = next;
      leaving.abort();
      leaving = new AbortController();
    } else {
      await pause(500);
    }
    search = null;
  })();
  return search;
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
