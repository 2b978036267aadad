/**
 * Checks leases (I16). A lease must not expire until its TTL has passed since the grant or the last
 * successful keepalive, and no keepalive may succeed after the lease has ended.
 */
import type { Finding } from './history.js';

export interface Renewal {
  /** The true time at which the client sent the request. */
  readonly sentMs: number;
  /** In seconds. 0 means that the lease no longer exists. */
  readonly ttl: number;
}

export interface LeaseRecord {
  readonly id: bigint;
  /** The granted TTL in seconds. The grant counts as the first renewal. */
  readonly ttl: number;
  readonly renewals: readonly Renewal[];
}

export interface LeaseEnd {
  readonly id: bigint;
  readonly atMs: number;
  /** True if the lease expired, false if a client revoked it. */
  readonly byTime: boolean;
}

/** `clockError` is the fraction by which a member's clock may run fast, for example 0.1. */
export function checkLeases(
  records: readonly LeaseRecord[],
  ends: readonly LeaseEnd[],
  clockError: number,
): Finding[] {
  const findings: Finding[] = [];
  const endOf = new Map(ends.map((end) => [end.id, end]));
  for (const { id, ttl, renewals } of records) {
    const end = endOf.get(id);
    if (end === undefined) continue;
    const name = `lease ${id.toString(16)}`;
    for (const renewal of renewals) {
      if (renewal.ttl <= 0) continue;
      // A response must reflect everything that happened before the request was sent.
      if (renewal.sentMs > end.atMs) {
        const text = `${name} expired at ${end.atMs} ms but was renewed at ${renewal.sentMs} ms`;
        findings.push({ rule: 'I16', text });
      }
      const dueMs = renewal.sentMs + (ttl * 1_000) / (1 + clockError);
      if (end.byTime && end.atMs < dueMs) {
        const text = `${name} of ${ttl} s expired at ${end.atMs} ms, renewed at ${renewal.sentMs} ms`;
        findings.push({ rule: 'I16', text });
      }
    }
  }
  return findings.slice(0, 20);
}
