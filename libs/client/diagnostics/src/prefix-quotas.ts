/** The usage and state of quotas by prefix, for `quota list`, the health checks and the console. */
import { equalBytes, escapeBytes, formatBytes } from '@conclave/base';
import { QuotaLimits, type QuotaListResponse, QuotaPriority } from '@conclave/wire';
import { SHOW_TOP, compact, setQuota } from './advice/actions.js';
import { type Advice, advice } from './advice/advice.js';
import { highestQuotaUsage } from './check-state.js';
import type { ClusterFacts, Finding } from './facts.js';
import { formatBinaryBytes, plural } from './wording.js';

const NEARLY_FULL_FRACTION = 0.8;

/** The usage of a prefix in one unit. */
export interface QuotaMeter {
  readonly unit: 'bytes' | 'keys';
  readonly used: number;
  /** 0 means no limit. */
  readonly limit: number;
  /** A write was rejected because of this limit in the last minute. */
  readonly hasRejected: boolean;
}

export interface PrefixQuota {
  readonly limits: QuotaLimits;
  readonly bytes: QuotaMeter;
  readonly keys: QuotaMeter;
  /** A write was rejected because of the rate limit in the last minute. */
  readonly isRateLimited: boolean;
  readonly historyBytes: number;
}

/** Returns null if the prefix has no priority of its own. */
export function priorityName(priority: QuotaPriority): 'high' | 'normal' | 'low' | null {
  if (priority === QuotaPriority.HIGH) return 'high';
  if (priority === QuotaPriority.LOW) return 'low';
  return priority === QuotaPriority.NORMAL ? 'normal' : null;
}

/** Takes the usage from the member with the highest revision, and the rejections from all members. */
export function mergeQuotas(responses: readonly QuotaListResponse[]): readonly PrefixQuota[] {
  const revisionOf = ({ header }: QuotaListResponse): number => header?.revision ?? 0;
  const [newest] = responses.toSorted((a, b) => revisionOf(b) - revisionOf(a));
  const rejecting = responses
    .flatMap(({ quotas }) => quotas)
    .filter(({ recentRejections }) => recentRejections.length > 0);
  return (newest?.quotas ?? []).map((status) => {
    const limits = status.limits ?? QuotaLimits.create();
    const reasons = rejecting
      .filter((other) => other.limits !== null && equalBytes(other.limits.prefix, limits.prefix))
      .flatMap(({ recentRejections }) => recentRejections);
    const meter = (unit: QuotaMeter['unit'], used: number, limit: number): QuotaMeter => {
      return { unit, used, limit, hasRejected: limit > 0 && reasons.includes(unit) };
    };
    return {
      limits,
      bytes: meter('bytes', status.usedBytes, limits.maxBytes),
      keys: meter('keys', status.usedKeys, limits.maxKeys),
      isRateLimited: limits.writesPerSecond > 0 && reasons.includes('rate'),
      historyBytes: status.historyBytes,
    };
  });
}

/**
 * Usage rarely reaches a byte limit exactly, so a nearly full prefix that rejects writes is full.
 * Below that, the rejected write was large, or the limit has been raised since.
 */
export function meterState({
  used,
  limit,
  hasRejected,
}: QuotaMeter): 'full' | 'nearly full' | 'recently exceeded' | null {
  if (limit === 0) return null;
  if (used < NEARLY_FULL_FRACTION * limit) return hasRejected ? 'recently exceeded' : null;
  return hasRejected || used >= limit ? 'full' : 'nearly full';
}

/** Returns short labels such as `full` and `rate limited`. */
export function quotaWarnings({ bytes, keys, isRateLimited }: PrefixQuota): readonly string[] {
  const states = [meterState(bytes), meterState(keys)].filter((state) => state !== null);
  const space = states.includes('full') ? ['full'] : states.slice(0, 1);
  return isRateLimited ? [...space, 'rate limited'] : space;
}

/** `3.5 MiB of 4 MiB (87%)`, or only the usage if there is no limit. Keys have no unit. */
export function meterText({ unit, used, limit }: QuotaMeter): string {
  const format = unit === 'bytes' ? formatBinaryBytes : (n: number) => n.toLocaleString('en');
  if (limit === 0) return format(used);
  return `${format(used)} of ${format(limit)} (${Math.floor((100 * used) / limit)}%)`;
}

// Checks quotas by prefix, and the database space that is reserved for higher priorities.

/** The share of the storage quota at which the history of one prefix is reported. */
const HISTORY_FRACTION = 0.25;

