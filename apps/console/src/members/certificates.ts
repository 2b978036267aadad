/** Reads certificate expiry times from the metrics of a member or gateway. */
import type { MetricsText } from '@conclave/diagnostics';
import { countOf } from '../format/units.js';

const METRIC = 'conclave_tls_certificate_expiry_seconds';
const DAY_MS = 86_400_000;
const SOON_DAYS = 30;
const VERY_SOON_DAYS = 7;

export interface CertificateExpiry {
  /** The listener: `clients` or `peers`. */
  readonly to: string;
  readonly endMs: number;
  readonly tone: 'good' | 'warn' | 'bad';
  readonly text: string;
}

/** Returns the earliest expiry first. Empty if TLS is disabled or the metric is missing. */
export function certificateExpiries(
  metrics: MetricsText | null,
  nowMs: number,
): readonly CertificateExpiry[] {
  return (metrics?.all(METRIC) ?? [])
    .filter(({ value }) => value > 0)
    .map(({ labels, value }) => describeExpiry(labels['port'] ?? '', value * 1_000, nowMs))
    .sort((a, b) => a.endMs - b.endMs);
}

function describeExpiry(to: string, endMs: number, nowMs: number): CertificateExpiry {
  const days = Math.floor((endMs - nowMs) / DAY_MS);
  if (days < 0) return { to, endMs, tone: 'bad', text: 'expired' };
  const tone = days < VERY_SOON_DAYS ? 'bad' : days < SOON_DAYS ? 'warn' : 'good';
  return { to, endMs, tone, text: `${countOf(days, 'day')} left` };
}
