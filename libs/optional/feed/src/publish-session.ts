/**
 * One run of the publisher. A session starts at the end of the stream, publishes the events of a
 * watch, and ends at the first error. The next session reads the end of the stream again, so the
 * outcome of an unacknowledged message never matters.
 *
 * Each message names the sequence that it must follow, which fences concurrent publishers. That is
 * not enough with pipelining: if another publisher takes sequence 21, this session's next message
 * would still be accepted at 22. Every message but the first therefore also names its predecessor's
 * ID. The first cannot, because a restarted server knows the last ID only within its duplicate
 * window. It also does not need to, because the session has read its predecessor.
 *
 * This class performs no I/O. Invariants: at most `windowMessages` messages are outstanding, and
 * `#first` is the number of the oldest. Message n is stored at sequence `#base + n + 1`. Nothing is
 * sent after `end`.
 */
import { Fifo, assertLe, assertLt } from '@conclave/base';
import { RevisionAssembler, type AssemblerOptions, type ResumePoint } from './assembler.js';
import {
  type FeedChange,
  type FeedItem,
  type FeedMessage,
  type MessageOptions,
  type FeedPosition,
  buildMessage,
  endsRevision,
  itemBytes,
  itemRevision,
} from './message.js';

export interface SessionOptions extends AssemblerOptions, MessageOptions {
  readonly windowMessages: number;
  readonly windowBytes: number;
  /** Limits the items that wait for the window. At the limit, the watch is paused. */
  readonly queueItemsMax: number;
  readonly queueBytesMax: number;
  /** The minimum time between the last message and a mark. */
  readonly markIntervalMs: number;
  /** Send marks even without new revisions, so that a stream with an age limit is never empty. */
  readonly marksWhenIdle: boolean;
}

/** The end of the stream. `lastSequence` is a JetStream sequence. */
export type StreamTail =
  /** The stream has never had a message. The first one follows `lastSequence`. */
  | { readonly type: 'new'; readonly lastSequence: number }
  /** All messages were removed, so the position is unknown. */
  | { readonly type: 'emptied'; readonly lastSequence: number }
  | { readonly type: 'at'; readonly lastSequence: number; readonly position: FeedPosition };

export interface PublishExpectation {
  readonly lastSequence: number;
  readonly lastId: string | null;
}

export type PublishResult =
  | { readonly ok: true; readonly sequence: number }
  /**
   * `fenced` means that another message has the sequence. `failed` means that the outcome is
   * unknown.
   */
  | { readonly ok: false; readonly reason: 'fenced' | 'failed'; readonly text: string };

export type SessionEnd = 'fenced' | 'failed' | 'watch' | 'stopped';

export interface SessionPorts {
  nowMs(): number;
  publish(
    message: FeedMessage,
    expected: PublishExpectation,
    done: (result: PublishResult) => void,
  ): void;
  /** Opens a watch that delivers to this session, replacing any previous one. */
  watch(startRevision: number): void;
  /** Resumes the watch after `changes` has returned false. */
  resumeWatch(): void;
  /** Called in order for each acknowledged message. */
  published(message: FeedMessage, item: FeedItem): void;
  /** Called once. No other call follows. */
  ended(why: SessionEnd, text: string): void;
}

interface Outstanding {
  readonly message: FeedMessage;
  readonly item: FeedItem;
  readonly bytes: number;
  done: boolean;
}

export class PublishSession {
  readonly #options: SessionOptions;
  readonly #ports: SessionPorts;
  readonly #assembler: RevisionAssembler;
  readonly #queue = new Fifo<FeedItem>();
  #queueBytes = 0;
  readonly #window = new Map<number, Outstanding>();
  #windowBytes = 0;
  readonly #base: number;
  #first = 0;
  #sent = 0;
  #lastId: string | null = null;
  /** The last revision that is completely in the stream. */
  #completeRevision: number;
  #lastMs: number;
  #paused = false;
  #ended = false;

  /** `storeRevision` must be read after `tail`. */
  constructor(
    options: SessionOptions,
    tail: StreamTail,
    storeRevision: number,
    ports: SessionPorts,
  ) {
    this.#options = options;
    this.#ports = ports;
    this.#base = tail.lastSequence;
    this.#lastMs = ports.nowMs();
    this.#assembler = new RevisionAssembler(options, resumePoint(tail), (item) => this.#push(item));
    this.#completeRevision = tail.type === 'at' ? completeRevisionAt(tail.position) : 0;
    if (tail.type === 'emptied') this.#assembler.gap(storeRevision);
  }

  start(): void {
    this.#ports.watch(this.#assembler.next);
    this.#pump();
  }

  /** Every change up to this revision is in the stream or is excluded from the feed. */
  get coveredRevision(): number {
    const idle = this.#window.size === 0 && this.#waiting === 0 && !this.#assembler.isOpen;
    return idle
      ? Math.max(this.#completeRevision, this.#assembler.next - 1)
      : this.#completeRevision;
  }

  /** Messages sent and not yet acknowledged. */
  get outstanding(): number {
    return this.#window.size;
  }

  get #waiting(): number {
    return this.#queue.length;
  }

