/**
 * Schedules the outgoing frames of a connection. Calls are served round-robin, at most 64 KiB at a
 * time, so that a large response does not delay others. The frames of one event-loop iteration are
 * batched into few socket messages.
 *
 * Each call's items are sent in order, and data only within the receiver's credit. Under
 * backpressure nothing is encoded, so data waits here, where scheduling is fair.
 *
 * If the peer supports it, a small complete request or response is sent as one frame (`unary`,
 * `answer`). Unary calls have their own queues, which get half of each batch while other calls are
 * waiting.
 *
 * Invariants: a call is in the ring at most once, credit is never negative, and nothing of a call
 * is sent after `drop`.
 */
import {
  Fifo,
  ChunkedMessage,
  type Scheduler,
  Status,
  type UnaryClientCall,
  assertLe,
} from '@conclave/base';
import {
  type ResponseFrame,
  type EndFrame,
  LINK_BATCH_FRAMES_MAX,
  LINK_FRAGMENT_BYTES_MAX,
  LINK_UNARY_BYTES_MAX,
  type LinkFrame,
  encodeLinkFrames,
  sizeOfLinkFrame,
} from '@conclave/wire';
import { SentHeaderTable, writeSequenceOf } from './header-table.js';
import type { MessageSocket } from './message-socket.js';
import type { CallsOptions } from './options.js';
import {
  type ControlItem,
  type Message,
  type OutboundQueue,
  availableBytes,
  isMessage,
} from './outbound.js';

/** The number of socket messages that one flush encodes before it yields. */
const BATCHES_PER_FLUSH = 8;
/** The allowance for queued control frames that belong to no call. */
const CONTROL_FRAMES = 1_000;
const FRAMES_PER_BATCH = LINK_BATCH_FRAMES_MAX / 4;

export class CallScheduler {
  readonly #socket: MessageSocket;
  readonly #options: CallsOptions;
  readonly #scheduler: Scheduler;
  readonly #control = new Fifo<LinkFrame>();
  readonly #unaryCalls = new Fifo<UnaryClientCall>();
  readonly #responses = new Fifo<ResponseFrame | EndFrame>();
  #ring = new Fifo<OutboundQueue>();
  #scheduled = false;
  /** The socket's buffer is full. `drained` resumes sending. */
  #waiting = false;
  #queuedBytes = 0;
  /** Null if the peer does not support single-frame calls. */
  #headerTable: SentHeaderTable | null = null;

  constructor(socket: MessageSocket, options: CallsOptions, scheduler: Scheduler) {
    this.#socket = socket;
    this.#options = options;
    this.#scheduler = scheduler;
  }

  /** Enables single-frame calls. */
  allowUnary(): void {
    this.#headerTable ??= new SentHeaderTable();
  }

  /** Reports whether `queueUnary` can accept a request of this size. */
  acceptsUnary(bytes: number): boolean {
    return this.#headerTable !== null && this.#queuedBytes + bytes <= this.#options.linkBytesMax;
  }

  /** The number of queued calls, including those that were cancelled while queued. */
  get callsWaiting(): number {
    return this.#unaryCalls.length + this.#ring.length;
  }

  /** The number of unary responses and errors that have not been sent. */
  get responsesWaiting(): number {
    return this.#responses.length;
  }

  /** The message bytes of all calls that have not been sent. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Queues a frame ahead of all calls. */
  control(frame: LinkFrame): void {
    // Each call needs only a few control frames. More means that the peer is not reading.
    if (this.#control.length > 4 * this.#options.callsMax + CONTROL_FRAMES) {
      return this.#socket.destroy('the client is not reading its responses', 'violation');
    }
    this.#control.push(frame);
    this.#schedule();
  }

  /** Queues a single-frame request. It is skipped if it is cancelled before it is sent. */
  queueUnary(call: UnaryClientCall): void {
    this.#unaryCalls.push(call);
    this.#queuedBytes += call.request.length;
    this.#schedule();
  }

  /** Queues the result of a unary call. A response must fit in one frame. */
  queueResponse(frame: ResponseFrame | EndFrame): void {
    if (this.#queuedBytes > this.#options.linkBytesMax) {
      return this.#socket.destroy('the send buffer of the connection is full');
    }
    this.#responses.push(frame);
    if (frame.type === 'answer') this.#queuedBytes += frame.message.length;
    this.#schedule();
  }

  push(out: OutboundQueue, item: ControlItem): void {
    if (out.isDropped) return;
    out.items.push(item);
    this.#enqueue(out);
  }

  /** The receiver chooses the credit, so it must not determine the sender's memory. */
  #isFull(out: OutboundQueue): boolean {
    return out.queuedBytes > Math.min(out.credit, this.#options.callCreditBytes);
  }

