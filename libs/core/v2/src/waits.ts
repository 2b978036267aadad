/**
 * The pending v2 watches (`?wait=true`) on this member, indexed by path. They are not replicated.
 *
 * A wait ends after one event, and the client starts another at the next index. A slow client
 * therefore needs no queue: it finds missed events in the history, or gets an error if they were
 * cleared.
 */
import type { WaitQuery } from './history.js';
import type { V2Node } from './node.js';
import { isHidden, namesOf } from './path.js';
import type { V2Event } from './types.js';

/** Receives null if the state was replaced. The caller must then search the history again. */
export type Told = (event: V2Event | null) => void;

interface Parked {
  readonly query: WaitQuery;
  readonly told: Told;
  /** The trie node that holds this wait, or null once the wait has ended. */
  place: Place | null;
}

/** A trie node: a watched path or one of its ancestors. */
interface Place {
  readonly name: string;
  readonly above: Place | null;
  readonly below: Map<string, Place>;
  readonly parked: Set<Parked>;
}

function newPlace(name: string, above: Place | null): Place {
  return { name, above, below: new Map(), parked: new Set() };
}

export class Waits {
  #root = newPlace('', null);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  /** Calls `callback` with the next matching event. Returns a function that cancels the wait. */
  park(query: WaitQuery, told: Told): () => void {
    let place = this.#root;
    for (const name of namesOf(query.path)) {
      let next = place.below.get(name);
      if (next === undefined) place.below.set(name, (next = newPlace(name, place)));
      place = next;
    }
    const parked: Parked = { query, told, place };
    place.parked.add(parked);
    this.#size++;
    return () => this.#unpark(parked);
  }

  /**
   * Completes the waits that match `event`. `removed` is the directory that the event deleted, if
   * any. Waits on paths that existed inside it also complete.
   */
  tell(event: V2Event, removed: V2Node | null): void {
    if (this.#size === 0 || event.isRefresh) return;
    const found: Parked[] = [];
    const names = namesOf(event.path);
    let place: Place | undefined = this.#root;
    // The event is hidden from recursive waits at this depth or closer to the root.
    let hiddenTo = -1;
    for (let i = 0; i < names.length; i++) if (isHidden(names[i] as string)) hiddenTo = i;
    for (let depth = 0; place !== undefined; depth++) {
      const isPath = depth === names.length;
      for (const parked of place.parked) {
        if (isPath || (parked.query.isRecursive && depth > hiddenTo)) found.push(parked);
      }
      if (isPath) break;
      place = place.below.get(names[depth] as string);
    }
    if (removed !== null && place !== undefined) findBelow(place, removed, found);
    for (const parked of found) {
      if (parked.place === null || event.index < parked.query.since) continue;
      this.#unpark(parked);
      parked.told(event);
    }
  }

  /** Ends every wait with null, so that its caller searches the history again. */
  wakeAll(): void {
    const all: Parked[] = [];
    const stack = [this.#root];
    for (let place = stack.pop(); place !== undefined; place = stack.pop()) {
      for (const parked of place.parked) all.push(parked);
      for (const below of place.below.values()) stack.push(below);
    }
    for (const parked of all) {
      if (parked.place === null) continue;
      this.#unpark(parked);
      parked.told(null);
    }
  }

  #unpark(parked: Parked): void {
    let place = parked.place;
    if (place === null) return;
    parked.place = null;
    this.#size--;
    place.parked.delete(parked);
    while (place.above !== null && place.parked.size === 0 && place.below.size === 0) {
      place.above.below.delete(place.name);
      place = place.above;
    }
  }
}

function findBelow(place: Place, removed: V2Node, found: Parked[]): void {
  for (const [name, below] of place.below) {
    const node = removed.children?.get(name);
    if (node === undefined) continue;
    for (const parked of below.parked) found.push(parked);
    findBelow(below, node, found);
  }
}
