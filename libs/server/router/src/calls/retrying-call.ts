/**
 * A call with one request message: unary, or answered by a stream. Tries members until one answers.
 *
 *     request -> (session) -> link <-> running -> done
 *                               ^ delay ^
 *
 * What may be repeated is in `methods.ts`. A read is repeated as long as nothing was passed on to
 * the client; a RangeStream goes on where the client is. A write is repeated only under its
 * (session, sequence). Any other call is repeated only when its try certainly never left this
 * process. When nobody can know what became of a write, the client is told so in etcd's words.
 *
 * Invariants: at most one attempt is current, and events of an older one are dropped; a slot, once
 * held, is released exactly once, when no try can follow.
 */
import {
  CallerMetadata,
  type EndOrigin,
  LongMessage,
  type Metadata,
  SEQUENCE_BELOW_MARK,
  SESSION_UNKNOWN,
  Status,
  type StatusCode,
  TraceMetadata,
  type TraceSpan,
  type WriteSequence,
  hexId,
} from '@conclave/base';
import type { MethodRule } from '@conclave/wire';
import { answerRevision } from '../protobuf/response-revision.js';
import { Attempt, type AttemptOwner } from './attempt.js';
import { type LinkWaiter, type RouterCore, isBetter, retryDelayMs } from '../context.js';
import type { LinkEntry, LinkUser } from '../members/member-table.js';
import { classify, wantsLeaseId, withLeaseId } from './methods.js';
import type { SeenWaiter } from '../members/revision-floor.js';
import type { SessionSlot, SessionWaiter } from './session.js';
import { Texts } from '../texts.js';
import type { Timer } from '../timers.js';

/** With these a member refuses a call by what it knows itself: its room, its load, who calls. */
const BEFORE_THE_LOG: ReadonlySet<StatusCode | string> = new Set<StatusCode | string>([
  Status.RESOURCE_EXHAUSTED,
  Status.UNAUTHENTICATED,
  Status.PERMISSION_DENIED,
  Texts.NO_USER,
  Texts.NOT_FOR_LEARNER,
]);

/** What all calls with the same request headers share. */
export interface CallRoute {
  readonly method: string;
  readonly rule: MethodRule;
  /** The part of the client's metadata that is forwarded to members. */
  readonly metadata: Metadata;
  /** The client's address for a write, and otherwise empty. */
  readonly address: string;
  readonly trace: TraceSpan | undefined;
}

type Phase = 'request' | 'session' | 'link' | 'newest' | 'delay' | 'running' | 'done';

