/**
 * Finds the key prefix that holds most of the versions, or of the keys with leases.
 *
 * It walks the key index in slices. The keys of a prefix are adjacent, so only the prefixes of the current
 * key need counters.
 */
import type { ByteString } from '@conclave/base';
import type { MvccStore } from '@conclave/mvcc';
import type { StateKind } from '@conclave/statemachine';

/** A slice takes about 2 ms. */
const SLICE_KEYS = 5_000;
const PAUSE_MS = 60_000;
/** Enough for `/registry/RESOURCE/NAMESPACE/`. */
const DEPTH_MAX = 4;
const PREFIX_BYTES_MAX = 128;
/** The result is the longest prefix that holds at least this part. */
const SHARE_MIN = 0.4;

interface Count {
  readonly prefix: ByteString;
  weight: number;
}

export class DominantPrefix {
  #kind: StateKind | null = null;
  #found: ByteString = '';
  #nextMs = 0;
  /** The key to continue from, or null between two walks. */
  #from: ByteString | null = null;
  #total = 0;
  /** The prefixes of the last key, shortest first. */
  #open: Count[] = [];
  /** The largest finished prefix of each depth. */
  #largest: (Count | undefined)[] = [];

  /** Empty until a walk has finished, and if no prefix dominates. */
  of(kind: StateKind): ByteString {
    return kind === this.#kind ? this.#found : '';
  }

  step(index: MvccStore['index'], kind: StateKind, nowMs: number): void {
    if (kind !== 'versions' && kind !== 'keys' && kind !== 'leases') return;
    if (kind !== this.#kind)
      [this.#kind, this.#found, this.#from, this.#nextMs] = [kind, '', null, 0];
    if (this.#from === null) {
      if (nowMs < this.#nextMs) return;
      [this.#total, this.#open, this.#largest] = [0, [], []];
    }
    this.#from = index.walk(this.#from ?? '', null, SLICE_KEYS, (history) => {
      const { key, length } = history;
      if (kind !== 'leases') this.#add(key, length);
      else if (history.leaseAt(length - 1) !== 0n) this.#add(key, 1);
      return true;
    });
    if (this.#from !== null) return;
    this.#closeFrom(0);
    this.#found =
      this.#largest.findLast((one) => (one?.weight ?? 0) >= SHARE_MIN * this.#total)?.prefix ?? '';
    this.#nextMs = nowMs + PAUSE_MS;
  }

  #add(key: ByteString, weight: number): void {
    const open = this.#open;
    const left = open.findIndex(({ prefix }) => !key.startsWith(prefix));
    if (left >= 0) this.#closeFrom(left);
    while (open.length < DEPTH_MAX) {
      const end = key.indexOf('/', open.at(-1)?.prefix.length ?? 1) + 1;
      if (end === 0 || end > PREFIX_BYTES_MAX) break;
      open.push({ prefix: key.slice(0, end), weight: 0 });
    }
    for (const count of open) count.weight += weight;
    this.#total += weight;
  }

  #closeFrom(depth: number): void {
    for (const [i, count] of this.#open.splice(depth).entries()) {
      if (count.weight > (this.#largest[depth + i]?.weight ?? 0)) this.#largest[depth + i] = count;
    }
  }
}
