// Polls the cluster's status while the cluster view is open.
import { addEvent, record } from "./cluster-history.js";
import { drawCluster, drawNotLive } from "./cluster-view.js";
import { byID, pause } from "./elements.js";
import { ask, currentServer, leave, leaveIfSilent, leaveRefusing, noteIsolated, reason } from "./servers.js";

const POLL_MS = 1000;
// The status request's timeout. A server may query the nodes in three rounds, and waits a second for unreachable ones
// in each.
const ANSWER_MAX_MS = 4000;

// Returns `{ status, askedAt }`, or else `{ problem, code }`.
async function fetchStatus() {
  const askedAt = Date.now();
  const server = currentServer();
  try {
    const answer = await ask("board/cluster", { signal: AbortSignal.timeout(ANSWER_MAX_MS) });
    if (answer.ok) return { status: await answer.json(), askedAt };
    const problem = await reason(answer);
    return answer.status === 401 && (await leaveRefusing(server)) ? fetchStatus() : { problem, code: answer.status };
  } catch {
    return { problem: "the server does not answer" };
  }
}

// Fetches the status, and tries another server first if this one fails or reaches no leader: it may itself be
// partitioned.
export async function fetchWithFailover() {
  const server = currentServer();
  leaveIfSilent(server);
  const result = await fetchStatus();
  const { status, code } = result;
  if (status) noteIsolated(status.isolated ?? [], { isCurrent: Boolean(status.isolated) && status.writes_possible });
  if (code < 500 || status?.keyspaces.some((keyspace) => keyspace.leader)) return result;
  await leave(server, { isAnswering: Boolean(status) });
  return currentServer() === server ? result : fetchStatus();
}

// Polls and draws the status. By default, as on the dispatch board, it does not fail over, because a change of server
// would abort the dispatcher's requests.
export async function watchCluster({ askForToken, poll = fetchStatus, showConnection = () => {} }) {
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
    const { status, problem, code, askedAt } = await poll();
    if (status) {
      record(status, askedAt, { isResumed: !wasLive });
      drawCluster();
    } else {
      if (wasLive) addEvent("bad", `The page gets no status: ${problem}.`);
      drawNotLive(code === 401 ? "signing in" : problem);
      if (code === 401) askForToken(problem);
    }
    wasLive = Boolean(status);
    showConnection(wasLive);
    await next;
  }
}
