// @ts-check
// Reads the agent's API. Only GETs with look=0, which the agent answers without a request to a service or a site.
import { useEffect, useState } from "preact/hooks";

const PAUSE_MS = 2000;
const LATE_MS = 3000;
const TIMEOUT_MS = 20000;

/** The error while the page waits for the first response after a time in the background. */
export const RESUMING = "the page was in the background";

/** The error of an agent that has no other site, for all that is about replication. */
export const NOT_REPLICATING = "not-replicating";

/**
 * A relative URL, so that a reverse proxy may add a prefix.
 * @param {string} path
 * @param {Record<string, string>} [query]
 */
export const api = (path, query) => `_cheops/v1/${path}?${new URLSearchParams({ look: "0", ...query })}`;

/**
 * @param {string} url
 * @param {AbortSignal} signal
 * @returns {Promise<Polled<any>>}
 */
async function read(url, signal) {
  try {
    const response = await fetch(url, { cache: "no-store", signal });
    const type = response.headers.get("Content-Type") ?? "";

    // A scope that cannot be planned is explained with 422.
    if (type.startsWith("application/json") && (response.ok || response.status === 422)) {
      return { data: await response.json(), at: Date.now(), url };
    }

    if (!type.startsWith("application/problem+json")) return { error: `the response has status ${response.status} and is not the API's` };
    const problem = await response.json();
    const kind = String(problem.type).split(":").pop();
    return { error: problem.detail ?? problem.title, problem: kind, ...(response.status < 500 && { data: undefined }) };
  } catch {
    return { error: signal.aborted ? `no response within ${TIMEOUT_MS / 1000} s` : "the connection failed" };
  }
}

/**
 * Reads a URL again and again while the page is visible, one request at a time. When the URL changes, the data of the last one stay
 * until the new one has responded.
 * @template T
 * @param {string | null} url null reads nothing
 * @returns {Polled<T>}
 */
export function usePoll(url) {
  const [state, setState] = useState(/** @type {Polled<T>} */ ({}));
  useEffect(() => {
    if (url === null) return setState({});
    /** @type {AbortController | undefined} */
    let running;
    let next = 0;

    /** @param {Polled<T>} change */
    const update = change => setState(last => ({ data: last.data, at: last.at, url: last.url, ...change }));

    const poll = async () => {
      const own = (running = new AbortController());
      const started = performance.now();
      const late = setTimeout(() => running === own && update({ error: `no response for more than ${LATE_MS / 1000} s` }), LATE_MS);
      const timeout = setTimeout(() => own.abort(), TIMEOUT_MS);
      const result = await read(url, own.signal);
      clearTimeout(late);
      clearTimeout(timeout);
      if (running !== own) return;
      update(result);

      // A response that takes long is asked for less often, to spare a small machine or a slow link.
      next = setTimeout(poll, result.error ? PAUSE_MS : Math.max(PAUSE_MS, Math.min(3 * (performance.now() - started), 3 * PAUSE_MS)));
    };

    const stop = () => {
      clearTimeout(next);
      running?.abort();
      running = undefined;
    };

    const follow = () => {
      stop();
      if (document.hidden) update({ error: RESUMING });
      else poll();
    };

    follow();
    document.addEventListener("visibilitychange", follow);
    return () => {
      stop();
      document.removeEventListener("visibilitychange", follow);
    };
  }, [url]);
  return state;
}
