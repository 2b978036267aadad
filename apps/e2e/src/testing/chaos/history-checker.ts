/**
 * Checks client responses against the history that the watches delivered. Every etcd response
 * carries its revision, so the following rules verify strict serializability for a history of any
 * length:
 *
 * - All watches agree on every revision, and each revision is consistent with the previous one.
 * - A response matches the state of the store at the response's revision.
 * - A read is not older than any revision observed before it was sent, and a write is newer.
 * - A write is applied at most once. An acknowledged write is applied at the reported revision.
 * - A leased key is deleted no earlier than the last acknowledged keepalive plus the TTL.
 *
 * Each written value ends with `#tag`, and the tag identifies the write.
 */
export interface ObservedEvent {
  readonly key: string;
  /** Null for a deletion. */
  readonly value: string | null;
  readonly version: number;
  readonly createRevision: number;
}

export interface ObservedKey {
  readonly key: string;
  readonly value: string;
  readonly version: number;
  readonly createRevision: number;
  readonly modRevision: number;
}

/** The state of the history when a request was sent. */
export interface RequestContext {
  /** The highest revision that any client had observed. */
  readonly seen: number;
  readonly what: string;
}

interface KeyHistory {
  readonly revisions: number[];
  readonly values: (string | null)[];
  readonly versions: number[];
  readonly creates: number[];
}

type PendingCheck =
  | {
      readonly type: 'write';
      readonly request: RequestContext;
      readonly tag: number;
      readonly at: number;
    }
  | {
      readonly type: 'delete';
      readonly request: RequestContext;
      readonly key: string;
      readonly at: number;
      readonly before: ObservedKey;
    }
  | {
      readonly type: 'read';
      readonly request: RequestContext;
      readonly keys: readonly string[];
      readonly at: number;
      readonly found: readonly ObservedKey[];
    };

const VIOLATIONS_MAX = 50;
export const COUNTER_PREFIX = 'counter/';
export const LEASE_PREFIX = 'lease/';
/** Two keys that are always written in one transaction. */
export const PAIR: readonly string[] = ['pair/x', 'pair/y'];

export class HistoryChecker {
  readonly violations: string[] = [];
  /** The watches have delivered every revision up to this one. */
  head: number;
  /** The highest revision that any client has observed. */
  seen: number;
  writes = 0;
  reads = 0;
  unknown = 0;
  renewals = 0;
  /** The fraction of its TTL that a lease must last. Below 1 if a fault makes clocks run fast. */
  leaseShare = 1;
  readonly #histories = new Map<string, KeyHistory>();
  readonly #digests: number[] = [];
  readonly #firstRevision: number;
  /** Indexed by tag: the revision of the write (0 if not applied), and `seen` when it was sent. */
  readonly #appliedAt: number[] = [];
  readonly #seenAtSend: number[] = [];
  readonly #deletedAt = new Set<number>();
  readonly #leases = new Map<string, { untilMs: number; revoked: boolean }>();
  #pending: PendingCheck[] = [];

  /** Checks the history after `revision`, at which the store holds none of the workload's keys. */
  constructor(revision: number) {
    this.head = revision;
    this.seen = revision;
    this.#firstRevision = revision + 1;
  }

  begin(what: string): RequestContext {
    return { seen: this.seen, what };
  }

  /** Allocates the tag for a write that is about to be sent. */
  tag(request: RequestContext): number {
    this.#seenAtSend.push(request.seen);
    return this.#appliedAt.push(0) - 1;
  }

  wrote(request: RequestContext, tag: number, revision: number): void {
    this.writes++;
    this.#observe(revision);
    this.#pending.push({ type: 'write', request, tag, at: revision });
  }

  deleted(request: RequestContext, key: string, revision: number, before: ObservedKey): void {
    this.writes++;
    this.#observe(revision);
    if (revision <= request.seen)
      this.#report(`${request.what}: at ${revision}, seen ${request.seen}`);
    this.#pending.push({ type: 'delete', request, key, at: revision, before });
  }

