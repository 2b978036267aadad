/** Shows a member's role, lag and restart safety consistently on all pages. */
import type { VNode } from 'preact';
import {
  type MemberFacts,
  type RestartEvidence,
  isMemberUp,
  applyLag,
  reportsLeadership,
  assessRestart,
} from '@conclave/diagnostics';
import { Tag } from './layout.js';
import { countOf } from '../format/units.js';

/** A smaller lag is normal, because entries are always in flight. */
const LAG_SHOWN_MIN = 100;

interface MemberProps {
  readonly of: MemberFacts;
  /** All members of the cluster. */
  readonly all: readonly MemberFacts[];
}

export function MemberRole({ of, all }: MemberProps): VNode {
  if (of.member.isLearner) return <Tag tone="warn">learner</Tag>;
  if (!isMemberUp(of, all)) return <Tag tone="bad">down</Tag>;
  if (of.url === null) return <Tag tone="warn">unreachable</Tag>;
  if (of.status?.leader === 0n) return <Tag tone="bad">no leader</Tag>;
  return reportsLeadership(of) ? <Tag tone="good">leader</Tag> : <Tag tone="quiet">follower</Tag>;
}

const VERDICTS = { yes: 'Yes', no: 'No', unknown: 'Unknown' } as const;

export function RestartSafety({
  of,
  all,
  evidence,
}: MemberProps & { readonly evidence: RestartEvidence }): VNode {
  const { may, because } = assessRestart(of, all, evidence);
  if (of.member.name === '') return <p class="muted">Not started yet</p>;
  if (may === 'down') return <p class="muted">Restart or replace this member.</p>;
  return (
    <p>
      <span class="muted">Safe to restart?</span>{' '}
      <strong class={may === 'yes' ? 'good-text' : 'warn-text'}>{VERDICTS[may]}</strong>, {because}.
    </p>
  );
}

/** `up to date`, `2,000 entries behind` */
export function lagText(of: MemberFacts, all: readonly MemberFacts[]): string {
  const lag = applyLag(of, all);
  return lag < LAG_SHOWN_MIN ? 'up to date' : `${countOf(lag, 'entry', 'entries')} behind`;
}
