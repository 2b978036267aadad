/** Cluster health, restart safety, load and quota usage on one page. */
import type { VNode } from 'preact';
import { type Finding, diagnoseCluster, faultTolerance } from '@conclave/diagnostics';
import { useQuery } from '../query.js';
import { QueryView } from '../components/query-view.js';
import { Notice, Page } from '../components/layout.js';
import { countOf, timeText } from '../format/units.js';
import {
  fetchLatestBackup,
  fetchKeyspaceUsage,
  fetchLeaseCount,
  fetchQuotas,
  fetchSnapshot,
} from './requests.js';
import { ClusterCard } from './cluster-card.js';
import { Findings } from './findings.js';
import { healthHeadline } from './headline.js';
import { LoadCard } from './load-card.js';
import { MemberCards } from './members.js';
import { PrefixQuotasCard } from './prefix-quotas-card.js';
import { QuotaCard } from './quota-card.js';
import { POLL_INTERVAL_MS, type ClusterSnapshot } from './cluster-snapshot.js';
import { useEvidence } from './use-evidence.js';

const QUOTAS_POLL_MS = 5_000;
const USAGE_POLL_MS = 20_000;
const SLOW_POLL_MS = 60_000;

export function OverviewPage(): VNode {
  const snapshot = useQuery(fetchSnapshot, [], POLL_INTERVAL_MS);
  return (
    <Page title="Overview">
      {snapshot.value === null ? (
        <QueryView query={snapshot}>{() => null}</QueryView>
      ) : (
        <Overview
          snapshot={snapshot.value}
          hasPollFailed={snapshot.failure !== null}
          refresh={snapshot.refresh}
        />
      )}
    </Page>
  );
}

interface OverviewProps {
  readonly snapshot: ClusterSnapshot;
  readonly hasPollFailed: boolean;
  readonly refresh: () => void;
}

function Overview({ snapshot, hasPollFailed, refresh }: OverviewProps): VNode {
  const evidence = useEvidence(snapshot, hasPollFailed);
  const scanMember = chooseScanMember(snapshot);
  const usage = useQuery(
    (client, signal) => fetchKeyspaceUsage(client, signal, scanMember),
    [scanMember],
    USAGE_POLL_MS,
  );
  const leases = useQuery(fetchLeaseCount, [], SLOW_POLL_MS);
  const reporting = snapshot.reports.map(({ header }) => header?.memberId ?? 0n);
  const backup = useQuery(
    (client, signal) => fetchLatestBackup(client, signal, reporting),
    [reporting.length],
    SLOW_POLL_MS,
  );
  const quotas = useQuery(
    async (client, signal) => (snapshot.isAdmin ? fetchQuotas(client, signal) : null),
    [snapshot.isAdmin],
    QUOTAS_POLL_MS,
  );
  const facts = {
    ...snapshot.cluster,
    leases: leases.value,
    prefixes: usage.value?.prefixes ?? null,
    quotas: quotas.value === null ? [] : [quotas.value],
    backup: backup.value,
  };
  const findings = snapshot.lacksReports ? [] : diagnoseCluster(facts);
  return (
    <>
      <Headline snapshot={snapshot} findings={findings} isFresh={evidence.isFresh} />
      <Findings of={findings} facts={facts} isAdmin={snapshot.isAdmin} done={refresh} />
      <MemberCards of={snapshot.members} evidence={evidence} />
      <LoadCard members={facts.members} />
      <PrefixQuotasCard facts={facts} />
      <div class="halves">
        <QuotaCard facts={facts} usage={usage} />
        <ClusterCard facts={facts} reports={snapshot.reports} usage={usage.value} />
      </div>
    </>
  );
}

/** Selects the member that scans the keyspace: the first responding follower, if there is one. */
function chooseScanMember({ members }: ClusterSnapshot): bigint {
  const candidates = members.filter(({ report }) => report !== null).map(({ facts }) => facts);
  const follower = candidates.find(({ member, status }) => status?.leader !== member.ID);
  return (follower ?? candidates[0])?.member.ID ?? 0n;
}

function Headline({
  snapshot,
  findings,
  isFresh,
}: {
  readonly snapshot: ClusterSnapshot;
  readonly findings: readonly Finding[];
  readonly isFresh: boolean;
}): VNode {
  if (snapshot.lacksReports) {
    return (
      <Notice tone="quiet" title="This member runs an older release that does not report status">
        Open the console on another member, or finish the upgrade.
      </Notice>
    );
  }
  const { members } = snapshot.cluster;
  const { available, voters, quorum } = faultTolerance(members);
  return (
    <Notice {...healthHeadline(members, findings, isFresh)}>
      {available} of {countOf(voters, 'voting member')} available; quorum requires {quorum}.
      {!isFresh && ` Last updated ${timeText(snapshot.atMs)}.`}
    </Notice>
  );
}
