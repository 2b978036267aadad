/**
 * Who waits for the next change of what. Known to this run of this member; no part of the state.
 *
 * A wait is told one event, and then it is over; who wants more comes again with the next index. So a slow
 * reader has no queue: what it missed is in the history, or it is told that it is not.
 */
import type { WaitQuery } from './history.js';
import type { V2Node } from './node.js';
import { isHidden, namesOf } from './path.js';
import type { V2Event } from './types.js';

/** Null: the state was replaced, and the history may have what is waited for. */
export type Told = (event: V2Event | null) => void;

interface Parked {
  readonly query: WaitQuery;
  readonly told: Told;
  /** Where it stands; null: it is over. */
  place: Place | null;
}

/** A path that is waited for, or one above such a path. */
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

  /** Told of the first event that matches, in a later change. Returns what ends the wait before. */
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
   * `removed`: a directory that went with this event. Who waits for something in it is told, if it was there;
   * a key that was not there did not change.
   */
  tell(event: V2Event, removed: V2Node | null): void {
    if (this.#size === 0 || event.isRefresh) return;
    const found: Parked[] = [];
    const names = namesOf(event.path);
    let place: Place | undefined = this.#root;
    // Hidden to all who wait above this depth.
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

  /** Has everybody look into the history again. */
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