  // Watch input

  /** Handles the events of one response. Returns false to pause the watch until `resumeWatch`. */
  changes(changes: readonly FeedChange[], isFragment: boolean): boolean {
    if (this.#ended) return true;
    for (const change of changes) this.#assembler.change(change);
    if (!isFragment) this.#assembler.responseEnd();
    this.#pump();
    if (this.#ended) return true;
    const { queueItemsMax, queueBytesMax } = this.#options;
    this.#paused = this.#waiting >= queueItemsMax || this.#queueBytes >= queueBytesMax;
    return !this.#paused;
  }

  progress(revision: number): void {
    if (!this.#ended) this.#assembler.progress(revision);
  }

  /** Handles a watch that was canceled because history up to `compactRevision` is gone. */
  compacted(compactRevision: number): void {
    if (this.#ended) return;
    if (compactRevision < this.#assembler.next)
      return this.end('watch', 'the watch was canceled for an earlier compaction');
    this.#assembler.gap(compactRevision);
    this.start();
  }

  // Publishing

  #push(item: FeedItem): void {
    this.#queue.push(item);
    this.#queueBytes += itemBytes(item);
  }

  #pump(): void {
    const { windowMessages, windowBytes } = this.#options;
    while (!this.#ended && this.#waiting > 0) {
      if (this.#window.size >= windowMessages || this.#windowBytes >= windowBytes) break;
      const item = this.#queue.shift() as FeedItem;
      this.#queueBytes -= itemBytes(item);
      this.#publish(item);
    }
    if (!this.#paused || this.#ended) return;
    const { queueItemsMax, queueBytesMax } = this.#options;
    if (this.#waiting * 2 > queueItemsMax || this.#queueBytes * 2 > queueBytesMax) return;
    this.#paused = false;
    this.#ports.resumeWatch();
  }

  #publish(item: FeedItem): void {
    const number = this.#sent++;
    const lastSequence = this.#base + number;
    const message = buildMessage(item, lastSequence + 1, this.#options);
    const expected = { lastSequence, lastId: this.#lastId };
    this.#lastId = message.id;
    const bytes = itemBytes(item);
    this.#window.set(number, { message, item, bytes, done: false });
    this.#windowBytes += bytes;
    assertLe(this.#window.size, this.#options.windowMessages, 'the window is bounded');
    this.#ports.publish(message, expected, (result) => this.#onPublishResult(number, result));
  }

  #onPublishResult(number: number, result: PublishResult): void {
    if (this.#ended) return;
    if (!result.ok) return this.end(result.reason, result.text);
    const sequence = this.#base + number + 1;
    if (result.sequence !== sequence) {
      // The server deduplicated the message, so the stream differs from what this session read.
      const text = `message ${number} was stored at sequence ${result.sequence}, expected ${sequence}`;
      return this.end('fenced', text);
    }
    const entry = this.#window.get(number);
    if (entry === undefined) return;
    entry.done = true;
    for (let next = this.#window.get(this.#first); next?.done;) {
      this.#window.delete(this.#first++);
      this.#windowBytes -= next.bytes;
      const revision = completeRevisionAfter(next.item);
      assertLe(this.#completeRevision, revision, 'revisions are published in order');
      this.#completeRevision = revision;
      this.#lastMs = this.#ports.nowMs();
      this.#ports.published(next.message, next.item);
      next = this.#window.get(this.#first);
    }
    assertLt(-1, this.#windowBytes, 'outstanding bytes are not negative');
    this.#pump();
  }

  /** Sends a mark when one is due. */
  tick(): void {
    if (this.#ended || this.#window.size > 0 || this.#waiting > 0) return;
    if (this.#assembler.isOpen) return;
    if (this.#ports.nowMs() - this.#lastMs < this.#options.markIntervalMs) return;
    const revision = Math.max(this.#completeRevision, this.#assembler.next - 1);
    if (revision === 0) return;
    if (revision === this.#completeRevision && !this.#options.marksWhenIdle) return;
    this.#assembler.mark(revision);
    this.#pump();
  }

  end(why: SessionEnd, text: string): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#window.clear();
    this.#queue.clear();
    this.#ports.ended(why, text);
  }
}

export function resumePoint(tail: StreamTail): ResumePoint {
  if (tail.type !== 'at') return { next: 1, skip: 0, previous: 0 };
  const { position } = tail;
  if (endsRevision(position)) {
    return { next: position.revision + 1, skip: 0, previous: position.revision };
  }
  return { next: position.revision, skip: position.sub + 1, previous: position.previous };
}

function completeRevisionAt(position: FeedPosition): number {
  return endsRevision(position) ? position.revision : position.revision - 1;
}

/** Returns the last revision that is completely in the stream once `item` is stored. */
function completeRevisionAfter(item: FeedItem): number {
  const isPart = item.type === 'change' && item.sub + 1 !== item.count;
  return isPart ? item.change.revision - 1 : itemRevision(item);
}
