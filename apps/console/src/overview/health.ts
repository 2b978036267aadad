/** Summarizes health findings. */
import {
  type Diagnosis,
  type MemberFacts,
  describeWriteOutage,
  faultTolerance,
} from '@conclave/diagnostics';

/** Groups findings with the same code, so that three slow disks take one row. */
export interface FindingGroup {
  readonly first: Diagnosis;
  readonly similar: readonly Diagnosis[];
}

/**
 * Groups findings with the same code, so that three slow disks take one row. Preserves the order.
 * Critical findings are not grouped, because each has its own advice.
 */
export function groupFindings(findings: readonly Diagnosis[]): readonly FindingGroup[] {
  const groups = new Map<string, { first: Diagnosis; similar: Diagnosis[] }>();
  for (const one of findings) {
    // A row shows only the first advice, and each setting has a different one.
    const advice = one.code === 'setting-ignored' ? one.cure : '';
    const kind = one.level === 'trouble' ? one.what : one.code + advice;
    const known = groups.get(kind);
    if (known === undefined) groups.set(kind, { first: one, similar: [] });
    else known.similar.push(one);
  }
  return [...groups.values()];
}

export interface HealthHeadline {
  readonly tone: 'good' | 'warn' | 'bad';
  readonly title: string;
}

/** The one-line cluster status. Stale facts can still show a failure, but never health. */
export function healthHeadline(
  members: readonly MemberFacts[],
  findings: readonly Diagnosis[],
  isFresh: boolean,
): HealthHeadline {
  const { text, spare } = faultTolerance(members);
  const outage = describeWriteOutage(findings);
  if (outage !== null) return { tone: 'bad', title: `Critical: ${outage}.` };
  const worst = findings[0]?.level ?? 'note';
  if (spare < 0 || worst === 'trouble') return { tone: 'bad', title: `Critical. ${text}.` };
  if (!isFresh) return { tone: 'warn', title: 'Status is out of date. Waiting for the cluster.' };
  if (worst === 'warning') return { tone: 'warn', title: `Healthy, with warnings. ${text}.` };
  return { tone: 'good', title: `Healthy. ${text}.` };
}
