import { isIP } from 'node:net';
import {
  type MemoryHost,
  memberPlan,
  type MemberBudget,
  type MemoryLimit,
  memberBudget,
} from '@conclave/memory';
import {
  type ConfigProblems,
  type EndpointConfig,
  FlagReader,
  type LogConfig,
  NO_TRACING_FLAGS,
  type Settings,
  type TracingFlags,
  dialTlsErrors,
  parseDurationMs,
  readDialFiles,
  readEndpointConfig,
  readLogConfig,
  readMemoryLimit,
  memoryHost,
} from '@conclave/process';
import { canReusePort } from '@conclave/sockets';
import { type MemberSettings, SETTINGS_DEFAULT, WRITE_BYTES_MAX } from '@conclave/member';
import { GAP_MODES, type GapMode } from '@conclave/statemachine';
import { holdsMember } from '@conclave/storage';
import { type AutoCompactionPolicy, PERIOD_MS_MAX } from '@conclave/replica';
import { type AuthConfig, readAuthConfig } from './auth-config.js';
import {
  type AutoJoinConfig,
  type Bootstrap,
  type InitialMember,
  type RestoreConfig,
  checkLocalName,
  parseInitialCluster,
  readAutoJoin,
  readJoinToken,
  readBootstrap,
  readRestoreConfig,
} from './bootstrap-config.js';
import { type DerivedIdentity, deriveIdentity } from './derived-identity.js';
import { featureGates } from './feature-gates.js';
import { DEFAULT_FLAGS, FLAG_TABLE, type NodeFlags, checkSupport } from './flag-table.js';
import { type TlsConfig, readTlsConfig } from './tls-config.js';

const LEADER_PRIORITY_MAX = 1_000;

/** The validated configuration of a member, with defaults applied. */
export interface NodeConfig extends MemberSettings, EndpointConfig, LogConfig, TlsConfig {
  readonly auth: AuthConfig;
  /** '' if the member does not enable authentication. */
  readonly rootPasswordFile: string;
  /** Replaces the file. Only the container image sets it, from `ETCD_ROOT_PASSWORD`. */
  readonly rootPassword: string | null;
  /** The error if authentication is off, although a setting that cannot enable it asks for it. */
  readonly authenticationRefusal: string | null;
  /** The names of the enabled feature gates. */
  readonly featureGates: ReadonlySet<string>;
  readonly memoryLimit: MemoryLimit;
  readonly memory: MemberBudget;
  readonly memoryHost: MemoryHost;
  readonly dataDir: string;
  /** Null unless the member has derived its name or address, which start-up then stores. */
  readonly derivedIdentity: DerivedIdentity | null;
  /** Null if the log is in the data directory. */
  readonly walDir: string | null;
  readonly logSegmentBytes: number;
  /** Empty if scheduled backups are disabled. */
  readonly backupDir: string;
  readonly backupRetention: number;
  readonly backupIntervalMs: number;
  /** 0 retains everything. */
  readonly backupMaxAgeMs: number;
  readonly backupMinCount: number;
  /** Empty if continuous backup is disabled. */
  readonly backupUrl: string;
  readonly backupKeyFile: string;
  /** 0 disables scheduled test restores. */
  readonly backupVerifyIntervalMs: number;
  /** Null without `--restore-from`. */
  readonly restore: RestoreConfig | null;
  readonly listenPeerURLs: readonly string[];
  /** A host that leads to any member's peer port, or ''. */
  readonly peerFallbackHost: string;
  readonly listenClientURLs: readonly string[];
  /** These serve only HTTP/1. If there are any, `listenClientURLs` serve only gRPC. */
  readonly listenClientHttpURLs: readonly string[];
  readonly listenMetricsURLs: readonly string[];
  /** Set SO_REUSEPORT on every listener. */
  readonly reusePort: boolean;
  readonly initialCluster: readonly InitialMember[];
  readonly initialClusterState: 'new' | 'existing';
  /**
   * The cluster and member IDs are derived from it. With discovery it is the token or its URL, as
   * in etcd.
   */
  readonly initialClusterToken: string;
  /** How a new member finds the others. With `static`, `initialCluster` lists them. */
  readonly bootstrap: Bootstrap;
  /** Null without `--auto-join`. */
  readonly autoJoin: AutoJoinConfig | null;
  /** Members with different tokens do not join each other. Empty with a discovery token. */
  readonly joinToken: string;
  /** Remove all other members from the cluster at this start. */
  readonly forceNewCluster: boolean;
  /** Applies to `--force-new-cluster` and `--restore-from`. */
  readonly revisionGap: GapMode;
  /** Print the start-up plan and exit. */
  readonly dryRun: boolean;
  /** The ID of a log entry to discard, or empty. */
  readonly skipEntry: string;
  /**
   * Whether the plain-text welcome may be printed on a terminal. It would corrupt a JSON log, so it requires
   * the console format or a trial run without any settings.
   */
  readonly allowsWelcome: boolean;
  readonly warningRequestMs: number;
  readonly compactionBatchLimit: number;
  readonly tracing: TracingFlags;
  /** Serve `/debug/top`. */
  readonly debugTop: boolean;
  /** Serve profiles at `/debug/pprof/`. */
  readonly pprof: boolean;
  /** Compare the state hash with the other members before serving after a restart. */
  readonly initialCorruptCheck: boolean;
  /** The etcd version to report, or '' for the built-in one. */
  readonly versionOverride: string;
}

