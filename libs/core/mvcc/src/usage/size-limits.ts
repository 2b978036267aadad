/**
 * Checks a validated write against the byte and key limits, before it changes anything.
 *
 * Only the net effect counts, so a transaction may pay for its puts with its deletes. A write is
 * rejected if it increases the bytes or keys of a prefix and leaves them above the limit. A prefix
 * that is already over its limit therefore accepts any write that does not grow it.
 */
import { type ByteString, assert, toByteString } from '@conclave/base';
import type { PutRequest, QuotaViolation, RequestOp, TxnRequest } from '@conclave/wire';
import type { KeyHistory } from '../key-index/key-history.js';
import { RangeSet, inRange, keyRangeOf } from '../ranges/key-range.js';
import type { StoreState } from '../state.js';
import type { KeyRange, WriteRequest } from '../types.js';
import type { SliceBudget, Steps } from '../write/slices.js';
import type { TxnPath } from '../write/txn-path.js';
import { currentBytes } from './live-bytes.js';
import type { PrefixUsage } from './prefix-usage.js';

interface Growth {
  bytes: number;
  keys: number;
}

/** A prefix whose limit the puts exceed, unless the deletes make up for them. */
interface Excess {
  readonly usage: PrefixUsage;
  readonly growth: Growth;
  /** The deleted ranges within the prefix. */
  readonly deleted: readonly KeyRange[];
  /** Subtracts a deleted key from `growth`. Returns false once the write fits. */
  readonly credit: (history: KeyHistory) => boolean;
}

/** Returns the keys that a request may put, in either branch of a transaction. */
export function putKeys(request: WriteRequest): ByteString[] {
  if (request.type === 'put') return [toByteString(request.request.key)];
  return request.type === 'txn' ? addPutKeys(request.request, []) : [];
}

function addPutKeys(txn: TxnRequest, keys: ByteString[]): ByteString[] {
  const add = ({ request }: RequestOp): void => {
    if (request?.$case === 'requestPut') keys.push(toByteString(request.requestPut.key));
    else if (request?.$case === 'requestTxn') addPutKeys(request.requestTxn, keys);
  };
  txn.success.forEach(add);
  txn.failure.forEach(add);
  return keys;
}

/** Reports whether the request may be checked against a limit whose usage is not counted yet. */
export function needsUsageCount(state: StoreState, request: WriteRequest): boolean {
  if (state.usage.isCounted) return false;
  return putKeys(request).some((key) => {
    for (let usage = state.usage.innermost(key); usage !== null; usage = usage.parent) {
      if (usage.hasSizeLimit && usage.countedTo !== null) return true;
    }
    return false;
  });
}

export function checkPutLimits(state: StoreState, request: PutRequest): QuotaViolation | null {
  if (state.usage.list.length === 0) return null;
  const effect = new WriteEffect(state);
  effect.put(request);
  return effect.violation();
}

export function checkTxnLimits(state: StoreState, path: TxnPath): QuotaViolation | null {
  if (state.usage.list.length === 0) return null;
  const effect = new WriteEffect(state);
  effect.run(path);
  return effect.violation();
}

/** Like `checkTxnLimits`, for a transaction whose deletes may cover any number of keys. */
export function* checkTxnLimitsInSlices(
  state: StoreState,
  path: TxnPath,
  budget: SliceBudget,
): Steps<QuotaViolation | null> {
  if (state.usage.list.length === 0) return null;
  const effect = new WriteEffect(state);
  effect.run(path);
  for (const { usage, growth, deleted, credit } of effect.excesses()) {
    for (const { key, end } of deleted) {
      let from: ByteString | null = key;
      while (from !== null) from = yield* budget.walk(from, end, false, credit);
    }
    const violation = exceededLimit(usage, growth);
    if (violation !== null) return violation;
  }
  return null;
}

/** The keys that a write leaves behind and the ranges that it deletes. */
class WriteEffect {
  readonly #state: StoreState;
  /** The final size of each key that is put under a prefix with a quota, and not deleted again. */
  readonly #puts = new Map<ByteString, number>();
  readonly #deleted: KeyRange[] = [];

  constructor(state: StoreState) {
    this.#state = state;
  }

  put(request: PutRequest): void {
    // With `ignore_value`, the key exists and keeps its size.
    if (request.ignoreValue) return;
    const key = toByteString(request.key);
    if (this.#state.usage.innermost(key) === null) return;
    this.#puts.set(key, key.length + request.value.length);
  }

  run(path: TxnPath): void {
    let nested = 0;
    for (const { request } of path.ops) {
      if (request?.$case === 'requestPut') this.put(request.requestPut);
      else if (request?.$case === 'requestTxn') this.run(path.nested[nested++] as TxnPath);
      else if (request?.$case === 'requestDeleteRange') {
        const { key, rangeEnd } = request.requestDeleteRange;
        this.#delete(keyRangeOf(key, rangeEnd));
      }
    }
  }

  /** Returns the first limit that the write exceeds. Inner prefixes are checked first. */
  violation(): QuotaViolation | null {
    for (const { usage, growth, deleted, credit } of this.excesses()) {
      for (const { key, end } of deleted) {
        this.#state.index.walk(key, end, Number.MAX_SAFE_INTEGER, credit);
      }
      const violation = exceededLimit(usage, growth);
      if (violation !== null) return violation;
    }
    return null;
  }

  excesses(): Excess[] {
    const excesses: Excess[] = [];
    for (const [usage, growth] of this.#growthByPuts()) {
      if (exceededLimit(usage, growth) === null) continue;
      const deleted = new RangeSet(this.#deleted).within(usage.range);
      const credit = (history: KeyHistory): boolean => {
        if (!history.alive || this.#puts.has(history.key)) return true;
        growth.bytes -= currentBytes(history);
        growth.keys--;
        return exceededLimit(usage, growth) !== null;
      };
      excesses.push({ usage, growth, deleted, credit });
    }
    return excesses;
  }

  #delete(range: KeyRange | null): void {
    if (range === null) return;
    this.#deleted.push(range);
    for (const key of this.#puts.keys()) if (inRange(range, key)) this.#puts.delete(key);
  }

  #growthByPuts(): Map<PrefixUsage, Growth> {
    const growths = new Map<PrefixUsage, Growth>();
    for (const [key, bytes] of this.#puts) {
      const before = currentBytes(this.#state.index.get(key));
      for (let usage = this.#state.usage.innermost(key); usage !== null; usage = usage.parent) {
        if (!usage.hasSizeLimit) continue;
        assert(usage.countedTo === null, 'quota: prefetch waited for the count');
        const growth = growths.get(usage) ?? { bytes: 0, keys: 0 };
        growth.bytes += bytes - before;
        if (before === 0) growth.keys++;
        growths.set(usage, growth);
      }
    }
    return growths;
  }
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
