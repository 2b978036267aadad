/**
 * Reports the largest prefixes and the busiest clients and watches of this member as JSON, for
 * Insight.Top (which requires the root role) and `GET /debug/top`.
 *
 * Scans run in slices, one at a time. Prefix sizes need a scan of all keys, so they are cached for
 * `SIZES_CACHE_MS`. Watches are counted for every request, so that two responses give an event
 * rate. The HTTP page shows key names without authentication, so a flag must enable it.
 */
import type { TopAnswer } from '@conclave/api';
import { type ByteString, type Clock, decodeUtf8, fromByteString } from '@conclave/base';
import type { HttpExtension } from '@conclave/client-endpoints';
import type { KvStore, PrefixSizes } from '@conclave/mvcc';
import type { RangeWatchers, WatchRoom, WatchersByRange } from '@conclave/watch';
import type { Traffic } from './traffic.js';

const PATH = '/debug/top';
const KEPT_MS = 10_000;
/** The number of path segments in a prefix. */
export const DEPTH_DEFAULT = 2;
const DEPTH_MAX = 8;
const LIMIT_DEFAULT = 20;
const LIMIT_MAX = 1_000;
/** The maximum number of requests that wait for a scan. */
const WAITERS_MAX = 64;
const REFUSAL = `${PATH} is disabled because it exposes key names; start the member with --enable-debug-top`;

export interface TopPorts {
  readonly store: Pick<KvStore, 'survey'>;
  readonly watches: Pick<WatchRoom, 'survey'>;
  readonly clock: Clock;
  readonly traffic: Pick<Traffic, 'clients' | 'prefixes' | 'look'>;
}

interface Sizes extends PrefixSizes {
  readonly depth: number;
  readonly tookMs: number;
}

export class Top {
  readonly #traffic: TopPorts['traffic'];
  readonly #sizes: SharedWalk<Sizes>;
  readonly #watches: SharedWalk<WatchersByRange>;

  constructor({ store, watches, clock, traffic }: TopPorts) {
    this.#traffic = traffic;
    this.#sizes = new SharedWalk(clock, KEPT_MS, (depth, done) => {
      const startMs = clock.monotonicMs();
      store.survey(depth, (sizes) => {
        done({ ...sizes, depth, tookMs: clock.monotonicMs() - startMs });
      });
    });
    this.#watches = new SharedWalk(clock, 0, (_depth, done) => watches.survey(done));
  }

  /**
   * `depth` is the number of path segments in a prefix, and `limit` the number of rows in each
   * list. The result is null if too many requests are waiting.
   */
  get(depth: number, limit: number, answer: (top: TopAnswer | null) => void): void {
    const countedMs = Math.round(this.#traffic.look());
    this.#sizes.get(depth, (sizes) => {
      if (sizes === null) return answer(null);
      // Count watches last, so that the counters are current when the response is sent.
      this.#watches.get(0, (watches) => {
        if (watches === null) return answer(null);
        const json = `${JSON.stringify(asJson(sizes, watches, this.#traffic, limit))}\n`;
        answer({ json, countedMs });
      });
    });
  }
}

/** The result is null if too many requests are waiting. */
type Answer<Found> = (found: Found | null) => void;

type Walk<Found> = (depth: number, done: (found: Found) => void) => void;

/**
 * Runs one scan at a time, shares its result among all waiting requests, and caches it for
 * `cacheMs`.
 */
class SharedWalk<Found> {
  readonly #clock: Clock;
  readonly #keptMs: number;
  readonly #walk: Walk<Found>;
  #kept: { readonly depth: number; readonly atMs: number; readonly found: Found } | null = null;
  #isWalking = false;
  #waiters: { readonly depth: number; readonly answer: Answer<Found> }[] = [];

  constructor(clock: Clock, keptMs: number, walk: Walk<Found>) {
    this.#clock = clock;
    this.#keptMs = keptMs;
    this.#walk = walk;
  }

