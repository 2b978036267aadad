/**
 * The highest revision that any client of this router has seen. Members apply the log at different
 * times, so a lagging member could return an older state. Calls compare responses with this floor,
 * and use this class to find a member that has reached it.
 *
 * The floor becomes invalid if the cluster is restored from a backup. A linearizable read is
 * authoritative, so a lower revision in its response replaces the floor. Such a read is sent after
 * all links were lost, because replacing the store requires a restart of every member.
 *
 * Invariants: only that read and `reset` can lower `revision`. A waiter is notified once, unless it stops
 * waiting.
 */
import {
  type ClientCall,
  type ClientCallEvents,
  EMPTY_BYTES,
  EMPTY_METADATA,
  Status,
  type StatusCode,
} from '@conclave/base';
import { RangeRequest } from '@conclave/wire';
import { responseRevision } from '../protobuf/scanner.js';
import type { LinkEntry } from './member-link.js';
import type { MemberTable } from './member-table.js';
import { ANONYMOUS_READ } from '../calls/methods.js';
import type { RouterOptions } from '../options.js';

const RANGE = '/etcdserverpb.KV/Range';
/** Count-only requests for the key `\0`, which are sent for the revision in their response. */
const LINEARIZABLE = rangeRequest(false);
const SERIALIZABLE = rangeRequest(true);

function rangeRequest(serializable: boolean): Uint8Array {
  const key = Uint8Array.of(0);
  return RangeRequest.encode(RangeRequest.create({ key, serializable, countOnly: true }));
}

export interface RevisionWaiter {
  /** Without a leader, a member at this revision is sufficient. Infinity requires a leader. */
  readonly requiredRevision: number;
  /** Receives a sufficiently recent member, or null if there is none and no leader. */
  memberFound(entry: LinkEntry | null): void;
}

/** A request for the revision of one member. */
class RevisionQuery implements ClientCallEvents {
  readonly entry: LinkEntry;
  /** The floor when the request was sent. */
  readonly floor: number;
  readonly #timeoutMs: number;
  readonly #onRevision: (query: RevisionQuery, revision: number) => void;
  #isAnonymousRead = false;
  #call: ClientCall | null = null;
  isOver = false;

  constructor(
    entry: LinkEntry,
    floor: number,
    timeoutMs: number,
    onRevision: (query: RevisionQuery, revision: number) => void,
  ) {
    this.entry = entry;
    this.floor = floor;
    this.#timeoutMs = timeoutMs;
    this.#onRevision = onRevision;
  }

  send(method: string, request: Uint8Array): void {
    const call = this.entry.channel.open(method, EMPTY_METADATA, this.#timeoutMs, this);
    this.#call = call;
    call.send(request);
    call.halfClose();
  }

  cancel(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#call?.cancel();
  }

  message(bytes: Uint8Array): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#onRevision(this, responseRevision(RANGE, bytes));
  }

  /**
   * If authentication is enabled, the anonymous Range is rejected, and `ANONYMOUS_READ` is sent
   * instead. It is not sent first, because a release without authentication serves it without
   * consulting a quorum.
   */
  ended(code: StatusCode): void {
    if (this.isOver) return;
    const mayRetryAnonymously = code === Status.INVALID_ARGUMENT && !this.#isAnonymousRead;
    this.isOver = !mayRetryAnonymously;
    if (!mayRetryAnonymously) return;
    this.#isAnonymousRead = true;
    this.send(ANONYMOUS_READ, EMPTY_BYTES);
  }

  drained(): void {}
}

export class RevisionFloor {
  readonly #options: RouterOptions;
  readonly #table: MemberTable;
  readonly #lowered: () => void;
  #revision = 0;
  /** False if the store may have been replaced since the floor was recorded. */
  #isConfirmed = true;
  readonly #waiters = new Set<RevisionWaiter>();
  /** The waiters that the queries in flight will serve. */
  #served = new Set<RevisionWaiter>();
  #queries: RevisionQuery[] = [];
  #queriedMs = 0;

  /** `lowered` is called when the store turns out to be at an earlier revision. */
  constructor(options: RouterOptions, table: MemberTable, lowered: () => void) {
    this.#options = options;
    this.#table = table;
    this.#lowered = lowered;
  }

