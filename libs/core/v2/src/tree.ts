/**
 * The tree of v2 keys: finding, adding and removing nodes, what is due when, and which rows changed.
 *
 * Invariants: every node below the root is in `children` of its parent; a node has a timer, and it
 * stands in the heap, exactly if it is in the tree and expires. Nothing here costs more than the way
 * down to a node, but for removing a directory, which costs what is in it.
 */
import { DeadlineHeap, assert } from '@conclave/base';
import { type Timer, V2Node } from './node.js';
import { V2Fault, V2FaultCode } from './types.js';
import { joined } from './path.js';

const NS_PER_MS = 1_000_000n;
/** What a node weighs beside its name and value. */
const NODE_BYTES = 200;

export interface TreeChanges {
  /** Directories whose rows go, with all below them, before anything else is written. */
  readonly cleared: readonly string[];
  /** Paths whose rows are to be as the tree is now. */
  readonly written: ReadonlySet<string>;
}

export class Tree {
  readonly root = new V2Node('', null, null, 0);
  readonly #timers = new DeadlineHeap<Timer>();
  #cleared: string[] = [];
  #written = new Set<string>();
  #bytes = 0;

  /** What all nodes take in memory, roughly. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The node at `names`, or etcd's word for what is in the way. */
  find(names: readonly string[]): V2Node | V2Fault {
    let node = this.root;
    for (let i = 0; i < names.length; i++) {
      if (node.children === null) return new V2Fault(V2FaultCode.NOT_DIR, joined(names, i));
      const child = node.children.get(names[i] as string);
      if (child === undefined) return new V2Fault(V2FaultCode.NOT_FOUND, joined(names, i + 1));
      node = child;
    }
    return node;
  }

  /** The directory above the last of `names`, made with all above it where there is none. */
  parentOf(names: readonly string[], index: number): V2Node | V2Fault {
    let node = this.root;
    for (let i = 0; i < names.length - 1; i++) {
      const name = names[i] as string;
      let child = node.children?.get(name);
      if (child === undefined) {
        child = new V2Node(name, node, null, index);
        this.#place(child, joined(names, i + 1));
      } else if (!child.isDir) return new V2Fault(V2FaultCode.NOT_DIR, joined(names, i + 1));
      node = child;
    }
    return node;
  }

  /** Adds a node below `parent`, in the place of a key of that name. */
  add(node: V2Node, path: string, expires: bigint): void {
    const before = node.parent?.children?.get(node.name);
    if (before !== undefined) this.#forget(before);
    this.#place(node, path);
    this.setExpiry(node, expires);
  }

  #place(node: V2Node, path: string): void {
    assert(node.parent?.children != null, 'a node stands in a directory');
    node.parent.children.set(node.name, node);
    this.#bytes += weightOf(node);
    this.#written.add(path);
  }

  /** `expires` 0: it stays. Its row is written with `add` or `touch`. */
  setExpiry(node: V2Node, expires: bigint): void {
    node.expires = expires;
    if (expires === 0n) return this.#stopTimer(node);
    node.timer ??= { node, id: this.#idOf(node), dueMs: 0, slot: -1 };
    this.#timers.schedule(node.timer, Number(expires / NS_PER_MS));
  }

  touch(path: string): void {
    this.#written.add(path);
  }

  /** Takes it out with all below it. */
  remove(node: V2Node, path: string): void {
    const { parent } = node;
    assert(parent?.children != null, 'the root stays');
    parent.children.delete(node.name);
    this.#written.add(path);
    if (node.isDir) this.#cleared.push(path);
    const stack = [node];
    const timers: Timer[] = [];
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      this.#bytes -= weightOf(next);
      if (next.timer !== null) timers.push(next.timer);
      if (next.children !== null) for (const child of next.children.values()) stack.push(child);
    }
    this.#timers.removeAll(timers);
    node.parent = null;
  }

  /** What is due first, if it is due at `nowNs`. */
  due(nowNs: bigint): V2Node | null {
    const node = this.#timers.peek()?.node;
    return node === undefined || node.expires > nowNs ? null : node;
  }

  /** Every node but the root, with its path; those above come first. */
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
    this.#bytes = 0;
    this.takeChanges();
  }

  #forget(node: V2Node): void {
    this.#bytes -= weightOf(node);
    this.#stopTimer(node);
  }

  #stopTimer(node: V2Node): void {
    if (node.timer !== null) this.#timers.remove(node.timer);
    node.timer = null;
  }

  /** One request makes one node, and perhaps directories above it. */
  #idOf(node: V2Node): bigint {
    let depth = 0n;
    for (let above = node.parent; above !== null; above = above.parent) depth++;
    return (BigInt(node.created) << 32n) + depth;
  }
}

function weightOf(node: V2Node): number {
  return NODE_BYTES + node.name.length + node.value.length;
}
