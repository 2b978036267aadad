/**
 * Reports the largest prefixes and the busiest clients and watches of this member as JSON, for
 * Insight.Top (which requires the root role) and `GET /debug/top`.
 *
 * Scans run in slices, one at a time. Prefix sizes need a scan of all keys, so they are cached for
 * `SIZES_CACHE_MS`. Watches are counted for every request, so that two responses give an event
 * rate. The HTTP page shows key names without authentication, so a flag must enable it.
 */
import { type ByteString, type Clock, decodeUtf8, fromByteString } from '@conclave/base';
import { type HttpExtension, sendBody } from '@conclave/client-endpoints';
import type { PrefixSizes, TopResult } from '@conclave/insight';
import type { RangeWatchers, WatchDispatcher, WatchersByRange } from '@conclave/watch';
import type { TrafficCounter } from './traffic.js';

const PATH = '/debug/top';
const SIZES_CACHE_MS = 10_000;
/** The number of path segments in a prefix. */
export const DEPTH_DEFAULT = 2;
const DEPTH_MAX = 8;
const LIMIT_DEFAULT = 20;
const LIMIT_MAX = 1_000;
/** The maximum number of requests that wait for a scan. */
const WAITERS_MAX = 64;
const DISABLED_MESSAGE = `${PATH} is disabled because it exposes key names; start the member with --enable-debug-top`;

export interface TopPorts {
  readonly store: { survey(depth: number, done: (sizes: PrefixSizes) => void): void };
  readonly watches: Pick<WatchDispatcher, 'survey'>;
  readonly clock: Clock;
  readonly traffic: Pick<TrafficCounter, 'clients' | 'prefixes' | 'markRead'>;
}

interface Sizes extends PrefixSizes {
  readonly depth: number;
  readonly tookMs: number;
}

export class TopReporter {
  readonly #traffic: TopPorts['traffic'];
  readonly #sizes: SharedScan<Sizes>;
  readonly #watches: SharedScan<WatchersByRange>;

  constructor({ store, watches, clock, traffic }: TopPorts) {
    this.#traffic = traffic;
    this.#sizes = new SharedScan(clock, SIZES_CACHE_MS, (depth, done) => {
      const startMs = clock.monotonicMs();
      store.survey(depth, (sizes) => {
        done({ ...sizes, depth, tookMs: clock.monotonicMs() - startMs });
      });
    });
    this.#watches = new SharedScan(clock, 0, (_depth, done) => watches.survey(done));
  }

  /**
   * `depth` is the number of path segments in a prefix, and `limit` the number of rows in each
   * list. The result is null if too many requests are waiting.
   */
  get(depth: number, limit: number, reply: (top: TopResult | null) => void): void {
    const countedMs = Math.round(this.#traffic.markRead());
    this.#sizes.get(depth, (sizes) => {
      if (sizes === null) return reply(null);
      // Count watches last, so that the counters are current when the response is sent.
      this.#watches.get(0, (watches) => {
        if (watches === null) return reply(null);
        const json = `${JSON.stringify(asJson(sizes, watches, this.#traffic, limit))}\n`;
        reply({ json, countedMs });
      });
    });
  }
}

/** The result is null if too many requests are waiting. */
type ScanCallback<Result> = (result: Result | null) => void;

type Scan<Result> = (depth: number, done: (result: Result) => void) => void;

/**
 * Runs one scan at a time, shares its result among all waiting requests, and caches it for
 * `cacheMs`.
 */
class SharedScan<Result> {
  readonly #clock: Clock;
  readonly #cacheMs: number;
  readonly #scan: Scan<Result>;
  #cached: { readonly depth: number; readonly atMs: number; readonly result: Result } | null = null;
  #isScanning = false;
  #waiters: { readonly depth: number; readonly reply: ScanCallback<Result> }[] = [];

  constructor(clock: Clock, cacheMs: number, scan: Scan<Result>) {
    this.#clock = clock;
    this.#cacheMs = cacheMs;
    this.#scan = scan;
  }

  get(depth: number, reply: ScanCallback<Result>): void {
    const cached = this.#cached;
    const isFresh = cached !== null && this.#clock.monotonicMs() - cached.atMs < this.#cacheMs;
    if (isFresh && cached.depth === depth) return reply(cached.result);
    if (this.#waiters.length >= WAITERS_MAX) return reply(null);
    this.#waiters.push({ depth, reply });
    if (!this.#isScanning) this.#run(depth);
  }

  #run(depth: number): void {
    this.#isScanning = true;
    this.#scan(depth, (result) => {
      if (this.#cacheMs > 0) this.#cached = { depth, atMs: this.#clock.monotonicMs(), result };
      this.#isScanning = false;
      const ready = this.#waiters.filter((waiter) => waiter.depth === depth);
      this.#waiters = this.#waiters.filter((waiter) => waiter.depth !== depth);
      for (const { reply } of ready) reply(result);
      const next = this.#waiters[0];
      if (next !== undefined && !this.#isScanning) this.#run(next.depth);
    });
  }
}

/**
 * Serves `/debug/top`. If `top` is null, it responds with 403 and names the flag that enables it.
 */
export function topPage(top: TopReporter | null): HttpExtension {
  return (request, response, path) => {
    if (path !== PATH) return false;
    const send = (status: number, body: object | string): void => {
      const text = typeof body === 'string' ? body : `${JSON.stringify(body)}\n`;
      sendBody(response, status, 'application/json', text);
    };
    if (request.method !== 'GET') send(405, { error: 'method not allowed; use GET' });
    else if (top === null) send(403, { error: DISABLED_MESSAGE });
    else {
      const query = new URLSearchParams((request.url ?? '').split('?')[1] ?? '');
      const depth = parseQueryNumber(query.get('depth'), DEPTH_DEFAULT, DEPTH_MAX);
      const limit = parseQueryNumber(query.get('limit'), LIMIT_DEFAULT, LIMIT_MAX);
      if (depth === null || limit === null) {
        send(400, {
          error: `depth must be between 1 and ${DEPTH_MAX}, and limit between 1 and ${LIMIT_MAX}`,
        });
        return true;
      }
      top.get(depth, limit, (reply) => {
        if (reply === null) send(429, { error: 'too many pending requests; try again later' });
        else send(200, reply.json);
      });
    }
    return true;
  };
}

/** Returns null unless `text` is an integer from 1 to `max`. */
function parseQueryNumber(text: string | null, fallback: number, max: number): number | null {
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
