/** Checks quotas by prefix, and the database space that is reserved for higher priorities. */
import { equalBytes, escapeBytes, formatBytes } from '@conclave/base';
import type { QuotaListResponse } from '@conclave/wire';
import { highestQuotaUsage } from './check-state.js';
import type { ClusterFacts, Finding } from './facts.js';
import {
  type PrefixQuota,
  type QuotaMeter,
  mergeQuotas,
  meterState,
  meterText,
  priorityName,
} from './prefix-quotas.js';
import { plural } from './wording.js';

/** The share of the storage quota at which the history of one prefix is reported. */
const HISTORY_FRACTION = 0.25;

export function checkQuotas({ members, quotas: responses }: ClusterFacts): readonly Finding[] {
  const quotas = mergeQuotas(responses);
  const revision = Math.max(0, ...responses.map(({ header }) => header?.revision ?? 0));
  const compaction = `conclavectl compaction ${revision}`;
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
      cure: `delete keys under the prefix, or raise the limit: conclavectl quota set ${argumentOf(quota)} ${flag}`,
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
      cure: `slow down the client (conclavectl top shows the busiest ones), or raise the limit: conclavectl quota set ${argumentOf(quota)} --writes-per-second N`,
    },
  ];
}

function checkHistory(
  quotas: readonly PrefixQuota[],
  storageQuota: number,
  compaction: string,
): readonly Finding[] {
  const large = quotas.filter((quota) => quota.historyBytes >= HISTORY_FRACTION * storageQuota);
  // History includes nested prefixes, so only the innermost one identifies the source.
  return large
    .filter((outer) => !large.some((inner) => isNested(inner.limits.prefix, outer.limits.prefix)))
    .map((quota) => ({
      level: 'warning',
      code: 'prefix-history',
      what: `the history of ${nameOf(quota)} uses ${formatBytes(quota.historyBytes)} of the ${formatBytes(storageQuota)} storage quota`,
      why: 'byte limits exclude history, so this prefix can exhaust the storage quota of the whole cluster',
      cure: `${compaction}; to prevent a recurrence, compact more often or restrict the prefix: conclavectl quota set ${argumentOf(quota)} --writes-per-second N${priorityName(quota.limits.priority) === 'low' ? '' : ' --priority low'}`,
    }));
}

function isNested(inner: Uint8Array, outer: Uint8Array): boolean {
  return inner.length > outer.length && equalBytes(inner.subarray(0, outer.length), outer);
}

function checkReserve(
  responses: readonly QuotaListResponse[],
  compaction: string,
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
        cure: `${compaction}; if this does not free enough space, delete keys first or raise --quota-backend-bytes`,
      },
    ];
  }
  return [];
}
