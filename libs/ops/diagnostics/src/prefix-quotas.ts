/** The usage and state of quotas by prefix, for `quota list`, the health checks and the console. */
import { equalBytes } from '@conclave/base';
import { QuotaLimits, type QuotaListResponse, QuotaPriority } from '@conclave/wire';
import { formatBinaryBytes } from './wording.js';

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
