/** When certificates end, by the metric that members and gateways tell it with. */
import type { MetricsText } from '@conclave/diagnostics';
import { countOf } from '../format/units.js';

const METRIC = 'conclave_tls_certificate_expiry_seconds';
const DAY_MS = 86_400_000;
const SOON_DAYS = 30;
const VERY_SOON_DAYS = 7;

export interface CertificateExpiry {
  /** Whom it is shown to: `clients` or `peers`. */
  readonly to: string;
  readonly endMs: number;
  readonly tone: 'good' | 'warn' | 'bad';
  readonly text: string;
}

/** The first to end first; empty: it serves without certificates, or does not tell. */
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
