/** Shows a member's role, lag and restart safety consistently on all pages. */
import {
  type MemberFacts,
  type RestartEvidence,
  applyLag,
  assessRestart,
  hasVisibleLeader,
  isMemberUp,
  reportsLeadership,
} from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { countOf } from '../format/units.js';
import { type ClusterSnapshot, restartEvidence } from '../overview/cluster-snapshot.js';
import { lacksLeader } from '../leader.js';
import { isDisconnected } from '../login-session.js';
import { Tag } from './layout.js';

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
  isBlocked,
}: MemberProps & {
  readonly evidence: RestartEvidence;
  /** The cluster has no quorum, or has forked. */
  readonly isBlocked: boolean;
}): VNode {
  const { may, because } = assessRestart(of, all, evidence);
  if (of.member.name === '') return <p class="muted">Not started yet</p>;
  if (may === 'down') {
    const advice = isBlocked
      ? "Keep this member's data, and restart it with that data if you can."
      : 'Restart or replace this member.';
    return <p class="muted">{advice}</p>;
  }
  return (
    <p>
      <span class="muted">Safe to restart?</span>{' '}
      <strong class={may === 'yes' ? 'good-text' : 'warn-text'}>{VERDICTS[may]}</strong>, {because}.
    </p>
  );
}

/** `up to date`, `2,000 entries behind` */
export function lagText(of: MemberFacts, all: readonly MemberFacts[]): string {
  if (!hasVisibleLeader(of, all)) return 'lag unknown';
  const lag = applyLag(of, all);
  return lag < LAG_SHOWN_MIN ? 'up to date' : `${countOf(lag, 'entry', 'entries')} behind`;
}

const CHECK_MS = 500;

/**
 * Renders again when `snapshot` becomes stale, even if no poll completes. The age is checked on an interval
 * because a single timeout would not account for the time that a computer spends asleep.
 */
export function useEvidence(snapshot: ClusterSnapshot, hasPollFailed: boolean): RestartEvidence {
  const [, setExpired] = useState<ClusterSnapshot | null>(null);
  useEffect(() => {
    const timer = setInterval(() => {
      if (!restartEvidence(snapshot, false, Date.now()).isFresh) setExpired(snapshot);
    }, CHECK_MS);
    return () => clearInterval(timer);
  }, [snapshot]);
  const hasFailed = hasPollFailed || isDisconnected.value;
  return restartEvidence(snapshot, hasFailed, Date.now(), lacksLeader.value);
}
