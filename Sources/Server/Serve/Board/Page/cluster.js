// Polls the cluster's status while the cluster view is open, and fails over to another server when it must.
import { addEvent, record } from "./cluster-history.js";
import { drawCluster, drawNotLive } from "./cluster-view.js";
import { byID, pause } from "./elements.js";
import { ask, currentServer, leave, leaveIfSilent, noteIsolated, reason } from "./servers.js";

const POLL_MS = 1000;
// A server waits a second for each round of silent nodes, and may need three rounds.
const ANSWER_MAX_MS = 4000;

// Returns `{ status }`, or else `{ problem, code }`.
async function fetchStatus() {
  try {
    const answer = await ask("board/cluster", { signal: AbortSignal.timeout(ANSWER_MAX_MS) });
    return answer.ok ? { status: await answer.json() } : { problem: await reason(answer), code: answer.status };
  } catch {
    return { problem: "no server answers" };
  }
}

// A server that reaches no leader may be the one that is partitioned, so another gets a try before anything is shown.
async function fetchWithFailover() {
  const server = currentServer();
  let askedAt = Date.now();
  leaveIfSilent(server);
  let result = await fetchStatus();
  const isFinal = result.code < 500 || result.status?.keyspaces.some((keyspace) => keyspace.leader);
  if (!isFinal) await leave(server, { isAnswering: Boolean(result.status) });
  if (!isFinal && currentServer() !== server) {
    askedAt = Date.now();
    result = await fetchStatus();
  }
  return { ...result, askedAt };
}

export async function watchCluster({ askForToken, showConnection = () => {} }) {
  let wasLive = false;
  while (true) {
    if (byID("cluster").hidden) {
      if (wasLive) {
        addEvent("quiet", "Not watching, because this view is closed.");
        drawNotLive("asking the server");
      }
      wasLive = false;
      await pause(200);
      continue;
    }
    const next = pause(POLL_MS);
    const { status, problem, code, askedAt } = await fetchWithFailover();
    if (status) {
      const hasIsolation = status.suppliers.some((supplier) => supplier.state === "isolated");
      if (status.writes_possible && !hasIsolation) noteIsolated([], { isCurrent: true });
      record(status, askedAt, { isResumed: !wasLive });
      drawCluster();
    } else {
      if (wasLive) addEvent("bad", `The page gets no status: ${problem}.`);
      drawNotLive(problem);
      if (code === 401) askForToken(problem);
    }
    wasLive = Boolean(status);
    showConnection(wasLive);
    await next;
  }
}
