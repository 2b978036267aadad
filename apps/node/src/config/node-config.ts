import { type FeedOptions, feedOptions } from '@conclave/feed';
import { canReusePort } from '@conclave/grpc';
import { NO_TRACING_FLAGS, type TracingFlags } from '@conclave/otlp';
import { FlagReader, type LogConfig, type Settings, readLogConfig } from '@conclave/process';
import type { AutoCompactionPolicy } from '@conclave/replica';
import { holdsMember } from '@conclave/storage';
import { type AuthConfig, readAuthConfig } from './auth-config.js';
import { autoCompactionPolicy } from './auto-compaction-policy.js';
import { featureGates } from './feature-gates.js';
import { checkSupport } from './flag-support.js';
import { FLAGS } from './flag-table.js';
import { type Bootstrap, readBootstrap } from './bootstrap-config.js';
import { checkLocalName, parseInitialCluster } from './founding-flags.js';
import { type TlsConfig, readTlsConfig } from './tls-config.js';

/** One member of the initial cluster. */
export interface InitialMember {
  readonly name: string;
  /** Sorted. */
  readonly peerURLs: readonly string[];
}

/** What a node is started with: typed, defaults filled in, every fault found. Frozen. */
export interface NodeConfig extends LogConfig, TlsConfig {
  readonly auth: AuthConfig;
  /** Names of etcd's gates that are on. */
  readonly featureGates: ReadonlySet<string>;
  readonly name: string;
  readonly dataDir: string;
  /** Where the log is, if not in the data directory; null: not said. */
  readonly walDir: string | null;
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  readonly logSegmentBytes: number;
  /** '': no scheduled backups. */
  readonly backupDir: string;
  readonly backupIntervalMs: number;
  readonly backupRetention: number;
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly listenPeerURLs: readonly string[];
  readonly listenClientURLs: readonly string[];
  /** HTTP/1 alone; if there are any, client URLs serve gRPC alone. */
  readonly listenClientHttpURLs: readonly string[];
  readonly listenMetricsURLs: readonly string[];
  /** Every listener shares its port with other processes that do the same. */
  readonly reusePort: boolean;
  readonly advertisePeerURLs: readonly string[];
  readonly advertiseClientURLs: readonly string[];
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterState: 'new' | 'existing';
  /** Salt of the ids: with discovery the token's URL or name, as in etcd. */
  readonly initialClusterToken: string;
  /** Where a new member asks for the others; `static`: `initialCluster` names them. */
  readonly bootstrap: Bootstrap;
  /** This start makes the member the only one of its cluster. */
  readonly forceNewCluster: boolean;
  readonly strictReconfigCheck: boolean;
  readonly maxLearners: number;
  readonly preVote: boolean;
  /** Bytes; 0: no quota. */
  readonly quotaBytes: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  /** Null: not asked for; the server's own bound holds. */
  readonly maxConcurrentStreams: number | null;
  readonly keepaliveMinTimeMs: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly cors: readonly string[];
  readonly hostWhitelist: readonly string[];
  readonly extensiveMetrics: boolean;
  /**
   * Whether the plain-text welcome may be printed on a terminal. It would corrupt a JSON log, so it requires
   * the console format or a trial run without any settings.
   */
  readonly allowsWelcome: boolean;
  readonly warningApplyMs: number;
  readonly warningRequestMs: number;
  readonly compactionBatchLimit: number;
  readonly watchProgressMs: number;
  readonly tracing: TracingFlags;
  /** `/debug/top` is served. */
  readonly debugTop: boolean;
  /** Profiles are served below `/debug/pprof/`. */
  readonly pprof: boolean;
  /** JSON over HTTP below `/v3/`. */
  readonly jsonGateway: boolean;
  /** etcd's v2 API below `/v2/`. */
  readonly v2: boolean;
  /** The console at `/console/`. */
  readonly console: boolean;
  /** Null: off. */
  readonly autoCompaction: AutoCompactionPolicy | null;
  /** 0: no checkpoints. */
  readonly leaseCheckpointMs: number;
  /** '' for the built-in one. */
  /** Before it serves, a member that was here before compares its state with the others. */
  readonly initialCorruptCheck: boolean;
  /** The leader compares the state of the members, and what compactions left; 0: never. */
  readonly corruptCheckMs: number;
  readonly compactHashCheckMs: number;
  readonly versionOverride: string;
  /** Null: no change feed. */
  readonly feed: FeedOptions | null;
}

