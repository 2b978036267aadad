import { hexId } from '@conclave/base';
import type { NodeView } from '@conclave/client-endpoints';
import { ALARM_NAMES } from '@conclave/member';
import { reportTlsSettings } from '@conclave/process';
import type { Replica } from '@conclave/replica';
import {
  type Alarm,
  FEATURE_SUMMARIES,
  type Machine,
  type QuotaView,
} from '@conclave/statemachine';
import type { Telemetry } from '@conclave/telemetry';
import { GATES } from '../config/feature-gates.js';
import type { NodeConfig } from '../config/node-config.js';
import { StandbyLag, missingStandbys } from './standby-lag.js';

const PERIOD_MS = 1_000;
const ALARMS_MAX = 256;

/**
 * The gauges that are sampled instead of updated by events: sizes, revisions and identity. They are
 * refreshed once a second for the OTLP exporter, and before each scrape.
 */
export class Gauges {
  readonly #probe: Telemetry;
  readonly #replica: Replica;
  readonly #view: NodeView;
  readonly #quotaBytes: number;
  readonly #collectOptional: () => void;
  /** Keyed by member and alarm. The value is 1 while the alarm is active. */
  readonly #alarms = new Map<string, 0 | 1>();
  readonly #standbyLag = new StandbyLag();
  #clusterVersion: string | null = null;
  #nextMs = 0;

  constructor(
    probe: Telemetry,
    replica: Replica,
    view: NodeView,
    config: NodeConfig,
    collectOptional: () => void,
  ) {
    this.#probe = probe;
    this.#replica = replica;
    this.#view = view;
    this.#collectOptional = collectOptional;
    this.#quotaBytes = config.quotaBytes;
    probe.info('etcd_server_version', { server_version: view.versions().server });
    probe.info('etcd_server_go_version', { server_go_version: process.version });
    probe.info('etcd_server_id', { server_id: hexId(replica.memberId) });
    probe.gauge('etcd_server_quota_backend_bytes', config.quotaBytes);
    probe.gauge('conclave_server_auto_compaction_enabled', Number(config.autoCompaction !== null));
    const clientUrls = [...config.listenClientURLs, ...config.listenClientHttpURLs];
    reportTlsSettings(probe, 'clients', clientUrls, config.clientTls);
    reportTlsSettings(probe, 'peers', config.listenPeerURLs, config.peerTls);
    for (const [name, gate] of GATES) {
      const labels = { name, stage: gate.stage === 'AllAlpha' ? 'ALPHA' : 'BETA' };
      probe.gauge('etcd_server_feature_enabled', config.featureGates.has(name) ? 1 : 0, labels);
    }
  }

