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
import { HeadTable, placeOf } from './header-table.js';
import type { MessageSocket } from './message-socket.js';
import type { CallsOptions } from './options.js';
import { type EndItem, type Item, type Message, type Outbound, isMessage } from './outbound.js';

/** Messages encoded per flush before other work gets its turn. */
const BATCHES_PER_TURN = 8;
/** That wait besides those of Calls. */
const CONTROL_FRAMES = 1_000;
const FRAMES_PER_BATCH = LINK_BATCH_FRAMES_MAX / 4;

export class CallScheduler {
  readonly #socket: MessageSocket;
  readonly #options: CallsOptions;
  readonly #scheduler: Scheduler;
  readonly #control = new Fifo<LinkFrame>();
  readonly #asked = new Fifo<UnaryClientCall>();
  readonly #answers = new Fifo<AnswerFrame | EndFrame>();
  #ring = new Fifo<Outbound>();
  #scheduled = false;
  /** The socket is behind; `drained` goes on. */
  #waiting = false;
  #queuedBytes = 0;
  /** Null: the other side does not know whole Calls in one frame. */
  #heads: HeadTable | null = null;

  constructor(socket: MessageSocket, options: CallsOptions, scheduler: Scheduler) {
    this.#socket = socket;
    this.#options = options;
    this.#scheduler = scheduler;
  }

  /** From now on a whole Call may leave as one frame. */
  allowUnary(): void {
    this.#heads ??= new HeadTable();
  }

  /** Whether a Call with so many bytes may be handed to `ask` now. */
  takes(bytes: number): boolean {
    return this.#heads !== null && this.#queuedBytes + bytes <= this.#options.linkBytesMax;
  }

  /** Calls that stand in line, with those that were given up there. */
  get callsWaiting(): number {
    return this.#asked.length + this.#ring.length;
  }

  /** Ends of whole Calls that have not left. */
  get answersWaiting(): number {
    return this.#answers.length;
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
  ask(call: UnaryClientCall): void {
    this.#asked.push(call);
    this.#queuedBytes += call.request.length;
    this.#schedule();
  }

  /** How a whole Call ended; a message is small enough for one frame. */
  answer(frame: AnswerFrame | EndFrame): void {
    if (this.#queuedBytes > this.#options.linkBytesMax) {
      return this.#socket.destroy('the send buffer of the connection is full');
    }
    this.#answers.push(frame);
    if (frame.type === 'answer') this.#queuedBytes += frame.message.length;
    this.#schedule();
  }

  push(out: Outbound, item: OpenFrame | { readonly type: 'half-close' } | EndItem): void {
    if (out.isDropped) return;
    out.items.push(item);
    this.#enter(out);
  }

  /** False when the receiver's credit does not cover what is queued: `drained` will follow. */
  message(out: Outbound, bytes: Message): boolean {
    if (out.isDropped) return true;
    if (this.#queuedBytes > this.#options.linkBytesMax) {
      this.#socket.destroy('the send buffer of the connection is full');
      return false;
    }
    out.items.push(bytes);
    out.queuedBytes += bytes.length;
    this.#queuedBytes += bytes.length;
    this.#enter(out);
    if (out.queuedBytes <= out.credit) return true;
    out.isBehind = true;
    return false;
  }

  addCredit(out: Outbound, bytes: number): void {
    out.credit += bytes;
    if (out.items.length > 0) this.#enter(out);
    else this.#tellDrained(out);
  }

  /** Forgets all that waits of this Call. */
  drop(out: Outbound): void {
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
  release(out: Outbound): void {
    out.isHeld = false;
    this.#enter(out);
  }

  #enter(out: Outbound): void {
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
    const behind: Outbound[] = [];
    const ended: Outbound[] = [];
    for (let n = 0; this.#hasWork() && !this.#socket.isClosed; n++) {
      if (n === BATCHES_PER_TURN) {
        this.#schedule();
        break;
      }
      const full = this.#socket.bufferedBytes > this.#options.callBufferedBytesMax;
      const batch = this.#fill(behind, ended);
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
    for (const out of behind) this.#tellDrained(out);
  }

  #hasWork(): boolean {
    const whole = this.#asked.length + this.#answers.length;
    return whole + this.#control.length + this.#ring.length > 0;
  }

  #tellDrained(out: Outbound): void {
    if (!out.isBehind || out.isDropped || out.queuedBytes > out.credit || out.credit === 0) return;
    out.isBehind = false;
    out.events.drained();
  }

