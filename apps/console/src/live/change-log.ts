/** A bounded log of the most recent changes, with their total count and rate. */
import type { WatchEvent } from '@conclave/sdk';

export interface LoggedChange {
  /** The sequence number within this log. */
  readonly id: number;
  readonly kind: 'created' | 'changed' | 'deleted';
  readonly key: Uint8Array;
  /** Null if there was no previous value, or it was compacted. */
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
  /** A value was truncated to `VALUE_BYTES_MAX`. */
  readonly isTruncated: boolean;
  readonly revision: number;
  /** Unix time in milliseconds, or 0 if unknown. */
  readonly timeMs: number;
}

export interface LogMark {
  readonly count: number;
  readonly bytes: number;
}

export const ROWS_MAX = 1_000;
export const VALUE_BYTES_MAX = 64 * 1_024;
/** Limits the size of keys and values. The newest half of this amount is always retained. */
const BYTES_MAX = 16 * 1_024 * 1_024;
/** The length of the rate history. */
export const RATE_SECONDS = 60;

export class ChangeLog {
  /** The total number of changes added. */
  count = 0;
  #bytesTotal = 0;
  /** Oldest first. Grows to twice `ROWS_MAX`, so that eviction is amortized. */
  #rows: LoggedChange[] = [];
  #bytes = 0;
  /** A ring buffer of changes per second. */
  readonly #rates = new Uint32Array(RATE_SECONDS + 1);
  #second = 0;

  /** `timeMs` is when the change was made, and `nowMs` is when it was received. */
  add(event: WatchEvent, timeMs: number, nowMs: number): void {
    const change = toLoggedChange(event, this.count++, timeMs);
    this.#rows.push(change);
    const bytes = sizeOf(change);
    this.#bytes += bytes;
    this.#bytesTotal += bytes;
    if (this.#rows.length >= 2 * ROWS_MAX || this.#bytes > BYTES_MAX) this.#evict();
    this.#advanceTo(nowMs);
    const at = this.#second % this.#rates.length;
    this.#rates[at] = (this.#rates[at] ?? 0) + 1;
  }

  /**
   * Returns a mark for `isFullSince`, which reports when further changes could evict those after
   * it.
   */
  mark(): LogMark {
    return { count: this.count, bytes: this.#bytesTotal };
  }

  isFullSince({ count, bytes }: LogMark): boolean {
    return this.count - count >= ROWS_MAX || this.#bytesTotal - bytes >= BYTES_MAX / 2;
  }

  /** Returns the newest changes first. */
  newest(limit: number): readonly LoggedChange[] {
    return this.#rows.slice(-Math.min(limit, ROWS_MAX)).reverse();
  }

  /** The number of rows that `newest` can return. */
  get length(): number {
    return Math.min(this.#rows.length, ROWS_MAX);
  }

  /** Returns the changes per second, excluding the current, incomplete second. */
  rates(nowMs: number): readonly number[] {
    this.#advanceTo(nowMs);
    const { length } = this.#rates;
    return Array.from(
      { length: RATE_SECONDS },
      (_, i) => this.#rates[(this.#second + 1 + i) % length] ?? 0,
    );
  }

  #advanceTo(nowMs: number): void {
    const second = Math.floor(nowMs / 1_000);
    const { length } = this.#rates;
    const from = Math.max(this.#second + 1, second - length + 1);
    for (let at = from; at <= second; at++) this.#rates[at % length] = 0;
    this.#second = Math.max(this.#second, second);
  }

  #evict(): void {
    let retained = Math.min(this.#rows.length, ROWS_MAX);
    let bytes = 0;
    for (let i = 1; i <= retained; i++) {
      bytes += sizeOf(this.#rows[this.#rows.length - i] as LoggedChange);
      // Always retain one row, regardless of its size.
      if (bytes > BYTES_MAX / 2 && i > 1) retained = i - 1;
    }
    this.#rows = this.#rows.slice(-retained);
    this.#bytes = this.#rows.reduce((sum, row) => sum + sizeOf(row), 0);
  }
}

function toLoggedChange(
  { type, entry, previous, revision }: WatchEvent,
  id: number,
  timeMs: number,
) {
  const isDeleted = type === 'delete';
  const isTruncated = [entry, previous].some((one) => (one?.value.length ?? 0) > VALUE_BYTES_MAX);
  return {
    id,
    kind: isDeleted ? 'deleted' : entry.version === 1 ? 'created' : 'changed',
    // Copy the bytes, because an entry is a view that retains the entire response.
    key: entry.keyBytes.slice(),
    before: previous?.value.slice(0, VALUE_BYTES_MAX) ?? null,
    after: isDeleted ? null : entry.value.slice(0, VALUE_BYTES_MAX),
    isTruncated,
    revision,
    timeMs,
  } as const;
}

function sizeOf({ key, before, after }: LoggedChange): number {
  return 200 + key.length + (before?.length ?? 0) + (after?.length ?? 0);
}
