/**
 * Who asks a member for how much, and about which keys, within the last seconds. It stands in front of the
 * handler of Calls. Since that costs each of them about a microsecond, it counts only while somebody looks,
 * and for `LOOKING_MS` after, unless the member was started with `--enable-debug-top`.
 *
 * Left out are Calls that another member sends on, which are counted where their client is, and those by
 * which this member looks after its own health.
 *
 * Bounds: `NAMES_MAX` clients and as many prefixes a period; what comes on top is summed up under `OTHERS`.
 */
import {
  type ByteString,
  type CallHandler,
  type RequestHeaders,
  type Clock,
  type ServerCall,
  type ServerCallEvents,
  type StatusCode,
  toByteString,
} from '@conclave/base';
import { prefixOf } from '@conclave/mvcc';
import { DecodeError, KvService, type TxnRequest } from '@conclave/wire';

const PERIOD_MS = 5_000;
const LOOKING_MS = 60_000;
const NAMES_MAX = 1_000;
const OTHERS = '(others)';
/** Other members, and the edge of this one. */
const NO_CLIENT = /^(member .*|edge)$/;

/** A second, each. */
export interface ClientTraffic {
  readonly client: string;
  readonly calls: number;
  readonly requestBytes: number;
  readonly answerBytes: number;
}

export interface PrefixTraffic {
  readonly prefix: ByteString;
  readonly reads: number;
  readonly writes: number;
}

interface ClientTally {
  calls: number;
  requestBytes: number;
  answerBytes: number;
}

interface PrefixTally {
  reads: number;
  writes: number;
}

const noCalls = (): ClientTally => ({ calls: 0, requestBytes: 0, answerBytes: 0 });
const noKeys = (): PrefixTally => ({ reads: 0, writes: 0 });

class Period {
  readonly fromMs: number;
  readonly clients = new Map<string, ClientTally>();
  readonly prefixes = new Map<ByteString, PrefixTally>();

  constructor(fromMs: number) {
    this.fromMs = fromMs;
  }
}

export class Traffic {
  readonly #clock: Clock;
  readonly #depth: number;
  readonly #isAlways: boolean;
  #isCounting: boolean;
  #sinceMs: number;
  /** Nobody has looked for long by then. */
  #untilMs = Number.NEGATIVE_INFINITY;
  #now: Period;
  /** The whole one before. */
  #last: Period | null = null;

  /** `depth`: parts of a path that make a prefix. `isAlways`: it counts whether somebody looks or not. */
  constructor(clock: Clock, depth: number, isAlways: boolean) {
    this.#clock = clock;
    this.#depth = depth;
    this.#isAlways = isAlways;
    this.#isCounting = isAlways;
    this.#sinceMs = clock.monotonicMs();
    this.#now = new Period(this.#sinceMs);
  }

  /** Somebody looks: answers for how many milliseconds it has been counting. */
  look(): number {
    const nowMs = this.#clock.monotonicMs();
    if (!this.#isAlways && (!this.#isCounting || nowMs >= this.#untilMs)) {
      this.#isCounting = true;
      this.#sinceMs = nowMs;
      this.#now = new Period(nowMs);
      this.#last = null;
    }
    this.#untilMs = nowMs + LOOKING_MS;
    return nowMs - this.#sinceMs;
  }

