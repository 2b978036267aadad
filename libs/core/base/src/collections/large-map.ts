/**
 * A map and a set without V8's limit on their size.
 *
 * V8's tables have at most 2^24 slots, and reuse deleted slots only if those are half of the table. Above
 * 2^23 entries, an insertion can therefore throw. These collections continue in a further table before that.
 * They need no hash, so no choice of keys can fill one table, and a smaller collection has only one.
 *
 * Invariant: a key is in at most one table.
 */

/** The entries that one `Map` or `Set` may hold. It is an object so that tests can replace the number. */
export const TABLE_LIMIT: { readonly entriesMax: number } = { entriesMax: 8_000_000 };

/** Iteration may overlap with changes, as for a `Map`, but can miss the keys that are added meanwhile. */
export class LargeMap<Key, Value extends NonNullable<unknown>> {
  readonly #first = new Map<Key, Value>();
  readonly #tables = [this.#first];

  get size(): number {
    let size = 0;
    for (const table of this.#tables) size += table.size;
    return size;
  }

  get(key: Key): Value | undefined {
    const tables = this.#tables;
    let value = this.#first.get(key);
    for (let i = 1; value === undefined && i < tables.length; i++) value = tables[i]?.get(key);
    return value;
  }

  has(key: Key): boolean {
    return this.get(key) !== undefined;
  }

  set(key: Key, value: Value): void {
    const isSmall = this.#tables.length === 1 && hasRoom(this.#first);
    (isSmall ? this.#first : tableFor(this.#tables, key, Map<Key, Value>)).set(key, value);
  }

  delete(key: Key): boolean {
    for (const table of this.#tables) if (table.delete(key)) return true;
    return false;
  }

  clear(): void {
    for (const table of this.#tables) table.clear();
    this.#tables.length = 1;
  }

  *keys(): Generator<Key, void, void> {
    for (const table of this.#tables) yield* table.keys();
  }

  *values(): Generator<Value, void, void> {
    for (const table of this.#tables) yield* table.values();
  }
}

export class LargeSet<Key> implements Iterable<Key> {
  readonly #tables: Set<Key>[];

  /** Takes ownership of `first`. */
  constructor(first = new Set<Key>()) {
    this.#tables = [first];
  }

  get size(): number {
    let size = 0;
    for (const table of this.#tables) size += table.size;
    return size;
  }

  add(key: Key): void {
    tableFor(this.#tables, key, Set<Key>).add(key);
  }

  delete(key: Key): boolean {
    for (const table of this.#tables) if (table.delete(key)) return true;
    return false;
  }

  *[Symbol.iterator](): Generator<Key, void, void> {
    for (const table of this.#tables) yield* table;
  }
}

/** Reports whether a `Map` or `Set` can take another key. */
export function hasRoom(table: { readonly size: number }): boolean {
  return table.size < TABLE_LIMIT.entriesMax;
}

/** Returns the table that has the key, or else one with room for it. */
function tableFor<Key, Table extends Pick<Set<Key>, 'has' | 'size'>>(
  tables: Table[],
  key: Key,
  Empty: new () => Table,
): Table {
  const table = tables.find((one) => one.has(key)) ?? tables.find(hasRoom);
  return table ?? (tables[tables.push(new Empty()) - 1] as Table);
}
