/**
 * Groups requests that were slow on the same member, for the same cause and at the same time. One
 * stall usually delays many requests.
 */
import type { SlowRequest } from './slow-request.js';

/** A request joins an episode if it starts within this time of the episode's end. */
const GAP_MS_MAX = 5_000;

export interface SlowEpisode {
  readonly slowest: SlowRequest;
  /** Sorted by descending latency. */
  readonly others: readonly SlowRequest[];
}

/** Returns the episodes by descending latency. */
export function groupEpisodes(calls: readonly SlowRequest[]): readonly SlowEpisode[] {
  const open = new Map<string, { endMs: number; readonly calls: SlowRequest[] }>();
  const all: SlowRequest[][] = [];
  for (const one of calls.toSorted((a, b) => a.call.timeMs - b.call.timeMs)) {
    const name = `${one.why.cause} ${one.member}`;
    const last = open.get(name);
    const endMs = one.call.timeMs + one.call.tookUs / 1_000;
    if (last !== undefined && one.call.timeMs <= last.endMs + GAP_MS_MAX) {
      last.calls.push(one);
      last.endMs = Math.max(last.endMs, endMs);
    } else {
      const begun = { endMs, calls: [one] };
      open.set(name, begun);
      all.push(begun.calls);
    }
  }
  const episodes = all.map((group): SlowEpisode => {
    const [slowest, ...others] = group.toSorted((a, b) => b.call.tookUs - a.call.tookUs);
    return { slowest: slowest as SlowRequest, others };
  });
  return episodes.toSorted((a, b) => b.slowest.call.tookUs - a.slowest.call.tookUs);
}

/** Returns the requests whose operation, keys, client or method contain every word. */
export function filterRequests(
  calls: readonly SlowRequest[],
  words: string,
): readonly SlowRequest[] {
  const wanted = words
    .toLowerCase()
    .split(/\s+/)
    .filter((word) => word !== '');
  if (wanted.length === 0) return calls;
  return calls.filter((one) => {
    const text = `${one.operation} ${one.keys} ${one.client} ${one.call.method}`.toLowerCase();
    return wanted.every((word) => text.includes(word));
  });
}
