/**
 * Checks that memory use stays within its bounds during a run (I25), and that nothing is retained
 * once all requests have ended.
 */
import type { Finding } from './history.js';

/** The current use of one resource, and its limit. */
export interface Holding {
  readonly who: string;
  readonly what: string;
  readonly amount: number;
  readonly max: number;
}

export function judgeBounds(holdings: readonly Holding[]): Finding[] {
  const findings: Finding[] = [];
  for (const { who, what, amount, max } of holdings) {
    if (amount <= max) continue;
    findings.push({ rule: 'I25', text: `${who} holds ${amount} ${what}, ${max} are allowed` });
  }
  return findings;
}
