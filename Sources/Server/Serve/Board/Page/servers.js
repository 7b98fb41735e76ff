// Chooses the server that the page talks to. The page never navigates, so everything in it survives a change of server.
import { pause } from "./elements.js";

const PROBE_MAX_MS = 1200;
// How long the page avoids a server that has refused its session.
const REFUSAL_MEMORY_MS = 20000;

const own = { origin: location.origin, isOwn: true };
let servers = [own];
// The instances of oauth2-proxy at which people can sign in. The page may have come from one of them.
let proxies = [];
let hasList = false;
// The server that the page starts with: its own, or the one behind its proxy.
let first = own;
let current = own;
// Aborts the pending requests when the page switches to another server.
let leaving = new AbortController();
let search = null;
let isolated = JSON.parse(sessionStorage.getItem("isolated") ?? "[]");

// True unless the server's supplier is isolated. While any supplier is, a server whose supplier is unknown is not
// trusted either.
export function isTrusted(server) {
  return isolated.length === 0 || (server.supplier !== undefined && !isolated.includes(server.supplier));
}

// The holder of the OpenID Connect session, as `{ name, issuer, subject, expires, signOutURL }`. It is null with a
// pasted token.
export const account = () => JSON.parse(sessionStorage.getItem("account"));

// True if the server would accept the page's credential. A proxy would replace it with its own, and a server without
// the session's issuer would refuse it.
function takesCredential(server) {
  if (server.isProxy || performance.now() - server.refusedAt < REFUSAL_MEMORY_MS) return false;
  return !account() || (server.issuers ?? []).includes(account().issuer);
}

const isUsable = (server) => isTrusted(server) && !server.isSilent && takesCredential(server);

export function forgetRefusals() {
  for (const server of servers) delete server.refusedAt;
}

export async function useCredential(token, person = null) {
  forgetRefusals();
  for (const key of ["token", "account"]) sessionStorage.removeItem(key);
  if (token) sessionStorage.setItem("token", token);
  if (!person) return;
  sessionStorage.setItem("account", JSON.stringify(person));
  if (!isUsable(current)) await leave(current);
}

// Returns the proxies to offer, the page's own first. A proxy without a stated supplier is offered during an isolation
// too, because it gets no credential from this page, and its own page checks its supplier.
export function signInProxies() {
  const others = proxies.filter(({ origin, supplier }) => origin !== own.origin && !isolated.includes(supplier));
  return own.isProxy && isTrusted(own) ? [{ isOwn: true }, ...others] : others;
}

// True if the place that the page came from still serves it.
export const canReload = () => (own.isProxy ? !own.isSilent : current.isOwn);

// Fetches a public path from a server, without sending the user's token.
async function probe(server, path, timeout = PROBE_MAX_MS) {
  const answer = await fetch(address(server, path), { signal: AbortSignal.timeout(timeout) });
  if (!answer.ok) throw new Error("The server is not ready.");
  return answer;
}

// Uses a relative URL for the page's own server, because a proxy may serve it under a path prefix.
function address(server, path) {
  return server.isOwn ? path : `${server.origin}/${path}`;
}

async function learnServers() {
  const { supplier, others, oidc } = await (await probe(own, "board/servers", 5000)).json();
  const isOwn = ({ origin }) => [location.origin, location.origin.replace("//localhost:", "//127.0.0.1:")].includes(origin);
  if (hasList) return;
  hasList = true;
  proxies = oidc?.proxies ?? [];
  own.isProxy = proxies.some(isOwn);
  servers = [own, ...others.filter((other) => !isOwn(other))];
  const upstream = own.isProxy ? others.find(({ origin }) => origin === new URL(oidc.server).origin) : undefined;
  own.supplier = [...proxies, ...others].find(isOwn)?.supplier ?? upstream?.supplier ?? supplier;
  if (own.isProxy) current = first = upstream ?? servers.at(-1);
}

// Asks the servers which suppliers are isolated. This runs before the token is sent to a server.
//
// A compromised server may lie. So a server's report of its own supplier is believed only while no supplier is
// isolated, and an isolation only if most of the other suppliers that answer report it.
export async function survey({ skipped } = {}) {
  if (!hasList) await learnServers().catch(() => {});
  const reports = new Map();
  await Promise.all(servers.filter((server) => server !== skipped && isTrusted(server)).map(async (server) => {
    const report = await probe(server, "board/servers").then((answer) => answer.json()).catch(() => null);
    server.isSilent = !report;
    if (report) server.issuers = report.oidc?.issuers;
    if (isolated.length === 0) server.supplier ??= report?.supplier;
    if (report && server.supplier) reports.set(server.supplier, [...(reports.get(server.supplier) ?? []), ...(report.isolated ?? [])]);
  }));
  const isAgreed = (supplier) => {
    const votes = [...reports].filter(([witness]) => witness !== supplier).map(([, named]) => named.includes(supplier));
    return 2 * votes.filter(Boolean).length > votes.length;
  };
  noteIsolated([...reports.values()].flat().filter(isAgreed));
}

// Records isolated suppliers. Earlier entries are dropped only with `isCurrent`, because only a server in contact with
// the cluster can know that an isolation has ended.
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
  const spare = servers.filter((server) => server !== current && isUsable(server)).length;
  if (!isTrusted(current)) return "its supplier is isolated";
  return current === first ? `${spare || "no"} other server${spare === 1 ? "" : "s"}` : `via ${new URL(current.origin).host}`;
}

// Fails over to another server that is ready. If none is, and the current one does not answer, it picks any that
// responds, which can still send its last known lists.
export function leave(server, { isAnswering = false } = {}) {
  if (server !== current) return Promise.resolve();
  search ??= (async () => {
    const others = servers.filter((other) => other !== server && isTrusted(other) && !other.isProxy);
    const surveyed = survey({ skipped: server });
    const isReady = await Promise.all(others.map((other) => probe(other, "readyz").catch(() => null)));
    await surveyed;
    const answering = others.filter(isUsable);
    const ready = answering.filter((other) => isReady[others.indexOf(other)]);
    // Choose at random, so that a lost server's users spread over all the others.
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

// Fails over if the server does not answer a trivial request. This distinguishes a frozen server from one that is only
// waiting for unreachable nodes.
export function leaveIfSilent(server) {
  if (isTrusted(server)) probe(server, "board/servers").catch(() => leave(server));
}

// Fails over after a server has refused the session, and returns false if no other is left to try. One server with
// wrong settings or a wrong clock must not interrupt a dispatcher.
export async function leaveRefusing(server) {
  if (!account()) return false;
  server.refusedAt = performance.now();
  await leave(server, { isAnswering: true });
  return current !== server;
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
