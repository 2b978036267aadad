/** A member's settings, and the options for each package that are derived from them. */
import { ETCD_DEFAULTS } from '@conclave/base';
import { type MemoryHost, fixedMemory } from '@conclave/memory';
import { API_DEFAULTS, type ApiOptions, QUOTA_BYTES_DEFAULT } from '@conclave/api';
import type {
  AutoCompactionPolicy,
  CorruptionCheckOptions,
  ReplicaOptions,
} from '@conclave/replica';
import type { SnapshotExchange } from '@conclave/snapshot';
import type { WatchOptions } from '@conclave/watch';
import type { ThrottleOptions } from './snapshots/adaptive-throttle.js';

const KIB = 1024;
const MIB = 1024 * KIB;
/** As in etcd: the allowance for gRPC overhead above the maximum request size. */
const GRPC_OVERHEAD_BYTES = 512 * KIB;

/** The operator's settings, named after their flags. */
export interface MemberSettings {
  readonly name: string;
  readonly advertisePeerURLs: readonly string[];
  readonly listenPeerURLs: readonly string[];
  readonly advertiseClientURLs: readonly string[];
  readonly heartbeatMs: number;
  readonly electionMs: number;
  readonly preVote: boolean;
  readonly leaderPriority: number;
  readonly standby: boolean;
  /** Infinity disables automatic finalization. */
  readonly autoFinalizeMs: number;
  /** `--finalize-upgrade`, or 0. */
  readonly approvedFeature: number;
  readonly snapshotCount: number;
  readonly catchUpEntries: number;
  /** 0 means no limit. */
  readonly quotaBytes: number;
  readonly maxTxnOps: number;
  readonly maxRequestBytes: number;
  readonly maxLearners: number;
  readonly strictReconfigCheck: boolean;
  readonly warningApplyMs: number;
  readonly watchProgressMs: number;
  readonly leaseCheckpointMs: number;
  readonly autoCompaction: AutoCompactionPolicy | null;
  readonly corruptCheckMs: number;
  readonly compactHashCheckMs: number;
  readonly scrubIntervalMs: number;
  /** Follows the limits that end the process, and not `--memory-limit`. */
  readonly memoryHost: MemoryHost;
  /** The replica's shares of `--memory-limit`. */
  readonly memory: {
    readonly raftCacheBytes: number;
    readonly pendingProposalBytes: number;
    readonly unwrittenStateBytes: number;
  };
}

type ExchangeOptions = ConstructorParameters<typeof SnapshotExchange>[0];

export interface MemberOptions {
  readonly name: string;
  readonly peerURLs: readonly string[];
  readonly listenPeerURLs: readonly string[];
  readonly replica: Omit<
    ReplicaOptions,
    'clusterId' | 'memberId' | 'incarnation' | 'name' | 'restarted' | 'seed'
  >;
  readonly api: ApiOptions;
  readonly watch: WatchOptions;
  readonly snapshots: {
    readonly sender: Omit<ExchangeOptions['sender'], 'clusterId'>;
    readonly receiver: Omit<ExchangeOptions['receiver'], 'clusterId' | 'feature'>;
  };
  /** The throttles for snapshots and backups. */
  readonly throttle: {
    readonly members: ThrottleOptions;
    readonly backups: ThrottleOptions;
  };
  readonly autoCompaction: AutoCompactionPolicy | null;
  readonly scrubIntervalMs: number;
  readonly corruption: CorruptionCheckOptions;
}

const THROTTLE = { bytesPerSecondMin: 8 * MIB };

const SNAPSHOTS: MemberOptions['snapshots'] = {
  sender: {
    // A chunk blocks the event loop for about 1.5 ms.
    chunkBytes: 128 * KIB,
    // The largest multiple of the page size that fits in a chunk.
    fileBlockBytes: MIB - 4 * KIB,
    retainedMax: 2,
    // Long enough for a receiver to be restarted, which then resumes the transfer.
    retentionTicks: 1_200,
    silenceTicksMax: 300,
    attemptsMax: 3,
    retryTicks: 5,
  },
  receiver: {
    rowBytesMax: 64 * MIB,
    creditChunks: 16,
    flushBytes: 32 * MIB,
    retentionTicks: 1_200,
  },
};

/** Log entries, Raft frames and stored rows are limited to 64 MiB, including their headers. */
export const WRITE_BYTES_MAX = 63 * MIB;