  /** Returns false if the call's queue is full. `drained` is then called later. */
  message(out: OutboundQueue, bytes: Message): boolean {
    if (out.isDropped) return true;
    if (this.#queuedBytes > this.#options.linkBytesMax) {
      this.#socket.destroy('the send buffer of the connection is full');
      return false;
    }
    out.items.push(bytes);
    this.addBytes(out, availableBytes(bytes, 0));
    if (!this.#isFull(out)) return true;
    out.needsDrain = true;
    return false;
  }

  /** Records that more bytes of the call's messages are available. */
  addBytes(out: OutboundQueue, bytes: number): void {
    out.queuedBytes += bytes;
    this.#queuedBytes += bytes;
    this.#enqueue(out);
  }

  addCredit(out: OutboundQueue, bytes: number): void {
    out.credit += bytes;
    if (out.items.length > 0) this.#enqueue(out);
    else this.#notifyDrained(out);
  }

  /** Discards everything that is queued for the call. */
  drop(out: OutboundQueue): void {
    if (out.isDropped) return;
    out.isDropped = true;
    this.clear(out);
  }

  /** Discards the queued items, including the rest of a partly sent message. */
  clear(out: OutboundQueue): void {
    this.#queuedBytes -= out.queuedBytes;
    out.queuedBytes = 0;
    out.at = 0;
    out.items.clear();
  }

  /** Resumes sending after the socket has drained. */
  drained(): void {
    if (!this.#waiting) return;
    this.#waiting = false;
    this.#flush();
  }

  /** Allows a held call to be sent. */
  release(out: OutboundQueue): void {
    out.isHeld = false;
    this.#enqueue(out);
  }

  #enqueue(out: OutboundQueue): void {
    if (out.isHeld) return;
    if (!out.inRing) {
      out.inRing = true;
      this.#ring.push(out);
    }
    this.#schedule();
  }

  /** Flushes at the end of the event-loop iteration, after all readable sockets were read. */
  #schedule(): void {
    if (this.#scheduled || this.#waiting) return;
    this.#scheduled = true;
    this.#scheduler.yieldTo(() => {
      this.#scheduled = false;
      if (!this.#waiting) this.#flush();
    });
  }

