/**
 * A stream to any member, which is reopened on another member if it is lost. The owner must resend
 * its requests on the new stream.
 */
import type { EndOrigin, Metadata } from '@conclave/base';
import { Status, type StatusCode } from '@conclave/base';
import { type LinkWaiter, type RouterContext, shouldMove, retryDelayMs } from '../context.js';
import { Downstream, type DownstreamOwner } from '../calls/downstream.js';
import type { LinkEntry } from '../members/member-link.js';
import type { Timer } from '../timer-wheel.js';

export interface MemberStreamOwner {
  /** The stream has been opened or has drained, and accepts messages. */
  writable(): void;
  /** The stream was lost, with everything that was sent on it. */
  streamLost(): void;
  responded(bytes: Uint8Array): void;
  /** The member ended the stream with an error that a retry would not fix. */
  ended(code: StatusCode, message: string): void;
}

export class MemberStream implements DownstreamOwner, LinkWaiter {
  /** The member is out of flow-control credit. */
  isFull = false;
  readonly #context: RouterContext;
  readonly #method: string;
  readonly #metadata: Metadata;
  readonly #owner: MemberStreamOwner;
  #down: Downstream | null = null;
  #lastLink = -1;
  #failures = 0;
  #isClosed = false;
  readonly #delay: Timer = { bucket: -1, fire: () => this.retry() };

  constructor(
    context: RouterContext,
    method: string,
    metadata: Metadata,
    owner: MemberStreamOwner,
  ) {
    this.#context = context;
    this.#method = method;
    this.#metadata = metadata;
    this.#owner = owner;
  }

  get isOpen(): boolean {
    return this.#down !== null;
  }

  /** Does nothing while no stream is open. */
  send(bytes: Uint8Array): void {
    if (this.#down !== null && !this.#down.send(bytes)) this.isFull = true;
  }

  pauseInput(): void {
    this.#down?.pauseInput();
  }

  resumeInput(): void {
    this.#down?.resumeInput();
  }

  /** Opens the stream as soon as a member is available. */
  retry(): void {
    if (this.#isClosed || this.#down !== null || this.#delay.bucket >= 0) return;
    const entry = this.#context.members.pick('any', this.#lastLink, this.#context.now());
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
    this.isFull = false;
    if (down.open(this.#method, this.#metadata)) this.#owner.writable();
  }

  /** Replaces the current stream with a new one. */
  reopen(): void {
    this.#detach(true);
    this.#owner.streamLost();
    this.retry();
  }

  reconsider(): void {
    if (this.#down === null) return;
    const { entry } = this.#down;
    const other = this.#context.members.pick('any', entry.linkId, this.#context.now());
    if (!shouldMove(this.#context, other, entry)) return;
    this.#detach(true);
    this.#owner.streamLost();
    this.#connect(other as LinkEntry);
  }

  response(bytes: Uint8Array): void {
    this.#failures = 0;
    this.#owner.responded(bytes);
  }

  /** Records a revision that the current member reported. */
  recordRevision(revision: number): void {
    if (this.#down !== null) this.#context.floor.record(this.#down.entry, revision);
  }

  downstreamDrained(): void {
    this.isFull = false;
    this.#owner.writable();
  }

  downstreamEnded(code: StatusCode, message: string, origin: EndOrigin): void {
    this.#detach(false);
    if (origin === 'handler' && code !== Status.UNAVAILABLE) {
      this.#owner.ended(code, message);
      return;
    }
    this.#owner.streamLost();
    this.#failures++;
    if (this.#failures === 1) return this.retry();
    const delay = retryDelayMs(this.#context, this.#failures - 1);
    this.#context.timers.set(this.#delay, this.#context.now() + delay);
  }

  close(): void {
    this.#isClosed = true;
    this.#detach(true);
    this.#context.timers.clear(this.#delay);
    this.#context.waiting.delete(this);
  }

  #detach(cancel: boolean): void {
    const down = this.#down;
    this.#down = null;
    down?.release(cancel);
  }
}