const QUOTA_DEFAULT = 2 * 1024 ** 3;
const ELECTION_MS_MAX = 50_000;
const UINT32_MAX = 0xffff_ffff;
const PROGRESS_MS_MIN = 100;
const PROGRESS_MS_DEFAULT = 600_000;

/** Reads settings into a config and returns all faults at once. */
// oxlint-disable-next-line max-lines-per-function -- one line a setting
export function validate(
  settings: Settings,
):
  | { readonly config: NodeConfig; readonly warnings: readonly string[] }
  | { readonly faults: readonly string[] } {
  const faults: string[] = [];
  const warnings: string[] = [];
  /** Of flags that count at birth only. */
  const founding: string[] = [];
  const read = new FlagReader([...FLAGS.values()], settings);
  checkSupport(settings, faults, warnings);
  const name = read.text('name');
  const advertisePeerURLs = read.urls('initial-advertise-peer-urls');
  const bootstrap = readBootstrap(read, settings, founding);
  const isStatic = bootstrap.type === 'static';
  const initialText =
    isStatic && settings.has('initial-cluster')
      ? read.text('initial-cluster')
      : advertisePeerURLs.map((url) => `${name}=${url}`).join(',');
  const initialCluster = parseInitialCluster(initialText, founding);
  const quota = read.number('quota-backend-bytes');
  const gates = featureGates(settings, faults, warnings);
  if (gates.has('CompactHashCheck') && read.durationMs('compact-hash-check-time') <= 0) {
    faults.push('--compact-hash-check-time must be >0 (set to 0s)');
  }
  const dataDir = read.text('data-dir') || `${name}.etcd`;
  const config: NodeConfig = Object.freeze({
    name,
    featureGates: gates,
    dataDir,
    auth: readAuthConfig(read, { faults, warnings }),
    ...readTlsConfig(read, dataDir, { faults, warnings }),
    walDir: read.text('wal-dir') || null,
    snapshotCount: read.number('snapshot-count'),
    catchUpEntries: read.number('snapshot-catchup-entries'),
    logSegmentBytes: read.number('log-segment-bytes'),
    backupDir: read.text('backup-dir'),
    backupIntervalMs: read.durationMs('backup-interval'),
    backupRetention: read.number('backup-retention'),
    heartbeatMs: read.number('heartbeat-interval'),
    electionMs: read.number('election-timeout'),
    listenPeerURLs: read.urls('listen-peer-urls'),
    listenClientURLs: read.urls('listen-client-urls'),
    listenClientHttpURLs: read.urls('listen-client-http-urls'),
    listenMetricsURLs: read.urls('listen-metrics-urls'),
    reusePort: read.bool('socket-reuse-port'),
    advertisePeerURLs,
    advertiseClientURLs: read.urls('advertise-client-urls'),
    initialCluster,
    initialClusterState: read.text('initial-cluster-state') as 'new' | 'existing',
    initialClusterToken: tokenOf(bootstrap) ?? read.text('initial-cluster-token'),
    bootstrap,
    forceNewCluster: read.bool('force-new-cluster'),
    strictReconfigCheck: read.bool('strict-reconfig-check'),
    maxLearners: read.number('max-learners'),
    preVote: read.bool('pre-vote'),
    quotaBytes: quota === 0 ? QUOTA_DEFAULT : Math.max(0, quota),
    maxTxnOps: read.number('max-txn-ops'),
    maxRequestBytes: read.number('max-request-bytes'),
    maxConcurrentStreams: settings.has('max-concurrent-streams')
      ? Math.min(read.number('max-concurrent-streams'), UINT32_MAX)
      : null,
    keepaliveMinTimeMs: read.durationMs('grpc-keepalive-min-time'),
    keepaliveIntervalMs: read.durationMs('grpc-keepalive-interval'),
    keepaliveTimeoutMs: read.durationMs('grpc-keepalive-timeout'),
    cors: read.list('cors'),
    hostWhitelist: read.list('host-whitelist'),
    extensiveMetrics: read.text('metrics') === 'extensive',
    ...readLogConfig(read, faults),
    allowsWelcome: settings.size === 0 || read.text('log-format') === 'console',
    warningApplyMs: read.durationMs('warning-apply-duration'),
    warningRequestMs: read.durationMs('warning-unary-request-duration'),
    compactionBatchLimit: read.number('compaction-batch-limit'),
    watchProgressMs: progressMs(read, warnings),
    tracing: tracingFlags(settings, read),
    debugTop: read.bool('enable-debug-top'),
    pprof: read.bool('enable-pprof'),
    jsonGateway: read.bool('enable-grpc-gateway'),
    v2: read.bool('enable-v2'),
    console: read.bool('console'),
    autoCompaction: autoCompactionPolicy(
      read.text('auto-compaction-mode'),
      read.text('auto-compaction-retention'),
      faults,
    ),
    leaseCheckpointMs: gates.has('LeaseCheckpoint')
      ? read.durationMs('lease-checkpoint-interval')
      : 0,
    initialCorruptCheck: gates.has('InitialCorruptCheck'),
    corruptCheckMs: read.durationMs('corrupt-check-time'),
    compactHashCheckMs: gates.has('CompactHashCheck')
      ? read.durationMs('compact-hash-check-time')
      : 0,
    versionOverride: read.text('version-override'),
    feed: feedOptions(read, faults),
  });
  checkLocalName(name, initialCluster, founding);
  if (!holdsMember(config.dataDir)) faults.push(...founding);
  checkConfig(settings, config, faults);
  return faults.length > 0 ? { faults } : { config, warnings };
}

