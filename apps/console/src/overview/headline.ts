import {
  type Finding,
  type MemberFacts,
  faultTolerance,
  describeWriteOutage,
} from '@conclave/diagnostics';

export interface HealthHeadline {
  readonly tone: 'good' | 'warn' | 'bad';
  readonly title: string;
}

/** The one-line cluster status. Stale facts can still show a failure, but never health. */
export function healthHeadline(
  members: readonly MemberFacts[],
  findings: readonly Finding[],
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
