/**
 * Recent request rates by client and by key prefix, for `conclavectl top`. Counting runs while the
 * statistics are being read and for `IDLE_TIMEOUT_MS` afterwards, or always with
 * `--enable-debug-top`.
 *
 * Calls forwarded by another member are counted there, and the member's own health checks are not
 * counted. A period holds up to `NAMES_MAX` clients and prefixes; the rest is summed as `OTHERS`.
 */
import {
  type ByteString,
  type CallHandler,
  type RequestHeaders,
  type Clock,
  type CallObserver,
  observeCall,
  observeUnary,
  toByteString,
} from '@conclave/base';
import {
  type Codec,
  DecodeError,
  KvService,
  type TxnRequest,
  isTxnInspectable,
} from '@conclave/wire';

const { range, put, deleteRange, txn } = KvService;
/** Protobuf field 1, length-delimited. */
const KEY_FIELD_TAG = 0x0a;
const SLASH = 0x2f;
/** A power of two. */
const RECENT_SLOTS = 1_024;
const PERIOD_MS = 5_000;
const IDLE_TIMEOUT_MS = 60_000;
const NAMES_MAX = 1_000;
/** Keys are counted before authentication, and the last period is retained indefinitely. */
const PREFIX_BYTES_MAX = 512;
const OTHERS = '(others)';
/** The addresses of other members and of this member's own client endpoints. */
const NO_CLIENT = /^(member .*|edge)$/;

type ClientCounters = {
  calls: number;
  requestBytes: number;
  answerBytes: number;
};

type PrefixCounters = {
  reads: number;
  writes: number;
};

const noCalls = (): ClientCounters => ({ calls: 0, requestBytes: 0, answerBytes: 0 });
const noKeys = (): PrefixCounters => ({ reads: 0, writes: 0 });

interface RecentPrefix {
  readonly prefix: ByteString;
  readonly counters: PrefixCounters;
}

function equalsBytes(text: ByteString, bytes: Uint8Array, lo: number, hi: number): boolean {
  if (text.length !== hi - lo) return false;
  for (let at = lo; at < hi; at++) if (text.charCodeAt(at - lo) !== bytes[at]) return false;
  return true;
}

class Period {
  readonly fromMs: number;
  readonly clients = new Map<string, ClientCounters>();
  readonly prefixes = new Map<ByteString, PrefixCounters>();
  /** A direct-mapped cache in front of `prefixes`, indexed by a hash of the prefix. */
  readonly #recent = Array.from<RecentPrefix | undefined>({ length: RECENT_SLOTS });

  constructor(fromMs: number) {
    this.fromMs = fromMs;
  }

  /** Returns the counters for the key in `bytes[lo, hi)`. Creates no string for a known prefix. */
  prefixCounters(bytes: Uint8Array, lo: number, hi: number, depth: number): PrefixCounters {
    // The same rule as mvcc's `prefixOf`: up to `depth` slashes, not counting a leading one.
    const last = Math.min(hi, lo + PREFIX_BYTES_MAX);
    let end = lo < hi && bytes[lo] === SLASH ? lo + 1 : lo;
    for (let at = end, left = depth; at < last && left > 0; at++) {
      if (bytes[at] !== SLASH) continue;
      end = at + 1;
      left--;
    }
    let hash = 0;
    for (let at = lo; at < end; at++) hash = (hash * 31 + (bytes[at] as number)) | 0;
    const slot = hash & (RECENT_SLOTS - 1);
    const recent = this.#recent[slot];
    if (recent !== undefined && equalsBytes(recent.prefix, bytes, lo, end)) return recent.counters;
    const prefix = toByteString(bytes, lo, end);
    const counters = countersFor(this.prefixes, prefix, noKeys);
    this.#recent[slot] = { prefix, counters };
    return counters;
  }
}

export class TrafficCounter {
  readonly #clock: Clock;
  readonly #depth: number;
  readonly #isAlways: boolean;
  #isCounting: boolean;
  #sinceMs: number;
  /** Counting stops at this time unless the statistics are read again. */
  #untilMs = Number.NEGATIVE_INFINITY;
  #current: Period;
  /** The last complete period. */
  #last: Period | null = null;