  #flush(): void {
    const backpressured: OutboundQueue[] = [];
    const ended: OutboundQueue[] = [];
    for (let n = 0; this.#hasWork() && !this.#socket.isClosed; n++) {
      if (n === BATCHES_PER_FLUSH) {
        this.#schedule();
        break;
      }
      const full = this.#socket.bufferedBytes > this.#options.callBufferedBytesMax;
      const batch = this.#fill(backpressured, ended);
      if (batch.length === 0) break;
      if (full) {
        // Pause until the socket has accepted this batch.
        this.#waiting = true;
        this.#socket.sendAndNotify(encodeLinkFrames(batch));
        break;
      }
      this.#socket.send(encodeLinkFrames(batch));
    }
    for (const out of ended) out.events.ended();
    for (const out of backpressured) this.#notifyDrained(out);
  }

  #hasWork(): boolean {
    const unaryCount = this.#unaryCalls.length + this.#responses.length;
    return unaryCount + this.#control.length + this.#ring.length > 0;
  }

  #notifyDrained(out: OutboundQueue): void {
    if (!out.needsDrain || out.isDropped || this.#isFull(out) || out.credit === 0) return;
    out.needsDrain = false;
    out.events.drained();
  }

  #fill(backpressured: OutboundQueue[], ended: OutboundQueue[]): LinkFrame[] {
    const batch: LinkFrame[] = [];
    let bytes = 0;
    while (bytes < this.#options.callBatchBytes && batch.length < FRAMES_PER_BATCH) {
      const frame = this.#control.shift();
      if (frame === undefined) break;
      batch.push(frame);
      bytes += sizeOfLinkFrame(frame);
    }
    bytes += this.#fillUnary(batch, bytes);
    while (bytes < this.#options.callBatchBytes && batch.length < FRAMES_PER_BATCH) {
      const out = this.#ring.shift();
      if (out === undefined) break;
      out.inRing = false;
      if (out.isDropped) continue;
      bytes += this.#visit(out, batch, ended);
      if (out.needsDrain) backpressured.push(out);
      if (this.#canSend(out)) {
        out.inRing = true;
        this.#ring.push(out);
      }
    }
    return batch;
  }

  #fillUnary(batch: LinkFrame[], before: number): number {
    const share = this.#ring.length > 0 ? 2 : 1;
    const bytesMax = this.#options.callBatchBytes / share - before;
    const framesMax = FRAMES_PER_BATCH / share;
    let bytes = 0;
    while (bytes < bytesMax && batch.length < framesMax) {
      const frame = this.#responses.shift();
      if (frame === undefined) break;
      if (frame.type === 'answer') this.#queuedBytes -= frame.message.length;
      bytes += sizeOfLinkFrame(frame);
      batch.push(frame);
    }
    const headerTable = this.#headerTable;
    while (headerTable !== null && bytes < bytesMax && batch.length < framesMax) {
      const call = this.#unaryCalls.shift();
      if (call === undefined) break;
      const { callId, request: message, writeSequence, timeoutMs } = call;
      this.#queuedBytes -= message.length;
      if (callId === 0) continue;
      const at = batch.length;
      const headersIndex = headerTable.indexOfShared(
        call.method,
        call.metadata,
        writeSequence !== null,
        batch,
      );
      batch.push({ type: 'unary', callId, headersIndex, timeoutMs, writeSequence, message });
      call.isSent = true;
      for (let i = at; i < batch.length; i++) bytes += sizeOfLinkFrame(batch[i] as LinkFrame);
    }
    return bytes;
  }

  #canSend(out: OutboundQueue): boolean {
    const item = out.items.peek();
    if (item === undefined) return false;
    if (!isMessage(item) || item.length === out.at) return true;
    return out.credit > 0 && availableBytes(item, out.at) > 0;
  }

  /** Takes one call's items, up to one frame of data. Returns the number of bytes added. */
  #visit(out: OutboundQueue, batch: LinkFrame[], ended: OutboundQueue[]): number {
    const at = batch.length;
    const singleFrame =
      this.#headerTable === null
        ? null
        : this.#takeSingleFrame(out, this.#headerTable, batch, ended);
    let bytes = 0;
    if (singleFrame !== null) {
      batch.push(singleFrame);
      out.isSent = true;
      // A `head` frame may precede it.
      for (let i = at; i < batch.length; i++) bytes += sizeOfLinkFrame(batch[i] as LinkFrame);
      return bytes;
    }
    const { callId } = out;
    let budget = LINK_FRAGMENT_BYTES_MAX;
    let item = out.items.peek();
    for (; item !== undefined && budget > 0; item = out.items.peek()) {
      if (!isMessage(item)) {
        out.items.shift();
        const frame = frameOf(item, callId);
        batch.push(frame);
        bytes += sizeOfLinkFrame(frame);
        if (item.type === 'end') ended.push(out);
        continue;
      }
      const max = Math.min(availableBytes(item, out.at), budget, out.credit);
      if (max === 0 && item.length > out.at) break;
      const fragment =
        item instanceof ChunkedMessage ? item.next(max) : item.subarray(out.at, out.at + max);
      const n = fragment.length;
      out.at += n;
      const last = out.at === item.length;
      batch.push({ type: 'data', callId, fragment, last });
      bytes += n + 16;
      // Send one chunk of a long message per visit. Filling the budget would leave tiny fragments.
      budget = item instanceof ChunkedMessage ? 0 : budget - n;
      this.#consume(out, n, last);
    }
    if (bytes > 0) out.isSent = true;
    return bytes;
  }

  /** Dequeues the whole call as one frame, or returns null if that is not possible. */
  #takeSingleFrame(
    out: OutboundQueue,
    headerTable: SentHeaderTable,
    batch: LinkFrame[],
    ended: OutboundQueue[],
  ): LinkFrame | null {
    const { callId, items, isSent } = out;
    if (isSent || items.length < 2 || items.length > 3) return null;
    const open = items.length === 3 ? items.peek() : null;
    const message = items.peek(items.length - 2);
    const last = items.peek(items.length - 1);
    if (!(message instanceof Uint8Array) || message.length > LINK_UNARY_BYTES_MAX) return null;
    if (last === undefined || isMessage(last)) return null;
    let frame: LinkFrame;
    if (open === null) {
      if (last.type !== 'end' || last.status !== Status.OK || last.message !== '') return null;
      frame = { type: 'answer', callId, message };
      ended.push(out);
    } else {
      if (open === undefined || isMessage(open) || open.type !== 'open') return null;
      if (last.type !== 'half-close') return null;
      const { method, timeoutMs, metadata } = open;
      const writeSequence = writeSequenceOf(metadata);
      const headersIndex = headerTable.indexOf(method, metadata, writeSequence !== null, batch);
      frame = { type: 'unary', callId, headersIndex, timeoutMs, writeSequence, message };
    }
    this.#queuedBytes -= out.queuedBytes;
    out.queuedBytes = 0;
    items.clear();
    return frame;
  }

  #consume(out: OutboundQueue, bytes: number, last: boolean): void {
    assertLe(bytes, out.credit, 'CallScheduler: data only against credit');
    out.credit -= bytes;
    out.queuedBytes -= bytes;
    this.#queuedBytes -= bytes;
    if (!last) return;
    out.items.shift();
    out.at = 0;
  }
}

/** Avoids object spread, which would dominate the cost. */
function frameOf(item: ControlItem, callId: number): LinkFrame {
  if (item.type === 'open' || item.type === 'credit' || item.type === 'length') return item;
  if (item.type === 'half-close') return { type: 'half-close', callId };
  return { type: 'end', callId, status: item.status, message: item.message };
}
