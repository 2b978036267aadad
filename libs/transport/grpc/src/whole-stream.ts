/**
 * A call that came whole, one message with the end of its stream, at a handler's entrance for such. Its
 * answer is nearly always a small message, which leaves here as head, DATA and trailers in a row.
 *
 * Whatever else may become of it (a status, a large answer, a window that is used up) is the business of
 * an `Http2Call`, which takes its place then: so the rules of flow control are written once.
 */
import {
  type UnaryServerCall,
  type UnaryResponder,
  LongMessage,
  Status,
  type StatusCode,
  type UnaryHandler,
} from '@conclave/base';

import type { Expiring } from './deadlines.js';
import { Flag, Frame, FRAME_BYTES_MAX, HEAD_BYTES, writeHead } from './frames.js';
import { FRAME_HEAD_BYTES, writeFrameHead } from './framing.js';
import { CONTENT_TYPE } from './metadata.js';
import type { OutBuffer } from './out-buffer.js';
import { type CallHost, DEADLINE_TEXT, type Http2Call } from './server-call.js';
import { type Writer, Wrote } from './write-line.js';

/** Answers a call without a handler, in the place of `stream`. */
export type Reopen = (stream: WholeStream) => Http2Call;

export class WholeStream implements UnaryResponder, Expiring, Writer {
  readonly id: number;
  readonly isInputOver = true;
  readonly isHeadSent = false;
  readonly heldBytes = 0;
  deadlineBucket = -1;
  stalledSinceMs = -1;
  isInLine = false;
  outWindow: number;
  readonly #host: CallHost;
  readonly #reopen: Reopen;
  #state: 'asked' | 'answered' | 'over' = 'asked';
  #asked: UnaryServerCall | null = null;
  #answer: Uint8Array | null = null;
  #isLookedAt = false;

  constructor(id: number, outWindow: number, host: CallHost, reopen: Reopen) {
    this.id = id;
    this.outWindow = outWindow;
    this.#host = host;
    this.#reopen = reopen;
  }

  /** False: the handler wants it opened. */
  ask(entrance: UnaryHandler, message: Uint8Array, timeoutMs: number | null): boolean {
    // Before its handler looks at the clock: whoever tells the client that time is up, it is this.
    if (timeoutMs !== null) this.#host.deadlines.add(this, timeoutMs);
    const asked = entrance.handle(this, this.id, message, timeoutMs, null);
    if (asked === null) {
      this.#stopDeadline();
      return false;
    }
    // A call that was opened pays for as much housekeeping: for itself, and for its message.
    this.#host.carriesMessage();
    this.#host.carriesMessage();
    if (this.#state === 'asked') this.#asked = asked;
    return true;
  }

  get queuedBytes(): number {
    return this.#answer === null ? 0 : FRAME_HEAD_BYTES + this.#answer.length;
  }

  /** As of an `Http2Call`: nothing leaves as long as it is here. */
  hasStalled(): boolean {
    const isAgain = this.#isLookedAt;
    this.#isLookedAt = true;
    return isAgain;
  }

  onResponse(_call: UnaryServerCall, message: Uint8Array | LongMessage): void {
    if (this.#state !== 'asked') return;
    if (message instanceof LongMessage || FRAME_HEAD_BYTES + message.length > FRAME_BYTES_MAX) {
      this.#handOver(message);
      return;
    }
    this.#state = 'answered';
    this.#stopDeadline();
    this.#asked = null;
    this.#answer = message;
    this.#host.carriesMessage();
    this.#host.countQueued(this.queuedBytes);
    this.#host.wantsToWrite(this);
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    if (this.#state === 'asked') this.#leave().end(code, text);
  }

  deadlineExceeded(): void {
    this.breakOff(Status.DEADLINE_EXCEEDED, DEADLINE_TEXT);
  }

  #stopDeadline(): void {
    if (this.deadlineBucket < 0) return;
    this.#host.deadlines.remove(this);
    this.deadlineBucket = -1;
  }

  /** Ends it from our side; what is answered leaves all the same. */
  breakOff(code: StatusCode, text: string): void {
    if (this.#state !== 'asked') return;
    const asked = this.#asked;
    this.#leave().end(code, text);
    asked?.cancel();
  }

  /** The stream was broken off by either side. */
  gone(): void {
    const asked = this.#asked;
    this.#forget();
    asked?.cancel();
  }

  /** The answer leaves in pieces, as the windows allow. */
  #handOver(answer: Uint8Array | LongMessage): Http2Call {
    const call = this.#leave();
    if (answer instanceof LongMessage) call.sendLong(answer);
    else call.send(answer);
    call.end(Status.OK, '');
    return call;
  }

  #leave(): Http2Call {
    this.#forget();
    return this.#reopen(this);
  }

  #forget(): void {
    if (this.#answer !== null) this.#host.countQueued(-this.queuedBytes);
    this.#state = 'over';
    this.#stopDeadline();
    this.#asked = null;
    this.#answer = null;
  }

  write(out: OutBuffer): Wrote {
    const answer = this.#answer;
    if (answer === null) return Wrote.All;
    const host = this.#host;
    const length = FRAME_HEAD_BYTES + answer.length;
    if (length > this.outWindow || length > host.outWindow) {
      // It stands in line for the rest.
      this.#handOver(answer).write(out);
      return Wrote.All;
    }
    this.#forget();
    const { id } = this;
    const { encoder } = host;
    out.reserve(3 * HEAD_BYTES + 2 * encoder.blockBytesMax(CONTENT_TYPE, '') + length);
    const { bytes } = out;
    let at = out.at + HEAD_BYTES;
    let end = encoder.writeHead(bytes, at, CONTENT_TYPE);
    writeHead(bytes, out.at, end - at, Frame.HEADERS, Flag.END_HEADERS, id);
    at = writeHead(bytes, end, length, Frame.DATA, 0, id);
    writeFrameHead(bytes, at, answer.length);
    bytes.set(answer, at + FRAME_HEAD_BYTES);
    const trailersAt = at + length;
    at = trailersAt + HEAD_BYTES;
    end = encoder.writeTrailers(bytes, at, Status.OK, '');
    const flags = Flag.END_HEADERS | Flag.END_STREAM;
    writeHead(bytes, trailersAt, end - at, Frame.HEADERS, flags, id);
    out.at = end;
    host.outWindow -= length;
    host.sentSomething(true);
    host.callEnded(this);
    return Wrote.All;
  }
}
