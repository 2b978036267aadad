/**
 * What clients of this router have seen, as a revision of the store. Members apply the log each at their
 * own time, so one that lags would show a client the past; this says who does not, and who to ask when
 * nobody is known to be that far.
 *
 *     answers -> saw -> revision          newest(waiter) -> a linearizable read -> who answered it
 *
 * The revision may come to be wrong: a cluster restored from a backup begins at an earlier one. The
 * answer of a linearizable read is the truth, so a lower one takes the place of what was seen. It is
 * asked for when no member was linked for a while, for nobody puts another store in place of a running one.
 *
 * Invariants: `revision` falls by such an answer alone; a waiter is told once, or stops waiting.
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
import type { LinkEntry, MemberTable } from './member-table.js';
import { OPEN_READ } from '../calls/methods.js';
import type { RouterOptions } from '../options.js';
import { pushVarintField } from '../protobuf/scanner.js';

const RANGE = '/etcdserverpb.KV/Range';
/** Of one key, `\0`, that nobody uses; only counted. */
const LINEARIZABLE = rangeRequest(false);
const SERIALIZABLE = rangeRequest(true);

function rangeRequest(serializable: boolean): Uint8Array {
  const fields = [0x0a, 1, 0];
  if (serializable) pushVarintField(fields, 7, 1);
  pushVarintField(fields, 9, 1);
  return Uint8Array.from(fields);
}

export interface SeenWaiter {
  /** A member that is so far will do while there is no leader; Infinity: none will. */
  readonly needs: number;
  /** Nobody that can be reached knows more than `entry`; null: there is no leader to say so. */
  newest(entry: LinkEntry | null): void;
}

/** One member is asked how far it is. */
class Question implements ClientCallEvents {
  readonly entry: LinkEntry;
  /** What had been seen when it was asked. */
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
   * Where there are users, who reads keys needs a name, and is refused. `OPEN_READ` is not asked first:
   * members of a release without users answer it without asking the others.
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
  /** False: another store may have taken the place of the one that it is of. */
  #isCertain = true;
  readonly #waiters = new Set<SeenWaiter>();
  /** Those that the open questions are asked for. */
  #served = new Set<SeenWaiter>();
  #questions: Question[] = [];
  #askedMs = 0;

  /** `lowered`: the members' store has gone back. */
  constructor(options: RouterOptions, table: MemberTable, lowered: () => void) {
    this.#options = options;
    this.#table = table;
    this.#lowered = lowered;
  }

  /** Nothing older is shown to a client. */
  get revision(): number {
    return this.#revision;
  }

  /** The same, for those who cannot correct themselves: 0 while nobody can say that it still holds. */
  get certainRevision(): number {
    return this.#isCertain ? this.#revision : 0;
  }

  /** The member at `entry` has answered with `revision`; 0: it told none. */
  saw(entry: LinkEntry, revision: number): void {
    if (revision > entry.revision) entry.revision = revision;
    if (revision > this.#revision) this.#revision = revision;
  }

  /** No member is linked, or one that should know all knew less. */
  doubt(): void {
    this.#isCertain = this.#revision === 0;
  }

  /** Tells `waiter` who knows most, as of now or later. */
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

  /** The leader, or who knows one; without a leader everybody, for one of them may know enough. */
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

/** How long there may be no leader before a client is told. */
export function leaderLostMs(options: RouterOptions): number {
  return LEADER_LOST_ELECTIONS * options.electionTimeoutMs;
}

/** Election timeouts without a leader after which a stream with `hasleader` ends (etcd's 3). */
const LEADER_LOST_ELECTIONS = 3;
