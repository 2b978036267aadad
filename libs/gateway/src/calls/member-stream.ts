/**
 * A stream to a member, on behalf of a client stream that can outlive it. If it is lost, it is
 * reopened on another member, and the owner must resend its requests.
 *
 * Invariant: while a stream is open, this object is in the `users` of its link.
 */
import {
  type ClientCall,
  type EndOrigin,
  type Metadata,
  Status,
  type StatusCode,
  type Timer,
} from '@conclave/base';
import type { MethodTarget } from '@conclave/wire';
import { type LinkWaiter, type RouterContext, shouldMove, retryDelayMs } from '../context.js';
import type { LinkEntry, LinkUser } from '../members/member-link.js';
import { withAddress } from './metadata.js';

export interface MemberStreamOwner {
  /** While this is false, a lost stream is not reopened until `retry` is called. */
  readonly needsStream: boolean;
  /** A new stream is open. `send` returns false once that stream has been lost. */
  opened(send: (bytes: Uint8Array) => boolean): void;
  /** The member has flow-control credit again. */
  writable(): void;
  /** The stream was lost, with everything that was sent on it, or was left for a better member. */
  streamLost(hasFailed: boolean): void;
  responded(bytes: Uint8Array): void;
  /** The member ended the stream with a status that a retry would not change. */
  ended(code: StatusCode, message: string): void;
}

export interface StreamRoute {
  readonly method: string;
  readonly metadata: Metadata;
  /** The client's address, or empty for a stream that clients share. */
  readonly address: string;
  readonly target: MethodTarget;
  /** The text of an error that is retried although its status is not UNAVAILABLE. */
  readonly retriedText?: string;
}

interface OpenStream {
  readonly entry: LinkEntry;
  /** The key in `entry.users`. */
  readonly userKey: number;
  /** Null until `Channel.open` returns. */
  call: ClientCall | null;
}

export class MemberStream implements LinkUser, LinkWaiter {
  /** The member is out of flow-control credit. */
  isFull = false;
  readonly #context: RouterContext;
  readonly #route: StreamRoute;
  readonly #owner: MemberStreamOwner;
  #stream: OpenStream | null = null;
  #lastLink = -1;
  #failures = 0;
  #isClosed = false;
  readonly #delay: Timer = { timerBucket: -1, timerFired: () => this.retry() };

  constructor(context: RouterContext, route: StreamRoute, owner: MemberStreamOwner) {
    this.#context = context;
    this.#route = route;
    this.#owner = owner;
  }

  get isOpen(): boolean {
    return this.#stream !== null;
  }

  /** Returns false if the member is out of credit. Does nothing while no stream is open. */
  send(bytes: Uint8Array): boolean {
    const hasCredit = this.#stream?.call?.send(bytes) ?? true;
    if (!hasCredit) this.isFull = true;
    return hasCredit;
  }

  /** For flow control and half-closing. Null while no stream is open. */
  get call(): Pick<ClientCall, 'pauseInput' | 'resumeInput' | 'halfClose'> | null {
    return this.#stream?.call ?? null;
  }

  /** Opens the stream as soon as a member is available. */
  retry(): void {
    if (this.#isClosed || this.#stream !== null || this.#delay.timerBucket >= 0) return;
    const { members, waiting } = this.#context;
    if (!this.#owner.needsStream) return void waiting.delete(this);
    const entry = members.pick(this.#route.target, this.#lastLink, this.#context.now());
    if (entry === null) return void waiting.add(this);
    waiting.delete(this);
    this.#connect(entry);
  }

  #connect(entry: LinkEntry): void {
    const stream: OpenStream = { entry, userKey: entry.users.add(this), call: null };
    this.#stream = stream;
    this.#lastLink = entry.linkId;
    this.isFull = false;
    const { method, metadata, address } = this.#route;
    // The member counts the stream's memory for this client, and not for the whole gateway.
    const sent = withAddress(metadata, address);
    // Events of an earlier stream are dropped. A closed channel ends this one before `open` returns.
    stream.call = entry.channel.open(method, sent, null, {
      message: (bytes) => {
        if (this.#stream !== stream) return;
        this.#failures = 0;
        this.#owner.responded(bytes);
      },
      ended: (code, message, origin = 'handler') => {
        if (this.#stream === stream) this.#ended(code, message, origin);
      },
      drained: () => {
        if (this.#stream !== stream) return;
        this.isFull = false;
        this.#owner.writable();
      },
    });
    if (this.#stream !== stream) return;
    this.#owner.opened((bytes) => {
      this.send(bytes);
      return this.#stream === stream;
    });
  }

  /** Replaces the current stream with a new one. */
  reopen(): void {
    this.#detach()?.cancel();
    this.#owner.streamLost(false);
    this.retry();
  }

  reconsider(): void {
    if (this.#stream === null) return;
    const { entry } = this.#stream;
    const other = this.#context.members.pick(this.#route.target, entry.linkId, this.#context.now());
    if (!shouldMove(this.#context, other, entry)) return;
    this.#detach()?.cancel();
    this.#owner.streamLost(false);
    this.#connect(other as LinkEntry);
  }

  /** Records a revision that the current member reported. */
  recordRevision(revision: number): void {
    if (this.#stream !== null) this.#context.floor.record(this.#stream.entry, revision);
  }

  #ended(code: StatusCode, message: string, origin: EndOrigin): void {
    this.#detach();
    const isRetried = code === Status.UNAVAILABLE || message === this.#route.retriedText;
    if (origin === 'handler' && !isRetried) return this.#owner.ended(code, message);
    this.#owner.streamLost(true);
    if (++this.#failures === 1) return this.retry();
    const delay = retryDelayMs(this.#context, this.#failures - 1);
    this.#context.timers.set(this.#delay, this.#context.now() + delay);
  }

  close(): void {
    this.#isClosed = true;
    this.#detach()?.cancel();
    this.#context.timers.clear(this.#delay);
    this.#context.waiting.delete(this);
  }

  /** Leaves the current stream, and returns its call. */
  #detach(): ClientCall | null {
    const stream = this.#stream;
    this.#stream = null;
    stream?.entry.users.delete(stream.userKey);
    return stream?.call ?? null;
  }
}
