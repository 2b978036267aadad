/** The Members page: membership, gateways, the timeline and certificates. */
import { escapeText, hexId } from '@conclave/base';
import {
  type MemberFacts,
  type RestartEvidence,
  changeBlocker,
  describeWriteOutage,
  diagnoseCluster,
  faultTolerance,
  isMemberUp,
  leadershipBlocker,
  memberDisplayName,
  reportsLeadership,
} from '@conclave/diagnostics';
import type { VNode } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { Card, Notice, Page } from '../components/layout.js';
import { MemberRole, RestartSafety, lagText, useEvidence } from '../components/member-state.js';
import { QueryView } from '../components/query-view.js';
import { countOf, spanText } from '../format/units.js';
import {
  type ClusterSnapshot,
  type MemberSnapshot,
  POLL_INTERVAL_MS,
} from '../overview/cluster-snapshot.js';
import { fetchSnapshot } from '../overview/requests.js';
import { useQuery } from '../query.js';
import { route, updateParams } from '../route.js';
import { GatewaysCard, TimelineCard } from './activity-cards.js';
import { CertificatesCard } from './certificates-card.js';
import { JoinProgress, type MembershipChange, MembershipDialog } from './change-dialogs.js';

export function MembersPage(): VNode {
  const snapshot = useQuery(fetchSnapshot, [], POLL_INTERVAL_MS);
  const [change, setChange] = useState<MembershipChange | null>(null);
  const [done, setDone] = useState('');
  const { params } = route.value;
  const joins = params['join'] ?? '';
  const canChange = snapshot.value?.isAdmin === true;
  const blocker = snapshot.value && blockerOf(snapshot.value);
  const members = snapshot.value?.cluster.members.map(({ member }) => member) ?? [];
  return (
    <Page
      title="Members"
      description={snapshot.value === null ? undefined : aboutText(snapshot.value)}
      actions={
        canChange && (
          <button
            class="main"
            disabled={blocker !== null}
            onClick={() => setChange({ what: 'add' })}
          >
            Add member
          </button>
        )
      }
    >
      {done !== '' && (
        <Notice tone="good" title={done} action={<button onClick={() => setDone('')}>OK</button>} />
      )}
      {blocker !== null && <ChangesDisabled reason={blocker} />}
      <QueryView query={snapshot}>
        {(value) => (
          <>
            {joins !== '' && blocker === null && (
              <JoinProgress key={joins} id={joins} snapshot={value} mayPromote={canChange} />
            )}
            <MemberList
              of={value}
              hasPollFailed={snapshot.failure !== null}
              onChange={canChange ? setChange : null}
            />
            <GatewaysCard members={members} isAdmin={canChange} />
            <TimelineCard members={members} />
            <CertificatesCard of={value} />
          </>
        )}
      </QueryView>
      {change !== null && snapshot.value !== null && (
        <MembershipDialog
          change={change}
          snapshot={snapshot.value}
          onClose={() => {
            setChange(null);
            snapshot.refresh();
          }}
          onDone={setDone}
        />
      )}
    </Page>
  );
}

function ChangesDisabled({ reason }: { readonly reason: string }): VNode {
  return (
    <Notice tone="bad" title="Membership changes are disabled">
      {reason} Keep every data directory, and run <code>conclavectl doctor</code> to see the choices
      for a recovery.
    </Notice>
  );
}

function aboutText({ cluster }: ClusterSnapshot): string {
  const { text, voters, quorum } = faultTolerance(cluster.members);
  const size = `${countOf(voters, 'voting member')}; quorum requires ${quorum}.`;
  const outage = describeWriteOutage(diagnoseCluster(cluster));
  return `${outage === null ? text : `Critical: ${outage}`}. ${size}`;
}

/** Returns why no membership change can work or is safe, or null. */
function blockerOf({ cluster }: ClusterSnapshot): string | null {
  return changeBlocker(diagnoseCluster(cluster));
}

// Lists each member with its role, restart safety and actions.

interface ListProps {
  readonly of: ClusterSnapshot;
  readonly hasPollFailed: boolean;
  /** Null if the user may not change membership. */
  readonly onChange: ((change: MembershipChange) => void) | null;
}

export function MemberList({ of, hasPollFailed, onChange }: ListProps): VNode {
  const { members, cluster } = of;
  const evidence = useEvidence(of, hasPollFailed);
  const isDisabled = blockerOf(of) !== null;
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
            isDisabled={isDisabled}
            isHighlighted={route.value.params['member'] === hexId(one.facts.member.ID)}
          />
        ))}
      </ul>
      {!isDisabled && (
        <p class="muted safety-foot">
          For a rolling restart, restart one member at a time with the same flags, and wait until it
          is up to date before you continue.
          {onChange === null && ' Membership changes require the root role.'}
        </p>
      )}
    </Card>
  );
}

interface RowProps {
  readonly one: MemberSnapshot;
  readonly all: readonly MemberFacts[];
  readonly evidence: RestartEvidence;
  readonly onChange: ListProps['onChange'];
  readonly isDisabled: boolean;
  /** The URL names this member. */
  readonly isHighlighted: boolean;
}

function Row({ one, all, evidence, onChange, isDisabled, isHighlighted }: RowProps): VNode {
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
      <RestartSafety of={facts} all={all} evidence={evidence} isBlocked={isDisabled} />
      {onChange !== null && (
        <Actions of={facts} all={all} onChange={onChange} isDisabled={isDisabled} />
      )}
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
  readonly isDisabled: boolean;
}

function Actions({ of, all, onChange, isDisabled }: ActionsProps): VNode {
  const { member } = of;
  const name = memberDisplayName(of);
  const isDown = !isMemberUp(of, all) && !member.isLearner;
  const actionButton = (what: 'lead' | 'replace' | 'remove', text: string): VNode => (
    <button
      class="small"
      disabled={isDisabled}
      aria-label={`${text} ${name}`}
      onClick={() => onChange({ what, of })}
    >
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
          disabled={isDisabled}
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
