/**
 * Encodes the JSON response to a GET. It first captures the tree's structure, so the response is a
 * consistent snapshot. It then encodes in slices, so that a large tree does not block the event
 * loop.
 *
 * Every node repeats its full path, so a response can be far larger than the tree. A large response
 * is therefore encoded twice: once to measure it, and again at the reader's speed.
 *
 * A listing of more than one slice needs a reservation. While it waits for that, it holds no snapshot.
 */
import {
  type MessageSource,
  type Scheduler,
  StreamedMessage,
  announcePart,
  encodeUtf8,
  sortSliced,
  utf8Length,
  writeUtf8,
  yieldToBackground,
  Status,
} from '@conclave/base';
import {
  type BudgetHolder,
  RESPONSE_MEMORY_EXHAUSTED,
  type ResponseBudget,
} from '@conclave/memory';
import { hasLongValue, keySlices, nodeFields, nodeHead, nodeTail } from './event-json.js';
import type { V2Node } from './node.js';
import { isHidden } from './path.js';

/** Limits per event-loop iteration: nodes and characters encoded. */
const SLICE_NODES = 1_024;
const SLICE_LENGTH = 65_536;
/** A larger response is streamed. */
const BUFFERED_BYTES_MAX = 1024 * 1024;
/** How far a streamed response is encoded ahead of its reader. */
const WINDOW_BYTES = 128 * 1024;
/** The text of the first pass, and its encoded copy. */
const MEASURING_BYTES = 2 * BUFFERED_BYTES_MAX;
/** A key is a pointer in a growing array, and in a sorted one. A directory is a `DirSnapshot`. */
const SNAPSHOT_BYTES = { key: 24, dir: 128 };

export interface ListingOptions {
  readonly isRecursive: boolean;
  readonly isSorted: boolean;
  readonly nowNs: bigint;
  /** Returns the bytes that precede a response of this length. */
  readonly prefix?: (length: number) => Uint8Array;
  readonly memory?: ListingMemory;
}

export interface ListingMemory {
  readonly budget: ResponseBudget;
  /** The wait has ended. The owner must call `start` with the present node, or `cancel`. */
  admitted(): void;
  /** Too many responses are waiting. */
  rejected(): void;
}

/** A snapshot of a directory. Keys are immutable and need no snapshot. */
interface DirSnapshot {
  readonly name: string;
  readonly node: V2Node;
  readonly expires: bigint;
  nodes: readonly NodeSnapshot[];
  isSorted: boolean;
}

type NodeSnapshot = V2Node | DirSnapshot;

interface Level {
  readonly path: string;
  readonly dir: DirSnapshot;
  at: number;
  /** The JSON that follows the last child. */
  readonly tail: string;
}

type ListingDone = (response: Uint8Array | StreamedMessage) => void;

export class V2Listing implements MessageSource, BudgetHolder {
  readonly #options: ListingOptions;
  readonly #scheduler: Scheduler;
  readonly #done: ListingDone;
  readonly #levels: Level[] = [];
  /** The text of the current slice. */
  #text = '';
  /** The remaining text of a key with a long value. */
  #longKey: Iterator<string, void> | null = null;
  #stream: StreamedMessage | null = null;
  #snapshotBytes = 0;
  #hasReserved = false;
  #isScheduled = false;
  #isOver = false;

  /** `done` may be called before `start` returns. */
  constructor(options: ListingOptions, scheduler: Scheduler, done: ListingDone) {
    this.#options = options;
    this.#scheduler = scheduler;
    this.#done = done;
  }

