/**
 * A sharded hash map from keys to their histories.
 *
 * A JavaScript Map rehashes all entries when it grows, which blocked for 150 ms at half a million
 * keys, and it throws above 2^24 entries. Shards grow independently. A key's shard depends on its
 * length and last characters, where keys differ most. Keys with a common suffix are only slower.
 */
import type { ByteString } from '@conclave/base';
import type { KeyHistory } from './key-history.js';

/** Must be a power of two. */
const SHARDS = 256;
const SUFFIX_LENGTH = 4;

export class KeyMap {
  readonly #shards = Array.from({ length: SHARDS }, () => new Map<ByteString, KeyHistory>());
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(key: ByteString): KeyHistory | undefined {
    return this.#shard(key).get(key);
  }

  /** Adds a key that is absent. */
  set(key: ByteString, history: KeyHistory): void {
    this.#shard(key).set(key, history);
    this.#size++;
  }

  delete(key: ByteString): void {
    if (this.#shard(key).delete(key)) this.#size--;
  }

  /** Iterates over the histories. The map may change meanwhile. */
  *values(): Generator<KeyHistory, void, void> {
    for (const shard of this.#shards) yield* shard.values();
  }

  clear(): void {
    for (const shard of this.#shards) shard.clear();
    this.#size = 0;
  }

  #shard(key: ByteString): Map<ByteString, KeyHistory> {
    const { length } = key;
    let hash = length;
    for (let i = length > SUFFIX_LENGTH ? length - SUFFIX_LENGTH : 0; i < length; i++) {
      hash = Math.imul(hash, 31) + key.charCodeAt(i);
    }
    return this.#shards[hash & (SHARDS - 1)] as Map<ByteString, KeyHistory>;
  }
}
