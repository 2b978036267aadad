/**
 * Converts the results of a poll to the `ClusterFacts` that `conclavectl doctor` also evaluates.
 * Facts that could not be collected are null.
 */
import {
  type ClusterFacts,
  type MemberFacts,
  MetricsText,
  type SeriesPrefix,
  type PrefixFacts,
  type RestartEvidence,
  UPGRADE_METRICS,
  compareMemberNames,
} from '@conclave/diagnostics';
import type { ClientError } from '@conclave/sdk';
import type { Member, ReportResponse } from '@conclave/wire';

/** The names or name prefixes of all metrics that the overview and its checks read. */
export const METRICS_READ: SeriesPrefix[] = [
  ...UPGRADE_METRICS,
  'conclave_commit_delay_seconds',
  'conclave_archive_',
  'conclave_backup_last_',
  'conclave_event_loop_delay_seconds',
  'conclave_feed_',
  'conclave_gateway_memory_usage_ratio',
  'conclave_memory_usage_ratio',
  'conclave_overloaded',
  'conclave_recent_',
  'conclave_server_auto_compaction_enabled',
  'conclave_server_auto_join_blocked',
  'conclave_server_discovery_',
  'conclave_server_is_standby',
  'conclave_server_peer_url_mismatch',
  'conclave_server_restore_skipped',
  'conclave_server_unproven_peer_',
  'conclave_standby_',
  'conclave_tls_',
  'conclave_server_gateway_',
  'conclave_server_gateways',
  'etcd_debugging_mvcc_compact_revision',
  'etcd_debugging_mvcc_keys_total',
  'etcd_debugging_mvcc_pending_events_total',
  'etcd_debugging_mvcc_slow_watcher_total',
  'etcd_debugging_mvcc_watcher_total',
  'etcd_disk_backend_snapshot_duration_seconds_count',
  'etcd_disk_wal_fsync_duration_seconds',
  'etcd_network_active_peers',
  'etcd_server_leader_changes_seen_total',
  'etcd_server_proposals_pending',
  'etcd_server_quota_backend_bytes',
  'process_max_fds',
  'process_open_fds',
  'process_start_time_seconds',
];

/** A member's report, or the error that its request failed with. */
export type ReportResult = ReportResponse | ClientError;

export interface MemberSnapshot {
  readonly facts: MemberFacts;
  /** Null if the member is down. */
  readonly report: ReportResponse | null;
}

export interface ClusterSnapshot {
  /** When the poll began, by the browser's clock. No fact is older than this. */
  readonly startedMs: number;
  /** When the poll completed, by the browser's clock. */
  readonly atMs: number;
  readonly members: readonly MemberSnapshot[];
  /** The reports of the members that responded. */
  readonly reports: readonly ReportResponse[];
  /** Excludes leases, prefixes, quotas and backups, which are polled less often. */
  readonly cluster: ClusterFacts;
  /** The user may change the cluster. */
  readonly isAdmin: boolean;
}

export interface PollResults {
  readonly startedMs: number;
  readonly atMs: number;
  readonly results: readonly {
    readonly member: Member;
    readonly response: ReportResult;
    readonly receivedMs: number;
  }[];
  readonly readFault: string | null;
  readonly writeFault: string | null;
  readonly authEnabled: boolean | null;
}

export const POLL_INTERVAL_MS = 2_000;
/** Covers the pause between two polls that each wait 2 s for a frozen member. */
const FRESH_MS = 7_000;

/** `hasFailed`: a request has failed since the poll, so the cluster may have changed unobserved. */
export function restartEvidence(
  { startedMs, cluster }: ClusterSnapshot,
  hasFailed: boolean,
  nowMs: number,
  lacksLeader = false,
): RestartEvidence {
  const predatesLeaderLoss = lacksLeader && !cluster.readFault;
  return {
    isFresh: !hasFailed && !predatesLeaderLoss && Math.abs(nowMs - startedMs) <= FRESH_MS,
    isServing: !cluster.readFault && !cluster.writeFault,
  };
}

/** Returns the report with the highest applied index, or null if there is none. */
function newest(reports: readonly ReportResponse[]): ReportResponse | null {
  const appliedIn = ({ status }: ReportResponse): number => status?.raftAppliedIndex ?? 0;
  return reports.toSorted((a, b) => appliedIn(b) - appliedIn(a))[0] ?? null;
}

