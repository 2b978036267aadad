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
const PARTS = 256;
const ENDING = 4;

export class KeyMap {
  readonly #parts = Array.from({ length: PARTS }, () => new Map<ByteString, KeyHistory>());

  get(key: ByteString): KeyHistory | undefined {
    return this.#part(key).get(key);
  }

  set(key: ByteString, history: KeyHistory): void {
    this.#part(key).set(key, history);
  }

  delete(key: ByteString): boolean {
    return this.#part(key).delete(key);
  }

  clear(): void {
    for (const part of this.#parts) part.clear();
  }

  #part(key: ByteString): Map<ByteString, KeyHistory> {
    const { length } = key;
    let hash = length;
    for (let i = length > ENDING ? length - ENDING : 0; i < length; i++) {
      hash = Math.imul(hash, 31) + key.charCodeAt(i);
    }
    return this.#parts[hash & (PARTS - 1)] as Map<ByteString, KeyHistory>;
  }
}
