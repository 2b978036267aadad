/** Copies quotas by prefix, which only Conclave has, during the switch. */
import { escapeBytes, formatCount } from '@conclave/base';
import { type QuotaLimits, QuotaPriority, QuotaService } from '@conclave/wire';
import type { MigrationReporter } from '../../progress-reporter.js';
import { type RemoteCluster, isUnimplemented } from '../remote-cluster.js';

/** Returns null if the cluster does not support quotas. */
export async function quotasOn(cluster: RemoteCluster): Promise<QuotaLimits[] | null> {
  const response = await cluster.requestOrNull(QuotaService.list, {}, isUnimplemented);
  return response && response.quotas.flatMap(({ limits }) => limits ?? []);
}

export function prefixesOf(quotas: readonly QuotaLimits[]): string[] {
  return quotas.map(({ prefix }) => `"${escapeBytes(prefix)}"`);
}

/** Sets `quotas` on the target if it supports them. Quotas of other prefixes are left in place. */
export async function copyQuotas(
  quotas: readonly QuotaLimits[],
  target: RemoteCluster,
  report: MigrationReporter,
): Promise<void> {
  if (quotas.length === 0 || (await quotasOn(target)) === null) return;
  for (const limits of quotas) {
    await target.request(QuotaService.set, {
      ...limits,
      clearMaxBytes: limits.maxBytes === 0,
      clearMaxKeys: limits.maxKeys === 0,
      clearWritesPerSecond: limits.writesPerSecond === 0,
      clearPriority: limits.priority === QuotaPriority.INHERIT,
    });
  }
  report.log(`copied ${formatCount(quotas.length, 'quota')}`);
}
