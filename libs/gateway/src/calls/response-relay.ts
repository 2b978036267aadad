/**
 * Forwards a member's streamed response to a client, within the gateway's response budget.
 *
 * If the budget has memory to spare, the response is collected first, so that it can be retried like
 * any other. Otherwise it is relayed, and the member receives credit at the client's speed.
 *
 * If the member fails during a relay, another member repeats the response, and the bytes that the
 * client already has are skipped. The repeated body must have the same length, and the same checksum
 * up to that point, so the client always receives a body that one member produced. A Range is
 * repeated at its revision. So is a write, by its session. A read-only Txn contains its revision, so
 * it matches only if nothing was written.
 */
import {
  type FragmentFlow,
  type MessageSource,
  Status,
  type StatusCode,
  StreamedMessage,
  crc32c,
} from '@conclave/base';
import {
  type BudgetHolder,
  RESPONSE_MEMORY_EXHAUSTED,
  RESPONSE_NOT_SENT,
  ResponseBudget,
} from '@conclave/memory';
import { EtcdError, FieldScanner } from '@conclave/wire';
import type { RouterPorts } from '../options.js';

/** The member is paused while this much is unread. */
const UNREAD_BYTES_MAX = 128 * 1024;
/** The unread bytes, and the credit that the member may still have when it is paused. */
const RELAY_BYTES = UNREAD_BYTES_MAX + 256 * 1024;

/** A waiting relay holds up to `RELAY_BYTES` too, so the budget also limits their number. */
export function relayBudget(bytesMax: number, { scheduler, probe }: RouterPorts): ResponseBudget {
  const waitingMax = Math.floor(bytesMax / 2 / RELAY_BYTES);
  return new ResponseBudget({ bytesMax, waitingMax }, scheduler, probe);
}

export interface RelayOwner {
  readonly isSessionWrite: boolean;
  /** Passes the response to the client. */
  relayStarted(message: StreamedMessage): void;
  /** The member has sent every byte. */
  relayCompleted(): void;
  /** The response cannot be completed, or the client no longer wants it. */
  relayFailed(code: StatusCode, text: string): void;
}

export class ResponseRelay implements BudgetHolder, MessageSource {
  readonly #budget: ResponseBudget;
  readonly #owner: RelayOwner;
  readonly #message: StreamedMessage;
  readonly #bodyBytes: number;
  #mode: 'waiting' | 'collecting' | 'relaying' | 'closed' = 'waiting';
  #isStarted = false;
  #flow: FragmentFlow | null = null;
  /** The size and checksum of the part of the body that has been pushed. */
  #pushedBytes = 0;
  #pushedCrc = 0;
  /** The same for the part that the current member has repeated. */
  #repeatedBytes = 0;
  #repeatedCrc = 0;

  /** `first` is the first fragment of the response, which has `length` bytes. */
  constructor(budget: ResponseBudget, owner: RelayOwner, first: Uint8Array, length: number) {
    this.#budget = budget;
    this.#owner = owner;
    this.#message = new StreamedMessage(length, this);
    this.#message.push(new Uint8Array(first.subarray(0, headerBytes(first))));
    this.#bodyBytes = this.#message.missing;
  }

  /** True once the client has the response, which can then only be continued. */
  get isStarted(): boolean {
    return this.#isStarted;
  }

  get isComplete(): boolean {
    return this.#message.missing === 0;
  }

  get hasUnreadBytes(): boolean {
    return this.#isStarted && this.#message.available > 0;
  }

  /** Reserves memory for the response. */
  start(): void {
    const outcome = this.#budget.reserve(this, RELAY_BYTES);
    if (outcome === 'granted') this.admitted();
    else if (outcome === 'rejected') this.evicted();
  }

