/**
 * A LeaseKeepAlive stream that survives the loss of a member. Each request gets one response, in
 * order. Pending requests are sent again to the next member, which is safe because renewal is
 * idempotent.
 *
 * Invariant: `#pending` holds at most `keepAlivesMax` requests, oldest first. If there is a stream
 * to a member, all of them have been sent on it.
 */
import {
  BoundedQueue,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
  type Timer,
} from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import { type LongStream, type RouterContext, isLeaderless } from '../context.js';
import { MemberStream, type MemberStreamOwner } from './member-stream.js';

const METHOD = '/etcdserverpb.Lease/LeaseKeepAlive';
/** etcd's error text from a deposed leader. Its status code is UNKNOWN. */
const NOT_PRIMARY = 'not a primary lessor';

export class KeepAliveCall implements ServerCallEvents, MemberStreamOwner, LongStream, Timer {
  /** This object is the timer for the oldest pending request. */
  timerBucket = -1;
  readonly wantsLeader: boolean;
  readonly #context: RouterContext;
  readonly #client: ServerCall;
  readonly #member: MemberStream;
  readonly #pending: BoundedQueue<Uint8Array>;
  #paused = false;
  #halfClosed = false;
  #done = false;

  constructor(
    context: RouterContext,
    client: ServerCall,
    metadata: Metadata,
    requiresLeader: boolean,
  ) {
    this.#context = context;
    this.#client = client;
    const route = { method: METHOD, metadata, target: 'leader', retriedText: NOT_PRIMARY } as const;
    const { address } = client.headers.peer;
    this.#member = new MemberStream(context, { ...route, address }, this);
    this.wantsLeader = requiresLeader;
    this.#pending = new BoundedQueue(context.options.keepAlivesMax);
    context.streams.add(this);
  }

  message(bytes: Uint8Array): void {
    if (this.#done) return;
    if (!this.#pending.push(bytes)) {
      // The client kept sending although its input was paused.
      this.ended(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
      return;
    }
    if (this.#pending.length === 1) this.#startTimeout();
    if (this.#pending.length * 2 > this.#pending.max) this.#pause();
    if (!this.#member.isOpen) this.#member.retry();
    else if (!this.#member.send(bytes)) this.#pause();
  }

  #startTimeout(): void {
    this.#context.timers.set(this, this.#context.now() + this.#context.options.requestTimeoutMs);
  }

  #pause(): void {
    if (this.#paused) return;
    this.#paused = true;
    this.#client.pauseInput();
  }

  writable(): void {
    if (!this.#paused || this.#pending.length * 4 > this.#pending.max) return;
    this.#paused = false;
    this.#client.resumeInput();
  }

  halfClosed(): void {
    if (this.#done) return;
    this.#halfClosed = true;
    if (this.#pending.length === 0) this.ended(Status.OK, '');
    else this.#member.call?.halfClose();
  }

  cancelled(): void {
    this.#close();
  }

  drained(): void {
    this.#member.call?.resumeInput();
  }

  get needsStream(): boolean {
    return this.#pending.length > 0;
  }

  opened(send: (bytes: Uint8Array) => boolean): void {
    for (let n = this.#pending.length; n > 0; n--) {
      // Rotate the queue once, which preserves the order.
      const request = this.#pending.shift() as Uint8Array;
      this.#pending.push(request);
      if (!send(request)) return;
    }
    if (this.#member.isFull) this.#pause();
    if (this.#halfClosed) this.#member.call?.halfClose();
  }

  responded(bytes: Uint8Array): void {
    if (this.#pending.shift() === undefined) {
      this.ended(Status.INTERNAL, 'unexpected keepalive response');
      return;
    }
    if (!this.#client.send(bytes)) this.#member.call?.pauseInput();
    if (this.#pending.length > 0) this.#startTimeout();
    else {
      this.#context.timers.clear(this);
      if (this.#halfClosed) return this.ended(Status.OK, '');
    }
    this.writable();
  }

  streamLost(hasFailed: boolean): void {
    if (hasFailed) this.#context.probe.count('conclave_router_retries_total', 1);
  }

  /**
   * The oldest pending request timed out. etcd's Go client retries after a timeout, but after "no leader"
   * it stops renewing the leases of callers that require a leader.
   */
  timerFired(): void {
    const text = isLeaderless(this.#context) ? EtcdError.NO_LEADER : EtcdError.TIMEOUT;
    this.ended(Status.UNAVAILABLE, text);
  }

  ended(code: StatusCode, message: string): void {
    if (this.#done) return;
    this.#close();
    this.#client.end(code, message);
  }

  #close(): void {
    if (this.#done) return;
    this.#done = true;
    this.#member.close();
    this.#context.timers.clear(this);
    this.#context.streams.delete(this);
    this.#pending.clear();
    this.#context.closed();
  }
}
