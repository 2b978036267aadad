/**
 * Requests that were slow for one reason at one time are one row: whatever holds up a member holds up many.
 */
import type { SlowRequest } from './slow-request.js';

/** Of one episode is what begins so soon behind its end. */
const GAP_MS_MAX = 5_000;

export interface SlowEpisode {
  readonly slowest: SlowRequest;
  /** The slowest first. */
  readonly others: readonly SlowRequest[];
}

/** The slowest first. */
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

/** Those that have every word in what they asked for, or in who asked. */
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
