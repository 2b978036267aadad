/** The Members page: membership, gateways, the timeline, backups and certificates. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import {
  continuousBackup,
  diagnoseCluster,
  faultTolerance,
  describeWriteOutage,
} from '@conclave/diagnostics';
import { useQuery } from '../query.js';
import { fetchSnapshot } from '../overview/requests.js';
import { POLL_INTERVAL_MS, type ClusterSnapshot } from '../overview/cluster-snapshot.js';
import { QueryView } from '../components/query-view.js';
import { Notice, Page } from '../components/layout.js';
import { countOf } from '../format/units.js';
import { route } from '../route.js';
import { BackupsCard } from './backups-card.js';
import { CertificatesCard } from './certificates-card.js';
import { type MembershipChange, MembershipDialog } from './change-dialogs.js';
import { ContinuousBackupCard } from './continuous-backup.js';
import { GatewaysCard } from './gateways-card.js';
import { JoinProgress } from './join-progress.js';
import { MemberList } from './member-list.js';
import { TimelineCard } from './timeline-card.js';

export function MembersPage(): VNode {
  const snapshot = useQuery(fetchSnapshot, [], POLL_INTERVAL_MS);
  const [change, setChange] = useState<MembershipChange | null>(null);
  const [done, setDone] = useState('');
  const { params } = route.value;
  const joins = params['join'] ?? '';
  const canChange = snapshot.value !== null && isAdmin(snapshot.value);
  const members = snapshot.value?.cluster.members.map(({ member }) => member) ?? [];
  return (
    <Page
      title="Members"
      description={snapshot.value === null ? undefined : aboutText(snapshot.value)}
      actions={
        canChange && (
          <button class="main" onClick={() => setChange({ what: 'add' })}>
            Add member
          </button>
        )
      }
    >
      {done !== '' && (
        <Notice tone="good" title={done} action={<button onClick={() => setDone('')}>OK</button>} />
      )}
      <QueryView query={snapshot}>
        {(value) => (
          <>
            {joins !== '' && (
              <JoinProgress key={joins} id={joins} snapshot={value} mayPromote={canChange} />
            )}
            <MemberList
              of={value}
              hasPollFailed={snapshot.failure !== null}
              onChange={canChange ? setChange : null}
            />
            <GatewaysCard members={members} isAdmin={canChange} />
            <TimelineCard members={members} />
            <BackupCards of={value} />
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

function BackupCards({ of: snapshot }: { readonly of: ClusterSnapshot }): VNode {
  const { members, nowMs } = snapshot.cluster;
  const continuous = continuousBackup(members);
  return (
    <>
      {continuous !== null && <ContinuousBackupCard of={continuous} nowMs={nowMs} />}
      <BackupsCard
        members={members.map(({ member }) => member)}
        isAdmin={isAdmin(snapshot)}
        isContinuous={continuous !== null}
      />
    </>
  );
}

function aboutText({ cluster, lacksReports }: ClusterSnapshot): string {
  const { text, voters, quorum } = faultTolerance(cluster.members);
  const size = `${countOf(voters, 'voting member')}; quorum requires ${quorum}.`;
  if (lacksReports) return size;
  const outage = describeWriteOutage(diagnoseCluster(cluster));
  return `${outage === null ? text : `Critical: ${outage}`}. ${size}`;
}

/** Only a hint for showing buttons. The cluster authorizes each change. */
function isAdmin({ members }: ClusterSnapshot): boolean {
  return members.some(
    ({ report, isOlderRelease }) => isOlderRelease || report?.callerIsAdmin === true,
  );
}
