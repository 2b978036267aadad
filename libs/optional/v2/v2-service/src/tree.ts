/**
 * The tree of v2 keys, with their expiry timers and the set of changed rows.
 *
 * Invariants: every node except the root is in its parent's `children`. A node's timer is in the
 * heap exactly if the node is in the tree and has an expiry. Operations are O(depth), except that
 * removing a directory is linear in its descendants.
 */
import { DeadlineHeap, assert } from '@conclave/base';
import { type Timer, V2Node } from './node.js';
import { V2StoreError, V2StoreErrorCode } from './types.js';
import { joinPath } from './path.js';

const NS_PER_MS = 1_000_000n;
/** Estimated memory per node in addition to its name and value. */
const NODE_BYTES = 200;
/** A directory's map, and an expiry's timer with its numbers. */
const DIRECTORY_BYTES = 190;
const TIMER_BYTES = 130;
/** V8 uses two bytes for each character of a string that has one of these. */
const TWO_BYTE = /[\u0100-\uffff]/;

export interface TreeChanges {
  /** Removed directories. The rows of their subtrees must be deleted before any are written. */
  readonly cleared: readonly string[];
  /** Paths whose rows must be written or deleted to match the tree. */
  readonly written: ReadonlySet<string>;
}

export class NodeTree {
  readonly root = new V2Node('', null, null, 0);
  readonly #timers = new DeadlineHeap<Timer>();
  #cleared: string[] = [];
  #written = new Set<string>();
  #bytes = 0;
  /** The memory of directories and of two-byte strings, which `bytes` omits. */
  #extraBytes = 0;

  get heapBytes(): number {
    return this.#bytes + this.#extraBytes + TIMER_BYTES * this.#timers.size;
  }

  /** The size that the fixed limit on v2 keys applies to. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the node at `names`, or etcd's error for the first segment that fails. */
  find(names: readonly string[]): V2Node | V2StoreError {
    let node = this.root;
    for (let i = 0; i < names.length; i++) {
      if (node.children === null)
        return new V2StoreError(V2StoreErrorCode.NOT_DIR, joinPath(names, i));
      const child = node.children.get(names[i] as string);
      if (child === undefined)
        return new V2StoreError(V2StoreErrorCode.NOT_FOUND, joinPath(names, i + 1));
      node = child;
    }
    return node;
  }

  /** Returns the parent directory of `names`, creating missing directories at `index`. */
  parentOf(names: readonly string[], index: number): V2Node | V2StoreError {
    let node = this.root;
    for (let i = 0; i < names.length - 1; i++) {
      const name = names[i] as string;
      let child = node.children?.get(name);
      if (child === undefined) {
        child = new V2Node(name, node, null, index);
        this.#link(child, joinPath(names, i + 1));
      } else if (!child.isDir)
        return new V2StoreError(V2StoreErrorCode.NOT_DIR, joinPath(names, i + 1));
      node = child;
    }
    return node;
  }

  /** Adds a node to its parent, replacing any key with the same name. */
  add(node: V2Node, path: string, expires: bigint): void {
    const before = node.parent?.children?.get(node.name);
    if (before !== undefined) this.#forget(before);
    this.#link(node, path);
    this.setExpiry(node, expires);
  }

  #link(node: V2Node, path: string): void {
    assert(node.parent?.children != null, 'the parent is a directory');
    node.parent.children.set(node.name, node);
    this.#count(node, 1);
    this.#written.add(path);
  }

  /** Sets the expiry, or clears it if 0. Use `add` or `touch` to mark the row as changed. */
  setExpiry(node: V2Node, expires: bigint): void {
    node.expires = expires;
    if (expires === 0n) return this.#stopTimer(node);
    node.timer ??= { node, id: this.#idOf(node), dueMs: 0, slot: -1 };
    this.#timers.schedule(node.timer, Number(expires / NS_PER_MS));
  }

  touch(path: string): void {
    this.#written.add(path);
  }

  /** Removes a node and its descendants. */
  remove(node: V2Node, path: string): void {
    const { parent } = node;
    assert(parent?.children != null, 'the root is not removed');
    parent.children.delete(node.name);
    this.#written.add(path);
    if (node.isDir) this.#cleared.push(path);
    const stack = [node];
    const timers: Timer[] = [];
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      this.#count(next, -1);
      if (next.timer !== null) timers.push(next.timer);
      if (next.children !== null) for (const child of next.children.values()) stack.push(child);
    }
    this.#timers.removeAll(timers);
    node.parent = null;
  }

  /** Returns the node with the earliest expiry if it has expired at `nowNs`. */
  due(nowNs: bigint): V2Node | null {
    const node = this.#timers.peek()?.node;
    return node === undefined || node.expires > nowNs ? null : node;
  }

  /** Visits every node except the root, parents first. */
  forEach(visit: (node: V2Node, path: string) => void): void {
    const stack: [V2Node, string][] = [[this.root, '']];
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      const [node, path] = next;
      if (node !== this.root) visit(node, path);
      for (const child of node.children?.values() ?? [])
        stack.push([child, `${path}/${child.name}`]);
    }
  }

  takeChanges(): TreeChanges {
    const changes = { cleared: this.#cleared, written: this.#written };
    this.#cleared = [];
    this.#written = new Set();
    return changes;
  }

  reset(): void {
    this.root.children?.clear();
    this.#timers.clear();
    this.#bytes = this.#extraBytes = 0;
    this.takeChanges();
  }

  #count(node: V2Node, sign: 1 | -1): void {
    this.#bytes += sign * (NODE_BYTES + node.name.length + node.value.length);
    if (node.isDir) this.#extraBytes += sign * DIRECTORY_BYTES;
    else if (TWO_BYTE.test(node.value)) this.#extraBytes += sign * node.value.length;
  }

  #forget(node: V2Node): void {
    this.#count(node, -1);
    this.#stopTimer(node);
  }

  #stopTimer(node: V2Node): void {
    if (node.timer !== null) this.#timers.remove(node.timer);
    node.timer = null;
  }

  /** Unique, because the nodes that one request creates all have different depths. */
  #idOf(node: V2Node): bigint {
    let depth = 0n;
    for (let above = node.parent; above !== null; above = above.parent) depth++;
    return (BigInt(node.created) << 32n) + depth;
  }
}