export abstract class RetryingCall
  implements AttemptOwner, LinkUser, LinkWaiter, SeenWaiter, SessionWaiter, Timer
{
  /** For `Timers`: this object is the timer of the deadline. */
  bucket = -1;
  protected readonly core: RouterCore;
  readonly #route: CallRoute;
  #rule: MethodRule;
  #request: Uint8Array | null = null;
  #phase: Phase = 'request';
  #attempt: Attempt | null = null;
  /** Those of the current attempt's member that we are among. */
  #users: Set<LinkUser> | null = null;
  #slot: SessionSlot | null = null;
  #delay: Timer | null = null;
  #tries = 0;
  /** The client has received a response message. */
  protected hasResponded = false;
  /** What clients had seen when this call came; an answer from before it is not for them. */
  #seen = 0;
  /** Members that were behind it, one after the other. */
  #behind = 0;
  /** The present attempt is at a member that knows as much as any: what it answers is the answer. */
  #isNewest = false;
  /** A try of this write may have reached a member and its answer was not seen. */
  #outcomeUnknown = false;
  /** Null when the client set none: then the member uses its own. */
  #clientDeadlineMs: number | null = null;
  #patienceMs = 0;
  /** The last answer that made us try again; told to the client when time is up. */
  #lastCode: StatusCode = Status.OK;
  #lastMessage = '';

  /** The call must have been counted in `openCalls`. */
  constructor(core: RouterCore, route: CallRoute) {
    this.core = core;
    this.#route = route;
    this.#rule = route.rule;
  }

  /** Passes a member's response message to the client. */
  protected abstract deliver(attempt: Attempt, response: Uint8Array | LongMessage): void;

  /** Passes the final status to the client. Runs once, unless the call is cancelled. */
  protected abstract end(code: StatusCode, text: string): void;

  /** Whether another member can continue after the messages that the client has received. */
  protected get canResume(): boolean {
    return false;
  }

  /** Returns the request for the next attempt. */
  protected nextRequest(original: Uint8Array): Uint8Array {
    return original;
  }

  get isFinished(): boolean {
    return this.#phase === 'done';
  }

  /** `waitedMs` is the part of the client's timeout that has already elapsed. */
  start(request: Uint8Array, timeoutMs: number | null, waitedMs = 0): void {
    const { method } = this.#route;
    const { requestTimeoutMs, requestTimeoutMaxMs } = this.core.options;
    this.#rule = classify(method, this.#rule, request);
    this.#request = request;
    this.#seen = this.core.seen.revision;
    if (method === '/etcdserverpb.Lease/LeaseGrant' && wantsLeaseId(request)) {
      this.#request = withLeaseId(request, this.#leaseId());
    }
    const now = this.core.now();
    this.#clientDeadlineMs = timeoutMs === null ? null : now + timeoutMs - waitedMs;
    this.#patienceMs = Math.min(timeoutMs ?? requestTimeoutMs, requestTimeoutMaxMs) - waitedMs;
    this.core.timers.set(this, now + this.#patienceMs);
    if (this.#rule.repeat === 'session') this.#takeSlot();
    else this.retry();
  }

  #leaseId(): bigint {
    const id = this.core.random.uint64() & 0x7fff_ffff_ffff_ffffn;
    return id === 0n ? 1n : id;
  }

  cancel(): void {
    this.#detach(true);
    this.#close();
  }

  #takeSlot(): void {
    this.#phase = 'session';
    const slot = this.core.sessions.acquire(this);
    if (slot === 'full') this.finish(Status.RESOURCE_EXHAUSTED, Texts.TOO_MANY_REQUESTS);
    else if (slot !== 'wait') this.sessionReady(slot);
  }

  sessionReady(slot: SessionSlot): void {
    this.#slot = slot;
    this.retry();
  }

  /** Starts the next try, or waits until a member can take it. */
  retry(): void {
    if (this.#phase === 'done' || this.#phase === 'running' || this.#phase === 'newest') return;
    this.#behind = 0;
    // The answers of a stream do not say in time how old they are.
    if (this.#rule.target === 'seen' && this.#rule.shape !== 'unary' && this.#seen > 0) {
      return this.#askKnowing();
    }
    const { reads, table, waiting } = this.core;
    const now = this.core.now();
    // What is tried again goes to the leader.
    const turn = this.#rule.target === 'voter' && this.#tries === 0 ? reads.join(now) : null;
    const avoid = this.#attempt?.entry.linkId ?? -1;
    const entry = turn?.entry ?? table.pick(this.#rule.target, avoid, now);
    if (entry === null) {
      this.#phase = 'link';
      waiting.add(this);
      return;
    }
    waiting.delete(this);
    this.#run(entry, turn?.users);
  }

  /** Asks a member that has what clients have seen. */
  #askKnowing(): void {
    const { seen, table } = this.core;
    const now = this.core.now();
    this.core.waiting.delete(this);
    const entry = this.#behind > 1 ? null : table.pickKnowing(this.#floor, now);
    if (entry !== null) return this.#run(entry);
    this.#phase = 'newest';
    seen.newest(this, now);
  }

  /** `#seen`, unless the store has gone back since. */
  get #floor(): number {
    return Math.min(this.#seen, this.core.seen.revision);
  }

  /** Told `future revision` by one that had all of it, only a leader can say whether there is such a one. */
  get needs(): number {
    return this.#behind > 1 ? Number.POSITIVE_INFINITY : this.#floor;
  }

  newest(entry: LinkEntry | null): void {
    if (this.#phase !== 'newest') return;
    if (entry === null) this.finish(Status.UNAVAILABLE, Texts.NO_LEADER);
    else this.#run(entry, entry.users, true);
  }

  #run(entry: LinkEntry, users = entry.users, isNewest = false): void {
    this.#tries++;
    this.#isNewest = isNewest;
    const trace = this.#route.trace;
    const span = trace === undefined ? null : this.#beginSpan(trace, entry);
    const method = this.#route.method;
    const place = this.#writePlace();
    const metadata = this.#metadataOf(span, place);
    const request = this.nextRequest(this.#request as Uint8Array);
    const asked = { method, metadata, place, timeoutMs: this.#timeLeft(), request };
    const attempt = new Attempt(this, entry, span, asked);
    this.#attempt = attempt;
    this.#phase = 'running';
    this.#users = users;
    users.add(this);
    attempt.begin(this.#rule.shape === 'unary');
  }

  #writePlace(): WriteSequence | null {
    const slot = this.#slot;
    if (slot === null) return null;
    return { sequence: slot.sequence, lowest: slot.session.lowest, address: this.#route.address };
  }

  #metadataOf(span: TraceSpan | null, place: WriteSequence | null): Metadata {
    const route = this.#route;
    let metadata = this.#slot?.session.named(route.metadata) ?? route.metadata;
    if (place === null && route.address !== '') {
      metadata = new Map(metadata).set(CallerMetadata.ADDRESS, route.address);
    }
    if (span !== null) metadata = new Map(metadata).set(TraceMetadata.PARENT, span.traceparent);
    return metadata;
  }

  #beginSpan(trace: TraceSpan, entry: LinkEntry): TraceSpan {
    const span = trace.child('link');
    span.set('conclave.member.id', hexId(entry.memberId));
    span.set('conclave.try', this.#tries);
    return span;
  }

  #timeLeft(): number | null {
    if (this.#clientDeadlineMs === null) return null;
    return Math.max(1, Math.ceil(this.#clientDeadlineMs - this.core.now()));
  }

  /** An answer of the current attempt. A unary call is complete with it. */
  answered(attempt: Attempt, message: Uint8Array | LongMessage): void {
    const isLong = message instanceof LongMessage;
    const revision = answerRevision(this.#route.method, isLong ? message.head : message);
    if (revision > 0 && revision < this.#floor && !this.hasResponded) {
      const { target } = this.#rule;
      if (target === 'leader' || target === 'voter') this.core.seen.doubt();
      else if (target === 'seen' && !this.#isNewest) return this.#isBehind(attempt);
    }
    this.core.seen.saw(attempt.entry, revision);
    this.deliver(attempt, message);
    this.hasResponded = true;
  }

  /** The member of `attempt` lags: another one is asked. */
  #isBehind(attempt: Attempt): void {
    attempt.span?.end('behind');
    this.#detach(false);
    this.#behind++;
    this.#askKnowing();
  }

  attemptEnded(attempt: Attempt, code: StatusCode, message: string, origin: EndOrigin): void {
    if (attempt !== this.#attempt) return;
    if (message === Texts.FUTURE_REVISION && this.#rule.target === 'seen' && !this.#isNewest) {
      return this.#isBehind(attempt);
    }
    attempt.span?.end(code === Status.OK ? '' : message);
    this.#detach(false);
    if (origin !== 'unsent' && this.#mayHaveHappened(code, origin)) this.#outcomeUnknown = true;
    if (this.#sessionLost(code, message)) return;
    if (this.#mayRepeat(code, message, origin)) {
      this.#lastCode = origin === 'handler' ? code : Status.UNAVAILABLE;
      this.#lastMessage = origin === 'handler' ? message : Texts.CONNECTION_LOST;
      this.core.probe.count('conclave_router_retries_total', 1);
      this.#wait();
      return;
    }
    if (origin === 'handler') this.#answer(code, message);
    else this.finish(Status.UNAVAILABLE, Texts.CONNECTION_LOST);
  }

  /**
   * What a member says before it asks the log does not settle a write of which an earlier try may have
   * happened: there may be no room now, and have been some then.
   */
  #answer(code: StatusCode, message: string): void {
    const isUnsettled =
      this.#outcomeUnknown &&
      this.#slot !== null &&
      (BEFORE_THE_LOG.has(code) || BEFORE_THE_LOG.has(message));
    if (isUnsettled) this.finish(Status.UNAVAILABLE, Texts.TIMED_OUT);
    else this.finish(code, message);
  }

  #mayHaveHappened(code: StatusCode, origin: EndOrigin): boolean {
    return origin === 'lost' || code === Status.UNAVAILABLE || code === Status.DEADLINE_EXCEEDED;
  }

  /** Handles a member's refusal of the session; true when it was one. */
  #sessionLost(code: StatusCode, message: string): boolean {
    if (this.#slot === null || code !== Status.FAILED_PRECONDITION) return false;
    const unknown = message === SESSION_UNKNOWN;
    if (!unknown && message !== SEQUENCE_BELOW_MARK) return false;
    if (unknown) this.core.sessions.invalidate(this.#slot.session);
    this.#dropSlot();
    if (unknown && !this.#outcomeUnknown) {
      // This and every earlier try was refused, so the write may go under a new session.
      this.#takeSlot();
    } else this.finish(Status.UNAVAILABLE, Texts.TIMED_OUT);
    return true;
  }

  /** The client has part of the answer, and nobody else can go on with it. */
  get #isBound(): boolean {
    return this.hasResponded && !this.canResume;
  }

  #mayRepeat(code: StatusCode, message: string, origin: EndOrigin): boolean {
    if (this.#isBound) return false;
    if (origin === 'unsent') return true;
    if (this.#rule.repeat === 'unsent') return false;
    if (origin === 'lost' || code === Status.UNAVAILABLE) return true;
    return code === Status.FAILED_PRECONDITION && message === Texts.NOT_FOR_LEARNER;
  }

  /** The first repetition goes at once, to another member if there is one; later ones wait. */
  #wait(): void {
    if (this.bucket < 0) this.core.timers.set(this, this.core.now() + this.#patienceMs);
    if (this.#tries === 1) {
      this.#phase = 'link';
      this.retry();
      return;
    }
    this.#phase = 'delay';
    this.#delay ??= { bucket: -1, fire: () => this.#phase === 'delay' && this.retry() };
    const delay = retryDelayMs(this.core, this.#tries - 1);
    this.core.timers.set(this.#delay, this.core.now() + delay);
  }

  /** The member of the current attempt lost its leader or fell silent. */
  reconsider(): void {
    if (this.#phase !== 'running' || this.#isBound || this.#rule.repeat === 'unsent') return;
    const attempt = this.#attempt as Attempt;
    const { table } = this.core;
    const other = table.pick(this.#rule.target, attempt.entry.linkId, this.core.now());
    if (!isBetter(this.core, other, attempt.entry)) return;
    this.#detach(true);
    this.#outcomeUnknown = true;
    this.core.probe.count('conclave_router_retries_total', 1);
    this.#run(other as LinkEntry);
  }

  /** Sends it once more, to the leader of now, whoever has it: for calls that may happen twice. */
  restart(): void {
    if (this.#phase !== 'running') return;
    this.#detach(true);
    this.#attempt = null;
    this.#phase = 'link';
    this.retry();
  }

  /** Our patience, or the client's deadline, ended. */
  fire(): void {
    // A stream may be quiet, and a Lock may wait: with these it is the member that keeps time.
    const open = this.#rule.repeat === 'unsent' || this.#rule.shape !== 'unary';
    if (this.#phase === 'running' && open) return;
    this.#detach(true);
    if (this.#lastCode !== Status.OK && this.#lastMessage !== '') {
      this.#answer(this.#lastCode, this.#lastMessage);
    } else if (this.core.table.linkCount === 0) {
      this.finish(Status.UNAVAILABLE, Texts.CONNECTION_LOST);
    } else this.finish(Status.UNAVAILABLE, Texts.TIMED_OUT);
  }

  /** Leaves the current attempt, which stays known as the member to avoid. */
  #detach(cancel: boolean): void {
    const attempt = this.#attempt;
    if (attempt === null || attempt.owner === null) return;
    attempt.owner = null;
    attempt.span?.end(cancel ? 'left' : '');
    this.#users?.delete(this);
    if (cancel) attempt.cancel();
  }

  #dropSlot(): void {
    if (this.#slot === null) return;
    const slot = this.#slot;
    this.#slot = null;
    this.core.sessions.release(slot);
  }

  protected finish(code: StatusCode, message: string): void {
    if (this.#phase === 'done') return;
    this.#detach(code !== Status.OK);
    this.#close();
    this.end(code, message);
  }

  #close(): void {
    if (this.#phase === 'done') return;
    this.#phase = 'done';
    this.core.timers.clear(this);
    if (this.#delay !== null) this.core.timers.clear(this.#delay);
    this.core.waiting.delete(this);
    this.core.seen.stopWaiting(this);
    this.core.sessions.stopWaiting(this);
    this.#dropSlot();
    this.#request = null;
    this.#attempt = null;
    this.core.closed();
  }
}
