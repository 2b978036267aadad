/**
 * The retry logic of a call with one request message. It tries members until one responds.
 *
 *     request -> (session) -> link <-> running -> done
 *                               ^ delay ^
 *
 * The rule from `methods.ts` determines what is retried. A read is retried until the client has
 * received a response. A write is retried only under its session and sequence number. Any other
 * call is retried only if the attempt certainly never left this process. If the outcome of a write
 * is unknown, the client receives etcd's timeout error.
 *
 * Invariants: at most one attempt is current, and events of older attempts are dropped. A session
 * slot is released exactly once, when no further attempt can follow.
 */
import {
  type EndOrigin,
  ChunkedMessage,
  type Metadata,
  type NumberMap,
  SEQUENCE_BELOW_MARK,
  SESSION_UNKNOWN,
  Status,
  type StatusCode,
  TraceMetadata,
  type TraceSpan,
  type WriteSequence,
  hexId,
  type Timer,
} from '@conclave/base';
import { EtcdError, MaintenanceService, type MethodRule } from '@conclave/wire';
import { responseRevision } from '../protobuf/scanner.js';
import { Attempt, type AttemptOwner } from './attempt.js';
import {
  type LinkWaiter,
  type RouterContext,
  isLeaderless,
  shouldMove,
  retryDelayMs,
} from '../context.js';
import type { LinkEntry, LinkUser } from '../members/member-link.js';
import { withAddress } from './metadata.js';
import { classify, leavesOutcomeOpen, wantsLeaseId, withLeaseId } from './methods.js';
import type { RevisionWaiter } from '../members/revision-floor.js';
import type { SessionSlot, SessionWaiter } from './session-pool.js';

/** What all calls with the same request headers share. */
export interface CallRoute {
  readonly method: string;
  readonly rule: MethodRule;
  /** The part of the client's metadata that is forwarded to members. */
  readonly metadata: Metadata;
  /** The client's address, or empty for the router's own calls. */
  readonly address: string;
  readonly trace: TraceSpan | undefined;
  /** The client set `hasleader`. */
  readonly requiresLeader?: boolean;
}

type Phase = 'request' | 'session' | 'link' | 'newest' | 'delay' | 'running' | 'done';

