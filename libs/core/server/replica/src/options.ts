import type {
  Channel,
  Clock,
  DataDirectory,
  Engine,
  Index,
  Probe,
  Scheduler,
  Tracer,
  FatalCause,
} from '@conclave/base';
import type { DurableLog } from '@conclave/log';
import type { PeerWatermark } from '@conclave/raft';
import type { Applied, MemberRecord, StateMachine } from '@conclave/statemachine';
import type { WatchHub } from '@conclave/watch';
import type { RaftMessage, SnapshotMeta } from '@conclave/wire';
import type { ProvisionalStore } from './timeline/provisional-epochs.js';
import type { Cancel, Proposal, ProposalResult, RequestOrigin } from './types.js';

export interface ReplicaOptions {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** Published through the log once a leader is known. */
  readonly name: string;
  readonly clientURLs: readonly string[];
  readonly incarnation: bigint;
  /** The length of a Raft tick, which is also the heartbeat interval. */
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly preVote: boolean;
  /** Leadership moves to the healthy voter with the highest priority. */
  readonly leaderPriority: number;
  /** Whether this member is a standby for as long as it is a learner. */
  readonly standby?: boolean;
  /** How long this member must run a new release before automatic finalization. May be Infinity. */
  readonly autoFinalizeMs: number;
  /** `--finalize-upgrade`: up to this feature number, older data is raised despite a hold. */
  readonly approvedFeature: number;
  /** How long priorities are suspended after a requested transfer. Defaults to 5 minutes. */
  readonly manualLeaderHoldMs?: number;
  /** The maximum size of an entry, including its header. */
  readonly requestBytesMax: number;
  /** The number of applied entries that the log retains for lagging followers. */
  readonly catchUpEntries: number;
  /** A larger log is cut regardless of the number of entries, because a snapshot is faster to send. */
  readonly catchUpBytes: number;
  /** The minimum number of entries between two cuts of the log. */
  readonly snapshotCount: number;
  /** The engine is flushed after this many bytes, or this long after a change. */
  readonly flushBytes: number;
  readonly flushIntervalMs: number;
  /** The state size above which the API rejects writes. Unlimited by default. */
  readonly quotaBytes?: number;
  /** Applying pauses when this many applied bytes have not been written to the engine. */
  readonly overlayBytesMax: number;
  /** The size of the applied entries that stay in memory for lagging followers. */
  readonly raftCacheBytesMax: number;
  /** Writes are rejected while the pending proposals have this total size. */
  readonly proposalBytesMax: number;
  /**
   * The index of an entry that is applied as an empty one, and then cut from the log so that no new
   * member receives it. This member must be the only one.
   */
  readonly skippedIndex?: number;
  /** An entry that takes this long to apply is logged and counted. Defaults to 100. */
  readonly warningApplyMs?: number;
  /** This build's cluster version, as `major.minor.0`. */
  readonly clusterVersion: string;
  /** The interval between checkpoints of a lease's remaining TTL. 0 or absent disables them. */
  readonly leaseCheckpointMs?: number;
  /**
   * Whether the member has run before, in which case it checks that its disk was not reverted.
   */
  readonly restarted?: boolean;
  /** Seeds Raft's election timeouts and the request IDs. */
  readonly seed: number;
  /** The digest of a restored state to which no entry has been applied. */
  readonly stateDigest?: number | null;
}

/** Sends Raft messages. Implemented over `peer-links`, and by the simulator. */
export interface PeerTransport {
  /** `messages` is valid only during the call. Messages may be lost, but are never altered. */
  send(to: bigint, messages: readonly RaftMessage[]): void;
  /** The monotonic time since which `id` has been continuously connected, or null. */
  connectedSinceMs(id: bigint): number | null;
  /** The monotonic time at which the last Raft message from `id` arrived, or -Infinity. */
  receivedMs(id: bigint): number;
  /** Whether a process with an older release is running as `id`, even if it was refused. */
  runsOlderRelease(id: bigint): boolean;
  /** The round-trip time of the connection to `id`, or 0 if it is unknown. */
  roundTripMs(id: bigint): number;
  /** Called at startup and after every membership change. */
  membersChanged(members: readonly MemberRecord[]): void;
  /** The channel for calls to a member. */
  channel(id: bigint): Channel | null;
}

