/**
 * A stream to any member, which is reopened on another member if it is lost. The owner must resend
 * its requests on the new stream.
 */
import type { EndOrigin, Metadata } from '@conclave/base';
import { Status, type StatusCode } from '@conclave/base';
import { type LinkWaiter, type RouterCore, isBetter, retryDelayMs } from '../context.js';
import { Downstream, type DownstreamOwner } from '../calls/downstream.js';
import type { LinkEntry } from '../members/member-link.js';
import type { Timer } from '../timers.js';

export interface MemberStreamOwner {
  /** The stream has been opened or has drained, and accepts messages. */
  mayBeSent(): void;
  /** The stream was lost, with everything that was sent on it. */
  moved(): void;
  answered(bytes: Uint8Array): void;
  /** The member ended the stream with an error that a retry would not fix. */
  ended(code: StatusCode, message: string): void;
}

export class MemberStream implements DownstreamOwner, LinkWaiter {
  /** The member is out of flow-control credit. */
  isFull = false;
  readonly #core: RouterCore;
  readonly #method: string;
  readonly #metadata: Metadata;
  readonly #owner: MemberStreamOwner;
  #down: Downstream | null = null;
  #lastLink = -1;
  #failures = 0;
  #isClosed = false;
  readonly #delay: Timer = { bucket: -1, fire: () => this.retry() };

  constructor(core: RouterCore, method: string, metadata: Metadata, owner: MemberStreamOwner) {
    this.#core = core;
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
    const entry = this.#core.table.pick('any', this.#lastLink, this.#core.now());
    if (entry === null) {
      this.#core.waiting.add(this);
      return;
    }
    this.#core.waiting.delete(this);
    this.#connect(entry);
  }

  #connect(entry: LinkEntry): void {
    const down = new Downstream(this, entry);
    this.#down = down;
    this.#lastLink = entry.linkId;
    this.isFull = false;
    if (down.open(this.#method, this.#metadata)) this.#owner.mayBeSent();
  }

  /** Replaces the current stream with a new one. */
  beginAnew(): void {
    this.#detach(true);
    this.#owner.moved();
    this.retry();
  }

  reconsider(): void {
    if (this.#down === null) return;
    const { entry } = this.#down;
    const other = this.#core.table.pick('any', entry.linkId, this.#core.now());
    if (!isBetter(this.#core, other, entry)) return;
    this.#detach(true);
    this.#owner.moved();
    this.#connect(other as LinkEntry);
  }

  response(bytes: Uint8Array): void {
    this.#failures = 0;
    this.#owner.answered(bytes);
  }

  /** Records a revision that the current member reported. */
  saw(revision: number): void {
    if (this.#down !== null) this.#core.seen.saw(this.#down.entry, revision);
  }

  downstreamDrained(): void {
    this.isFull = false;
    this.#owner.mayBeSent();
  }

  downstreamEnded(code: StatusCode, message: string, origin: EndOrigin): void {
    this.#detach(false);
    if (origin === 'handler' && code !== Status.UNAVAILABLE) {
      this.#owner.ended(code, message);
      return;
    }
    this.#owner.moved();
    this.#failures++;
    if (this.#failures === 1) return this.retry();
    const delay = retryDelayMs(this.#core, this.#failures - 1);
    this.#core.timers.set(this.#delay, this.#core.now() + delay);
  }

  close(): void {
    this.#isClosed = true;
    this.#detach(true);
    this.#core.timers.clear(this.#delay);
    this.#core.waiting.delete(this);
  }

  #detach(cancel: boolean): void {
    const down = this.#down;
    this.#down = null;
    down?.letGo(cancel);
  }
}
