/**
 * A map with cheap snapshots that never change, for `follow()`.
 *
 * A snapshot of a small map is a `Map`. Those of a large one share a copy, and each has only the changes
 * since that copy. The copy is replaced after about √n changes, so a change costs O(√n), and a lookup O(1).
 */

/** Copying this many keys takes less time than receiving a change does. */
const COPIED_KEYS_MAX = 1_000;

/** Null for a key that has a position but no value yet, or that was deleted. */
type Slot<V> = { readonly value: V } | null;

interface Layers<V> {
  readonly base: ReadonlyMap<string, Slot<V>>;
  /** Changes to keys of `base`, which keep their position. */
  readonly replaced: Map<string, Slot<V>>;
  /** Keys that were created since `base`, in order. */
  readonly appended: Map<string, Slot<V>>;
}

export class SnapshotMap<V> {
  readonly #slots = new Map<string, Slot<V>>();
  #size = 0;
  /** Null if the next snapshot needs a new copy. */
  #layers: Layers<V> | null = null;

  set(key: string, slot: Slot<V>): void {
    const old = this.#slots.get(key);
    this.#size += Number(slot !== null) - Number(old != null);
    this.#slots.set(key, slot);
    const layers = this.#layersWithRoom();
    if (old === undefined || layers?.appended.has(key) === true) layers?.appended.set(key, slot);
    else layers?.replaced.set(key, slot);
  }

  delete(key: string): void {
    if (this.#slots.get(key) != null) this.#size--;
    this.#slots.delete(key);
    const layers = this.#layersWithRoom();
    if (layers?.appended.delete(key) === false) layers.replaced.set(key, null);
  }

  snapshot(): ReadonlyMap<string, V> {
    if (this.#slots.size <= COPIED_KEYS_MAX) {
      const copy = new Map<string, V>();
      for (const [key, slot] of this.#slots) if (slot !== null) copy.set(key, slot.value);
      return copy;
    }
    this.#layers ??= { base: new Map(this.#slots), replaced: new Map(), appended: new Map() };
    const { base, replaced, appended } = this.#layers;
    const layers = { base, replaced: new Map(replaced), appended: new Map(appended) };
    return new LayeredMap(layers, this.#size);
  }

  #layersWithRoom(): Layers<V> | null {
    if (this.#layers === null) return null;
    const { base, replaced, appended } = this.#layers;
    if (replaced.size + appended.size > Math.sqrt(base.size)) this.#layers = null;
    return this.#layers;
  }
}

class LayeredMap<V> implements ReadonlyMap<string, V> {
  static {
    // Programs test for `instanceof Map`. The inherited methods that write throw a TypeError.
    Object.setPrototypeOf(this.prototype, Map.prototype);
    Object.defineProperty(this.prototype, Symbol.for('nodejs.util.inspect.custom'), {
      value(this: LayeredMap<unknown>): object {
        return new Map(this);
      },
    });
  }

  readonly size: number;
  readonly #layers: Layers<V>;
  /** An own function makes `structuredClone` throw, instead of returning an object without the keys. */
  readonly get = (key: string): V | undefined => this.#slotOf(key)?.value;

  constructor(layers: Layers<V>, size: number) {
    this.#layers = layers;
    this.size = size;
  }

  has(key: string): boolean {
    return this.#slotOf(key) != null;
  }

  forEach(visit: (value: V, key: string, map: this) => void, thisArg?: unknown): void {
    for (const [key, value] of this) visit.call(thisArg, value, key, this);
  }

  *entries(): MapIterator<[string, V]> {
    const { base, replaced, appended } = this.#layers;
    for (const [key, original] of base) {
      const slot = replaced.has(key) ? replaced.get(key) : original;
      if (slot != null) yield [key, slot.value];
    }
    for (const [key, slot] of appended) if (slot !== null) yield [key, slot.value];
  }

  *keys(): MapIterator<string> {
    for (const [key] of this) yield key;
  }

  *values(): MapIterator<V> {
    for (const [, value] of this) yield value;
  }

  [Symbol.iterator](): MapIterator<[string, V]> {
    return this.entries();
  }

  #slotOf(key: string): Slot<V> | undefined {
    const { base, replaced, appended } = this.#layers;
    if (appended.has(key)) return appended.get(key);
    return (replaced.has(key) ? replaced : base).get(key);
  }
}