  /** Clients must not receive an older revision. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * The floor, or 0 while it is unconfirmed. For callers that cannot recover from an invalid floor.
   */
  get confirmedRevision(): number {
    return this.#isConfirmed ? this.#revision : 0;
  }

  /** Records the revision in a member's response. 0 means that the response had none. */
  record(entry: LinkEntry, revision: number): void {
    if (revision > entry.revision) entry.revision = revision;
    if (revision > this.#revision) this.#revision = revision;
  }

  /**
   * Called if all links are lost, or if a linearizable read returned a revision below the floor.
   */
  markUnconfirmed(): void {
    this.#isConfirmed = this.#revision === 0;
  }

  /** Called if the cluster is on another timeline, in which the revisions mean something else. */
  reset(): void {
    this.#table.forgetRevisions();
    this.#revision = 0;
    this.#isConfirmed = true;
    this.#lowered();
  }

  /** Finds a member that is up to date as of now or later, and passes it to `waiter`. */
  findUpToDate(waiter: RevisionWaiter, nowMs: number): void {
    this.#waiters.add(waiter);
    if (!this.#isQuerying()) this.#query(nowMs);
  }

  stopWaiting(waiter: RevisionWaiter): void {
    this.#waiters.delete(waiter);
    this.#served.delete(waiter);
  }

  tick(nowMs: number): void {
    if (this.#isQuerying()) {
      if (nowMs - this.#queriedMs <= this.#options.silentMs) return;
      for (const query of this.#queries) query.cancel();
    }
    for (const waiter of this.#served) this.#waiters.add(waiter);
    this.#served.clear();
    const isWanted = this.#waiters.size > 0;
    if (this.#table.hasHealthy()) {
      if (isWanted || !this.#isConfirmed) this.#query(nowMs);
    } else if (isWanted && this.#table.noLeaderForMs(nowMs) < leaderLostMs(this.#options)) {
      this.#query(nowMs);
    } else this.#notify(this.#waiters, this.#table.pickAtRevision(this.#revision, nowMs));
  }

  #isQuerying(): boolean {
    return this.#queries.some((query) => !query.isOver);
  }

  /**
   * Queries the leader or a member that has one. Without a leader, it queries every member, because
   * one may be recent enough.
   */
  #query(nowMs: number): void {
    const leader = this.#table.hasHealthy() ? this.#table.pick('leader', -1, nowMs) : null;
    const entries = leader === null ? this.#table.reachable(nowMs) : [leader];
    this.#queriedMs = nowMs;
    this.#served = new Set(this.#waiters);
    this.#waiters.clear();
    this.#queries = entries.map((entry) => {
      const onRevision = leader === null ? this.#onSerializable : this.#onLinearizable;
      return new RevisionQuery(entry, this.#revision, this.#options.silentMs, onRevision);
    });
    const request = leader === null ? SERIALIZABLE : LINEARIZABLE;
    for (const query of this.#queries) query.send(RANGE, request);
  }

  readonly #onLinearizable = (query: RevisionQuery, revision: number): void => {
    if (revision === 0) return;
    const wentBack = revision < query.floor;
    if (wentBack) {
      this.#table.forgetRevisions();
      this.#revision = revision;
    }
    this.#isConfirmed = true;
    this.record(query.entry, revision);
    this.#notify(this.#served, query.entry);
    if (wentBack) this.#lowered();
  };

  readonly #onSerializable = (query: RevisionQuery, revision: number): void => {
    this.record(query.entry, revision);
    const satisfied = [...this.#served].filter((waiter) => waiter.requiredRevision <= revision);
    for (const waiter of satisfied) this.#served.delete(waiter);
    for (const waiter of satisfied) waiter.memberFound(query.entry);
  };

  #notify(waiters: Set<RevisionWaiter>, entry: LinkEntry | null): void {
    const notified = [...waiters];
    waiters.clear();
    for (const waiter of notified) waiter.memberFound(entry);
  }
}

/** Returns how long the cluster may be without a leader before clients receive an error. */
export function leaderLostMs(options: RouterOptions): number {
  return LEADER_LOST_ELECTIONS * options.electionTimeoutMs;
}

/**
 * As in etcd, a stream with `hasleader` ends after this many election timeouts without a leader.
 */
const LEADER_LOST_ELECTIONS = 3;