/** Transfers snapshots outside the Raft message stream. `member` implements it over `snapshot`. */
export interface SnapshotTransfer {
  /**
   * Streams the engine's current state to a member. Calls `done(meta)` once that member has
   * verified it, or `done(null)` if the transfer fails.
   */
  send(to: bigint, done: (meta: SnapshotMeta | null) => void): void;
  /**
   * Takes ownership of the received and verified snapshot `meta`. Returns null if there is none.
   */
  take(meta: SnapshotMeta): ReceivedState | null;
  /**
   * The log must retain the entries after this index for snapshots that are being sent or may be
   * resumed. 0 means all entries, and null means none.
   */
  readonly retainedIndex: Index | null;
  /** While urgent, transfers are not throttled, because the log cannot be retained much longer. */
  setUrgent(isUrgent: boolean): void;
  /**
   * Aborts all outgoing transfers before the engine is closed, and calls `released` once that
   * engine is no longer in use. It does not wait for later snapshots of another engine.
   */
  release(released: () => void): void;
}

/** A complete state in its own directory, open and flushed. */
export interface ReceivedState {
  readonly stateNumber: number;
  readonly engine: Engine;
}

/** Copies committed entries from the log, as a continuous backup does. */
export interface LogArchiver {
  /** Called after each entry, in order, before its response is sent. */
  applied(applied: Applied): void;
  /** The log should retain the entries after this index. Null if it need not retain any. */
  readonly retainedIndex: Index | null;
}

export interface ApplyObserver {
  /** Called after each entry and its response. `origin` is empty unless this member received the request. */
  applied(applied: Applied, origin: RequestOrigin): void;
}

/** Runs on the leader, with each pass over the leases. */
export type LeaderTask = (
  propose: (proposal: Proposal, done: (result: ProposalResult) => void) => Cancel,
) => void;

/** The parts of optional features. The lists may grow until the first entry is applied. */
export interface ReplicaHooks {
  readonly archivers: LogArchiver[];
  readonly observers: ApplyObserver[];
  readonly leaderTasks: LeaderTask[];
}

/** Persists which members have forked. A change need not be durable when its call returns. */
export interface ForkStore {
  /** The commit index of each forked member. */
  readonly known: ReadonlyMap<bigint, number>;
  save(id: bigint, peerCommit: number): void;
  remove(id: bigint): void;
}

/**
 * Persists the peers' watermarks for Raft's revert check (`raft/src/election/revert-check.ts`).
 * They are written when a peer disconnects or the leader changes. Client writes never wait for
 * this, and a lost update only makes the check less sensitive.
 */
export interface WatermarkStore {
  /** The last saved watermarks, by member ID. */
  readonly known: ReadonlyMap<bigint, PeerWatermark>;
  save(id: bigint, held: PeerWatermark): void;
}

export interface ReplicaPorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  /** Absent if tracing is disabled. */
  readonly tracer?: Tracer | null;
  readonly log: DurableLog;
  readonly engine: Engine;
  readonly machine: StateMachine;
  readonly directory: DataDirectory;
  readonly watches: WatchHub;
  readonly transport: PeerTransport;
  readonly snapshots: SnapshotTransfer;
  /** If absent, the peers' watermarks are not persisted. */
  readonly watermarks?: WatermarkStore;
  /** If absent, the provisional IDs of the timeline are not persisted. */
  readonly provisionalIds?: ProvisionalStore;
  /** If absent, forks are not persisted. */
  readonly forks?: ForkStore;
  readonly hooks: ReplicaHooks;
  /** Called on a disk failure or a broken invariant. The process must exit. */
  readonly fatal: (message: string, cause?: FatalCause) => void;
  /** Called when this member is removed from the cluster. */
  readonly removed: () => void;
}