/** Only what was given: OpenTelemetry's own variables come before our defaults. */
function tracingFlags(settings: Settings, read: FlagReader): TracingFlags {
  if (!read.bool('enable-distributed-tracing')) return NO_TRACING_FLAGS;
  const given = (name: string): string | null => {
    return settings.has(`distributed-tracing-${name}`)
      ? read.text(`distributed-tracing-${name}`)
      : null;
  };
  const rate = given('sampling-rate');
  return Object.freeze({
    enabled: true,
    address: given('address'),
    serviceName: given('service-name'),
    instanceId: given('instance-id'),
    samplesPerMillion: rate === null ? null : Number(rate),
  });
}

/** Null: not by a token. */
function tokenOf(bootstrap: Bootstrap): string | null {
  if (bootstrap.type === 'v2') return bootstrap.url;
  return bootstrap.type === 'v3' ? bootstrap.token : null;
}

function checkConfig(settings: Settings, config: NodeConfig, faults: string[]): void {
  if (settings.has('listen-client-urls') && !settings.has('advertise-client-urls')) {
    faults.push('--advertise-client-urls is required when --listen-client-urls is set explicitly');
  }
  const { listenPeerURLs, listenClientURLs, listenClientHttpURLs } = config;
  for (const url of [...listenPeerURLs, ...listenClientURLs, ...listenClientHttpURLs]) {
    const host = /^\w+:\/\/(\[[^\]]*\]|[^:/]*)/.exec(url)?.[1] ?? '';
    const isAddress = /^[\d.]+$/.test(host) || host.startsWith('[') || host === '';
    if (!url.startsWith('unix') && !isAddress && host !== 'localhost') {
      faults.push(`expected IP in URL for binding (${url})`);
    }
  }
  if (config.reusePort && !canReusePort()) {
    faults.push(
      `--socket-reuse-port requires Node.js 22.12 or later, but this is ${process.versions.node}`,
    );
  }
  const { electionMs, heartbeatMs } = config;
  if (heartbeatMs < 1) faults.push(`--heartbeat-interval must be >0 (set to ${heartbeatMs}ms)`);
  if (electionMs < 1) faults.push(`--election-timeout must be >0 (set to ${electionMs}ms)`);
  if (5 * heartbeatMs > electionMs) {
    faults.push(
      `--election-timeout[${electionMs}ms] should be at least as 5 times as ` +
        `--heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionMs > ELECTION_MS_MAX) {
    faults.push(
      `--election-timeout[${electionMs}ms] is too long, and should be set less than 50000ms`,
    );
  }
  if (config.leaseCheckpointMs !== 0 && config.leaseCheckpointMs < 1_000) {
    faults.push('--lease-checkpoint-interval must be at least 1s');
  }
  if (config.logSegmentBytes < 65_536) faults.push('--log-segment-bytes must be at least 65536');
  if (config.backupIntervalMs < 1_000) faults.push('--backup-interval must be at least 1s');
  if (config.backupRetention < 1) faults.push('--backup-retention must be at least 1');
}

/** As etcd has it: 0 is the default, and a shorter time than the shortest one is that one. */
function progressMs(read: FlagReader, warnings: string[]): number {
  const ms = read.durationMs('watch-progress-notify-interval');
  if (ms <= 0) return PROGRESS_MS_DEFAULT;
  if (ms >= PROGRESS_MS_MIN) return ms;
  warnings.push(
    `--watch-progress-notify-interval ${ms}ms is below the minimum; using ${PROGRESS_MS_MIN}ms`,
  );
  return PROGRESS_MS_MIN;
}