  /** Returns a function that cancels the listing. */
  start(node: V2Node): () => void {
    const size = { bytes: 0 };
    const snapshot = capture(node, this.#options.isRecursive ? Number.POSITIVE_INFINITY : 1, size);
    this.#snapshotBytes = size.bytes;
    const { path } = node;
    const rewind = (): void => {
      this.#text = '{"action":"get","node":';
      this.#write(snapshot, path);
    };
    rewind();
    this.#measure('', 0, rewind);
    return () => this.cancel();
  }

  cancel(): void {
    this.#isOver = true;
    if (this.#hasReserved) this.#options.memory?.budget.release(this);
  }

  get hasUnreadBytes(): boolean {
    return this.#stream !== null && this.#stream.available > 0;
  }

  admitted(): void {
    yieldToBackground(this.#scheduler, () => {
      if (!this.#isOver) this.#options.memory?.admitted();
    });
  }

  evicted(): void {
    this.cancel();
    this.#stream?.fail(Status.UNAVAILABLE, RESPONSE_MEMORY_EXHAUSTED);
  }

  /** Returns false, and drops the snapshot, unless the listing may continue now. */
  #reserve(): boolean {
    const { memory } = this.#options;
    if (memory === undefined || this.#hasReserved) return true;
    this.#hasReserved = true;
    const outcome = memory.budget.reserve(this, this.#snapshotBytes + MEASURING_BYTES);
    if (outcome === 'granted') return true;
    this.#levels.length = 0;
    this.#longKey = null;
    if (outcome === 'rejected') memory.rejected();
    return false;
  }

  /** Encodes the next slice of a streamed response, if its reader is close enough. */
  consumed(bytes = 0): void {
    const stream = this.#stream as StreamedMessage;
    if (stream.missing === 0 && stream.available === 0) return this.cancel();
    this.#options.memory?.budget.consumed(this, bytes);
    if (this.#isScheduled || stream.missing === 0 || stream.available > WINDOW_BYTES) return;
    this.#isScheduled = true;
    yieldToBackground(this.#scheduler, () => {
      this.#isScheduled = false;
      if (this.#isOver) return;
      stream.push(encodeUtf8(this.#nextSlice()));
      this.consumed();
    });
  }

  /** The first pass. `length` bytes have been encoded, and `text` holds them while they are few. */
  #measure(text: string, length: number, rewind: () => void): void {
    if (this.#isOver) return;
    const slice = this.#nextSlice();
    length += utf8Length(slice);
    text = length > BUFFERED_BYTES_MAX ? '' : text + slice;
    if (this.#isComplete) return this.#respond(text, length, rewind);
    if (!this.#reserve()) return;
    const resume = (): void =>
      yieldToBackground(this.#scheduler, () => this.#measure(text, length, rewind));
    const dir = this.#levels.at(-1)?.dir;
    if (dir === undefined || dir.isSorted || !this.#options.isSorted) return resume();
    sortSliced([...dir.nodes], byName, this.#scheduler, (sorted) => {
      dir.nodes = sorted;
      dir.isSorted = true;
      resume();
    });
  }

  #respond(text: string, length: number, rewind: () => void): void {
    const prefix = this.#options.prefix?.(length) ?? new Uint8Array(0);
    if (length <= BUFFERED_BYTES_MAX) {
      const response = new Uint8Array(prefix.length + length);
      response.set(prefix);
      writeUtf8(text, response, prefix.length);
      this.cancel();
      return this.#done(response);
    }
    this.#options.memory?.budget.shrink(this, this.#snapshotBytes + 2 * WINDOW_BYTES);
    this.#stream = new StreamedMessage(prefix.length + length, this);
    this.#stream.push(prefix);
    rewind();
    this.consumed();
    this.#done(this.#stream);
  }

  /** Stops early at a large directory that has yet to be sorted. */
  #nextSlice(): string {
    for (let count = 0; count < SLICE_NODES && this.#text.length < SLICE_LENGTH; count++) {
      if (this.#longKey !== null) {
        const slice = this.#longKey.next();
        if (slice.done === true) this.#longKey = null;
        else this.#text += slice.value;
        continue;
      }
      const level = this.#levels.at(-1);
      if (level === undefined) break;
      const { dir } = level;
      if (this.#options.isSorted && !dir.isSorted) {
        if (dir.nodes.length > SLICE_NODES) break;
        dir.nodes = dir.nodes.toSorted(byName);
        dir.isSorted = true;
      }
      const next = dir.nodes[level.at++];
      if (next === undefined) {
        this.#text += level.tail;
        this.#levels.pop();
        continue;
      }
      if (level.at > 1) this.#text += ',';
      this.#write(next, `${level.path}/${next.name}`);
    }
    const text = this.#text;
    this.#text = '';
    announcePart(text.length);
    return this.#isComplete ? `${text}}` : text;
  }

  get #isComplete(): boolean {
    return this.#levels.length === 0 && this.#longKey === null;
  }

  /** Encodes a key, or the start of a directory. */
  #write(snapshot: NodeSnapshot, path: string): void {
    const isKey = !('nodes' in snapshot);
    const facts = nodeFields(isKey ? snapshot : snapshot.node, path);
    const fields = isKey ? facts : { ...facts, expires: snapshot.expires };
    if (hasLongValue(fields)) {
      this.#longKey = keySlices(fields, this.#options.nowNs);
      return;
    }
    this.#text += nodeHead(fields, this.#options.nowNs);
    if (isKey || snapshot.nodes.length === 0) {
      this.#text += nodeTail(fields);
      return;
    }
    this.#text += ',"nodes":[';
    this.#levels.push({ path, dir: snapshot, at: 0, tail: `]${nodeTail(fields)}` });
  }
}

/** Captures a node and `levels` levels of its descendants, except hidden ones, and adds their memory to `size`. */
function capture(node: V2Node, levels: number, size: { bytes: number }): NodeSnapshot {
  if (node.children === null) return node;
  const nodes: NodeSnapshot[] = [];
  if (levels > 0) {
    for (const child of node.children.values()) {
      if (!isHidden(child.name)) nodes.push(child.isDir ? capture(child, levels - 1, size) : child);
    }
  }
  size.bytes += SNAPSHOT_BYTES.dir + SNAPSHOT_BYTES.key * nodes.length;
  return { name: node.name, node, expires: node.expires, nodes, isSorted: false };
}

/** Compares names in UTF-8 byte order, as Go does. */
function byName({ name: a }: NodeSnapshot, { name: b }: NodeSnapshot): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) {
    const difference = rank(a.charCodeAt(i)) - rank(b.charCodeAt(i));
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** Ranks surrogates above all other UTF-16 code units. */
function rank(unit: number): number {
  if (unit < 0xd800) return unit;
  return unit < 0xe000 ? unit + 0x2000 : unit - 0x800;
}
