/**
 * The receiving half of a call: reassembles fragments, buffers messages while the owner is paused,
 * and returns credit.
 *
 * Exceeding the credit is a protocol violation. No credit is returned while paused, which bounds the buffer.
 */
import { concatBytes, Fifo, ChunkedMessage, type ReceiveWindow } from '@conclave/base';
import { copyOf } from '@conclave/wire';

/** The bytes that are buffered for all calls of a connection. */
export class LinkBudget {
  held = 0;
  readonly max: number;

  constructor(max: number) {
    this.max = max;
  }
}

export interface InboundOwner {
  message(bytes: Uint8Array): void;
  /** Receives a message as chunks. If absent or false, the joined message goes to `message`. */
  chunkedMessage?(message: ChunkedMessage): boolean;
  /** Grants the sender `bytes` more credit. */
  credit(bytes: number): void;
}

/** Smaller messages are copied, so that retaining one does not pin its whole batch. */
export const COPY_BYTES_MAX = 16 * 1024;
const LARGE_BYTES = 128 * 1024;
/** Limits the messages buffered while paused, because empty ones use no credit. */
const READY_MAX = 65_536;
/** A grown window can hold more messages than that, and may if they have this average size. */
const READY_BYTES_MIN = 4;

export class InboundMessages {
  /** The credit once a large message has begun, which is held in full anyway. */
  largeCreditBytes = 0;
  readonly #owner: InboundOwner;
  readonly #budget: LinkBudget;
  readonly #window: ReceiveWindow;
  readonly #messageBytesMax: number;
  #fragments: Uint8Array[] = [];
  #fragmentBytes = 0;
  readonly #ready = new Fifo<Uint8Array>();
  #readyBytes = 0;
  #paused = false;
  #delivering = false;
  /** Delivers the half-close or end after the last message. */
  #finish: (() => void) | null = null;
  #dropped = false;
  /** Receives the fragments of the current message, of which `#streamedLeft` bytes remain. */
  #onFragment: ((fragment: Uint8Array) => void) | null = null;
  #streamedLeft = 0;

  constructor(
    window: ReceiveWindow,
    messageBytesMax: number,
    budget: LinkBudget,
    owner: InboundOwner,
  ) {
    this.#window = window;
    this.#messageBytesMax = messageBytesMax;
    this.#budget = budget;
    this.#owner = owner;
  }

  /** Passes on the fragments of the next message, which has `length` bytes, as they arrive. */
  stream(length: number, onFragment: (fragment: Uint8Array) => void): void {
    this.#onFragment = onFragment;
    this.#streamedLeft = length;
  }

  /** `over-credit` and `bad-order` are protocol violations. `too-large` fails only this call. */
  data(fragment: Uint8Array, last: boolean): 'ok' | 'over-credit' | 'bad-order' | 'too-large' {
    if (this.#dropped) return 'ok';
    if (this.#finish !== null) return 'bad-order';
    if (!this.#window.take(fragment.length)) return 'over-credit';
    const onFragment = this.#onFragment;
    if (onFragment !== null) {
      this.#streamedLeft -= fragment.length;
      if (this.#streamedLeft < 0 || last !== (this.#streamedLeft === 0)) return 'bad-order';
      if (last) this.#onFragment = null;
      onFragment(fragment);
    } else if (last && this.#fragments.length === 0) {
      this.#accept(fragment.length <= COPY_BYTES_MAX ? copyOf(fragment) : fragment);
    } else {
      this.#fragments.push(fragment);
      this.#fragmentBytes += fragment.length;
      this.#budget.held += fragment.length;
      const held = this.#budget.held > this.#budget.max;
      if (this.#fragmentBytes > this.#messageBytesMax || held) return 'too-large';
      if (last) this.#acceptFragments();
      else if (this.#fragmentBytes > LARGE_BYTES) this.#window.growTo(this.largeCreditBytes);
    }
    const isTooMuch = this.#readyBytes > 0 && this.#budget.held > this.#budget.max;
    const readyMax = Math.max(READY_MAX, this.#readyBytes / READY_BYTES_MIN);
    if (isTooMuch || this.#ready.length > readyMax) return 'too-large';
    this.#giveCredit();
    return 'ok';
  }

  #acceptFragments(): void {
    const fragments = this.#fragments;
    const bytes = this.#fragmentBytes;
    this.#budget.held -= bytes;
    this.#fragments = [];
    this.#fragmentBytes = 0;
    const isNext = !this.#paused && this.#ready.length === 0;
    if (isNext && this.#owner.chunkedMessage?.(new ChunkedMessage([...fragments], bytes)) === true)
      return;
    this.#accept(concatBytes(fragments));
  }

  #accept(message: Uint8Array): void {
    if (!this.#paused && this.#ready.length === 0) {
      this.#owner.message(message);
      return;
    }
    this.#ready.push(message);
    this.#readyBytes += message.length;
    this.#budget.held += message.length;
  }

  /** Returns the credit that the sender can have before its first message. */
  advance(): number {
    return this.#window.grant();
  }

  #giveCredit(): void {
    const bytes = this.#paused || this.#dropped ? 0 : this.#window.refill();
    if (bytes > 0) this.#owner.credit(bytes);
  }

  /** True if only part of a message has arrived. */
  get isInsideMessage(): boolean {
    return this.#fragments.length > 0 || this.#onFragment !== null;
  }

  /** Runs `then` after all earlier messages. Returns false if repeated or inside a message. */
  finish(then: () => void): boolean {
    if (this.#dropped) return true;
    if (this.#finish !== null || this.isInsideMessage) return false;
    this.#finish = then;
    this.#deliver();
    return true;
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#deliver();
    this.#giveCredit();
  }

  #deliver(): void {
    if (this.#delivering) return;
    this.#delivering = true;
    while (!this.#paused && !this.#dropped && this.#ready.length > 0) {
      const message = this.#ready.shift() as Uint8Array;
      this.#readyBytes -= message.length;
      this.#budget.held -= message.length;
      this.#owner.message(message);
    }
    this.#delivering = false;
    if (this.#paused || this.#dropped || this.#ready.length > 0) return;
    const then = this.#finish;
    if (then === null) return;
    // Stays non-null, so that later data is rejected.
    this.#finish = NOTHING;
    then();
  }

  /** Discards buffered data and stops delivery. */
  drop(): void {
    if (this.#dropped) return;
    this.#dropped = true;
    this.#window.close();
    this.#budget.held -= this.#fragmentBytes + this.#readyBytes;
    this.#fragments = [];
    this.#fragmentBytes = 0;
    this.#readyBytes = 0;
    this.#ready.clear();
  }
}

const NOTHING = (): void => {};
