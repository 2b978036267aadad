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
  type EndOrigin,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
} from '@conclave/base';
import { EtcdError } from '@conclave/wire';
import { type LinkWaiter, type LongStream, type RouterContext, retryDelayMs } from '../context.js';
import { shouldMove } from '../context.js';
import { Downstream, type DownstreamOwner } from './downstream.js';
import type { LinkEntry } from '../members/member-link.js';
import type { Timer } from '../timer-wheel.js';

const METHOD = '/etcdserverpb.Lease/LeaseKeepAlive';
/** etcd's error text from a deposed leader. Its status code is UNKNOWN. */
const NOT_PRIMARY = 'not a primary lessor';

export class KeepAliveCall
  implements ServerCallEvents, DownstreamOwner, LinkWaiter, LongStream, Timer
{
  /** This object is the timer for the oldest pending request. */
  bucket = -1;
  readonly wantsLeader: boolean;
  readonly #context: RouterContext;
  readonly #client: ServerCall;
  readonly #metadata: Metadata;
  readonly #pending: BoundedQueue<Uint8Array>;
  #down: Downstream | null = null;
  #lastLink = -1;
  #failures = 0;
  #paused = false;
  #halfClosed = false;
  #done = false;
  readonly #delay: Timer = { bucket: -1, fire: () => this.retry() };

  constructor(
    context: RouterContext,
    client: ServerCall,
    metadata: Metadata,
    requiresLeader: boolean,
  ) {
    this.#context = context;
    this.#client = client;
    this.#metadata = metadata;
    this.wantsLeader = requiresLeader;
    this.#pending = new BoundedQueue(context.options.keepAlivesMax);
    context.streams.add(this);
  }

  message(bytes: Uint8Array): void {
    if (this.#done) return;
    if (!this.#pending.push(bytes)) {
      // The client kept sending although its input was paused.
      this.abort(Status.RESOURCE_EXHAUSTED, EtcdError.TOO_MANY_REQUESTS);
      return;
    }
    if (this.#pending.length === 1) this.#startTimeout();
    if (this.#pending.length * 2 > this.#pending.max) this.#pause();
    if (this.#down === null) this.retry();
    else if (!this.#down.send(bytes)) this.#pause();
  }

  #startTimeout(): void {
    this.#context.timers.set(this, this.#context.now() + this.#context.options.requestTimeoutMs);
  }

  #pause(): void {
    if (this.#paused) return;
    this.#paused = true;
    this.#client.pauseInput();
  }

  #resume(): void {
    if (!this.#paused || this.#pending.length * 4 > this.#pending.max) return;
    this.#paused = false;
    this.#client.resumeInput();
  }

  halfClosed(): void {
    if (this.#done) return;
    this.#halfClosed = true;
    if (this.#pending.length === 0) this.#end(Status.OK, '');
    else this.#down?.halfClose();
  }

  cancelled(): void {
    this.#close();
  }

  drained(): void {
    this.#down?.resumeInput();
  }

  retry(): void {
    if (this.#done || this.#down !== null || this.#delay.bucket >= 0) return;
    if (this.#pending.length === 0) {
      this.#context.waiting.delete(this);
      return;
    }
    const entry = this.#context.members.pick('leader', this.#lastLink, this.#context.now());
    if (entry === null) {
      this.#context.waiting.add(this);
      return;
    }
    this.#context.waiting.delete(this);
    this.#connect(entry);
  }

  #connect(entry: LinkEntry): void {
    const down = new Downstream(this, entry);
    this.#down = down;
    this.#lastLink = entry.linkId;
    let writable = down.open(METHOD, this.#metadata);
    for (let n = this.#pending.length; n > 0 && down.isOwned; n--) {
      // Rotate the queue once, which preserves the order.
      const request = this.#pending.shift() as Uint8Array;
      this.#pending.push(request);
      writable = down.send(request);
    }
    if (!down.isOwned) return;
    if (!writable) this.#pause();
    if (this.#halfClosed) down.halfClose();
  }

  response(bytes: Uint8Array): void {
    if (this.#pending.shift() === undefined) {
      this.#end(Status.INTERNAL, 'unexpected keepalive response');
      return;
    }
    this.#failures = 0;
    if (!this.#client.send(bytes)) this.#down?.pauseInput();
    if (this.#pending.length > 0) this.#startTimeout();
    else {
      this.#context.timers.clear(this);
      if (this.#halfClosed) return this.#end(Status.OK, '');
    }
    this.#resume();
  }

  downstreamDrained(): void {
    this.#resume();
  }

  downstreamEnded(code: StatusCode, message: string, origin: EndOrigin): void {
    this.#detach(false);
    const shouldRetry =
      origin !== 'handler' || code === Status.UNAVAILABLE || message === NOT_PRIMARY;
    if (!shouldRetry) return this.#end(code, message);
    this.#context.probe.count('conclave_router_retries_total', 1);
    this.#failures++;
    if (this.#failures === 1) return this.retry();
    const delay = retryDelayMs(this.#context, this.#failures - 1);
    this.#context.timers.set(this.#delay, this.#context.now() + delay);
  }

  reconsider(): void {
    if (this.#down === null) return;
    const { entry } = this.#down;
    const other = this.#context.members.pick('leader', entry.linkId, this.#context.now());
    if (!shouldMove(this.#context, other, entry)) return;
    this.#detach(true);
    this.#connect(other as LinkEntry);
  }

  /** The oldest pending request timed out. */
  fire(): void {
    this.abort(Status.UNAVAILABLE, EtcdError.NO_LEADER);
  }

  abort(code: StatusCode, message: string): void {
    this.#end(code, message);
  }

  #detach(cancel: boolean): void {
    const down = this.#down;
    this.#down = null;
    down?.release(cancel);
  }

  #end(code: StatusCode, message: string): void {
    if (this.#done) return;
    this.#close();
    this.#client.end(code, message);
  }

  #close(): void {
    if (this.#done) return;
    this.#done = true;
    this.#detach(true);
    this.#context.timers.clear(this);
    this.#context.timers.clear(this.#delay);
    this.#context.waiting.delete(this);
    this.#context.streams.delete(this);
    this.#pending.clear();
    this.#context.closed();
  }
}
