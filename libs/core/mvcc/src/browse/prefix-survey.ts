/**
 * Counts keys and versions by prefix, so that an operator can see what fills the store.
 *
 * The survey walks the key index in slices, so keys that are created or deleted during the walk may
 * or may not be counted. The index has no value sizes. They are estimated from the mean of a few
 * samples per prefix: its 1st, 2nd, 4th, 8th key and so on.
 *
 * Up to `PREFIXES_MAX` prefixes are reported, and the rest are summed in `other`. Only the
 * `SAMPLED_PREFIXES_MAX` prefixes with the most keys are sampled.
 */
import { type ByteString, fromByteString, yieldToBackground } from '@conclave/base';
import { RangeRequest } from '@conclave/wire';
import type { StoreState } from '../state.js';
import type { RangeResult } from '../types.js';

const KEYS_PER_SLICE = 4_096;
const PREFIXES_MAX = 10_000;
const SAMPLED_PREFIXES_MAX = 200;
const SLASH = '/';

export interface PrefixSize {
  readonly prefix: ByteString;
  readonly keys: number;
  /** Uncompacted versions, including tombstones. */
  readonly versions: number;
  /** Estimated size of the keys and their current values, or null if not sampled. */
  readonly bytesEstimate: number | null;
}

export interface PrefixSizes {
  readonly keys: number;
  readonly versions: number;
  /** Sorted by key count, descending. */
  readonly prefixes: readonly PrefixSize[];
  /** Totals for the prefixes beyond `PREFIXES_MAX`. */
  readonly other: { readonly keys: number; readonly versions: number };
}

interface Tally {
  readonly prefix: ByteString;
  keys: number;
  versions: number;
  readonly samples: ByteString[];
  sampledBytes: number;
}

/** Returns the first `depth` path segments with a trailing slash. A leading slash is not one. */
export function prefixOf(key: ByteString, depth: number): ByteString {
  let end = key.startsWith(SLASH) ? 1 : 0;
  for (let i = 0; i < depth; i++) {
    const slash = key.indexOf(SLASH, end);
    if (slash < 0) break;
    end = slash + 1;
  }
  return key.slice(0, end);
}

export class PrefixSurvey {
  readonly #state: StoreState;
  readonly #depth: number;
  readonly #range: (request: RangeRequest, done: (result: RangeResult) => void) => void;
  readonly #done: (sizes: PrefixSizes) => void;
  readonly #tallies = new Map<ByteString, Tally>();
  readonly #other = { keys: 0, versions: 0 };
  #keys = 0;
  #versions = 0;

  constructor(
    state: StoreState,
    depth: number,
    range: (request: RangeRequest, done: (result: RangeResult) => void) => void,
    done: (sizes: PrefixSizes) => void,
  ) {
    this.#state = state;
    this.#depth = depth;
    this.#range = range;
    this.#done = done;
  }

  start(): void {
    this.#slice('');
  }

  #slice(from: ByteString): void {
    const { index, revision, scheduler } = this.#state;
    const next = index.walk(from, null, KEYS_PER_SLICE, (history) => {
      const isAlive = history.aliveAt(revision) >= 0;
      this.#count(history.key, history.length, isAlive);
      return true;
    });
    if (next !== null) yieldToBackground(scheduler, () => this.#slice(next));
    else this.#sample();
  }

  #count(key: ByteString, versions: number, isAlive: boolean): void {
    const prefix = prefixOf(key, this.#depth);
    const keys = isAlive ? 1 : 0;
    this.#keys += keys;
    this.#versions += versions;
    let tally = this.#tallies.get(prefix);
    if (tally === undefined) {
      if (this.#tallies.size >= PREFIXES_MAX) {
        this.#other.keys += keys;
        this.#other.versions += versions;
        return;
      }
      tally = { prefix, keys: 0, versions: 0, samples: [], sampledBytes: 0 };
      this.#tallies.set(prefix, tally);
    }
    tally.keys += keys;
    tally.versions += versions;
    // Sampling at powers of two takes about 20 of a million keys.
    if (isAlive && (tally.keys & (tally.keys - 1)) === 0) tally.samples.push(key);
  }

  #sample(): void {
    const sorted = [...this.#tallies.values()].sort((a, b) => b.keys - a.keys);
    const wanted: [Tally, ByteString][] = sorted
      .slice(0, SAMPLED_PREFIXES_MAX)
      .flatMap((tally) => tally.samples.map((key): [Tally, ByteString] => [tally, key]));
    let at = 0;
    const next = (): void => {
      const sample = wanted[at++];
      if (sample === undefined) return this.#finish(sorted);
      const [tally, key] = sample;
      this.#range(RangeRequest.create({ key: fromByteString(key) }), (result) => {
        if (result.ok) tally.sampledBytes += result.body.length;
        yieldToBackground(this.#state.scheduler, next);
      });
    };
    next();
  }

  #finish(sorted: readonly Tally[]): void {
    const prefixes = sorted.map((tally, i) => {
      const { prefix, keys, versions, samples, sampledBytes } = tally;
      const isSampled = i < SAMPLED_PREFIXES_MAX;
      const mean = samples.length === 0 ? 0 : sampledBytes / samples.length;
      return { prefix, keys, versions, bytesEstimate: isSampled ? Math.round(mean * keys) : null };
    });
    this.#done({ keys: this.#keys, versions: this.#versions, prefixes, other: this.#other });
  }
}
