/** How many keys to ask for at once, so that an answer has about a megabyte, whatever they hold. */
import type { KeyValue } from '@conclave/wire';

const PAGE_BYTES = 1024 * 1024;
const INITIAL_LIMIT = 16;
/** Values may be a megabyte each, and the next ones may be larger than those before. */
const VALUES_MAX = 256;
const KEYS_MAX = 4_096;

export class PageLimit {
  readonly #max: number;
  /** For the next question. */
  value: number;

  constructor(keysOnly: boolean) {
    this.#max = keysOnly ? KEYS_MAX : VALUES_MAX;
    this.value = keysOnly ? KEYS_MAX : INITIAL_LIMIT;
  }

  learn(page: readonly KeyValue[]): void {
    const bytes = page.reduce((sum, kv) => sum + kv.key.length + kv.value.length, 0);
    const fitting = Math.max(1, Math.floor((PAGE_BYTES * page.length) / Math.max(1, bytes)));
    this.value = Math.min(this.#max, 2 * this.value, fitting);
  }
}
