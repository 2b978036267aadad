/**
 * Decides which unsynced watchers share the next history read.
 *
 * Watchers are grouped into buckets by their next revision, and the buckets are served round-robin
 * with one read each. A bucket is about as wide as its watchers are behind. A watcher therefore
 * waits only for watchers at a similar distance, and the number of buckets is logarithmic in the
 * length of the history. All buckets together read it a few times, however many watchers there are.
 *
 * The reads of a bucket sweep it in ascending order, and each watcher joins when the sweep reaches
 * it. A watcher that arrives before the sweep's position waits for the next sweep, so new watchers
 * cannot keep the others from advancing.
 */
import type { Revision } from '@conclave/base';
import type { Watcher } from './watcher.js';

/** The width of the narrowest buckets, which a few background reads cover. */
const BUCKET_REVISIONS_MIN = 1_000;
/** A larger factor repeats fewer reads, but makes a watcher wait for others that are further behind. */
const BUCKET_GROWTH = 4;
/** Maximum watchers per read. Bounds the work in one event-loop iteration. */
export const GROUP_MAX = 4_096;

/** The position of a change in history. */
interface Position {
  readonly lo: Revision;
  readonly sub: number;
}

interface Bucket {
  readonly watchers: Set<Watcher>;
  /** The start of the bucket's previous read. */
  swept: Position;
}

/** The watchers of one read, and the position at which it starts. */
export interface ReadGroup extends Position {
  readonly members: Watcher[];
}

const BEFORE_HISTORY: Position = { lo: -1, sub: 0 };

export class UnsyncedQueue {
  /** In round-robin order. During a read, its bucket is the first. */
  readonly #buckets = new Map<number, Bucket>();

  get bucketCount(): number {
    return this.#buckets.size;
  }

  *watchers(): Generator<Watcher, void, void> {
    for (const { watchers } of this.#buckets.values()) yield* watchers;
  }

  add(watcher: Watcher, published: Revision): void {
    const id = bucketId(watcher, published);
    let bucket = this.#buckets.get(id);
    if (bucket === undefined) {
      bucket = { watchers: new Set(), swept: BEFORE_HISTORY };
      this.#buckets.set(id, bucket);
    }
    bucket.watchers.add(watcher);
    watcher.bucket = bucket.watchers;
  }

  remove(watcher: Watcher): void {
    watcher.bucket?.delete(watcher);
    watcher.bucket = null;
  }

  /**
   * Removes and returns the watchers for a read of up to `revisions` revisions, or null if there
   * are none. It parks those whose outbox is full. Call `rotate` after the read.
   */
  take(revisions: number): ReadGroup | null {
    for (const [id, bucket] of this.#buckets) {
      this.#parkBlocked(bucket);
      const start = firstAfter(bucket, bucket.swept) ?? firstAfter(bucket, BEFORE_HISTORY);
      if (start === null) {
        this.#buckets.delete(id);
        continue;
      }
      bucket.swept = start;
      const members: Watcher[] = [];
      for (const watcher of bucket.watchers) {
        if (compare(watcher, start) < 0 || watcher.next >= start.lo + revisions) continue;
        this.remove(watcher);
        if (members.push(watcher) === GROUP_MAX) break;
      }
      return { ...start, members };
    }
    return null;
  }

  /** Ends the turn of the first bucket. The watchers of its read must have been added again. */
  rotate(): void {
    const [first] = this.#buckets;
    if (first === undefined) return;
    const [id, bucket] = first;
    this.#buckets.delete(id);
    if (bucket.watchers.size > 0) this.#buckets.set(id, bucket);
  }

  #parkBlocked({ watchers }: Bucket): void {
    for (const watcher of watchers) {
      if (!watcher.stream.outbox.full) continue;
      this.remove(watcher);
      watcher.stream.parked.add(watcher);
    }
  }
}

/** A bucket is aligned to its width, so its middle revision identifies it. */
function bucketId({ next, partial }: Watcher, published: Revision): number {
  let width = BUCKET_REVISIONS_MIN;
  while (width < published - next) width *= BUCKET_GROWTH;
  // A revision with more changes than the bucket has revisions must not hold up the sweep.
  if (partial !== null && partial.sub > width) return -partial.sub;
  return next - (next % width) + width / 2;
}

/** Returns the lowest position of a watcher that is after `position`. */
function firstAfter({ watchers }: Bucket, position: Position): Position | null {
  let first: Position | null = null;
  for (const watcher of watchers) {
    if (compare(watcher, position) > 0 && (first === null || compare(watcher, first) < 0)) {
      first = { lo: watcher.next, sub: watcher.partial?.sub ?? 0 };
    }
  }
  return first;
}

function compare({ next, partial }: Watcher, { lo, sub }: Position): number {
  return next === lo ? (partial?.sub ?? 0) - sub : next - lo;
}