  /** `depth` is the number of path segments in a prefix. With `isAlways`, counting never stops. */
  constructor(clock: Clock, depth: number, isAlways: boolean) {
    this.#clock = clock;
    this.#depth = depth;
    this.#isAlways = isAlways;
    this.#isCounting = isAlways;
    this.#sinceMs = clock.monotonicMs();
    this.#current = new Period(this.#sinceMs);
  }

  /** Starts or extends counting, and returns for how many milliseconds it has been running. */
  markRead(): number {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#isAlways && (!this.#isCounting || nowMs >= this.#untilMs)) {
      this.#isCounting = true;
      this.#sinceMs = nowMs;
      this.#current = new Period(nowMs);
      this.#last = null;
    }
    this.#untilMs = nowMs + IDLE_TIMEOUT_MS;
    return nowMs - this.#sinceMs;
  }

  get isCounting(): boolean {
    return this.#isCounting;
  }

  /** Wraps `handler` so that its calls are counted. */
  counted(handler: CallHandler): CallHandler {
    return {
      open: (call) => {
        const { headers } = call;
        if (!this.#isCounting || NO_CLIENT.test(headers.peer.address)) return handler.open(call);
        return observeCall(handler, new TrafficObserver(this, headers, false), call);
      },
      unary: (headers) => {
        if (NO_CLIENT.test(headers.peer.address)) return handler.unary?.(headers) ?? null;
        return observeUnary(handler, new TrafficObserver(this, headers, true));
      },
    };
  }

  /** Returns the rates per second of the busiest clients, in descending order. */
  clients(limit: number): readonly ({ client: string } & ClientCounters)[] {
    const rates = this.#rates((period) => period.clients, noCalls);
    const rows = [...rates].map(([client, counters]) => ({ client, ...counters }));
    return rows.sort((a, b) => b.calls - a.calls).slice(0, limit);
  }

  prefixes(limit: number): readonly ({ prefix: ByteString } & PrefixCounters)[] {
    const rates = this.#rates((period) => period.prefixes, noKeys);
    const rows = [...rates].map(([prefix, counters]) => ({ prefix, ...counters }));
    return rows.sort((a, b) => b.reads + b.writes - a.reads - a.writes).slice(0, limit);
  }

  /** Counts the keys of a request. A malformed request is left for the handler to reject. */
  countKeys(method: string, bytes: Uint8Array): void {
    try {
      if (method === range.path) this.#firstKey(range.request, bytes, false);
      else if (method === put.path) this.#firstKey(put.request, bytes, true);
      else if (method === deleteRange.path) this.#firstKey(deleteRange.request, bytes, true);
      else if (method === txn.path && isTxnInspectable(bytes)) this.#txn(txn.request.decode(bytes));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }

  /** Clients encode the key first, so a short key is found without decoding the request. */
  #firstKey(
    codec: Pick<Codec<{ key: Uint8Array }>, 'decode'>,
    bytes: Uint8Array,
    isWrite: boolean,
  ): void {
    const length = bytes[1] ?? 0;
    const isShort = bytes[0] === KEY_FIELD_TAG && length < 0x80 && 2 + length <= bytes.length;
    if (isShort) this.#key(bytes, isWrite, 2, 2 + length);
    else this.#key(codec.decode(bytes).key, isWrite);
  }

  /**
   * The outcome is not known yet, so count the success branch, or the failure branch if that is
   * empty.
   */
  #txn({ success, failure }: TxnRequest): void {
    for (const { request } of success.length > 0 ? success : failure) {
      if (request?.$case === 'requestPut') this.#key(request.requestPut.key, true);
      else if (request?.$case === 'requestRange') this.#key(request.requestRange.key, false);
      else if (request?.$case === 'requestDeleteRange') {
        this.#key(request.requestDeleteRange.key, true);
      } else if (request?.$case === 'requestTxn') this.#txn(request.requestTxn);
    }
  }

  #key(bytes: Uint8Array, isWrite: boolean, lo = 0, hi = bytes.length): void {
    const counters = this.#current.prefixCounters(bytes, lo, hi, this.#depth);
    if (isWrite) counters.writes++;
    else counters.reads++;
  }

  /** The period that `advance` last selected. */
  get period(): Period {
    return this.#current;
  }

  /** Starts a new period if the current one has ended, and returns the current period. */
  advance(): Period {
    const nowMs = this.#clock.monotonicMs();
    const age = nowMs - this.#current.fromMs;
    if (age < PERIOD_MS) return this.#current;
    if (nowMs >= this.#untilMs) this.#isCounting = this.#isAlways;
    // After a pause, the last complete period was empty.
    this.#last = age < 2 * PERIOD_MS ? this.#current : new Period(nowMs - PERIOD_MS);
    this.#current = new Period(nowMs);
    return this.#current;
  }

  /** Returns rates per second, to one decimal place, over the last complete period and the current one. */
  #rates<Name extends string>(
    select: (period: Period) => Map<string, Record<Name, number>>,
    none: () => Record<Name, number>,
  ): Map<string, Record<Name, number>> {
    const now = this.advance();
    const periods = this.#last === null ? [now] : [this.#last, now];
    const seconds = Math.max(1, (this.#clock.monotonicMs() - (this.#last ?? now).fromMs) / 1_000);
    const names = Object.keys(none()) as Name[];
    const sums = new Map<string, Record<Name, number>>();
    for (const [key, counters] of periods.flatMap((period) => [...select(period)])) {
      const sum = countersFor(sums, key, none);
      for (const name of names) sum[name] += counters[name];
    }
    for (const sum of sums.values()) {
      for (const name of names) sum[name] = Math.round((sum[name] / seconds) * 10) / 10;
    }
    return sums;
  }
}

/**
 * Identifies a client by its host, because ports change with each connection, and a gateway by its
 * name.
 */
function clientName(address: string): string {
  if (address.startsWith('gateway ')) return address.split(' ', 2).join(' ');
  return address.replace(/:\d+$/, '');
}

function countersFor<T>(byName: Map<string, T>, name: string, none: () => T): T {
  const known = byName.get(name);
  if (known !== undefined) return known;
  if (byName.size >= NAMES_MAX && name !== OTHERS) return countersFor(byName, OTHERS, none);
  const counters = none();
  byName.set(name, counters);
  return counters;
}

class TrafficObserver implements CallObserver {
  readonly headers: RequestHeaders;
  readonly #traffic: TrafficCounter;
  /** If true, the clock is read once per batch of calls instead of once per message. */
  readonly #isBatched: boolean;
  #isInBatch = false;
  #client = '';
  /** The client's counters in `#period`. */
  #cached = noCalls();
  #period: Period | null = null;

  constructor(traffic: TrafficCounter, headers: RequestHeaders, isBatched: boolean) {
    this.#traffic = traffic;
    this.headers = headers;
    this.#isBatched = isBatched;
  }

  get isActive(): boolean {
    return this.#traffic.isCounting;
  }

  started(): null {
    if (!this.#isInBatch) this.#traffic.advance();
    this.#isInBatch = this.#isBatched;
    this.#client ||= clientName(this.headers.peer.address);
    this.#counters().calls++;
    return null;
  }

  received(message: Uint8Array): void {
    this.#counters().requestBytes += message.length;
    this.#traffic.countKeys(this.headers.method, message);
  }

  sent(_messages: number, bytes: number): void {
    this.#counters().answerBytes += bytes;
  }

  flushed(): void {
    this.#isInBatch = false;
  }

  #counters(): ClientCounters {
    if (!this.#isBatched) this.#traffic.advance();
    const period = this.#traffic.period;
    if (this.#period !== period) {
      this.#period = period;
      this.#cached = countersFor(period.clients, this.#client, noCalls);
    }
    return this.#cached;
  }
}
