import type { ComponentChildren, VNode } from 'preact';
import { type ClusterFacts, continuousBackup, latestBackup } from '@conclave/diagnostics';
import type { ReportResponse } from '@conclave/wire';
import { Card, Facts } from '../components/layout.js';
import { agoText, formatBytes, countText } from '../format/units.js';
import { continuousBackupText } from '../members/continuous-backup.js';
import { routeHref } from '../route.js';
import type { KeyspaceUsage } from './keyspace-usage.js';

/** Cluster-wide statistics. */
export function ClusterCard({
  facts,
  reports,
  usage,
}: {
  readonly facts: ClusterFacts;
  readonly reports: readonly ReportResponse[];
  readonly usage: KeyspaceUsage | null;
}): VNode {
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
          backupFact(facts),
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

function backupFact(facts: ClusterFacts): readonly [string, ComponentChildren] {
  const link = (text: string): VNode => <a href={routeHref('members')}>{text}</a>;
  const continuous = continuousBackup(facts.members);
  if (continuous !== null) return ['Continuous backup', link(continuousBackupText(continuous))];
  const last = latestBackup(facts);
  const words =
    last === null
      ? 'none recorded'
      : `${agoText(last.atMs, facts.nowMs)}, ${formatBytes(last.bytes)}`;
  return ['Last backup', link(words)];
}

function accessText(isOn: boolean | null): ComponentChildren {
  if (isOn === null) return 'unknown';
  return <a href={routeHref('access')}>{isOn ? 'enabled' : 'disabled'}</a>;
}
