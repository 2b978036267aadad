/** Finds the added, deleted and modified keys between two sorted lists. */
import { compareBytes } from '@conclave/base';
import type { KeyValue } from '@conclave/wire';

export interface KeyDifference {
  /** Null if the key was added. */
  readonly before: KeyValue | null;
  /** Null if the key was deleted. */
  readonly after: KeyValue | null;
}

/**
 * Both inputs must be sorted by key. Only one entry of each is held in memory. By default, a key is
 * unchanged if its modification revision is the same.
 */
export async function* changesBetween(
  before: AsyncIterable<KeyValue>,
  after: AsyncIterable<KeyValue>,
  isSame = (a: KeyValue, b: KeyValue): boolean => a.modRevision === b.modRevision,
): AsyncGenerator<KeyDifference, void> {
  const olds = before[Symbol.asyncIterator]();
  const news = after[Symbol.asyncIterator]();
  try {
    let [old, now] = await Promise.all([olds.next(), news.next()]);
    while (!old.done || !now.done) {
      const order = old.done ? 1 : now.done ? -1 : compareBytes(old.value.key, now.value.key);
      const from = order <= 0 ? (old.value as KeyValue) : null;
      const to = order >= 0 ? (now.value as KeyValue) : null;
      if (from === null || to === null || !isSame(from, to)) yield { before: from, after: to };
      if (from !== null) old = await olds.next();
      if (to !== null) now = await news.next();
    }
  } finally {
    await Promise.all([olds.return?.(), news.return?.()]);
  }
}

export function differenceKind({ before, after }: KeyDifference): 'added' | 'changed' | 'deleted' {
  if (before === null) return 'added';
  return after === null ? 'deleted' : 'changed';
}