export function checkQuotas({ members, quotas: responses }: ClusterFacts): readonly Finding[] {
  const quotas = mergeQuotas(responses);
  const revision = Math.max(0, ...responses.map(({ header }) => header?.revision ?? 0));
  const compaction = compact(revision);
  return [
    ...checkReserve(responses, compaction),
    ...quotas.flatMap((quota) => [
      ...checkMeter(quota, quota.bytes),
      ...checkMeter(quota, quota.keys),
      ...checkRate(quota),
    ]),
    ...checkHistory(quotas, highestQuotaUsage(members)?.quota ?? Infinity, compaction),
  ];
}

function nameOf({ limits }: PrefixQuota): string {
  return `prefix "${escapeBytes(limits.prefix)}"`;
}

/** The prefix as a command argument, or a placeholder if it would need quoting. */
function argumentOf({ limits }: PrefixQuota): string {
  const text = escapeBytes(limits.prefix);
  return /^[\w/][\w@%+=:./-]*$/.test(text) ? text : 'PREFIX';
}

function checkMeter(quota: PrefixQuota, meter: QuotaMeter): readonly Finding[] {
  const state = meterState(meter);
  if (state === null) return [];
  const [noun, flag] = meter.unit === 'bytes' ? ['byte', '--bytes SIZE'] : ['key', '--keys N'];
  const problem = {
    full: `has reached its ${noun} limit`,
    'nearly full': `is close to its ${noun} limit`,
    'recently exceeded': `rejected a write in the last minute because of its ${noun} limit`,
  }[state];
  return [
    {
      level: 'warning',
      code: state === 'nearly full' ? 'prefix-near' : 'prefix-full',
      what: `${nameOf(quota)} ${problem}: ${meterText(meter)}`,
      why: 'writes that would exceed the limit are rejected; reads, deletes and other prefixes are not affected',
      cure: advice`delete keys under the prefix, or raise the limit: ${setQuota(`${argumentOf(quota)} ${flag}`)}`,
    },
  ];
}

function checkRate(quota: PrefixQuota): readonly Finding[] {
  if (!quota.isRateLimited) return [];
  return [
    {
      level: 'warning',
      code: 'prefix-rate-limited',
      what: `${nameOf(quota)} exceeded its limit of ${plural(quota.limits.writesPerSecond, 'write')} per second in the last minute`,
      why: 'writes above the limit are rejected, and clients must retry them',
      cure: advice`slow down the client (${SHOW_TOP} shows the busiest ones), or raise the limit: ${setQuota(`${argumentOf(quota)} --writes-per-second N`)}`,
    },
  ];
}

function checkHistory(
  quotas: readonly PrefixQuota[],
  storageQuota: number,
  compaction: Advice,
): readonly Finding[] {
  const large = quotas.filter((quota) => quota.historyBytes >= HISTORY_FRACTION * storageQuota);
  // History includes nested prefixes, so only the innermost one identifies the source.
  return large
    .filter((outer) => !large.some((inner) => isNested(inner.limits.prefix, outer.limits.prefix)))
    .map((quota) => ({
      level: 'warning',
      code: 'prefix-history',
      what: `the history of ${nameOf(quota)} uses ${formatBinaryBytes(quota.historyBytes)} of the ${formatBytes(storageQuota)} storage quota`,
      why: 'byte limits exclude history, so this prefix can exhaust the storage quota of the whole cluster',
      cure: advice`${compaction}; to prevent a recurrence, compact more often or restrict the prefix: ${setQuota(`${argumentOf(quota)} --writes-per-second N${priorityName(quota.limits.priority) === 'low' ? '' : ' --priority low'}`)}`,
    }));
}

function isNested(inner: Uint8Array, outer: Uint8Array): boolean {
  return inner.length > outer.length && equalBytes(inner.subarray(0, outer.length), outer);
}

function checkReserve(
  responses: readonly QuotaListResponse[],
  compaction: Advice,
): readonly Finding[] {
  for (const field of ['normalPriorityDbSizeLimit', 'lowPriorityDbSizeLimit'] as const) {
    const full = responses.find((one) => one[field] > 0 && one.dbSizeInUse >= one[field]);
    if (full === undefined) continue;
    const isLowOnly = field === 'lowPriorityDbSizeLimit';
    return [
      {
        ...(isLowOnly ? { level: 'warning' } : { level: 'trouble', rejectsWrites: 'cluster' }),
        code: 'space-reserved',
        what: `the database uses ${formatBytes(full.dbSizeInUse)}, and the space above ${formatBytes(full[field])} is reserved for higher-priority prefixes`,
        why: isLowOnly
          ? 'puts to low-priority prefixes are rejected'
          : 'puts are rejected, except to high-priority prefixes; reads and deletes still work',
        cure: advice`${compaction}; if this does not free enough space, delete keys first or raise --quota-backend-bytes`,
      },
    ];
  }
  return [];
}
