/**
 * The highest revision that any client of this router has seen. Members apply the log at different
 * times, so a lagging member could return an older state. Calls compare responses with this floor,
 * and use this class to find a member that has reached it.
 *
 * The floor becomes invalid if the cluster is restored from a backup. A linearizable read is
 * authoritative, so a lower revision in its response replaces the floor. Such a read is sent after
 * all links were lost, because replacing the store requires a restart of every member.
 *
 * Invariants: only that read can lower `revision`. A waiter is notified once, unless it stops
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
import { answerRevision } from '../protobuf/response-revision.js';
import type { LinkEntry } from './member-link.js';
import type { MemberTable } from './member-table.js';
import { OPEN_READ } from '../calls/methods.js';
import type { RouterOptions } from '../options.js';
import { pushVarintField } from '../protobuf/scanner.js';

const RANGE = '/etcdserverpb.KV/Range';
/** Count-only requests for the key `\0`, which are sent for the revision in their response. */
const LINEARIZABLE = rangeRequest(false);
const SERIALIZABLE = rangeRequest(true);

function rangeRequest(serializable: boolean): Uint8Array {
  const fields = [0x0a, 1, 0];
  if (serializable) pushVarintField(fields, 7, 1);
  pushVarintField(fields, 9, 1);
  return Uint8Array.from(fields);
}

export interface SeenWaiter {
  /** Without a leader, a member at this revision is sufficient. Infinity requires a leader. */
  readonly needs: number;
  /** Receives a sufficiently recent member, or null if there is none and no leader. */
  newest(entry: LinkEntry | null): void;
}

/** A request for the revision of one member. */
class Question implements ClientCallEvents {
  readonly entry: LinkEntry;
  /** The floor when the request was sent. */
  readonly seen: number;
  readonly #timeoutMs: number;
  readonly #answered: (question: Question, revision: number) => void;
  #isOpenRead = false;
  #call: ClientCall | null = null;
  isOver = false;

  constructor(
    entry: LinkEntry,
    seen: number,
    timeoutMs: number,
    answered: (question: Question, revision: number) => void,
  ) {
    this.entry = entry;
    this.seen = seen;
    this.#timeoutMs = timeoutMs;
    this.#answered = answered;
  }

  ask(method: string, request: Uint8Array): void {
    const call = this.entry.channel.open(method, EMPTY_METADATA, this.#timeoutMs, this);
    this.#call = call;
    call.send(request);
    call.halfClose();
  }

  giveUp(): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#call?.cancel();
  }

  message(bytes: Uint8Array): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#answered(this, answerRevision(RANGE, bytes));
  }

  /**
   * If authentication is enabled, the anonymous Range is rejected, and `ANONYMOUS_READ` is sent
   * instead. It is not sent first, because a release without authentication serves it without
   * consulting a quorum.
   */
  ended(code: StatusCode): void {
    if (this.isOver) return;
    const mayAskOpenly = code === Status.INVALID_ARGUMENT && !this.#isOpenRead;
    this.isOver = !mayAskOpenly;
    if (!mayAskOpenly) return;
    this.#isOpenRead = true;
    this.ask(OPEN_READ, EMPTY_BYTES);
  }

  drained(): void {}
}

export class Seen {
  readonly #options: RouterOptions;
  readonly #table: MemberTable;
  readonly #lowered: () => void;
  #revision = 0;
  /** False if the store may have been replaced since the floor was recorded. */
  #isCertain = true;
  readonly #waiters = new Set<SeenWaiter>();
  /** The waiters that the queries in flight will serve. */
  #served = new Set<SeenWaiter>();
  #questions: Question[] = [];
  #askedMs = 0;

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
  get certainRevision(): number {
    return this.#isCertain ? this.#revision : 0;
  }

  /** Records the revision in a member's response. 0 means that the response had none. */
  saw(entry: LinkEntry, revision: number): void {
    if (revision > entry.revision) entry.revision = revision;
    if (revision > this.#revision) this.#revision = revision;
  }

  /**
   * Called if all links are lost, or if a linearizable read returned a revision below the floor.
   */
  doubt(): void {
    this.#isCertain = this.#revision === 0;
  }

  /** Finds a member that is up to date as of now or later, and passes it to `waiter`. */
  newest(waiter: SeenWaiter, nowMs: number): void {
    this.#waiters.add(waiter);
    if (!this.#isAsking()) this.#ask(nowMs);
  }

  stopWaiting(waiter: SeenWaiter): void {
    this.#waiters.delete(waiter);
    this.#served.delete(waiter);
  }

  tick(nowMs: number): void {
    if (this.#isAsking()) {
      if (nowMs - this.#askedMs <= this.#options.silentMs) return;
      for (const question of this.#questions) question.giveUp();
    }
    for (const waiter of this.#served) this.#waiters.add(waiter);
    this.#served.clear();
    const isWanted = this.#waiters.size > 0;
    if (this.#table.hasGood()) {
      if (isWanted || !this.#isCertain) this.#ask(nowMs);
    } else if (isWanted && this.#table.noLeaderForMs(nowMs) < leaderLostMs(this.#options)) {
      this.#ask(nowMs);
    } else this.#tell(this.#waiters, this.#table.pickKnowing(this.#revision, nowMs));
  }

  #isAsking(): boolean {
    return this.#questions.some((question) => !question.isOver);
  }

  /**
   * Queries the leader or a member that has one. Without a leader, it queries every member, because
   * one may be recent enough.
   */
  #ask(nowMs: number): void {
    const leader = this.#table.hasGood() ? this.#table.pick('leader', -1, nowMs) : null;
    const entries = leader === null ? this.#table.reachable(nowMs) : [leader];
    this.#askedMs = nowMs;
    this.#served = new Set(this.#waiters);
    this.#waiters.clear();
    this.#questions = entries.map((entry) => {
      const answered = leader === null ? this.#mayKnow : this.#knows;
      return new Question(entry, this.#revision, this.#options.silentMs, answered);
    });
    const request = leader === null ? SERIALIZABLE : LINEARIZABLE;
    for (const question of this.#questions) question.ask(RANGE, request);
  }

  readonly #knows = (question: Question, revision: number): void => {
    if (revision === 0) return;
    const wentBack = revision < question.seen;
    if (wentBack) {
      this.#table.forgetRevisions();
      this.#revision = revision;
    }
    this.#isCertain = true;
    this.saw(question.entry, revision);
    this.#tell(this.#served, question.entry);
    if (wentBack) this.#lowered();
  };

  readonly #mayKnow = (question: Question, revision: number): void => {
    this.saw(question.entry, revision);
    const content = [...this.#served].filter((waiter) => waiter.needs <= revision);
    for (const waiter of content) this.#served.delete(waiter);
    for (const waiter of content) waiter.newest(question.entry);
  };

  #tell(waiters: Set<SeenWaiter>, entry: LinkEntry | null): void {
    const told = [...waiters];
    waiters.clear();
    for (const waiter of told) waiter.newest(entry);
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