  get(depth: number, answer: Answer<Found>): void {
    const kept = this.#kept;
    const isKept = kept !== null && this.#clock.monotonicMs() - kept.atMs < this.#keptMs;
    if (isKept && kept.depth === depth) return answer(kept.found);
    if (this.#waiters.length >= WAITERS_MAX) return answer(null);
    this.#waiters.push({ depth, answer });
    if (!this.#isWalking) this.#run(depth);
  }

  #run(depth: number): void {
    this.#isWalking = true;
    this.#walk(depth, (found) => {
      if (this.#keptMs > 0) this.#kept = { depth, atMs: this.#clock.monotonicMs(), found };
      this.#isWalking = false;
      const ready = this.#waiters.filter((waiter) => waiter.depth === depth);
      this.#waiters = this.#waiters.filter((waiter) => waiter.depth !== depth);
      for (const { answer } of ready) answer(found);
      const next = this.#waiters[0];
      if (next !== undefined && !this.#isWalking) this.#run(next.depth);
    });
  }
}

/**
 * Serves `/debug/top`. If `top` is null, it responds with 403 and names the flag that enables it.
 */
export function topPage(top: Top | null): HttpExtension {
  return (request, response, path) => {
    if (path !== PATH) return false;
    const send = (status: number, body: object | string): void => {
      const text = typeof body === 'string' ? body : `${JSON.stringify(body)}\n`;
      response.statusCode = status;
      response.setHeader('Content-Type', 'application/json');
      response.setHeader('Content-Length', Buffer.byteLength(text));
      response.end(text);
    };
    if (request.method !== 'GET') send(405, { error: 'method not allowed; use GET' });
    else if (top === null) send(403, { error: REFUSAL });
    else {
      const query = new URLSearchParams((request.url ?? '').split('?')[1] ?? '');
      const depth = numberOf(query.get('depth'), DEPTH_DEFAULT, DEPTH_MAX);
      const limit = numberOf(query.get('limit'), LIMIT_DEFAULT, LIMIT_MAX);
      if (depth === null || limit === null) {
        send(400, {
          error: `depth must be between 1 and ${DEPTH_MAX}, and limit between 1 and ${LIMIT_MAX}`,
        });
        return true;
      }
      top.get(depth, limit, (answer) => {
        if (answer === null) send(429, { error: 'too many pending requests; try again later' });
        else send(200, answer.json);
      });
    }
    return true;
  };
}

/** Returns null unless `text` is an integer from 1 to `max`. */
function numberOf(text: string | null, fallback: number, max: number): number | null {
  if (text === null) return fallback;
  const value = /^\d{1,6}$/.test(text) ? Number(text) : 0;
  return value >= 1 && value <= max ? value : null;
}

function asJson(
  sizes: Sizes,
  watches: WatchersByRange,
  traffic: TopPorts['traffic'],
  limit: number,
): object {
  return {
    depth: sizes.depth,
    tookMilliseconds: Math.round(sizes.tookMs),
    keys: sizes.keys,
    versions: sizes.versions,
    prefixes: sizes.prefixes.slice(0, limit).map((p) => ({ ...p, prefix: textOf(p.prefix) })),
    otherPrefixes: sizes.other,
    watches: watches.ranges.slice(0, limit).map(asWatch),
    otherWatches: watches.other,
    requests: traffic.prefixes(limit).map((p) => ({ ...p, prefix: textOf(p.prefix) })),
    clients: traffic.clients(limit),
  };
}

function asWatch({ key, end, ...rest }: RangeWatchers): object {
  return {
    key: textOf(key),
    ...(end === '' ? {} : { end: end === null ? null : textOf(end) }),
    ...rest,
  };
}

/** For display only: invalid UTF-8 becomes the replacement character. */
function textOf(bytes: ByteString): string {
  return decodeUtf8(fromByteString(bytes));
}