export function buildSnapshot({ startedMs, atMs, results, ...rest }: PollResults): ClusterSnapshot {
  const members = results
    .map(({ member, response, receivedMs }) => memberSnapshot(member, response, receivedMs))
    .toSorted((a, b) => compareMemberNames(a.facts, b.facts));
  const reports = members.flatMap(({ report }) => report ?? []);
  return {
    startedMs,
    atMs,
    members,
    reports,
    cluster: {
      ...rest,
      alarms: newest(reports)?.alarms ?? null,
      members: members.map(({ facts }) => facts),
      silent: [],
      leases: null,
      prefixes: null,
      quotas: [],
      backup: null,
      showedCertificate: reports.some(({ wantsCertificate }) => wantsCertificate),
      // Compute ages with the members' clock, which produced the timestamps.
      nowMs: Math.max(...reports.map(({ nowMs }) => nowMs), reports.length === 0 ? atMs : 0),
    },
    isAdmin: reports.some(({ callerIsAdmin }) => callerIsAdmin),
  };
}

function memberSnapshot(
  member: Member,
  response: ReportResult,
  receivedMs: number,
): MemberSnapshot {
  const nothing = { hash: null, certificateEndMs: null, faults: [] };
  if (!(response instanceof Error)) {
    const { status, header, metrics, nowMs } = response;
    const facts: MemberFacts = {
      ...nothing,
      member,
      url: member.clientURLs[0] ?? 'nowhere',
      status: status === null ? null : { ...status, header },
      metrics: new MetricsText(metrics),
      clockMs: nowMs - receivedMs,
    };
    return { facts, report: response };
  }
  const unknown = { ...nothing, member, status: null, metrics: null, clockMs: null };
  return {
    facts: { ...unknown, url: null, faults: [shortReason(response.message, member.name)] },
    report: null,
  };
}

/** Removes the member's name, which is displayed separately. */
function shortReason(message: string, name: string): string {
  const text = message.replace(/^\w+: /, '');
  const start = `member ${name} `;
  return text.startsWith(start) ? text.slice(start.length).replace(/^is /, '') : text;
}

/**
 * Decides when to test the write path: only while proposals are pending or after a failed test, so that
 * an open console leaves an idle cluster idle.
 */
export class WriteProbe {
  #didFail = false;

  /** `write` returns why it failed, or '' on success. Returns null if no test was needed. */
  async run(
    reports: readonly ReportResult[],
    write: () => Promise<string>,
  ): Promise<string | null> {
    if (!this.#didFail && !reports.some(hasPendingProposals)) return null;
    const problem = await write();
    this.#didFail = problem !== '';
    return problem;
  }
}

function hasPendingProposals(report: ReportResult): boolean {
  if (report instanceof Error) return false;
  return (new MetricsText(report.metrics).value('etcd_server_proposals_pending') ?? 0) > 0;
}

// Computes storage usage by prefix from an `Insight.Top` response.

export interface PrefixUsage extends PrefixFacts {
  /** The current data and history that no nested prefix accounts for. */
  readonly ownBytes: number;
}

export interface KeyspaceUsage {
  /** Sorted by descending size, including history. */
  readonly prefixes: readonly PrefixUsage[];
  readonly keys: number;
  /** The space that a compaction would free. */
  readonly historyBytes: number;
}

interface TopPage {
  readonly keys?: number;
  readonly prefixes?: readonly (PrefixFacts & {
    readonly historyBytes: number;
  })[];
}

export function parseKeyspaceUsage(json: string): KeyspaceUsage {
  const { keys = 0, prefixes = [] } = JSON.parse(json) as TopPage;
  const sized = prefixes.map((one) => ({ ...one, ownBytes: one.bytesEstimate + one.historyBytes }));
  return {
    keys,
    prefixes: sized.toSorted((a, b) => totalBytes(b) - totalBytes(a)),
    historyBytes: sized.reduce((sum, one) => sum + one.historyBytes, 0),
  };
}

export function totalBytes({ total }: PrefixUsage): number {
  return total.bytes + total.historyBytes;
}
