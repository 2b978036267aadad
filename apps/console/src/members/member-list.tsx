/** Lists each member with its role, restart safety and actions. */
import type { VNode } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { hexId, escapeText } from '@conclave/base';
import {
  type MemberFacts,
  type RestartEvidence,
  isMemberUp,
  leadershipBlocker,
  reportsLeadership,
  memberDisplayName,
} from '@conclave/diagnostics';
import type { MemberSnapshot, ClusterSnapshot } from '../overview/cluster-snapshot.js';
import { useEvidence } from '../overview/use-evidence.js';
import { Card } from '../components/layout.js';
import { RestartSafety, MemberRole, lagText } from '../components/member-state.js';
import { spanText } from '../format/units.js';
import { updateParams, route } from '../route.js';
import type { MembershipChange } from './change-dialogs.js';

interface ListProps {
  readonly of: ClusterSnapshot;
  readonly hasPollFailed: boolean;
  /** Null if the user may not change membership. */
  readonly onChange: ((change: MembershipChange) => void) | null;
}

export function MemberList({ of, hasPollFailed, onChange }: ListProps): VNode {
  const { members, cluster } = of;
  const evidence = useEvidence(of, hasPollFailed);
  return (
    <Card>
      <ul class="safety-rows">
        {members.map((one) => (
          <Row
            key={one.facts.member.ID}
            one={one}
            all={cluster.members}
            evidence={evidence}
            onChange={onChange}
            isHighlighted={route.value.params['member'] === hexId(one.facts.member.ID)}
          />
        ))}
      </ul>
      <p class="muted safety-foot">
        For a rolling restart, restart one member at a time with the same flags, and wait until it
        is up to date before you continue.
        {onChange === null && ' Membership changes require the root role.'}
      </p>
    </Card>
  );
}

interface RowProps {
  readonly one: MemberSnapshot;
  readonly all: readonly MemberFacts[];
  readonly evidence: RestartEvidence;
  readonly onChange: ListProps['onChange'];
  /** The URL names this member. */
  readonly isHighlighted: boolean;
}

function Row({ one, all, evidence, onChange, isHighlighted }: RowProps): VNode {
  const { facts } = one;
  const row = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (isHighlighted) row.current?.scrollIntoView({ block: 'nearest' });
  }, [isHighlighted]);
  return (
    <li ref={row} class={isHighlighted ? 'meant' : ''}>
      <div>
        <h2>
          {memberDisplayName(facts)} <MemberRole of={facts} all={all} />
        </h2>
        <p class="muted">{stateText(one, all)}</p>
      </div>
      <RestartSafety of={facts} all={all} evidence={evidence} />
      {onChange !== null && <Actions of={facts} all={all} onChange={onChange} />}
    </li>
  );
}

function stateText({ facts, report }: MemberSnapshot, all: RowProps['all']): string {
  const { member, faults } = facts;
  const url = member.clientURLs[0] ?? member.peerURLs[0] ?? '';
  const parts = [escapeText(url)];
  if (member.name === '') parts.push('not started yet');
  else if (report === null) parts.push(...faults.map(escapeText));
  else {
    parts.push(lagText(facts, all));
    parts.push(`up for ${spanText(report.nowMs - report.startedMs)}`);
  }
  return parts.filter((part) => part !== '').join(' · ');
}

interface ActionsProps {
  readonly of: MemberFacts;
  readonly all: RowProps['all'];
  readonly onChange: (change: MembershipChange) => void;
}

function Actions({ of, all, onChange }: ActionsProps): VNode {
  const { member } = of;
  const name = memberDisplayName(of);
  const isDown = !isMemberUp(of, all) && !member.isLearner;
  const actionButton = (what: 'lead' | 'replace' | 'remove', text: string): VNode => (
    <button class="small" aria-label={`${text} ${name}`} onClick={() => onChange({ what, of })}>
      {text}
    </button>
  );
  return (
    <div class="actions">
      {leadershipBlocker(of, all) === null &&
        !reportsLeadership(of) &&
        actionButton('lead', 'Make leader')}
      {member.isLearner && (
        <button
          class="small"
          aria-label={`Promote ${name}`}
          onClick={() => updateParams({ join: hexId(member.ID), stays: '' })}
        >
          Promote
        </button>
      )}
      {isDown && actionButton('replace', 'Replace')}
      {actionButton('remove', 'Remove')}
    </div>
  );
}
