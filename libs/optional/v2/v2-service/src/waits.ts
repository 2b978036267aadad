/**
 * The pending v2 watches (`?wait=true`) on this member, indexed by path. They are not replicated.
 *
 * A wait ends after one event, and the client starts another at the next index. A slow client
 * therefore needs no queue: it finds missed events in the window, or gets an error if they were
 * cleared.
 */
import type { WaitQuery } from './event-window.js';
import type { V2Node } from './node.js';
import { isHidden, splitPath } from './path.js';
import type { V2Event } from './types.js';

/** Receives null if the state was replaced. The caller must then search the window again. */
export type WaitCallback = (event: V2Event | null) => void;

interface PendingWait {
  readonly query: WaitQuery;
  readonly callback: WaitCallback;
  /** The trie node that holds this wait, or null once the wait has ended. */
  trieNode: WatchNode | null;
}

/** A trie node: a watched path or one of its ancestors. */
interface WatchNode {
  readonly name: string;
  readonly above: WatchNode | null;
  readonly below: Map<string, WatchNode>;
  readonly parked: Set<PendingWait>;
}

function newWatchNode(name: string, above: WatchNode | null): WatchNode {
  return { name, above, below: new Map(), parked: new Set() };
}

export class Waits {
  #root = newWatchNode('', null);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Calls `callback` with the next matching event. Returns a function that cancels the wait. */
  park(query: WaitQuery, callback: WaitCallback): () => void {
    let trieNode = this.#root;
    for (const name of splitPath(query.path)) {
      let next = trieNode.below.get(name);
      if (next === undefined) trieNode.below.set(name, (next = newWatchNode(name, trieNode)));
      trieNode = next;
    }
    const parked: PendingWait = { query, callback, trieNode };
    trieNode.parked.add(parked);
    this.#size++;
    return () => this.#unpark(parked);
  }

  /**
   * Completes the waits that match `event`. `removed` is the directory that the event deleted, if
   * any. Waits on paths that existed inside it also complete.
   */
  notify(event: V2Event, removed: V2Node | null): void {
    if (this.#size === 0 || event.isRefresh) return;
    const found: PendingWait[] = [];
    const names = splitPath(event.path);
    let trieNode: WatchNode | undefined = this.#root;
    // The event is hidden from recursive waits at this depth or closer to the root.
    let hiddenTo = -1;
    for (let i = 0; i < names.length; i++) if (isHidden(names[i] as string)) hiddenTo = i;
    for (let depth = 0; trieNode !== undefined; depth++) {
      const isPath = depth === names.length;
      for (const parked of trieNode.parked) {
        if (isPath || (parked.query.isRecursive && depth > hiddenTo)) found.push(parked);
      }
      if (isPath) break;
      trieNode = trieNode.below.get(names[depth] as string);
    }
    if (removed !== null && trieNode !== undefined) findBelow(trieNode, removed, found);
    for (const parked of found) {
      if (parked.trieNode === null || event.index < parked.query.since) continue;
      this.#unpark(parked);
      parked.callback(event);
    }
  }

  /** Ends every wait with null, so that its caller searches the window again. */
  wakeAll(): void {
    const all: PendingWait[] = [];
    const stack = [this.#root];
    for (let trieNode = stack.pop(); trieNode !== undefined; trieNode = stack.pop()) {
      for (const parked of trieNode.parked) all.push(parked);
      for (const below of trieNode.below.values()) stack.push(below);
    }
    for (const parked of all) {
      if (parked.trieNode === null) continue;
      this.#unpark(parked);
      parked.callback(null);
    }
  }

  #unpark(parked: PendingWait): void {
    let trieNode = parked.trieNode;
    if (trieNode === null) return;
    parked.trieNode = null;
    this.#size--;
    trieNode.parked.delete(parked);
    while (trieNode.above !== null && trieNode.parked.size === 0 && trieNode.below.size === 0) {
      trieNode.above.below.delete(trieNode.name);
      trieNode = trieNode.above;
    }
  }
}

function findBelow(trieNode: WatchNode, removed: V2Node, found: PendingWait[]): void {
  for (const [name, below] of trieNode.below) {
    const node = removed.children?.get(name);
    if (node === undefined) continue;
    for (const parked of below.parked) found.push(parked);
    findBelow(below, node, found);
  }
}
