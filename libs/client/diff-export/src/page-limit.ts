/** Adapts the page size of range requests, so that each response is about 1 MiB. */
import type { KeyValue } from '@conclave/wire';

const PAGE_BYTES = 1024 * 1024;
const INITIAL_LIMIT = 16;
/** Values can be 1 MiB each, and the next page's may be larger than the last page's. */
const VALUES_MAX = 256;
const KEYS_MAX = 4_096;

export class PageLimit {
  readonly #max: number;
  /** The limit for the next request. */
  value: number;

  constructor(keysOnly: boolean) {
    this.#max = keysOnly ? KEYS_MAX : VALUES_MAX;
    this.value = keysOnly ? KEYS_MAX : INITIAL_LIMIT;
  }

  adjust(page: readonly KeyValue[]): void {
    const bytes = page.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    const fitting = Math.max(1, Math.floor((PAGE_BYTES * page.length) / Math.max(1, bytes)));
    this.value = Math.min(this.#max, 2 * this.value, fitting);
  }
}
