/** The output of the quota subcommands. */
import { escapeBytes } from '@conclave/base';
import {
  type PrefixQuota,
  formatBinaryBytes,
  meterText,
  plural,
  priorityName,
  quotaWarnings,
} from '@conclave/diagnostics';
import { bytesFields } from '@conclave/diff-export';
import type { QuotaLimits } from '@conclave/wire';
import { tableLines } from '../print/table.js';

const HEADERS = ['PREFIX', 'BYTES', 'KEYS', 'MAX WRITES/S', 'PRIORITY', 'HISTORY', 'STATUS'];

export function limitsText({ maxBytes, maxKeys, writesPerSecond, priority }: QuotaLimits): string {
  const name = priorityName(priority);
  const settings = [
    maxBytes > 0 && formatBinaryBytes(maxBytes),
    maxKeys > 0 && plural(maxKeys, 'key'),
    writesPerSecond > 0 && `${plural(writesPerSecond, 'write')} per second`,
    name !== null && `${name} priority`,
  ];
  return settings.filter(Boolean).join(', ') || 'no limits';
}

/** A setting that is not set is null. */
export function limitsFields(limits: QuotaLimits): Record<string, unknown> {
  return {
    ...bytesFields('prefix', limits.prefix),
    max_bytes: limits.maxBytes || null,
    max_keys: limits.maxKeys || null,
    writes_per_second: limits.writesPerSecond || null,
    priority: priorityName(limits.priority),
  };
}

export function quotaFields(quota: PrefixQuota): Record<string, unknown> {
  return {
    ...limitsFields(quota.limits),
    used_bytes: quota.bytes.used,
    used_keys: quota.keys.used,
    history_bytes: quota.historyBytes,
    warnings: quotaWarnings(quota),
  };
}

/** Returns aligned columns, with borders if `isTable` is set. */
export function quotaLines(quotas: readonly PrefixQuota[], isTable: boolean): readonly string[] {
  const rows = quotas.map((quota) => [
    escapeBytes(quota.limits.prefix),
    meterText(quota.bytes),
    meterText(quota.keys),
    String(quota.limits.writesPerSecond || '-'),
    priorityName(quota.limits.priority) ?? '-',
    formatBinaryBytes(quota.historyBytes),
    quotaWarnings(quota).join(', ') || 'ok',
  ]);
  if (isTable) return tableLines(HEADERS, rows);
  if (rows.length === 0) return [];
  const all = [HEADERS, ...rows];
  const widths = HEADERS.map((_, i) => Math.max(...all.map((row) => row[i]?.length ?? 0)));
  return all.map((row) =>
    row
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}
