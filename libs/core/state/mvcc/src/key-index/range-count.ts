import type { ByteString, Revision } from '@conclave/base';
import { Leaf } from './leaf.js';
import type { Branch, TreeNode } from './tree-node.js';

/** Counts the keys in a range at a revision, using the counts in the tree (tree-node.ts). */
export class RangeCount {
  count = 0;
  /** The first key that was not counted because of the limit on leaves, or null. */
  next: ByteString | null = null;
  readonly #revision: Revision;
  #leavesLeft: number;

  /** At most `leavesMax` leaves are examined key by key. It must be at least 1. */
  constructor(revision: Revision, leavesMax: number) {
    this.#revision = revision;
    this.#leavesLeft = leavesMax;
  }

  /** Adds the keys of `node` in [from, end). A null bound lies outside the node. */
  add(node: TreeNode, from: ByteString | null, end: ByteString | null): void {
    const isWhole = from === null && end === null;
    const known = isWhole ? node.knownCount(this.#revision) : -1;
    if (known >= 0) {
      this.count += known;
      return;
    }
    const before = this.count;
    if (node instanceof Leaf) this.#addLeaf(node, from, end);
    else this.#addChildren(node as Branch, from, end);
    if (isWhole && this.next === null) node.cacheCount(this.#revision, this.count - before);
  }

  #addLeaf(leaf: Leaf, from: ByteString | null, end: ByteString | null): void {
    if (this.#leavesLeft-- === 0) {
      this.next = leaf.low;
      return;
    }
    const first = from === null ? 0 : leaf.lowerBound(from);
    const last = end === null ? leaf.slots.length : leaf.lowerBound(end);
    this.count += leaf.count(first, last, this.#revision);
  }

  #addChildren(branch: Branch, from: ByteString | null, end: ByteString | null): void {
    const first = from === null ? 0 : branch.childOf(from);
    const last = end === null ? branch.children.length - 1 : branch.childOf(end);
    for (let i = first; i <= last && this.next === null; i++) {
      this.add(branch.children[i] as TreeNode, i === first ? from : null, i === last ? end : null);
    }
  }
}
