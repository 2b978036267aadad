/**
 * Encodes the JSON response to a GET. It first captures the tree's structure, so the response is a
 * consistent snapshot. It then encodes in slices, so that a large tree does not block the event
 * loop.
 */
import { type Scheduler, encodeUtf8, sortSliced, yieldToBackground } from '@conclave/base';
import { nodeFields, nodeHead, nodeTail } from './event-json.js';
import type { V2Node } from './node.js';
import { isHidden } from './path.js';

/** Limits per event-loop iteration: nodes encoded, characters encoded and bytes copied. */
const SLICE_NODES = 1_024;
const SLICE_LENGTH = 262_144;
const SLICE_BYTES = 8 * 1024 * 1024;

export interface ListingOptions {
  readonly isRecursive: boolean;
  readonly isSorted: boolean;
  readonly nowNs: bigint;
  /** Returns a prefix to place in the same buffer before a response of this length. */
  readonly prefix?: (length: number) => Uint8Array;
}

/** A snapshot of a directory. Keys are immutable and need no snapshot. */
interface DirSnapshot {
  readonly name: string;
  readonly node: V2Node;
  readonly expires: bigint;
  readonly nodes: NodeSnapshot[];
}

type NodeSnapshot = V2Node | DirSnapshot;

interface Level {
  readonly path: string;
  readonly nodes: readonly NodeSnapshot[];
  at: number;
  /** The JSON that follows the last child. */
  readonly tail: string;
}

export class V2Listing {
  readonly #options: ListingOptions;
  readonly #scheduler: Scheduler;
  readonly #done: (response: Uint8Array) => void;
  readonly #levels: Level[] = [];
  readonly #parts: Uint8Array[] = [];
  #text = '{"action":"get","node":';
  #length = 0;
  #isOver = false;

  /** `done` may be called before `start` returns. */
  constructor(options: ListingOptions, scheduler: Scheduler, done: (response: Uint8Array) => void) {
    this.#options = options;
    this.#scheduler = scheduler;
    this.#done = done;
  }

  /** Returns a function that cancels the listing. */
  start(node: V2Node): () => void {
    const snapshot = capture(node, this.#options.isRecursive ? Number.POSITIVE_INFINITY : 1);
    if (this.#write(snapshot, node.path)) this.#run();
    return () => void (this.#isOver = true);
  }

  #run(): void {
    if (this.#isOver) return;
    for (let count = 0; this.#levels.length > 0; count++) {
      if (count === SLICE_NODES || this.#text.length > SLICE_LENGTH) {
        this.#cut();
        yieldToBackground(this.#scheduler, () => this.#run());
        return;
      }
      const level = this.#levels.at(-1) as Level;
      const next = level.nodes[level.at++];
      if (next === undefined) {
        this.#text += level.tail;
        this.#levels.pop();
        continue;
      }
      if (level.at > 1) this.#text += ',';
      if (!this.#write(next, `${level.path}/${next.name}`)) return;
    }
    this.#text += '}';
    this.#cut();
    const prefix = this.#options.prefix?.(this.#length);
    if (prefix !== undefined) this.#parts.unshift(prefix);
    this.#join(new Uint8Array(this.#length + (prefix?.length ?? 0)), 0, 0);
  }

  /**
   * Returns false if the children are being sorted asynchronously. The sort resumes the listing.
   */
  #write(snapshot: NodeSnapshot, path: string): boolean {
    const isKey = !('nodes' in snapshot);
    const node = isKey ? snapshot : snapshot.node;
    const facts = nodeFields(node, path);
    const fields = isKey ? facts : { ...facts, expires: snapshot.expires };
    this.#text += nodeHead(fields, this.#options.nowNs);
    if (isKey || snapshot.nodes.length === 0) {
      this.#text += nodeTail(fields);
      return true;
    }
    this.#text += ',"nodes":[';
    const tail = `]${nodeTail(fields)}`;
    const { nodes } = snapshot;
    if (!this.#options.isSorted) {
      this.#levels.push({ path, nodes, at: 0, tail });
      return true;
    }
    let isSorted = false;
    let isLater = false;
    sortSliced(nodes, byName, this.#scheduler, (sorted) => {
      this.#levels.push({ path, nodes: sorted, at: 0, tail });
      isSorted = true;
      if (isLater) this.#run();
    });
    isLater = true;
    return isSorted;
  }

  #cut(): void {
    const part = encodeUtf8(this.#text);
    this.#parts.push(part);
    this.#length += part.length;
    this.#text = '';
  }

  /** Copies the parts from `next` on into `out`, starting at offset `at`. */
  #join(out: Uint8Array, next: number, at: number): void {
    if (this.#isOver) return;
    const end = at + SLICE_BYTES;
    for (; next < this.#parts.length && at < end; next++) {
      const part = this.#parts[next] as Uint8Array;
      out.set(part, at);
      at += part.length;
    }
    if (next === this.#parts.length) this.#done(out);
    else yieldToBackground(this.#scheduler, () => this.#join(out, next, at));
  }
}

/** Captures a node and `levels` levels of its descendants, except hidden ones. */
function capture(node: V2Node, levels: number): NodeSnapshot {
  if (node.children === null) return node;
  const nodes: NodeSnapshot[] = [];
  if (levels > 0) {
    for (const child of node.children.values()) {
      if (!isHidden(child.name)) nodes.push(child.isDir ? capture(child, levels - 1) : child);
    }
  }
  return { name: node.name, node, expires: node.expires, nodes };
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
