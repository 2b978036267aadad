/**
 * The quotas by key prefix: their settings, rows and priorities. The store tracks usage and
 * enforces the byte and key limits. The `api` package enforces the write rate and the reserve,
 * which depend on a member's clock and disk.
 */
import {
  type ByteString,
  type EngineOp,
  type EngineRow,
  fromByteString,
  toByteString,
} from '@conclave/base';
import type { PrefixUsage, UsageTracker } from '@conclave/mvcc';
import {
  type Priority,
  type PriorityTable,
  QUOTA_PREFIX_BYTES_MAX,
  QuotaLimits,
  QuotaPriority,
  type QuotaSetRequest,
} from '@conclave/wire';
import { RowKind } from '../persistence/rows.js';

/** This limit affects apply results, so changing it requires a new feature number. */
export const QUOTAS_MAX = 256;

/** The fractions of the backend quota at which puts of these priorities stop. */
const LOW_SPACE_SHARE = 0.8;
const NORMAL_SPACE_SHARE = 0.9;

export type QuotaErrorCode = 'invalid-quota' | 'too-many-quotas' | 'quota-not-found';

const PRIORITIES: ReadonlyMap<number, Priority> = new Map([
  [QuotaPriority.LOW, 'low'],
  [QuotaPriority.NORMAL, 'normal'],
  [QuotaPriority.HIGH, 'high'],
]);

export interface QuotaView {
  readonly usage: Pick<UsageTracker, 'list' | 'get' | 'innermost' | 'isCounted' | 'whenCounted'>;
  /** A new object after each change. */
  readonly priorities: PriorityTable;
  /**
   * Returns the fraction of the backend quota at which puts of this priority are rejected, or null
   * if no space is reserved for higher priorities.
   */
  spaceShare(priority: Priority): number | null;
}

export class Quotas implements QuotaView {
  readonly usage: UsageTracker;
  priorities: PriorityTable = [];
  readonly #dirty = new Set<ByteString>();
  #hasLow = false;
  #hasHigh = false;

  constructor(usage: UsageTracker) {
    this.usage = usage;
  }

  spaceShare(priority: Priority): number | null {
    if (priority === 'low' && this.#hasLow) return LOW_SPACE_SHARE;
    return priority === 'normal' && this.#hasHigh ? NORMAL_SPACE_SHARE : null;
  }

  /** Merges the request into the prefix's settings, and returns them. */
  set(request: QuotaSetRequest): QuotaLimits | QuotaErrorCode {
    if (!isValidQuota(request)) return 'invalid-quota';
    const prefix = toByteString(request.prefix);
    const existing = this.usage.get(prefix);
    if (existing === null && this.usage.list.length >= QUOTAS_MAX) return 'too-many-quotas';
    const old = existing?.limits ?? QuotaLimits.create();
    const limits: QuotaLimits = {
      // The request borrows the entry's bytes.
      prefix: fromByteString(prefix),
      maxBytes: request.clearMaxBytes ? 0 : request.maxBytes || old.maxBytes,
      maxKeys: request.clearMaxKeys ? 0 : request.maxKeys || old.maxKeys,
      writesPerSecond: request.clearWritesPerSecond
        ? 0
        : request.writesPerSecond || old.writesPerSecond,
      priority: request.clearPriority ? QuotaPriority.INHERIT : request.priority || old.priority,
    };
    this.usage.set(limits);
    this.#dirty.add(prefix);
    this.#updatePriorities();
    return limits;
  }

  remove(prefixBytes: Uint8Array): QuotaErrorCode | null {
    const prefix = toByteString(prefixBytes);
    if (this.usage.get(prefix) === null) return 'quota-not-found';
    this.usage.remove(prefix);
    this.#dirty.add(prefix);
    this.#updatePriorities();
    return null;
  }

  /** Returns an error message, or null. Throws DecodeError. */
  restore(row: EngineRow): string | null {
    const limits = QuotaLimits.decode(row.value.slice());
    const isOwnKey = toByteString(row.key.subarray(1)) === toByteString(limits.prefix);
    if (!isOwnKey || !isValidQuota(limits)) return 'state: invalid quota row';
    this.usage.set(limits);
    this.#updatePriorities();
    return null;
  }

  reset(): void {
    this.usage.clear();
    this.#dirty.clear();
    this.#updatePriorities();
  }

  takeOps(ops: EngineOp[]): void {
    for (const prefix of this.#dirty) {
      const usage = this.usage.get(prefix);
      if (usage === null) ops.push({ type: 'delete', key: rowKey(prefix) });
      else ops.push({ type: 'put', ...rowOf(usage) });
    }
    this.#dirty.clear();
  }

  rows(): EngineRow[] {
    return this.usage.list.map(rowOf);
  }

  #updatePriorities(): void {
    const { list } = this.usage;
    this.priorities = list
      .flatMap(({ prefix, limits }) => {
        const priority = PRIORITIES.get(limits.priority);
        return priority === undefined ? [] : [{ prefix, priority }];
      })
      .sort((a, b) => b.prefix.length - a.prefix.length);
    this.#hasLow = list.some(({ limits }) => limits.priority === QuotaPriority.LOW);
    this.#hasHigh = list.some(({ limits }) => limits.priority === QuotaPriority.HIGH);
  }
}

export function isValidQuota({ prefix, priority }: QuotaLimits): boolean {
  if (prefix.length === 0 || prefix.length > QUOTA_PREFIX_BYTES_MAX) return false;
  return priority === QuotaPriority.INHERIT || PRIORITIES.has(priority);
}

/** Returns the priority of the keys whose innermost prefix is `usage`. */
export function effectivePriority(usage: PrefixUsage | null): Priority {
  for (; usage !== null; usage = usage.parent) {
    const priority = PRIORITIES.get(usage.limits.priority);
    if (priority !== undefined) return priority;
  }
  return 'normal';
}

function rowKey(prefix: ByteString): Uint8Array {
  return fromByteString(String.fromCharCode(RowKind.QUOTA) + prefix);
}

function rowOf({ prefix, limits }: PrefixUsage): EngineRow {
  return { key: rowKey(prefix), value: QuotaLimits.encode(limits) };
}