export abstract class RetryingCall
  implements AttemptOwner, LinkUser, LinkWaiter, RevisionWaiter, SessionWaiter, Timer
{
  /** This object is the timer for the call's timeout. */
  timerBucket = -1;
  /** Set before `start` if the write is in its client's session, and needs none of the gateway's. */
  clientSequence: WriteSequence | null = null;
  /**
   * If set, a write that may have been applied is repeated until its result is known, and this function is
   * called each time the timeout expires.
   */
  onOverdue: (() => void) | null = null;
  /** Whether a read has its client's address even if the member has not requested it. */
  sendsAddress = false;
  protected readonly context: RouterContext;
  readonly #route: CallRoute;
  #rule: MethodRule;
  #request: Uint8Array | null = null;
  #phase: Phase = 'request';
  #attempt: Attempt | null = null;
  /** The table in which the current attempt registered this call, and its key there. */
  #users: NumberMap<LinkUser> | null = null;
  #userKey = 0;
  #slot: SessionSlot | null = null;
  #delay: Timer | null = null;
  #attempts = 0;
  /** The client has received a response message. */
  protected hasResponded = false;
  /** The revision floor when the call started. The client must not receive an older response. */
  #floorAtStart = 0;
  /** The number of consecutive members that were lagging. */
  #laggingMembers = 0;
  /**
   * The current attempt is at a member that is known to be up to date, so its response is final.
   */
  #isAuthoritative = false;
  /** An attempt of this write may have reached a member, and its response was not received. */
  #outcomeUnknown = false;
  /** Null if the client set no deadline, in which case the member applies its own. */
  #clientDeadlineMs: number | null = null;
  #timeoutMs = 0;
  #startMs = 0;
  /** The last error that caused a retry. The client receives it if the call times out. */
  #lastCode: StatusCode = Status.OK;
  #lastMessage = '';

  /** The call must have been counted in `openCalls`. */
  constructor(context: RouterContext, route: CallRoute) {
    this.context = context;
    this.#route = route;
    this.#rule = route.rule;
  }

  /** Passes a member's response message to the client. */
  protected abstract deliver(attempt: Attempt, response: Uint8Array | ChunkedMessage): void;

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
    this.#rule = classify(method, this.#rule, request);
    this.#request = request;
    this.#floorAtStart = this.context.floor.revision;
    // A member recognizes a write with a client's ID by its checksum, so that request must not change.
    const mayChange = this.clientSequence === null;
    if (method === '/etcdserverpb.Lease/LeaseGrant' && mayChange && wantsLeaseId(request)) {
      this.#request = withLeaseId(request, this.#leaseId());
    }
    const now = (this.#startMs = this.context.now());
    this.#clientDeadlineMs = timeoutMs === null ? null : now + timeoutMs - waitedMs;
    this.#timeoutMs = this.timeoutFor(timeoutMs) - waitedMs;
    this.context.timers.set(this, now + this.#timeoutMs);
    if (this.isSessionWrite && this.clientSequence === null) this.#takeSlot();
    else this.retry();
  }

  protected timeoutFor(clientTimeoutMs: number | null): number {
    const { requestTimeoutMs, requestTimeoutMaxMs } = this.context.options;
    return Math.min(clientTimeoutMs ?? requestTimeoutMs, requestTimeoutMaxMs);
  }

  /** Restarts a running timeout, up to the client's deadline. A slow link is not a failed member. */
  protected extendTimeout(): void {
    if (this.timerBucket < 0) return;
    const dueMs = Math.min(
      this.context.now() + this.#timeoutMs,
      this.#clientDeadlineMs ?? Infinity,
    );
    this.context.timers.set(this, dueMs);
  }

  #leaseId(): bigint {
    const id = this.context.random.uint64() & 0x7fff_ffff_ffff_ffffn;
    return id === 0n ? 1n : id;
  }

  cancel(): void {
    this.#detach(true);
    this.#close();
  }

  #takeSlot(): void {
    this.#phase = 'session';
    const slot = this.context.sessions.acquire(this);
    if (slot === 'full') this.finish(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
    else if (slot !== 'wait') this.sessionReady(slot);
  }

  sessionReady(slot: SessionSlot): void {
    this.#slot = slot;
    this.retry();
  }

  /** Starts the next attempt, or waits until a member is available. */
  retry(): void {
    if (this.#phase === 'done' || this.#phase === 'running' || this.#phase === 'newest') return;
    this.#laggingMembers = 0;
    // A stream reports its revision too late to switch to another member.
    if (this.#rule.target === 'seen' && this.#rule.shape !== 'unary' && this.#floorAtStart > 0) {
      return this.#sendToCaughtUp();
    }
    const { reads, members, waiting } = this.context;
    const now = this.context.now();
    // Only the first attempt is balanced. Retries go to the leader.
    const batch = this.#rule.target === 'voter' && this.#attempts === 0 ? reads.join(now) : null;
    const avoid = this.#attempt?.entry.linkId ?? -1;
    const entry = batch?.entry ?? members.pick(this.#rule.target, avoid, now);
    if (entry === null) {
      if (
        this.#route.requiresLeader === true &&
        isLeaderless(this.context) &&
        !this.#outcomeUnknown
      ) {
        return this.finish(Status.UNAVAILABLE, EtcdError.NO_LEADER);
      }
      this.#phase = 'link';
      waiting.add(this);
      return;
    }
    waiting.delete(this);
    this.#run(entry, batch?.users);
  }

  /** Sends the call to a member that has reached the revision floor. */
  #sendToCaughtUp(): void {
    const { floor, members } = this.context;
    const now = this.context.now();
    this.context.waiting.delete(this);
    const entry = this.#laggingMembers > 1 ? null : members.pickAtRevision(this.#floor, now);
    if (entry !== null) return this.#run(entry);
    this.#phase = 'newest';
    floor.findUpToDate(this, now);
  }

  /**
   * The floor at the start of the call, unless the store has since been restored to an earlier
   * revision.
   */
  get #floor(): number {
    return Math.min(this.#floorAtStart, this.context.floor.revision);
  }

  /**
   * After two lagging members, only the leader can determine whether the requested revision exists.
   */
  get requiredRevision(): number {
    return this.#laggingMembers > 1 ? Number.POSITIVE_INFINITY : this.#floor;
  }

  memberFound(entry: LinkEntry | null): void {
    if (this.#phase !== 'newest') return;
    if (entry === null) this.finish(Status.UNAVAILABLE, EtcdError.NO_LEADER);
    else this.#run(entry, entry.users, true);
  }

  #run(entry: LinkEntry, users = entry.users, isAuthoritative = false): void {
    this.#attempts++;
    this.#isAuthoritative = isAuthoritative;
    const trace = this.#route.trace;
    const span = trace === undefined ? null : this.#beginSpan(trace, entry);
    const method = this.#route.method;
    const sequence = this.#writeSequence(entry);
    const metadata = this.#attemptMetadata(span, sequence);
    const request = this.nextRequest(this.#request as Uint8Array);
    const fields = {
      method,
      metadata,
      writeSequence: sequence,
      timeoutMs: this.#timeLeft(),
      request,
    };
    const attempt = new Attempt(this, entry, span, fields);
    this.#attempt = attempt;
    this.#phase = 'running';
    this.#users = users;
    this.#userKey = users.add(this);
    attempt.begin(this.#rule.shape === 'unary');
  }

  #writeSequence(entry: LinkEntry): WriteSequence | null {
    const slot = this.#slot;
    const { address, rule } = this.#route;
    const client = this.clientSequence;
    if (client !== null) return { sequence: client.sequence, lowest: client.lowest, address };
    if (slot !== null) return { sequence: slot.sequence, lowest: slot.session.lowest, address };
    // In the metadata, the address would stop the reads of different clients from sharing their headers.
    const needsAddress =
      rule.kind === 'stream' ||
      (rule.kind === 'read' && entry.channel.needsClientAddresses === true);
    return needsAddress || this.sendsAddress ? { sequence: 1, lowest: 1, address } : null;
  }

  #attemptMetadata(span: TraceSpan | null, sequence: WriteSequence | null): Metadata {
    const route = this.#route;
    let metadata = this.#slot?.session.addTo(route.metadata) ?? route.metadata;
    if (sequence === null && route.rule.kind === 'write') {
      metadata = withAddress(metadata, route.address);
    }
    if (span !== null) metadata = new Map(metadata).set(TraceMetadata.PARENT, span.traceparent);
    return metadata;
  }

  #beginSpan(trace: TraceSpan, entry: LinkEntry): TraceSpan {
    const span = trace.child('link');
    span.set('conclave.member.id', hexId(entry.memberId));
    span.set('conclave.try', this.#attempts);
    return span;
  }

  #timeLeft(): number | null {
    if (this.#clientDeadlineMs === null) return null;
    return Math.max(1, Math.ceil(this.#clientDeadlineMs - this.context.now()));
  }

  /** Handles a response message of the current attempt. */
  responded(attempt: Attempt, message: Uint8Array | ChunkedMessage): void {
    const isLong = message instanceof ChunkedMessage;
    const revision = responseRevision(this.#route.method, isLong ? message.firstChunk : message);
    if (revision > 0 && revision < this.#floor && !this.hasResponded) {
      const { target } = this.#rule;
      if (target === 'leader' || target === 'voter') this.context.floor.markUnconfirmed();
      else if (target === 'seen' && !this.#isAuthoritative) return this.#skipLagging(attempt);
    }
    this.context.floor.record(attempt.entry, revision);
    this.deliver(attempt, message);
    this.hasResponded = true;
  }

  /** Abandons an attempt at a lagging member and tries another member. */
  #skipLagging(attempt: Attempt): void {
    attempt.span?.end('behind');
    this.#detach(false);
    this.#laggingMembers++;
    this.#sendToCaughtUp();
  }

  attemptEnded(attempt: Attempt, code: StatusCode, message: string, origin: EndOrigin): void {
    if (attempt !== this.#attempt) return;
    if (
      message === EtcdError.FUTURE_REVISION &&
      this.#rule.target === 'seen' &&
      !this.#isAuthoritative
    ) {
      return this.#skipLagging(attempt);
    }
    attempt.span?.end(code === Status.OK ? '' : message);
    this.#detach(false);
    if (origin !== 'unsent' && this.#mayHaveHappened(code, origin)) this.#outcomeUnknown = true;
    if (this.#sessionLost(code, message)) return;
    if (this.#mayRetry(code, message, origin)) {
      this.#lastCode = origin === 'handler' ? code : Status.UNAVAILABLE;
      this.#lastMessage = origin === 'handler' ? message : EtcdError.TIMEOUT_CONNECTION_LOST;
      this.context.probe.count('conclave_router_retries_total', 1);
      this.#scheduleRetry();
      return;
    }
    if (origin === 'handler') this.#finishWithMemberStatus(code, message);
    else this.finish(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST);
  }

  #finishWithMemberStatus(code: StatusCode, message: string): void {
    if (this.#outcomeUnknown && this.isSessionWrite && leavesOutcomeOpen(code, message)) {
      this.finish(Status.UNAVAILABLE, EtcdError.TIMEOUT);
    } else this.finish(code, message);
  }

  #mayHaveHappened(code: StatusCode, origin: EndOrigin): boolean {
    return origin === 'lost' || code === Status.UNAVAILABLE || code === Status.DEADLINE_EXCEEDED;
  }

  /** Handles a member's rejection of the session. Returns false for any other status. */
  #sessionLost(code: StatusCode, message: string): boolean {
    if (this.#slot === null || code !== Status.FAILED_PRECONDITION) return false;
    const unknown = message === SESSION_UNKNOWN;
    if (!unknown && message !== SEQUENCE_BELOW_MARK) return false;
    if (unknown) this.context.sessions.invalidate(this.#slot.session);
    this.#dropSlot();
    if (unknown && !this.#outcomeUnknown) {
      // Every attempt was rejected, so the write can use a new session.
      this.#takeSlot();
    } else this.finish(Status.UNAVAILABLE, EtcdError.TIMEOUT);
    return true;
  }

  get isSessionWrite(): boolean {
    return this.#rule.repeat === 'session';
  }

  /** The client has part of the response, and no other member can continue it. */
  get #isBound(): boolean {
    return this.hasResponded && !this.canResume;
  }

  #mayRetry(code: StatusCode, message: string, origin: EndOrigin): boolean {
    if (this.#isBound) return false;
    if (origin === 'unsent') return true;
    // A former leader rejects MoveLeader without acting on it.
    if (
      message === EtcdError.NOT_LEADER &&
      this.#route.method === MaintenanceService.moveLeader.path
    )
      return true;
    if (this.#rule.repeat === 'unsent') return false;
    if (origin === 'lost' || code === Status.UNAVAILABLE) return true;
    return code === Status.FAILED_PRECONDITION && message === EtcdError.NOT_FOR_LEARNER;
  }

  /**
   * Retries immediately the first time, at another member if possible, and with backoff after that.
   */
  #scheduleRetry(): void {
    if (this.timerBucket < 0) this.context.timers.set(this, this.context.now() + this.#timeoutMs);
    if (this.#attempts === 1) {
      this.#phase = 'link';
      this.retry();
      return;
    }
    this.#phase = 'delay';
    this.#delay ??= { timerBucket: -1, timerFired: () => this.#phase === 'delay' && this.retry() };
    const delay = retryDelayMs(this.context, this.#attempts - 1);
    this.context.timers.set(this.#delay, this.context.now() + delay);
  }

  /** The member of the current attempt lost its leader or stopped responding. */
  reconsider(): void {
    if (this.#phase !== 'running' || this.#isBound || this.#rule.repeat === 'unsent') return;
    const attempt = this.#attempt as Attempt;
    const { members } = this.context;
    const other = members.pick(this.#rule.target, attempt.entry.linkId, this.context.now());
    if (!shouldMove(this.context, other, attempt.entry)) return;
    this.#detach(true);
    this.#outcomeUnknown = true;
    this.context.probe.count('conclave_router_retries_total', 1);
    this.#run(other as LinkEntry);
  }

  /** Sends the call again, to the current leader. Only for idempotent calls. */
  restart(): void {
    if (this.#phase !== 'running') return;
    this.#detach(true);
    this.#attempt = null;
    this.#phase = 'link';
    this.retry();
  }

  /** The router's timeout or the client's deadline expired. */
  timerFired(): void {
    // A stream may be idle and a Lock may block, so the member enforces their deadlines.
    const open = this.#rule.repeat === 'unsent' || this.#rule.shape !== 'unary';
    if (this.#phase === 'running' && open) return;
    if (this.#isStillSending) {
      return this.context.timers.set(this, this.context.now() + this.#timeoutMs);
    }
    if (this.onOverdue !== null && (this.#phase === 'running' || this.#outcomeUnknown)) {
      this.context.timers.set(this, this.context.now() + this.#timeoutMs);
      return this.onOverdue();
    }
    this.#detach(true);
    if (this.#lastCode !== Status.OK && this.#lastMessage !== '') {
      this.#finishWithMemberStatus(this.#lastCode, this.#lastMessage);
    } else if (this.context.members.linkCount === 0) {
      this.finish(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST);
    } else this.finish(Status.UNAVAILABLE, EtcdError.TIMEOUT);
  }

  /**
   * Whether a call without a deadline may be waiting for a slow uplink: its member keeps reporting, but
   * receives pings late.
   */
  get #isStillSending(): boolean {
    if (this.#phase !== 'running' || this.#clientDeadlineMs !== null) return false;
    const { entry } = this.#attempt as Attempt;
    const { options, members } = this.context;
    const now = this.context.now();
    const isBacklogged = (entry.channel.sendDelayMs ?? 0) > options.silentMs;
    return (
      isBacklogged &&
      members.isHealthy(entry, now) &&
      now - this.#startMs < options.requestTimeoutMaxMs
    );
  }

  /** Leaves the current attempt, which stays known as the member to avoid. */
  #detach(cancel: boolean): void {
    const attempt = this.#attempt;
    if (attempt === null || attempt.owner === null) return;
    attempt.owner = null;
    attempt.span?.end(cancel ? 'left' : '');
    this.#users?.delete(this.#userKey);
    if (cancel) attempt.cancel();
  }

  #dropSlot(): void {
    if (this.#slot === null) return;
    const slot = this.#slot;
    this.#slot = null;
    this.context.sessions.release(slot);
  }

  finish(code: StatusCode, message: string): void {
    if (this.#phase === 'done') return;
    this.#detach(code !== Status.OK);
    this.#close();
    this.end(code, message);
  }

  #close(): void {
    if (this.#phase === 'done') return;
    this.#phase = 'done';
    this.context.timers.clear(this);
    if (this.#delay !== null) this.context.timers.clear(this.#delay);
    this.context.waiting.delete(this);
    this.context.floor.stopWaiting(this);
    this.context.sessions.stopWaiting(this);
    this.#dropSlot();
    this.#request = null;
    this.#attempt = null;
    this.context.closed();
  }
}
