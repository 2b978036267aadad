/** Cluster health, restart safety, load and quota usage on one page. */
import { hexId } from '@conclave/base';
import {
  type ClusterFacts,
  type Diagnosis,
  type MemberFacts,
  type RestartEvidence,
  changeBlocker,
  continuousBackup,
  diagnoseCluster,
  discoveryState,
  discoveryText,
  faultTolerance,
  hasCorruption,
  latestBackup,
  memberDisplayName,
  commitOf,
  releaseText,
} from '@conclave/diagnostics';
import type { QuotaListResponse, ReportResponse } from '@conclave/wire';
import type { ComponentChildren, VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { Card, Facts, Notice, Page } from '../components/layout.js';
import { MemberRole, RestartSafety, lagText, useEvidence } from '../components/member-state.js';
import { Plot } from '../components/plot.js';
import { QueryView } from '../components/query-view.js';
import {
  agoText,
  countOf,
  countText,
  durationText,
  formatBytes,
  spanText,
  timeText,
} from '../format/units.js';
import {
  type MemberBackups,
  backupRows,
  lastUsableBackup,
  unlistedMembers,
} from '../backups/backup-rows.js';
import { continuousBackupText } from '../backups/continuous-backup.js';
import { fetchBackups } from '../backups/requests.js';
import { GatewaysCard } from '../members/activity-cards.js';
import { type QueryState, useQuery } from '../query.js';
import { routeHref } from '../route.js';
import {
  type ClusterSnapshot,
  type KeyspaceUsage,
  type MemberSnapshot,
  POLL_INTERVAL_MS,
} from './cluster-snapshot.js';
import { Findings } from './findings.js';
import { useGatewayMetrics } from './gateway-metrics.js';
import { healthHeadline } from './health.js';
import { LoadHistory, type LoadPoint } from './load.js';
import { PrefixQuotasCard } from './quotas.js';
import {
  fetchKeyspaceUsage,
  fetchLeaseCount,
  fetchLoad,
  fetchQuotas,
  fetchSnapshot,
} from './requests.js';
import { QuotaCard, SpaceDialog, type SpaceRemedy } from './storage.js';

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

interface OverviewFacts {
  readonly facts: ClusterFacts;
  readonly usage: QueryState<KeyspaceUsage>;
  readonly quotas: QueryState<QuotaListResponse | null>;
  readonly backupText: string;
}

/** Adds the facts that are polled less often than the snapshot. */
function useFacts(snapshot: ClusterSnapshot): OverviewFacts {
  const scanMember = chooseScanMember(snapshot);
  const usage = useQuery(
    (client, signal) => fetchKeyspaceUsage(client, signal, scanMember),
    [scanMember],
    USAGE_POLL_MS,
  );
  const leases = useQuery(fetchLeaseCount, [], SLOW_POLL_MS);
  const members = snapshot.cluster.members.map(({ member }) => member);
  const { value: listings } = useQuery(
    async (client, signal) => (snapshot.isAdmin ? fetchBackups(client, signal, members) : null),
    [snapshot.reports.length, snapshot.isAdmin],
    SLOW_POLL_MS,
  );
  const backup = listings && lastUsableBackup(listings);
  const quotas = useQuery(
    async (client, signal) => (snapshot.isAdmin ? fetchQuotas(client, signal) : null),
    [snapshot.isAdmin],
    QUOTAS_POLL_MS,
  );
  const gateway = useGatewayMetrics();
  const facts = {
    ...snapshot.cluster,
    gateways: gateway === null ? [] : [{ url: location.origin, metrics: gateway }],
    leases: leases.value,
    prefixes: usage.value?.prefixes ?? null,
    quotas: quotas.value === null ? [] : [quotas.value],
    backup: backup && { atMs: backup.timeMs, bytes: backup.bytes },
    ...(listings && {
      backupListings: {
        missing: unlistedMembers(listings).map(({ ID }) => ID),
        files: backupRows(listings).length,
      },
    }),
  };
  return { facts, usage, quotas, backupText: lastBackupText(facts, listings, snapshot.isAdmin) };
}

function Overview({ snapshot, hasPollFailed, refresh }: OverviewProps): VNode {
  const evidence = useEvidence(snapshot, hasPollFailed);
  const { facts, usage, quotas, backupText } = useFacts(snapshot);
  /** The dialog is not inside its button's finding or card, which disappears while it frees space. */
  const [remedy, setRemedy] = useState<SpaceRemedy | null>(null);
  const findings = diagnoseCluster(facts);
  const isBlocked = changeBlocker(findings) !== null;
  const mayCompact = snapshot.isAdmin && !isBlocked && !hasCorruption(findings);
  return (
    <>
      <Headline snapshot={snapshot} findings={findings} isFresh={evidence.isFresh} />
      <Findings of={findings} facts={facts} isAdmin={snapshot.isAdmin} onRemedy={setRemedy} />
      <ul class="members" aria-label="Members">
        {snapshot.members.map((one) => (
          <MemberCard
            key={one.facts.member.ID}
            one={one}
            all={facts.members}
            evidence={evidence}
            isBlocked={isBlocked}
          />
        ))}
      </ul>
      <LoadCard members={facts.members} />
      <div class="halves">
        <GatewaysCard
          members={facts.members.map(({ member }) => member)}
          isAdmin={snapshot.isAdmin}
        />
        <DiscoveryCard members={facts.members} />
      </div>
      {quotas.value !== null && <PrefixQuotasCard of={quotas.value} refresh={quotas.refresh} />}
      <div class="halves">
        <QuotaCard
          facts={facts}
          usage={usage}
          onReclaim={mayCompact ? () => setRemedy('reclaim') : null}
        />
        <ClusterCard
          facts={facts}
          reports={snapshot.reports}
          usage={usage.value}
          backupText={backupText}
        />
      </div>
      {remedy !== null && (
        <SpaceDialog
          remedy={remedy}
          facts={facts}
          onClose={() => {
            setRemedy(null);
            refresh();
            usage.refresh();
          }}
        />
      )}
    </>
  );
}

/** Selects the member that scans the keyspace: the first responding follower, if there is one. */
function chooseScanMember({ members }: ClusterSnapshot): bigint {
  const candidates = members.filter(({ report }) => report !== null).map(({ facts }) => facts);
  const follower = candidates.find(({ member, status }) => status?.leader !== member.ID);
  return (follower ?? candidates[0])?.member.ID ?? 0n;
}

interface HeadlineProps {
  readonly snapshot: ClusterSnapshot;
  readonly findings: readonly Diagnosis[];
  readonly isFresh: boolean;
}

function Headline({ snapshot, findings, isFresh }: HeadlineProps): VNode {
  const { members } = snapshot.cluster;
  const { available, voters, quorum } = faultTolerance(members);
  return (
    <Notice {...healthHeadline(members, findings, isFresh)}>
      {available} of {countOf(voters, 'voting member')} available; quorum requires {quorum}.
      {!isFresh && ` Last updated ${timeText(snapshot.atMs)}.`}
    </Notice>
  );
}

// One card per member, with its status and restart safety.

interface MemberCardProps {
  readonly one: MemberSnapshot;
  readonly all: readonly MemberFacts[];
  readonly evidence: RestartEvidence;
  readonly isBlocked: boolean;
}

function MemberCard({ one, all, evidence, isBlocked }: MemberCardProps): VNode {
  const { facts, report } = one;
  const name = memberDisplayName(facts);
  return (
    <li class="card">
      <header>
        <h2>
          <a href={routeHref('members', { member: hexId(facts.member.ID) })}>{name}</a>
        </h2>
        <MemberRole of={facts} all={all} />
      </header>
      {report === null ? (
        <p class="muted">{facts.faults.join('; ')}</p>
      ) : (
        <Facts
          of={[
            ['Raft log', lagText(facts, all)],
            ['Disk', diskText(report.diskFreeBytes, report.diskTotalBytes)],
            ['Version', releaseText(report.version, commitOf(facts.metrics))],
            ['Uptime', spanText(report.nowMs - report.startedMs)],
          ]}
        />
      )}
      <div class="restart">
        <RestartSafety of={facts} all={all} evidence={evidence} isBlocked={isBlocked} />
      </div>
    </li>
  );
}

function diskText(free: number, total: number): string {
  return total === 0 ? 'unknown' : `${formatBytes(free)} free of ${formatBytes(total)}`;
}

function DiscoveryCard({ members }: { readonly members: readonly MemberFacts[] }): VNode {
  const found = discoveryState(members);
  const text = discoveryText(found, timeText);
  return (
    <Card title="Discovery">
      <Facts of={[['State', found.state === 'failing' ? <strong>{text}</strong> : text]]} />
    </Card>
  );
}

/** Cluster-wide statistics. */
interface ClusterCardProps {
  readonly facts: ClusterFacts;
  readonly reports: readonly ReportResponse[];
  readonly usage: KeyspaceUsage | null;
  readonly backupText: string;
}

function ClusterCard({ facts, reports, usage, backupText }: ClusterCardProps): VNode {
  const revision = Math.max(0, ...reports.map(({ header }) => header?.revision ?? 0));
  const watches = facts.members.reduce((sum, { metrics }) => {
    return sum + (metrics?.value('etcd_debugging_mvcc_watcher_total') ?? 0);
  }, 0);
  const keys = usage?.keys ?? keysOf(facts.members);
  const known = (value: number | null): string => (value === null ? 'unknown' : countText(value));
  return (
    <Card title="Cluster">
      <Facts
        of={[
          backupFact(facts, backupText),
          ['Keys', <a href={routeHref('keys')}>{known(keys)}</a>],
          ['Revision', <a href={routeHref('history')}>{countText(revision)}</a>],
          ['Leases', <a href={routeHref('live', { view: 'leases' })}>{known(facts.leases)}</a>],
          ['Watches', countText(watches)],
          ['Authentication', accessText(facts.authEnabled)],
          ['etcd API version', reports[0]?.status?.version ?? 'unknown'],
        ]}
      />
    </Card>
  );
}

function keysOf(members: ClusterFacts['members']): number | null {
  const counts = members.flatMap(
    ({ metrics }) => metrics?.value('etcd_debugging_mvcc_keys_total') ?? [],
  );
  return counts.length === 0 ? null : Math.max(...counts);
}

function backupFact(facts: ClusterFacts, lastText: string): readonly [string, ComponentChildren] {
  const link = (text: string): VNode => <a href={routeHref('backups')}>{text}</a>;
  const continuous = continuousBackup(facts.members);
  if (continuous !== null) return ['Continuous backup', link(continuousBackupText(continuous))];
  return ['Last backup', link(lastText)];
}

/** `listings` is null until the directories have been read, which only an administrator may do. */
function lastBackupText(
  facts: ClusterFacts,
  listings: readonly MemberBackups[] | null,
  isAdmin: boolean,
): string {
  if (isAdmin && listings === null) return 'unknown';
  const last = latestBackup(facts);
  // The metrics report when a file was written, but not whether it has failed a verification since.
  const caveat = isAdmin ? '' : '; integrity unknown without the root role';
  const found = last && `${agoText(last.atMs, facts.nowMs)}, ${formatBytes(last.bytes)}${caveat}`;
  const silent = facts.members.filter(
    ({ member, metrics }) => member.name !== '' && metrics === null,
  );
  const unlisted =
    listings === null ? silent.map(({ member }) => member) : unlistedMembers(listings);
  if (unlisted.length === 0) {
    return found ?? (backupRows(listings ?? []).length > 0 ? 'all are corrupt' : 'none recorded');
  }
  const names = unlisted.map((member) => memberDisplayName({ member })).join(', ');
  return `${found ?? 'unknown'}; no listing from ${names}`;
}

function accessText(isOn: boolean | null): ComponentChildren {
  if (isOn === null) return 'unknown';
  return <a href={routeHref('access')}>{isOn ? 'enabled' : 'disabled'}</a>;
}

const POLL_MS = 5_000;

/** Request rates and latencies over the last hour. */
export function LoadCard({ members }: { readonly members: readonly MemberFacts[] }): VNode {
  const ids = members.map(({ member }) => member.ID);
  const history = useMemo(() => new LoadHistory(), []);
  const { value: load } = useQuery(
    async (client, signal) => {
      await fetchLoad(client, signal, ids, history);
      return history.merge(ids);
    },
    [ids.join()],
    POLL_MS,
  );
  const points = load?.points ?? [];
  const incomplete = members.filter(({ member }) => load?.incomplete.includes(member.ID));
  const times = points.map(({ atMs }) => atMs);
  const line = (name: string, key: Exclude<keyof LoadPoint, 'atMs'>) => {
    return { name, values: points.map((point) => point[key]) };
  };
  return (
    <section class="card plots" aria-label="Load">
      <Plot
        title="Request rate"
        times={times}
        lines={[line('reads', 'reads'), line('writes', 'writes')]}
        format={(value) => `${countText(value)}/s`}
      />
      <Plot
        title="Request latency (p99)"
        times={times}
        lines={[line('reads', 'readMs'), line('writes', 'writeMs')]}
        format={durationText}
      />
      <Plot
        title="WAL fsync latency (p99)"
        times={times}
        lines={[line('slowest member', 'diskMs')]}
        format={durationText}
      />
      {incomplete.length > 0 && (
        <p class="muted">
          History is incomplete for {incomplete.map(memberDisplayName).join(', ')} (unreachable or
          recently started), so rates may be too low.
        </p>
      )}
    </section>
  );
}
