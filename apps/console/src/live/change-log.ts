/**
 * The newest changes, and how many a second there were. However many come, it stays small: old rows go,
 * and how many went is known.
 */
import type { WatchEvent } from '@conclave/sdk';

export interface LoggedChange {
  /** Counts the changes of this log. */
  readonly id: number;
  readonly kind: 'created' | 'changed' | 'deleted';
  readonly key: Uint8Array;
  /** Null: there was none, or it is no longer kept. */
  readonly before: Uint8Array | null;
  readonly after: Uint8Array | null;
  /** Only the beginning of the values is here. */
  readonly isTruncated: boolean;
  readonly revision: number;
  /** Milliseconds since 1970; 0: not known. */
  readonly timeMs: number;
}

export interface LogMark {
  readonly count: number;
  readonly bytes: number;
}

export const ROWS_MAX = 1_000;
export const VALUE_BYTES_MAX = 64 * 1_024;
/** Of keys and values; half of it is certainly there. */
const BYTES_MAX = 16 * 1_024 * 1_024;
/** Seconds of which the rate is known. */
export const RATE_SECONDS = 60;

export class ChangeLog {
  /** All that came. */
  count = 0;
  #bytesTotal = 0;
  /** The newest last; longer than it need be, so that not each change moves all of them. */
  #rows: LoggedChange[] = [];
  #bytes = 0;
  /** Changes in each of the last seconds, by their number modulo the length. */
  readonly #rates = new Uint32Array(RATE_SECONDS + 1);
  #second = 0;

  /** `timeMs`: when it was changed; `nowMs`: when it was heard of. */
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

  /** To ask later whether what came since then is as much as is certainly kept. */
  mark(): LogMark {
    return { count: this.count, bytes: this.#bytesTotal };
  }

  isFullSince({ count, bytes }: LogMark): boolean {
    return this.count - count >= ROWS_MAX || this.#bytesTotal - bytes >= BYTES_MAX / 2;
  }

  /** The newest first. */
  newest(limit: number): readonly LoggedChange[] {
    return this.#rows.slice(-Math.min(limit, ROWS_MAX)).reverse();
  }

  /** Rows that `newest` can give. */
  get length(): number {
    return Math.min(this.#rows.length, ROWS_MAX);
  }

  /** Changes in each of the last seconds, the present one left out: it is not over. */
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
      // One row stays, however large.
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
    // Copies: an entry is a view that keeps a whole answer of the server.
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
