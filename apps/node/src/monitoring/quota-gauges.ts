import type { QuotaView } from '@conclave/statemachine';
import type { Telemetry } from '@conclave/telemetry';

const SAMPLED = [
  'conclave_quota_limit_bytes',
  'conclave_quota_limit_keys',
  'conclave_quota_limit_writes_per_second',
  'conclave_quota_used_bytes',
  'conclave_quota_used_keys',
  'conclave_quota_history_bytes',
  'conclave_quota_writes_total',
  'conclave_quota_written_bytes_total',
  'conclave_quota_db_size_limit_bytes',
] as const;

/**
 * Replaces the series of all quotas, so that those of a removed quota or limit disappear.
 * `quotaBytes` is the backend quota, or 0 if there is none.
 */
export function collectQuotas(probe: Telemetry, quotas: QuotaView, quotaBytes: number): void {
  for (const name of SAMPLED) probe.clear(name);
  for (const usage of quotas.usage.list) {
    const labels = { prefix: usage.label };
    const { maxBytes, maxKeys, writesPerSecond } = usage.limits;
    if (maxBytes > 0) probe.gauge('conclave_quota_limit_bytes', maxBytes, labels);
    if (maxKeys > 0) probe.gauge('conclave_quota_limit_keys', maxKeys, labels);
    if (writesPerSecond > 0) {
      probe.gauge('conclave_quota_limit_writes_per_second', writesPerSecond, labels);
    }
    probe.count('conclave_quota_writes_total', usage.writes, labels);
    probe.count('conclave_quota_written_bytes_total', usage.writtenBytes, labels);
    if (usage.countedTo !== null) continue;
    probe.gauge('conclave_quota_used_bytes', usage.bytes, labels);
    probe.gauge('conclave_quota_used_keys', usage.keys, labels);
    probe.gauge('conclave_quota_history_bytes', usage.historyBytes, labels);
  }
  for (const priority of ['low', 'normal'] as const) {
    const limit = Math.floor((quotas.spaceShare(priority) ?? 0) * quotaBytes);
    if (limit > 0) probe.gauge('conclave_quota_db_size_limit_bytes', limit, { priority });
  }
}