  /** Called on every tick. Samples at most once a second. */
  tick(nowMs: number): void {
    if (nowMs < this.#nextMs) return;
    this.#nextMs = nowMs + PERIOD_MS;
    this.#probe.tick(nowMs);
    this.collect();
  }

  collect(): void {
    const probe = this.#probe;
    const { store, alarms, auth, feature, featureSupported } = this.#replica.machine;
    const { total, inUse } = this.#replica.engine.sizeBytes();
    this.#replica.reportMetrics();
    probe.gauge('etcd_mvcc_db_total_size_in_bytes', total);
    probe.gauge('etcd_mvcc_db_total_size_in_use_in_bytes', inUse);
    probe.gauge('etcd_debugging_mvcc_current_revision', store.revision);
    probe.gauge('etcd_debugging_mvcc_compact_revision', store.compactRevision);
    probe.gauge('etcd_debugging_mvcc_keys_total', store.keyCount);
    probe.gauge('etcd_debugging_auth_revision', auth.revision);
    probe.gauge('conclave_cluster_feature_number', feature);
    probe.gauge('conclave_supported_feature_number', featureSupported);
    collectUpgrade(probe, this.#replica.machine);
    this.#collectAlarms(alarms);
    this.#collectOptional();
    this.#standbyLag.collect(probe, this.#replica);
    probe.gauge('conclave_standby_missing', missingStandbys(this.#replica.machine, Date.now()));
    collectQuotas(probe, this.#replica.machine.quotas, this.#quotaBytes);
    const { cluster } = this.#view.versions();
    if (cluster === null || cluster === this.#clusterVersion) return;
    this.#clusterVersion = cluster;
    probe.info('etcd_cluster_version', { cluster_version: cluster.replace(/\.\d+$/, '') });
  }

  /** As in etcd, the series of a disarmed alarm remains, with the value 0. */
  #collectAlarms(alarms: readonly Alarm[]): void {
    for (const key of this.#alarms.keys()) this.#alarms.set(key, 0);
    for (const { memberId, alarm } of alarms) {
      const name = ALARM_NAMES[alarm];
      if (name === undefined || this.#alarms.size >= ALARMS_MAX) continue;
      this.#alarms.set(`${hexId(memberId)} ${name}`, 1);
    }
    for (const [key, value] of this.#alarms) {
      const [server_id = '', alarm_type = ''] = key.split(' ');
      this.#probe.gauge('etcd_debugging_server_alarms', value, { server_id, alarm_type });
    }
  }
}

function collectUpgrade(probe: Telemetry, { upgrade, feature }: Machine): void {
  const { isPending, isHeld, remainingMs } = upgrade;
  probe.gauge('conclave_upgrade_pending', Number(isPending));
  probe.gauge('conclave_upgrade_held', Number(isHeld));
  probe.clear('conclave_upgrade_finalize_in_seconds');
  if (Number.isFinite(remainingMs)) {
    const labels = { number: String(upgrade.target) };
    probe.gauge('conclave_upgrade_finalize_in_seconds', Math.ceil(remainingMs / 1_000), labels);
  }
  probe.clear('conclave_upgrade_pending_feature');
  for (const [number, summary] of isPending ? FEATURE_SUMMARIES : []) {
    if (number <= feature) continue;
    probe.gauge('conclave_upgrade_pending_feature', 1, { number: String(number), summary });
  }
}

const SAMPLED = [
  'conclave_quota_limit_bytes',
  'conclave_quota_limit_keys',
  'conclave_quota_limit_writes_per_second',
  'conclave_quota_used_bytes',
  'conclave_quota_used_keys',
  'conclave_quota_history_bytes',
  'conclave_quota_writes_total',
  'conclave_quota_written_bytes_total',
  'conclave_quota_db_size_limit_bytes',
] as const;

/**
 * Replaces the series of all quotas, so that those of a removed quota or limit disappear.
 * `quotaBytes` is the backend quota, or 0 if there is none.
 */
function collectQuotas(probe: Telemetry, quotas: QuotaView, quotaBytes: number): void {
  for (const name of SAMPLED) probe.clear(name);
  for (const usage of quotas.usage.list) {
    const labels = { prefix: usage.label };
    const { maxBytes, maxKeys, writesPerSecond } = usage.limits;
    if (maxBytes > 0) probe.gauge('conclave_quota_limit_bytes', maxBytes, labels);
    if (maxKeys > 0) probe.gauge('conclave_quota_limit_keys', maxKeys, labels);
    if (writesPerSecond > 0) {
      probe.gauge('conclave_quota_limit_writes_per_second', writesPerSecond, labels);
    }
    probe.count('conclave_quota_writes_total', usage.writes, labels);
    probe.count('conclave_quota_written_bytes_total', usage.writtenBytes, labels);
    if (usage.countedTo !== null) continue;
    probe.gauge('conclave_quota_used_bytes', usage.bytes, labels);
    probe.gauge('conclave_quota_used_keys', usage.keys, labels);
    probe.gauge('conclave_quota_history_bytes', usage.historyBytes, labels);
  }
  for (const priority of ['low', 'normal'] as const) {
    const limit = Math.floor((quotas.spaceShare(priority) ?? 0) * quotaBytes);
    if (limit > 0) probe.gauge('conclave_quota_db_size_limit_bytes', limit, { priority });
  }
}
