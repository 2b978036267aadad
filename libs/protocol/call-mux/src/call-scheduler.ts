/**
 * What leaves over a link that carries Calls: one frame of at most 64 KiB per Call in turn, so that
 * one large answer holds up nobody, and everything of one event-loop turn in few WebSocket messages.
 *
 * A Call's items leave in its own order. Data leaves only against the credit the receiver gave. When
 * the socket is behind, nothing more is encoded until it caught up: what waits, waits here, where the
 * turns are fair.
 *
 * Where the other side knows them, a Call that is whole when its turn comes leaves as one frame (`unary`,
 * `answer`), which is most of them: requests and answers are small. Those that were handed over whole wait
 * by themselves; while others wait, too, they have half of each message.
 *
 * Invariants: a Call is in the ring at most once; credit never falls below 0; after `drop` nothing of
 * that Call leaves.
 */
import {
  Fifo,
  LongMessage,
  type Scheduler,
  Status,
  type UnaryClientCall,
  assertLe,
} from '@conclave/base';
import {
  type AnswerFrame,
  type EndFrame,
  LINK_BATCH_FRAMES_MAX,
  LINK_FRAGMENT_BYTES_MAX,
  LINK_UNARY_BYTES_MAX,
  type LinkFrame,
  type OpenFrame,
  encodeLinkFrames,
  sizeOfLinkFrame,
} from '@conclave/wire';
import { SentHeaderTable, writeSequenceOf } from './header-table.js';
import type { MessageSocket } from './message-socket.js';
import type { CallsOptions } from './options.js';
import {
  type EndItem,
  type Item,
  type Message,
  type OutboundQueue,
  isMessage,
} from './outbound.js';

/** Messages encoded per flush before other work gets its turn. */
const BATCHES_PER_FLUSH = 8;
/** That wait besides those of Calls. */
const CONTROL_FRAMES = 1_000;
const FRAMES_PER_BATCH = LINK_BATCH_FRAMES_MAX / 4;

export class CallScheduler {
  readonly #socket: MessageSocket;
  readonly #options: CallsOptions;
  readonly #scheduler: Scheduler;
  readonly #control = new Fifo<LinkFrame>();
  readonly #unaryCalls = new Fifo<UnaryClientCall>();
  readonly #responses = new Fifo<AnswerFrame | EndFrame>();
  #ring = new Fifo<OutboundQueue>();
  #scheduled = false;
  /** The socket is behind; `drained` goes on. */
  #waiting = false;
  #queuedBytes = 0;
  /** Null: the other side does not know whole Calls in one frame. */
  #headerTable: SentHeaderTable | null = null;

  constructor(socket: MessageSocket, options: CallsOptions, scheduler: Scheduler) {
    this.#socket = socket;
    this.#options = options;
    this.#scheduler = scheduler;
  }

  /** From now on a whole Call may leave as one frame. */
  allowUnary(): void {
    this.#headerTable ??= new SentHeaderTable();
  }

  /** Whether a Call with so many bytes may be handed to `ask` now. */
  acceptsUnary(bytes: number): boolean {
    return this.#headerTable !== null && this.#queuedBytes + bytes <= this.#options.linkBytesMax;
  }

  /** Calls that stand in line, with those that were given up there. */
  get callsWaiting(): number {
    return this.#unaryCalls.length + this.#ring.length;
  }

  /** Ends of whole Calls that have not left. */
  get responsesWaiting(): number {
    return this.#responses.length;
  }

  /** Message bytes of all Calls that have not left. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /** Ahead of all Calls. */
  control(frame: LinkFrame): void {
    // Some for each Call; more are answers to somebody who does not take them.
    if (this.#control.length > 4 * this.#options.callsMax + CONTROL_FRAMES) {
      return this.#socket.destroy('the client is not reading its responses', 'violation');
    }
    this.#control.push(frame);
    this.#schedule();
  }

  /** A small Call to an other side that knows such frames. It is left out if it is given up before. */
  queueUnary(call: UnaryClientCall): void {
    this.#unaryCalls.push(call);
    this.#queuedBytes += call.request.length;
    this.#schedule();
  }

  /** How a whole Call ended; a message is small enough for one frame. */
  queueResponse(frame: AnswerFrame | EndFrame): void {
    if (this.#queuedBytes > this.#options.linkBytesMax) {
      return this.#socket.destroy('the send buffer of the connection is full');
    }
    this.#responses.push(frame);
    if (frame.type === 'answer') this.#queuedBytes += frame.message.length;
    this.#schedule();
  }

  push(out: OutboundQueue, item: OpenFrame | { readonly type: 'half-close' } | EndItem): void {
    if (out.isDropped) return;
    out.items.push(item);
    this.#enqueue(out);
  }

  /** False when the receiver's credit does not cover what is queued: `drained` will follow. */
  message(out: OutboundQueue, bytes: Message): boolean {
    if (out.isDropped) return true;
    if (this.#queuedBytes > this.#options.linkBytesMax) {
      this.#socket.destroy('the send buffer of the connection is full');
      return false;
    }
    out.items.push(bytes);
    out.queuedBytes += bytes.length;
    this.#queuedBytes += bytes.length;
    this.#enqueue(out);
    if (out.queuedBytes <= out.credit) return true;
    out.needsDrain = true;
    return false;
  }

  addCredit(out: OutboundQueue, bytes: number): void {
    out.credit += bytes;
    if (out.items.length > 0) this.#enqueue(out);
    else this.#notifyDrained(out);
  }

  /** Forgets all that waits of this Call. */
  drop(out: OutboundQueue): void {
    if (out.isDropped) return;
    out.isDropped = true;
    this.#queuedBytes -= out.queuedBytes;
    out.queuedBytes = 0;
    out.items.clear();
  }

  /** The socket took what it had. */
  drained(): void {
    if (!this.#waiting) return;
    this.#waiting = false;
    this.#flush();
  }

  /** A Call that was held may leave. */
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

  /** At the end of the turn, after all sockets that have something to say were read. */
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
        // The last batch before the pause: told when the socket has taken it.
        this.#waiting = true;
        this.#socket.sendAndTell(encodeLinkFrames(batch));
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
    if (!out.needsDrain || out.isDropped || out.queuedBytes > out.credit || out.credit === 0)
      return;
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
    return !isMessage(item) || out.credit > 0 || item.length === out.at;
  }

  /** One Call's turn: its items until one frame's worth of data is taken. Answers the bytes. */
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
      // A head may stand before it.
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
      const max = Math.min(item.length - out.at, budget, out.credit);
      if (max === 0 && item.length > out.at) break;
      const fragment =
        item instanceof LongMessage ? item.next(max) : item.subarray(out.at, out.at + max);
      const n = fragment.length;
      out.at += n;
      const last = out.at === item.length;
      batch.push({ type: 'data', callId, fragment, last });
      bytes += n + 16;
      // Of a long message one part a turn, as it lies: what would fill the turn up is a crumb.
      budget = item instanceof LongMessage ? 0 : budget - n;
      this.#consume(out, n, last);
    }
    if (bytes > 0) out.isSent = true;
    return bytes;
  }

  /** The one frame that says all that waits of a Call, and takes it out; null: there is none. */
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

/** No spread: it costs more than all else here. */
function frameOf(item: Exclude<Item, Message>, callId: number): LinkFrame {
  if (item.type === 'open') return item;
  if (item.type === 'half-close') return { type: 'half-close', callId };
  return { type: 'end', callId, status: item.status, message: item.message };
}