  /**
   * Records that reading `keys` at revision `at` returned `found`. `header` is the revision in the
   * response header. `stale` marks a serializable read, which may be old but must be consistent.
   */
  read(
    request: RequestContext,
    keys: readonly string[],
    response: {
      readonly header: number;
      readonly at: number;
      readonly found: readonly ObservedKey[];
    },
    stale: boolean,
  ): void {
    this.reads++;
    const { header, at, found } = response;
    if (!stale && header < request.seen) {
      this.#report(
        `stale: ${request.what} answers revision ${header}, seen before ${request.seen}`,
      );
    }
    this.#observe(header);
    this.#pending.push({ type: 'read', request, keys, at, found });
  }

  /**
   * Records that a linearizable read at an already observed revision failed as a future revision.
   */
  future(request: RequestContext, at: number): void {
    this.#report(
      `stale: ${request.what} at ${at} failed as a future revision; ${request.seen} was seen`,
    );
  }

  /** Records that the key's lease must last at least `ttl` seconds from `sentMs`. */
  renewed(key: string, sentMs: number, ttl: number): void {
    this.renewals++;
    const untilMs = sentMs + ttl * 1_000 * this.leaseShare;
    const lease = this.#leases.get(key);
    if (lease === undefined) this.#leases.set(key, { untilMs, revoked: false });
    else lease.untilMs = Math.max(lease.untilMs, untilMs);
  }

  revoked(key: string): void {
    this.#leases.set(key, { untilMs: 0, revoked: true });
  }

  /** Records all events of one revision, as delivered by the watch `name`. */
  events(name: string, revision: number, events: readonly ObservedEvent[], nowMs: number): void {
    this.#observe(revision);
    const digest = digestOf(events);
    if (revision <= this.head) {
      if (this.#digests[revision - this.#firstRevision] !== digest) {
        this.#report(`the watch ${name} shows other events at ${revision} than another watch`);
      }
      return;
    }
    if (revision !== this.head + 1) {
      this.#report(`the watch ${name} shows ${revision} after ${this.head}`);
    }
    this.head = revision;
    this.#digests[revision - this.#firstRevision] = digest;
    const tags = new Set<number>();
    for (const event of events) this.#ingest(revision, event, tags, nowMs);
    this.#checkPair(revision, events);
  }

  #ingest(revision: number, event: ObservedEvent, tags: Set<number>, nowMs: number): void {
    const { key, value } = event;
    const at = `${key} at ${revision}`;
    let history = this.#histories.get(key);
    if (history === undefined) {
      history = { revisions: [], values: [], versions: [], creates: [] };
      this.#histories.set(key, history);
    }
    const last = history.values.length - 1;
    const before = history.values[last] ?? null;
    if (history.revisions[last] === revision) this.#report(`${at} is written twice`);
    const version = value === null ? 0 : before === null ? 1 : (history.versions[last] ?? 0) + 1;
    const create = value === null ? 0 : before === null ? revision : (history.creates[last] ?? 0);
    if (value === null && before === null) this.#report(`${at} is deleted, but was not there`);
    if (value !== null && (event.version !== version || event.createRevision !== create)) {
      this.#report(`${at}: version ${event.version} of ${event.createRevision}, not ${version}`);
    }
    history.revisions.push(revision);
    history.values.push(value);
    history.versions.push(version);
    history.creates.push(create);
    if (value !== null) this.#applied(revision, key, value, tags);
    if (value !== null && key.startsWith(COUNTER_PREFIX)) {
      const counted = before === null ? 0 : Number.parseInt(before, 10);
      if (Number.parseInt(value, 10) !== counted + 1) this.#report(`${at}: ${before} -> ${value}`);
    }
    if (value === null && key.startsWith(LEASE_PREFIX)) this.#expired(key, nowMs);
  }

  #applied(revision: number, key: string, value: string, tags: Set<number>): void {
    const tag = Number(value.slice(value.indexOf('#') + 1));
    if (!(tag < this.#appliedAt.length)) {
      this.#report(`${key} at ${revision} has a value that no client wrote: ${value}`);
      return;
    }
    const earlier = this.#appliedAt[tag] as number;
    if (earlier !== 0 && !tags.has(tag)) {
      this.#report(`write #${tag} of ${key} was applied at ${earlier} and again at ${revision}`);
    }
    tags.add(tag);
    this.#appliedAt[tag] = revision;
    const seen = this.#seenAtSend[tag] as number;
    if (revision <= seen) {
      this.#report(
        `write #${tag} of ${key} is at ${revision}; ${seen} was seen before it was asked`,
      );
    }
  }

  #expired(key: string, nowMs: number): void {
    const lease = this.#leases.get(key);
    if (lease === undefined || lease.revoked || nowMs >= lease.untilMs) return;
    const early = Math.round(lease.untilMs - nowMs);
    this.#report(`${key} expired ${early} ms before its last acknowledged keepalive allows`);
  }

  #checkPair(revision: number, events: readonly ObservedEvent[]): void {
    const written = PAIR.map((key) => events.find((event) => event.key === key)?.value);
    if (written[0] !== written[1]) {
      this.#report(`a transaction is torn at ${revision}: ${written.join(' and ')}`);
    }
  }

  /** Checks all responses up to `head`. If `complete` is true, a later response is a violation. */
  settle(complete: boolean): void {
    const later: PendingCheck[] = [];
    for (const one of this.#pending) {
      if (one.at > this.head) later.push(one);
      else this.#check(one);
    }
    this.#pending = later;
    const [ahead] = later;
    if (complete && ahead !== undefined) {
      this.#report(
        `${ahead.request.what} answers revision ${ahead.at}; the watches end at ${this.head}`,
      );
    }
  }

  #check(one: PendingCheck): void {
    const { request } = one;
    switch (one.type) {
      case 'write': {
        const applied = this.#appliedAt[one.tag];
        if (applied !== one.at) {
          const found = applied === 0 ? 'is lost' : `is at ${applied}`;
          this.#report(`${request.what} (#${one.tag}) was acknowledged at ${one.at}, but ${found}`);
        }
        return;
      }
      case 'delete': {
        if (this.#deletedAt.has(one.at))
          this.#report(`two deletions are acknowledged at ${one.at}`);
        this.#deletedAt.add(one.at);
        const history = this.#histories.get(one.key);
        const i = history === undefined ? -1 : indexAt(history.revisions, one.at);
        if (history?.revisions[i] !== one.at || history.values[i] !== null) {
          this.#report(`${request.what} was acknowledged at ${one.at}, but is lost`);
        }
        this.#checkKey(request.what, one.key, one.at - 1, one.before);
        return;
      }
      case 'read':
        for (const key of one.keys) {
          const found = one.found.find((kv) => kv.key === key);
          this.#checkKey(request.what, key, one.at, found);
        }
        if (one.found.some((kv) => !one.keys.includes(kv.key))) {
          this.#report(`${request.what} found a key that was not requested`);
        }
    }
  }

  #checkKey(what: string, key: string, at: number, found: ObservedKey | undefined): void {
    const history = this.#histories.get(key);
    const i = history === undefined ? -1 : indexAt(history.revisions, at);
    const value = history?.values[i] ?? null;
    if (value === null || history === undefined) {
      if (found !== undefined) this.#report(`${what} found ${key} at ${at}, where it is not`);
      return;
    }
    const right =
      found?.value === value &&
      found.modRevision === history.revisions[i] &&
      found.version === history.versions[i] &&
      found.createRevision === history.creates[i];
    if (!right) {
      const shown = found === undefined ? 'nothing' : `${found.value} of ${found.modRevision}`;
      this.#report(`${what} found ${shown} for ${key} at ${at}; it was ${value}`);
    }
  }

  /** Returns the keys with the prefix that exist at `head`. */
  alive(prefix: string): string[] {
    return [...this.#histories]
      .filter(([key, history]) => key.startsWith(prefix) && history.values.at(-1) != null)
      .map(([key]) => key);
  }

  /** Returns the value of a counter at `head`. */
  counter(key: string): number {
    return Number.parseInt(this.#histories.get(key)?.values.at(-1) ?? '0', 10);
  }

  #observe(revision: number): void {
    if (revision > this.seen) this.seen = revision;
  }

  #report(text: string): void {
    if (this.violations.length < VIOLATIONS_MAX) this.violations.push(text);
  }
}

/** Returns the index of the last of the ascending `revisions` that is at most `at`, or -1. */
function indexAt(revisions: readonly number[], at: number): number {
  let lo = 0;
  let hi = revisions.length;
  while (lo < hi) {
    const mid = (lo + hi) >> 1;
    if ((revisions[mid] as number) <= at) lo = mid + 1;
    else hi = mid;
  }
  return lo - 1;
}

/** FNV-1a over all fields of the events. */
function digestOf(events: readonly ObservedEvent[]): number {
  let hash = 0x811c9dc5;
  for (const { key, value, version, createRevision } of events) {
    const text = `${key}=${value ?? '\u0000'};${version};${createRevision}|`;
    for (let i = 0; i < text.length; i++) {
      hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193) >>> 0;
    }
  }
  return hash;
}