  admitted(): void {
    const { length, missing } = this.#message;
    const fits = length <= RELAY_BYTES || this.#budget.tryExtend(this, length - RELAY_BYTES);
    this.#mode = fits ? 'collecting' : 'relaying';
    if (!fits || missing === 0) this.#startResponse();
    this.#progress();
  }

  evicted(): void {
    this.#fail(Status.UNAVAILABLE, RESPONSE_MEMORY_EXHAUSTED);
  }

  /** Starts to receive a member's copy of the response. `first` includes its header. */
  receiveFrom(flow: FragmentFlow | null, first: Uint8Array, length: number): void {
    const skipped = headerBytes(first);
    if (length - skipped !== this.#bodyBytes) return this.#failToResume();
    this.#flow = flow;
    this.#repeatedBytes = 0;
    this.#repeatedCrc = 0;
    this.receive(first.subarray(skipped));
  }

  receive(fragment: Uint8Array): void {
    if (this.#mode === 'closed') return;
    const repeated = Math.min(fragment.length, this.#pushedBytes - this.#repeatedBytes);
    this.#repeatedCrc = crc32c(fragment, this.#repeatedCrc);
    this.#repeatedBytes += fragment.length;
    if (repeated === fragment.length && this.#repeatedBytes < this.#pushedBytes) return;
    const rest = fragment.subarray(repeated);
    const expectedCrc = repeated > 0 ? crc32c(rest, this.#pushedCrc) : this.#repeatedCrc;
    if (expectedCrc !== this.#repeatedCrc) return this.#failToResume();
    this.#pushedBytes = this.#repeatedBytes;
    this.#pushedCrc = this.#repeatedCrc;
    // A view would retain the fragments of other calls that arrived in the same batch.
    this.#message.push(new Uint8Array(rest));
    if (this.#mode === 'collecting' && this.#message.missing === 0) this.#startResponse();
    this.#progress();
  }

  /** Ends an incomplete response. */
  abort(code: StatusCode, text: string): void {
    if (this.isComplete && this.#isStarted) return;
    this.#close();
    this.#message.fail(...this.#statusOf(code, text));
  }

  /** A write has been applied once its response has begun, so its error must not invite a retry. */
  #statusOf(code: StatusCode, text: string): [StatusCode, string] {
    const isApplied = this.#owner.isSessionWrite && code !== Status.CANCELLED;
    return isApplied ? [Status.DATA_LOSS, RESPONSE_NOT_SENT] : [code, text];
  }

  consumed(bytes: number): void {
    const message = this.#message;
    if (message.missing === 0 && message.available === 0) return this.#close();
    this.#budget.consumed(this, bytes);
    if (message.available <= UNREAD_BYTES_MAX / 2) this.#flow?.resumeInput();
  }

  cancel(): void {
    this.#fail(Status.CANCELLED, '');
  }

  #startResponse(): void {
    this.#isStarted = true;
    this.#owner.relayStarted(this.#message);
  }

  #progress(): void {
    const { missing, available } = this.#message;
    const isFull = this.#mode !== 'collecting' && available >= UNREAD_BYTES_MAX;
    // The member's status follows the last fragment, and is not delivered while paused.
    if (missing > 0 && isFull) this.#flow?.pauseInput();
    else this.#flow?.resumeInput();
    if (missing === 0 && this.#isStarted) this.#owner.relayCompleted();
  }

  #failToResume(): void {
    this.#fail(Status.UNAVAILABLE, EtcdError.TIMEOUT_CONNECTION_LOST);
  }

  #fail(code: StatusCode, text: string): void {
    this.#close();
    this.#message.fail(...this.#statusOf(code, text));
    this.#owner.relayFailed(...this.#statusOf(code, text));
  }

  #close(): void {
    this.#mode = 'closed';
    this.#budget.release(this);
  }
}

/** Returns the size of the header field, which differs between members. */
function headerBytes(first: Uint8Array): number {
  const scan = new FieldScanner(first);
  return scan.next() && scan.field === 1 ? scan.at : 0;
}