const ELECTION_MS_MAX = 50_000;
const PROGRESS_MS_MIN = 100;

/** Builds the configuration, which is valid only if no error was added to `problems`. */
// oxlint-disable-next-line max-lines-per-function -- one line a setting
export function buildConfig(given: Settings, problems: ConfigProblems): NodeConfig {
  const { errors, warnings } = problems;
  /** Errors in the flags that apply only at bootstrap. */
  const bootstrapErrors: string[] = [];
  const dataDir =
    given.get('data-dir') || `${given.get('name') ?? DEFAULT_FLAGS.text('name')}.etcd`;
  const { settings, identity } = deriveIdentity(given, dataDir, errors);
  const read = new FlagReader(FLAG_TABLE.flags, settings);
  checkSupport(settings, problems);
  const name = read.text('name');
  const advertisePeerURLs = read.urls('initial-advertise-peer-urls');
  const bootstrap = readBootstrap(read, bootstrapErrors);
  const isStatic = bootstrap.type === 'static';
  const initialText =
    isStatic && read.isSet('initial-cluster')
      ? read.text('initial-cluster')
      : advertisePeerURLs.map((url) => `${name}=${url}`).join(',');
  const initialCluster = parseInitialCluster(initialText, bootstrapErrors);
  const quota = read.number('quota-backend-bytes');
  const gates = featureGates(read, problems);
  if (gates.has('CompactHashCheck') && read.durationMs('compact-hash-check-time') <= 0) {
    errors.push('--compact-hash-check-time must be >0 (set to 0s)');
  }
  const memoryLimit = readMemoryLimit(read, errors);
  checkRequestLimits(read, memoryLimit, warnings);
  const config: NodeConfig = Object.freeze({
    name,
    featureGates: gates,
    memoryLimit,
    memory: memberBudget(memoryLimit),
    memoryHost: memoryHost((limits) => memberPlan(limits, memoryLimit)),
    dataDir,
    derivedIdentity: identity,
    auth: readAuthConfig(read, problems),
    rootPassword: null,
    authenticationRefusal: null,
    rootPasswordFile: read.text('root-password-file'),
    ...readTlsConfig(read, dataDir, problems),
    walDir: read.text('wal-dir') || null,
    snapshotCount: read.number('snapshot-count'),
    catchUpEntries: read.number('snapshot-catchup-entries'),
    logSegmentBytes: read.number('log-segment-bytes'),
    backupDir: read.text('backup-dir'),
    backupIntervalMs: read.durationMs('backup-interval'),
    backupRetention: read.number('backup-retention'),
    backupUrl: read.text('backup-url'),
    backupVerifyIntervalMs: read.durationMs('backup-verify-interval'),
    backupKeyFile: read.text('backup-key-file'),
    backupMaxAgeMs: read.durationMs('backup-max-age'),
    backupMinCount: read.number('backup-min-count'),
    restore: readRestoreConfig(read, errors),
    heartbeatMs: read.number('heartbeat-interval'),
    electionMs: read.number('election-timeout'),
    listenPeerURLs: read.urls('listen-peer-urls'),
    listenClientURLs: read.urls('listen-client-urls'),
    listenClientHttpURLs: read.urls('listen-client-http-urls'),
    listenMetricsURLs: read.urls('listen-metrics-urls'),
    reusePort: reusePort(read, warnings),
    advertisePeerURLs,
    peerFallbackHost: readFallbackHost(read.text('peer-fallback-host'), errors),
    advertiseClientURLs: read.urls('advertise-client-urls'),
    initialCluster,
    initialClusterState: read.bool('standby')
      ? 'existing'
      : (read.text('initial-cluster-state') as 'new' | 'existing'),
    standby: read.bool('standby'),
    initialClusterToken: discoveryToken(bootstrap) ?? read.text('initial-cluster-token'),
    bootstrap,
    autoJoin: readAutoJoin(read, errors),
    joinToken: readJoinToken(read),
    forceNewCluster: read.bool('force-new-cluster'),
    revisionGap: readRevisionGap(read.text('revision-gap'), errors),
    dryRun: read.bool('dry-run'),
    skipEntry: read.text('unsafe-skip-entry'),
    strictReconfigCheck: read.bool('strict-reconfig-check'),
    maxLearners: read.number('max-learners'),
    preVote: read.bool('pre-vote'),
    leaderPriority: read.number('leader-priority'),
    autoFinalizeMs: readAutoFinalizeMs(read.text('auto-finalize-after'), errors),
    approvedFeature: read.number('finalize-upgrade'),
    quotaBytes: quota === 0 ? SETTINGS_DEFAULT.quotaBytes : Math.max(0, quota),
    maxTxnOps: read.number('max-txn-ops'),
    ...readEndpointConfig(read),
    ...readLogConfig(read, errors),
    ...(read.bool('dry-run') && { logOutputs: ['stderr'] }),
    allowsWelcome: settings.size === 0 || read.text('log-format') === 'console',
    warningApplyMs: read.durationMs('warning-apply-duration'),
    warningRequestMs: read.durationMs('warning-unary-request-duration'),
    compactionBatchLimit: read.number('compaction-batch-limit'),
    watchProgressMs: progressMs(read, warnings),
    tracing: tracingFlags(read),
    debugTop: read.bool('enable-debug-top'),
    pprof: read.bool('enable-pprof'),
    autoCompaction: autoCompactionPolicy(
      read.text('auto-compaction-mode'),
      read.text('auto-compaction-retention'),
      errors,
    ),
    leaseCheckpointMs: gates.has('LeaseCheckpoint')
      ? read.durationMs('lease-checkpoint-interval')
      : 0,
    initialCorruptCheck: gates.has('InitialCorruptCheck'),
    scrubIntervalMs: read.durationMs('scrub-interval'),
    corruptCheckMs: read.durationMs('corrupt-check-time'),
    compactHashCheckMs: gates.has('CompactHashCheck')
      ? read.durationMs('compact-hash-check-time')
      : 0,
    versionOverride: read.text('version-override'),
  });
  // With --auto-join, a new member may list only the existing ones.
  if (config.autoJoin === null) checkLocalName(name, initialCluster, bootstrapErrors);
  if (config.autoJoin !== null || !holdsMember(config.dataDir)) errors.push(...bootstrapErrors);
  checkConfig(read, config, errors);
  return config;
}