  /** `handler`, watched. */
  counted(handler: CallHandler): CallHandler {
    return {
      open: (call) => {
        if (!this.#isCounting) return handler.open(call);
        const { address } = call.headers.peer;
        if (NO_CLIENT.test(address)) return handler.open(call);
        const client = clientAt(address);
        this.client(client).calls++;
        const counted = new CountedCall(call, client, this);
        counted.start(handler);
        return counted;
      },
      unary: (head) => {
        const whole = handler.unary?.(head) ?? null;
        if (whole === null || NO_CLIENT.test(head.peer.address)) return whole;
        return {
          handle: (...asked) => (this.#isCounting ? null : whole.handle(...asked)),
          flush: () => whole.flush(),
        };
      },
    };
  }

  /** The busiest first. */
  clients(limit: number): readonly ClientTraffic[] {
    const { periods, seconds } = this.#told();
    const sums = new Map<string, ClientTally>();
    for (const [client, tally] of periods.flatMap((period) => [...period.clients])) {
      const sum = tallyOf(sums, client, noCalls);
      sum.calls += tally.calls;
      sum.requestBytes += tally.requestBytes;
      sum.answerBytes += tally.answerBytes;
    }
    const rows = [...sums].map(([client, tally]) => ({
      client,
      calls: rate(tally.calls, seconds),
      requestBytes: rate(tally.requestBytes, seconds),
      answerBytes: rate(tally.answerBytes, seconds),
    }));
    return rows.sort((a, b) => b.calls - a.calls).slice(0, limit);
  }

  prefixes(limit: number): readonly PrefixTraffic[] {
    const { periods, seconds } = this.#told();
    const sums = new Map<ByteString, PrefixTally>();
    for (const [prefix, tally] of periods.flatMap((period) => [...period.prefixes])) {
      const sum = tallyOf(sums, prefix, noKeys);
      sum.reads += tally.reads;
      sum.writes += tally.writes;
    }
    const rows = [...sums].map(([prefix, tally]) => ({
      prefix,
      reads: rate(tally.reads, seconds),
      writes: rate(tally.writes, seconds),
    }));
    return rows.sort((a, b) => b.reads + b.writes - a.reads - a.writes).slice(0, limit);
  }

  /** What is said of keys in a request; what cannot be read is the handler's to refuse. */
  asked({ method }: RequestHeaders, bytes: Uint8Array): void {
    try {
      if (method === KvService.put.path) this.#key(KvService.put.request.decode(bytes).key, true);
      else if (method === KvService.range.path) {
        this.#key(KvService.range.request.decode(bytes).key, false);
      } else if (method === KvService.deleteRange.path) {
        this.#key(KvService.deleteRange.request.decode(bytes).key, true);
      } else if (method === KvService.txn.path) this.#txn(KvService.txn.request.decode(bytes));
    } catch (error) {
      if (!(error instanceof DecodeError)) throw error;
    }
  }

  /** As if it succeeded, for nobody knows yet; the other way if there is nothing to do then. */
  #txn({ success, failure }: TxnRequest): void {
    for (const { request } of success.length > 0 ? success : failure) {
      if (request?.$case === 'requestPut') this.#key(request.requestPut.key, true);
      else if (request?.$case === 'requestRange') this.#key(request.requestRange.key, false);
      else if (request?.$case === 'requestDeleteRange') {
        this.#key(request.requestDeleteRange.key, true);
      } else if (request?.$case === 'requestTxn') this.#txn(request.requestTxn);
    }
  }

  #key(key: Uint8Array, isWrite: boolean): void {
    const { prefixes } = this.#period();
    const prefix = prefixOf(toByteString(key), this.#depth);
    const tally = tallyOf(prefixes, prefix, noKeys);
    if (isWrite) tally.writes++;
    else tally.reads++;
  }

  /** Its tally of now. */
  client(name: string): ClientTally {
    return tallyOf(this.#period().clients, name, noCalls);
  }

  #period(): Period {
    const nowMs = this.#clock.monotonicMs();
    const age = nowMs - this.#now.fromMs;
    if (age < PERIOD_MS) return this.#now;
    if (nowMs >= this.#untilMs) this.#isCounting = this.#isAlways;
    // After a pause the last whole period had nothing in it.
    this.#last = age < 2 * PERIOD_MS ? this.#now : new Period(nowMs - PERIOD_MS);
    this.#now = new Period(nowMs);
    return this.#now;
  }

  /** The last whole period, and what came since; in the first one, what there is. */
  #told(): { readonly periods: readonly Period[]; readonly seconds: number } {
    const now = this.#period();
    const first = this.#last ?? now;
    const seconds = Math.max(1, (this.#clock.monotonicMs() - first.fromMs) / 1_000);
    return { periods: first === now ? [now] : [first, now], seconds };
  }
}

/** A host, for its connections come and go; a gateway by its name. */
function clientAt(address: string): string {
  if (address.startsWith('gateway ')) return address.split(' ', 2).join(' ');
  return address.replace(/:\d+$/, '');
}

function tallyOf<T>(tallies: Map<string, T>, name: string, none: () => T): T {
  const known = tallies.get(name);
  if (known !== undefined) return known;
  if (tallies.size >= NAMES_MAX && name !== OTHERS) return tallyOf(tallies, OTHERS, none);
  const tally = none();
  tallies.set(name, tally);
  return tally;
}

/** To a tenth. */
function rate(count: number, seconds: number): number {
  return Math.round((count / seconds) * 10) / 10;
}

class CountedCall implements ServerCall, ServerCallEvents {
  readonly headers: RequestHeaders;
  readonly #call: ServerCall;
  readonly #client: string;
  readonly #traffic: Traffic;
  #events: ServerCallEvents | null = null;

  constructor(call: ServerCall, client: string, traffic: Traffic) {
    this.headers = call.headers;
    this.#call = call;
    this.#client = client;
    this.#traffic = traffic;
  }

  start(handler: CallHandler): void {
    this.#events = handler.open(this);
  }

  send(message: Uint8Array): boolean {
    this.#traffic.client(this.#client).answerBytes += message.length;
    return this.#call.send(message);
  }

  end(code: StatusCode, message: string): void {
    this.#call.end(code, message);
  }

  pauseInput(): void {
    this.#call.pauseInput();
  }

  resumeInput(): void {
    this.#call.resumeInput();
  }

  message(bytes: Uint8Array): void {
    this.#traffic.client(this.#client).requestBytes += bytes.length;
    this.#traffic.asked(this.headers, bytes);
    this.#events?.message(bytes);
  }

  halfClosed(): void {
    this.#events?.halfClosed();
  }

  cancelled(): void {
    this.#events?.cancelled();
  }

  drained(): void {
    this.#events?.drained();
  }
}
