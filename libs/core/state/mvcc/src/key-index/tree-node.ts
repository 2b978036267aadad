/**
 * The inner nodes of the key index's B+ tree, and the key counts that all nodes maintain.
 *
 * A node counts its live keys, so a range is counted from O(log n) nodes. That count also holds at
 * earlier revisions, back to the last creation or deletion in the node. Before that, the count is
 * derived from the children once and cached, because a client reads all pages of a list at the same
 * revision.
 *
 * Invariants: a node holds the keys from its `low` up to the `low` of the next node on its level.
 * A branch has the `low` of its first child. Empty nodes are removed, but nodes are not merged.
 */
import { type ByteString, type Revision, assertDefined } from '@conclave/base';

const CHILDREN_MAX = 64;
/** The number of past revisions whose counts a node caches. Each serves one paginated list. */
const PAST_COUNTS_MAX = 8;

export abstract class TreeNode {
  low: ByteString;
  parent: Branch | null = null;
  /** The number of keys that currently exist. */
  live = 0;
  /** No key was created or deleted after this revision. */
  changedAt: Revision = 0;
  /** Pairs of a revision and a count, oldest first. */
  #pastCounts: number[] | null = null;

  constructor(low: ByteString) {
    this.low = low;
  }

  /** Records that a key was created (1) or deleted (-1) in this node at `revision`. */
  adjust(change: number, revision: Revision): void {
    this.live += change;
    if (revision > this.changedAt) this.changedAt = revision;
    this.parent?.adjust(change, revision);
  }

  /** Returns the number of keys that exist at `revision`, or -1 if it has to be computed. */
  knownCount(revision: Revision): number {
    if (revision >= this.changedAt) return this.live;
    const past = this.#pastCounts;
    for (let i = 0; past !== null && i < past.length; i += 2) {
      if (past[i] === revision) return past[i + 1] as number;
    }
    return -1;
  }

  cacheCount(revision: Revision, count: number): void {
    this.#pastCounts = (this.#pastCounts ?? [])
      .slice(2 - 2 * PAST_COUNTS_MAX)
      .concat(revision, count);
  }

  /** Reports whether no key of this node exists at `revision` or later. */
  isEmptySince(revision: Revision): boolean {
    return this.live === 0 && this.changedAt <= revision;
  }

  /** Returns the next node on this level that is not empty since `revision`. It skips whole subtrees. */
  nextLive(revision: Revision = Infinity): TreeNode | null {
    let { parent } = this;
    for (; parent !== null; parent = parent.nextLive(revision) as Branch | null) {
      const { children } = parent;
      for (let i = children.indexOf(this) + 1; i < children.length; i++) {
        if (!(children[i] as TreeNode).isEmptySince(revision)) return children[i] as TreeNode;
      }
    }
    return null;
  }

  /** Inserts `upper` after this node. It has taken over `live` of this node's live keys. */
  protected addSibling(upper: TreeNode, live: number): void {
    const parent = assertDefined(this.parent, 'only the root has no parent');
    upper.live = live;
    upper.changedAt = this.changedAt;
    this.live -= live;
    this.#pastCounts = null;
    parent.insertAfter(this, upper);
  }
}

export class Branch extends TreeNode {
  children: TreeNode[];

  constructor(children: TreeNode[]) {
    super((children[0] as TreeNode).low);
    this.children = children;
    for (const child of children) child.parent = this;
  }

  /** Returns the position of the child in which `key` belongs. */
  childOf(key: ByteString): number {
    const { children } = this;
    let lo = 1;
    let hi = children.length;
    while (lo < hi) {
      const mid = (lo + hi) >>> 1;
      if ((children[mid] as TreeNode).low <= key) lo = mid + 1;
      else hi = mid;
    }
    return lo - 1;
  }

  insertAfter(child: TreeNode, sibling: TreeNode): void {
    sibling.parent = this;
    this.children.splice(this.children.indexOf(child) + 1, 0, sibling);
    if (this.children.length > CHILDREN_MAX) this.#split();
  }

  /** Removes an empty child. The first leaf of the tree must not be removed. */
  remove(child: TreeNode): void {
    this.children.splice(this.children.indexOf(child), 1);
    if (this.children.length === 0) this.parent?.remove(this);
    else this.#updateLow();
  }

  #updateLow(): void {
    this.low = (this.children[0] as TreeNode).low;
    if (this.parent !== null) this.parent.#updateLow();
  }

  #split(): void {
    if (this.parent === null) {
      // The root stays the same object, and its children move down one level.
      const only = new Branch(this.children);
      only.parent = this;
      only.live = this.live;
      only.changedAt = this.changedAt;
      this.children = [only];
      return only.#split();
    }
    const upper = new Branch(this.children.splice(CHILDREN_MAX >> 1));
    this.addSibling(
      upper,
      upper.children.reduce((live, child) => live + child.live, 0),
    );
  }
}