/**
 * Omits the flag defaults, because OpenTelemetry's environment variables take precedence over them.
 */
function tracingFlags(read: NodeFlags): TracingFlags {
  if (!read.bool('enable-distributed-tracing')) return NO_TRACING_FLAGS;
  return Object.freeze({
    enabled: true,
    address: read.given('distributed-tracing-address') ?? null,
    serviceName: read.given('distributed-tracing-service-name') ?? null,
    instanceId: read.given('distributed-tracing-instance-id') ?? null,
    samplesPerMillion: read.isSet('distributed-tracing-sampling-rate')
      ? read.number('distributed-tracing-sampling-rate')
      : null,
  });
}

/** Returns the discovery token, or null if none is used. */
function discoveryToken(bootstrap: Bootstrap): string | null {
  if (bootstrap.type === 'v2') return bootstrap.url;
  return bootstrap.type === 'v3' ? bootstrap.token : null;
}

function checkConfig(read: NodeFlags, config: NodeConfig, errors: string[]): void {
  if (config.skipEntry !== '' && !config.forceNewCluster) {
    errors.push(
      '--unsafe-skip-entry requires --force-new-cluster, because other members may apply the entry',
    );
  }
  if (read.isSet('listen-client-urls') && !read.isSet('advertise-client-urls')) {
    errors.push('--advertise-client-urls is required when --listen-client-urls is set explicitly');
  }
  checkListenUrls(config, errors);
  const { bootstrap } = config;
  if (bootstrap.type === 'v2' || bootstrap.type === 'v3') {
    const urls = bootstrap.type === 'v3' ? bootstrap.endpoints : [];
    const files = readDialFiles(read, 'discovery-');
    errors.push(...dialTlsErrors(files, 'discovery-', 'discovery-endpoints', urls));
  }
  if (config.leaderPriority > LEADER_PRIORITY_MAX) {
    errors.push(
      `--leader-priority must be at most ${LEADER_PRIORITY_MAX}, got ${config.leaderPriority}`,
    );
  }
  const { electionMs, heartbeatMs } = config;
  if (heartbeatMs < 1) errors.push(`--heartbeat-interval must be >0 (set to ${heartbeatMs}ms)`);
  if (electionMs < 1) errors.push(`--election-timeout must be >0 (set to ${electionMs}ms)`);
  if (5 * heartbeatMs > electionMs) {
    errors.push(
      `--election-timeout[${electionMs}ms] should be at least as 5 times as ` +
        `--heartbeat-interval[${heartbeatMs}ms]`,
    );
  }
  if (electionMs > ELECTION_MS_MAX) {
    errors.push(
      `--election-timeout[${electionMs}ms] is too long, and should be set less than 50000ms`,
    );
  }
  if (config.leaseCheckpointMs !== 0 && config.leaseCheckpointMs < 1_000) {
    errors.push('--lease-checkpoint-interval must be at least 1s');
  }
  if (config.scrubIntervalMs < 0)
    errors.push('--scrub-interval must not be negative; use 0 to disable the scrub');
  if (config.logSegmentBytes < 65_536) errors.push('--log-segment-bytes must be at least 65536');
  checkBackupConfig(config, errors);
}

