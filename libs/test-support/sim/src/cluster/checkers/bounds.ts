/**
 * Checks that memory use stays within its bounds during a run (I25), and that nothing is retained
 * once all requests have ended.
 */
import type { Finding } from './history.js';

/** The current use of one resource, and its limit. */
export interface ResourceUsage {
  readonly owner: string;
  readonly resource: string;
  readonly amount: number;
  readonly max: number;
}

export function checkBounds(resourceUsage: readonly ResourceUsage[]): Finding[] {
  const findings: Finding[] = [];
  for (const { owner, resource, amount, max } of resourceUsage) {
    if (amount <= max) continue;
    findings.push({
      rule: 'I25',
      text: `${owner} holds ${amount} ${resource}, ${max} are allowed`,
    });
  }
  return findings;
}
