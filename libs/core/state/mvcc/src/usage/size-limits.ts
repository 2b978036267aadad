/**
 * Checks a validated write against the byte and key limits, before it changes anything.
 *
 * Only the net effect counts, so a transaction may pay for its puts with its deletes. A write is
 * rejected if it increases the bytes or keys of a prefix and leaves them above the limit. A prefix
 * that is already over its limit therefore accepts any write that does not grow it.
 */
import { type ByteString, toByteString } from '@conclave/base';
import { PutRequest, type QuotaViolation, type TxnRequest } from '@conclave/wire';
import type { KeyHistory } from '../key-index/key-history.js';
import { KeyCoverage, RangeSet, keyRangeOf } from '../ranges/key-range.js';
import type { StoreState } from '../state.js';
import type { KeyRange, WriteRequest } from '../types.js';
import type { SliceBudget, Steps } from '../write/slices.js';
import type { TxnPath } from '../write/txn-path.js';
import { type PrefixUsage, currentBytes } from './usage-tracker.js';

interface Growth {
  bytes: number;
  keys: number;
}

/** Returns the puts of a request, in all branches of a transaction. */
export function putsOf(write: WriteRequest): PutRequest[] {
  if (write.type === 'put') return [write.request];
  const puts: PutRequest[] = [];
  const visit = ({ success, failure }: TxnRequest): void => {
    for (const { request } of success.concat(failure)) {
      if (request?.$case === 'requestPut') puts.push(request.requestPut);
      else if (request?.$case === 'requestTxn') visit(request.requestTxn);
    }
  };
  if (write.type === 'txn') visit(write.request);
  return puts;
}

/** Returns the keys that a request may put. */
export function putKeys(write: WriteRequest): ByteString[] {
  return putsOf(write).map(({ key }) => toByteString(key));
}

/** Returns the first limit that the write exceeds. Inner prefixes are checked first. */
export function* checkLimits(
  state: StoreState,
  budget: SliceBudget,
  path: TxnPath,
): Steps<QuotaViolation | null> {
  const { puts, deleted } = effectOf(state, path);
  for (const [usage, growth] of growthByPrefix(state, puts)) {
    if (usage.countedTo !== null) yield (resume) => state.usage.whenCounted(resume);
    if (exceededLimit(usage, growth) === null) continue;
    /** Subtracts a deleted key, and stops the walk once the write fits. */
    const credit = (history: KeyHistory): boolean => {
      if (!history.alive || puts.has(history.key)) return true;
      growth.bytes -= currentBytes(history);
      growth.keys--;
      return exceededLimit(usage, growth) !== null;
    };
    for (const { key, end } of new RangeSet(deleted).within(usage.range)) {
      for (let from: ByteString | null = key; from !== null;) {
        if (budget.isSpent) yield budget.pause();
        from = budget.walk(from, end, credit);
      }
    }
    const violation = exceededLimit(usage, growth);
    if (violation !== null) return violation;
  }
  return null;
}

interface WriteEffect {
  /** The final size of each key that is put under a prefix with a quota, and not deleted again. */
  readonly puts: Map<ByteString, number>;
  readonly deleted: KeyRange[];
}

function effectOf(state: StoreState, path: TxnPath): WriteEffect {
  const puts = new Map<ByteString, number>();
  const deleted: KeyRange[] = [];
  const changes: (ByteString | KeyRange)[] = [];
  for (const step of path) {
    // With `ignore_value`, the key exists and keeps its size.
    if (step.$case === 'requestPut' && !step.requestPut.ignoreValue) {
      const key = toByteString(step.requestPut.key);
      if (state.usage.innermost(key) === null) continue;
      puts.set(key, key.length + step.requestPut.value.length);
      changes.push(key);
    } else if (step.$case === 'requestDeleteRange') {
      const range = keyRangeOf(step.requestDeleteRange.key, step.requestDeleteRange.rangeEnd);
      if (range === null) continue;
      deleted.push(range);
      changes.push(range);
    }
  }
  if (deleted.length === 0) return { puts, deleted };
  const deletedLater = new KeyCoverage(puts.keys());
  for (const change of changes.reverse()) {
    if (typeof change !== 'string') deletedLater.add(change);
    else if (deletedLater.covers(change)) puts.delete(change);
  }
  return { puts, deleted };
}

function growthByPrefix(state: StoreState, puts: WriteEffect['puts']): Map<PrefixUsage, Growth> {
  const growths = new Map<PrefixUsage, Growth>();
  for (const [key, bytes] of puts) {
    const before = currentBytes(state.index.get(key));
    for (let usage = state.usage.innermost(key); usage !== null; usage = usage.parent) {
      if (!usage.hasSizeLimit) continue;
      const growth = growths.get(usage) ?? { bytes: 0, keys: 0 };
      growth.bytes += bytes - before;
      if (before === 0) growth.keys++;
      growths.set(usage, growth);
    }
  }
  return growths;
}

function exceededLimit(usage: PrefixUsage, growth: Growth): QuotaViolation | null {
  const { prefix, maxBytes, maxKeys } = usage.limits;
  if (maxKeys > 0 && growth.keys > 0 && usage.keys + growth.keys > maxKeys) {
    return { prefix, countsKeys: true, limit: maxKeys, used: usage.keys, growth: growth.keys };
  }
  if (maxBytes > 0 && growth.bytes > 0 && usage.bytes + growth.bytes > maxBytes) {
    return { prefix, countsKeys: false, limit: maxBytes, used: usage.bytes, growth: growth.bytes };
  }
  return null;
}