  #fill(behind: Outbound[], ended: Outbound[]): LinkFrame[] {
    const batch: LinkFrame[] = [];
    let bytes = 0;
    while (bytes < this.#options.callBatchBytes && batch.length < FRAMES_PER_BATCH) {
      const frame = this.#control.shift();
      if (frame === undefined) break;
      batch.push(frame);
      bytes += sizeOfLinkFrame(frame);
    }
    bytes += this.#fillWhole(batch, bytes);
    while (bytes < this.#options.callBatchBytes && batch.length < FRAMES_PER_BATCH) {
      const out = this.#ring.shift();
      if (out === undefined) break;
      out.inRing = false;
      if (out.isDropped) continue;
      bytes += this.#visit(out, batch, ended);
      if (out.isBehind) behind.push(out);
      if (this.#canGoOn(out)) {
        out.inRing = true;
        this.#ring.push(out);
      }
    }
    return batch;
  }

  #fillWhole(batch: LinkFrame[], before: number): number {
    const share = this.#ring.length > 0 ? 2 : 1;
    const bytesMax = this.#options.callBatchBytes / share - before;
    const framesMax = FRAMES_PER_BATCH / share;
    let bytes = 0;
    while (bytes < bytesMax && batch.length < framesMax) {
      const frame = this.#answers.shift();
      if (frame === undefined) break;
      if (frame.type === 'answer') this.#queuedBytes -= frame.message.length;
      bytes += sizeOfLinkFrame(frame);
      batch.push(frame);
    }
    const heads = this.#heads;
    while (heads !== null && bytes < bytesMax && batch.length < framesMax) {
      const call = this.#asked.shift();
      if (call === undefined) break;
      const { callId, request: message, writeSequence: place, timeoutMs } = call;
      this.#queuedBytes -= message.length;
      if (callId === 0) continue;
      const at = batch.length;
      const head = heads.numberOfShared(call.method, call.metadata, place !== null, batch);
      batch.push({ type: 'unary', callId, head, timeoutMs, place, message });
      call.isSent = true;
      for (let i = at; i < batch.length; i++) bytes += sizeOfLinkFrame(batch[i] as LinkFrame);
    }
    return bytes;
  }

  #canGoOn(out: Outbound): boolean {
    const item = out.items.peek();
    if (item === undefined) return false;
    return !isMessage(item) || out.credit > 0 || item.length === out.at;
  }

  /** One Call's turn: its items until one frame's worth of data is taken. Answers the bytes. */
  #visit(out: Outbound, batch: LinkFrame[], ended: Outbound[]): number {
    const at = batch.length;
    const whole = this.#heads === null ? null : this.#whole(out, this.#heads, batch, ended);
    let bytes = 0;
    if (whole !== null) {
      batch.push(whole);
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
      this.#took(out, n, last);
    }
    if (bytes > 0) out.isSent = true;
    return bytes;
  }

  /** The one frame that says all that waits of a Call, and takes it out; null: there is none. */
  #whole(out: Outbound, heads: HeadTable, batch: LinkFrame[], ended: Outbound[]): LinkFrame | null {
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
      const place = placeOf(metadata);
      const head = heads.numberOf(method, metadata, place !== null, batch);
      frame = { type: 'unary', callId, head, timeoutMs, place, message };
    }
    this.#queuedBytes -= out.queuedBytes;
    out.queuedBytes = 0;
    items.clear();
    return frame;
  }

  #took(out: Outbound, bytes: number, last: boolean): void {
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