function checkListenUrls(config: NodeConfig, errors: string[]): void {
  const urlsByFlag = {
    '--listen-peer-urls': config.listenPeerURLs,
    '--listen-client-urls': config.listenClientURLs,
    '--listen-client-http-urls': config.listenClientHttpURLs,
    '--listen-metrics-urls': config.listenMetricsURLs,
  };
  const flagByAddress = new Map<string, string>();
  for (const [flag, urls] of Object.entries(urlsByFlag)) {
    for (const url of urls) {
      const address = url.replace(/^\w+:\/\//, '');
      const isSocketFile = url.startsWith('unix');
      const isIp = /^(\[|([\d.]*|localhost)([:/]|$))/.test(address);
      if (!isSocketFile && !isIp && flag !== '--listen-metrics-urls') {
        errors.push(`expected IP in URL for binding (${url})`);
      }
      // With port 0, the operating system chooses a different port for each listener.
      if (!isSocketFile && address.endsWith(':0')) continue;
      const other = flagByAddress.get(address) ?? flag;
      if (other !== flag) {
        errors.push(`${other} and ${flag} both use ${address}; give each its own address`);
      }
      flagByAddress.set(address, flag);
    }
  }
}

function checkBackupConfig(config: NodeConfig, errors: string[]): void {
  if (config.backupIntervalMs < 1_000) errors.push('--backup-interval must be at least 1s');
  if (config.backupVerifyIntervalMs !== 0 && config.backupVerifyIntervalMs < 1_000) {
    errors.push('--backup-verify-interval must be at least 1s, or 0');
  }
  if (config.backupKeyFile !== '' && config.backupDir !== '') {
    errors.push(
      '--backup-key-file does not encrypt the files in --backup-dir; remove --backup-dir, and use ' +
        '--backup-url, such as file:///PATH, whose backup is encrypted. The existing files remain ' +
        'unencrypted until you delete them',
    );
  }
  if (config.backupRetention < 1) errors.push('--backup-retention must be at least 1');
  if (config.backupMinCount < 1) errors.push('--backup-min-count must be at least 1');
  if (config.backupMaxAgeMs < 0) {
    errors.push('--backup-max-age must not be negative; use 0 to retain everything');
  }
}

/** As in etcd, 0 selects the default and a shorter interval is raised to the minimum. */
function progressMs(read: NodeFlags, warnings: string[]): number {
  const ms = read.durationMs('watch-progress-notify-interval');
  if (ms <= 0) return DEFAULT_FLAGS.durationMs('watch-progress-notify-interval');
  if (ms >= PROGRESS_MS_MIN) return ms;
  warnings.push(
    `--watch-progress-notify-interval ${ms}ms is below the minimum; using ${PROGRESS_MS_MIN}ms`,
  );
  return PROGRESS_MS_MIN;
}

/**
 * Upper bounds, measured with the shapes `put-large-value` and `txn-many-puts` of `npm run extreme`. A member
 * refuses only a request that cannot fit on its own, so several smaller ones can still exhaust its memory.
 */
const MEMORY_PER_REQUEST_BYTE = 10;
const MEMORY_PER_PUT = 2_048;
const ENCODED_PUT_BYTES_MIN = 8;

function checkRequestLimits(read: NodeFlags, limit: MemoryLimit, warnings: string[]): void {
  const bytes = Math.min(read.number('max-request-bytes'), WRITE_BYTES_MAX);
  if (bytes < read.number('max-request-bytes')) {
    warnings.push(`--max-request-bytes: a write cannot exceed ${WRITE_BYTES_MAX} bytes (63 MiB)`);
  }
  const puts = Math.min(read.number('max-txn-ops'), bytes / ENCODED_PUT_BYTES_MIN);
  for (const [flag, count, bytesEach] of [
    ['max-request-bytes', bytes, MEMORY_PER_REQUEST_BYTE],
    ['max-txn-ops', puts, MEMORY_PER_PUT],
  ] as const) {
    const countMax = Math.floor(limit.bytes / 2 / bytesEach);
    if (count <= countMax) continue;
    const mib = Math.ceil((count * bytesEach) / 2 ** 20);
    warnings.push(
      `--${flag} ${read.number(flag)} allows a request that can need up to ${mib} MiB of memory; ` +
        `lower it to ${countMax}, or raise --memory-limit and any container limit to at least ${2 * mib} MiB`,
    );
  }
}

/** k3s and RKE2 always set this. Ignoring it is safe, because a port that is in use fails the start. */
function reusePort(read: NodeFlags, warnings: string[]): boolean {
  if (!read.bool('socket-reuse-port')) return false;
  if (canReusePort()) return true;
  const runtime = `Node.js ${process.versions.node} on ${process.platform}`;
  warnings.push(`--socket-reuse-port has no effect: ${runtime} does not support it`);
  return false;
}

const HOUR_MS = 3_600_000;

/**
 * Interprets `--auto-compaction-mode` and `--auto-compaction-retention`.
 *
 * A bare number means hours or revisions, depending on the mode. A Go duration is accepted only in
 * periodic mode; in revision mode etcd would read its nanoseconds as revisions. Returns null if
 * auto-compaction is disabled or the flags are invalid.
 */
function autoCompactionPolicy(
  mode: string,
  retention: string,
  errors: string[],
): AutoCompactionPolicy | null {
  if (mode !== 'periodic' && mode !== 'revision') {
    if (mode === '') errors.push('undefined auto-compaction-mode');
    else errors.push(`unknown auto-compaction-mode ${JSON.stringify(mode)}`);
    return null;
  }
  const isNumber = /^\d+$/.test(retention);
  const amount = isNumber ? Number(retention) : parseDurationMs(retention);
  if (amount === null || (mode === 'revision' && !isNumber)) {
    const what =
      mode === 'revision' ? 'a number of revisions' : 'a number of hours or a duration such as 30m';
    errors.push(`--auto-compaction-retention must be ${what}, got ${JSON.stringify(retention)}`);
    return null;
  }
  if (mode === 'revision') {
    return amount > 0 ? { mode, keep: Math.min(amount, Number.MAX_SAFE_INTEGER) } : null;
  }
  const periodMs = isNumber ? amount * HOUR_MS : amount;
  if (periodMs > PERIOD_MS_MAX) {
    errors.push(`--auto-compaction-retention ${retention} is too long`);
    return null;
  }
  return periodMs > 0 ? { mode, periodMs } : null;
}

function readFallbackHost(text: string, errors: string[]): string {
  if (isIP(text) === 0 && !/^[\w.-]*$/.test(text)) {
    errors.push(
      `--peer-fallback-host must be a host name or an IP address without a port, got "${text}"`,
    );
  }
  return text;
}

/** Rejects 0, which disables other periodic tasks but would make an upgrade irreversible at once. */
function readAutoFinalizeMs(text: string, errors: string[]): number {
  const ms = text === 'never' ? Number.POSITIVE_INFINITY : Math.ceil(parseDurationMs(text) ?? 0);
  if (ms <= 0 || (text !== 'never' && !Number.isSafeInteger(ms))) {
    errors.push(
      `--auto-finalize-after must be a positive duration such as 72h, or never, got "${text}"`,
    );
  }
  return ms;
}

function readRevisionGap(text: string, errors: string[]): GapMode {
  const mode = GAP_MODES.find((one) => one === text);
  if (mode === undefined) errors.push(`--revision-gap must be on, off or finalize, got "${text}"`);
  return mode ?? 'on';
}