/** `version` is the etcd version that the member reports. */
export function memberOptions(settings: MemberSettings, version: string): MemberOptions {
  const { heartbeatMs, electionMs, quotaBytes, maxRequestBytes, warningApplyMs } = settings;
  const clusterVersion = clusterVersionOf(version);
  return {
    name: settings.name,
    peerURLs: settings.advertisePeerURLs,
    listenPeerURLs: settings.listenPeerURLs,
    replica: {
      clientURLs: settings.advertiseClientURLs,
      tickMs: heartbeatMs,
      electionTicks: Math.ceil(electionMs / heartbeatMs),
      preVote: settings.preVote,
      leaderPriority: settings.leaderPriority,
      standby: settings.standby,
      autoFinalizeMs: settings.autoFinalizeMs,
      approvedFeature: settings.approvedFeature,
      requestBytesMax: Math.min(maxRequestBytes, WRITE_BYTES_MAX),
      catchUpEntries: settings.catchUpEntries,
      catchUpBytes: 256 * MIB,
      snapshotCount: settings.snapshotCount,
      flushBytes: 32 * MIB,
      flushIntervalMs: 10_000,
      overlayBytesMax: settings.memory.unwrittenStateBytes,
      raftCacheBytesMax: settings.memory.raftCacheBytes,
      proposalBytesMax: settings.memory.pendingProposalBytes,
      ...(quotaBytes === 0 ? {} : { quotaBytes }),
      warningApplyMs,
      clusterVersion,
      leaseCheckpointMs: settings.leaseCheckpointMs,
    },
    api: {
      reportedVersion: version,
      maxRequestBytes,
      maxTxnOps: settings.maxTxnOps,
      quotaBytes: quotaBytes === 0 ? -1 : quotaBytes,
      queuedWriteBytesMax: settings.memory.pendingProposalBytes,
      copiedBytesMax: Math.max(settings.memory.pendingProposalBytes, maxRequestBytes),
      memoryHost: settings.memoryHost,
      maxLearners: settings.maxLearners,
      strictReconfigCheck: settings.strictReconfigCheck,
      warningApplyMs,
    },
    watch: {
      progressIntervalMs: settings.watchProgressMs,
      fragmentBytesMax: maxRequestBytes + GRPC_OVERHEAD_BYTES,
      watchersPerStreamMax: 131_072,
      historyRowsMax: 2_000,
      streamQueueBytesMax: 4 * MIB,
      blockCacheBytesMax: settings.memory.unwrittenStateBytes,
    },
    snapshots: SNAPSHOTS,
    throttle: {
      members: { ...THROTTLE, targetSeconds: 30 },
      // A client is waiting for a backup, often with a timeout.
      backups: { ...THROTTLE, targetSeconds: 5 },
    },
    autoCompaction: settings.autoCompaction,
    scrubIntervalMs: scrubIntervalMs(settings),
    corruption: {
      stateEveryMs: settings.corruptCheckMs,
      compactionsEveryMs: settings.compactHashCheckMs,
    },
  };
}

/** The settings of a member without flags, for tests and benchmarks. */
export const SETTINGS_DEFAULT: MemberSettings = Object.freeze({
  name: 'default',
  advertisePeerURLs: ['http://localhost:2380'],
  listenPeerURLs: ['http://localhost:2380'],
  advertiseClientURLs: ['http://localhost:2379'],
  heartbeatMs: 100,
  electionMs: ETCD_DEFAULTS.electionMs,
  preVote: true,
  leaderPriority: 0,
  standby: false,
  autoFinalizeMs: 72 * 3_600_000,
  approvedFeature: 0,
  snapshotCount: 10_000,
  catchUpEntries: 5_000,
  quotaBytes: QUOTA_BYTES_DEFAULT,
  maxTxnOps: API_DEFAULTS.maxTxnOps,
  maxRequestBytes: API_DEFAULTS.maxRequestBytes,
  maxLearners: API_DEFAULTS.maxLearners,
  strictReconfigCheck: API_DEFAULTS.strictReconfigCheck,
  warningApplyMs: 100,
  watchProgressMs: 600_000,
  leaseCheckpointMs: 0,
  autoCompaction: null,
  corruptCheckMs: 0,
  compactHashCheckMs: 0,
  scrubIntervalMs: 24 * 60 * 60_000,
  memoryHost: fixedMemory(),
  memory: {
    raftCacheBytes: 16 * MIB,
    pendingProposalBytes: 256 * MIB,
    unwrittenStateBytes: 64 * MIB,
  },
});

/** etcd's corruption checks cover the stored values, so enabling one also schedules the scrub. */
function scrubIntervalMs(settings: MemberSettings): number {
  const intervals = [
    settings.scrubIntervalMs,
    settings.corruptCheckMs,
    settings.compactHashCheckMs,
  ];
  const enabled = intervals.filter((ms) => ms > 0);
  return enabled.length === 0 ? 0 : Math.min(...enabled);
}

/** Converts `3.7.1` to `3.7.0`. */
function clusterVersionOf(version: string): string {
  const [major, minor] = version.split('.');
  return `${major}.${minor}.0`;
}
