/**
 * Assembles one member from its storage, peers and API. The host provides the ports, polls the
 * member, and exits the process when `fatal` or `removed` is called.
 */
import {
  Api,
  type ArchiveBrowserPort,
  type AuthPorts,
  type BackupFiles,
  type ProcessView,
} from '@conclave/api';
import { type ArchiveStore, ArchiveUploader } from '@conclave/archive';
import {
  type BlobStore,
  type CallHandler,
  type Clock,
  type Engine,
  type Probe,
  type Random,
  type Revision,
  type RollingFile,
  type Scheduler,
  Status,
  type Tracer,
  rejectCall,
} from '@conclave/base';
import { legacyRows } from '@conclave/mvcc';
import {
  AutoCompaction,
  CorruptionCheck,
  Scrub,
  type MemberHash,
  type PeerTransport,
  Replica,
  type SnapshotTransfer,
  AuditLog,
} from '@conclave/replica';
import type { Backups, Throttle, Sha256 } from '@conclave/snapshot';
import { type WatchHub, WatchDispatcher } from '@conclave/watch';
import { EtcdError } from '@conclave/wire';
import { createBackups } from './snapshots/backup-service.js';
import { ClusterLog, EventHistory } from './event-history.js';
import { AutoJoin, type AutoJoinHostPorts } from './join/auto-join.js';
import { openProvisionalStore } from './peers/provisional-store.js';
import { openWatermarkStore } from './peers/watermark-store.js';
import { Incarnations } from './peers/peer-table.js';
import type { KnownPeer } from './peers/known-peers.js';
import type { MemberOptions } from './member-options.js';
import type { OpenedMember } from './startup/open-member.js';
import { PeerProber } from './peers/peer-prober.js';
import { type PeerHostPorts, Peers } from './peers/peers.js';
import { AdaptiveThrottle, type ThrottleOptions } from './snapshots/adaptive-throttle.js';
import { SnapshotTraffic } from './snapshots/snapshot-traffic.js';

export interface MemberPorts extends PeerHostPorts {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  /** Absent if tracing is disabled. */
  readonly tracer?: Tracer | null;
  readonly random: Random;
  /** Runs `task` after `ms`. With 0, it runs in a later event-loop iteration. */
  later(task: () => void, ms: number): void;
  /** Small files with data about the peers. */
  readonly peerFiles: BlobStore;
  /** The audit log's file. If absent, the audit log is kept only in memory. */
  readonly auditFile?: RollingFile;
  /** The peers that are known before the log lists them. */
  readonly known: readonly KnownPeer[];
  sha256(): Sha256;
  /** Returns a unique 64-bit ID in hex. */
  newBackupId(): string;
  /** Returns the ID for a member that is being added. */
  newMemberId(peerURLs: readonly string[]): bigint;
  /** If absent, password authentication is unavailable. */
  readonly auth?: AuthPorts;
  /** If absent, no process statistics are reported. */
  readonly process?: ProcessView;
  readonly backupFiles?: BackupFiles | undefined;
  readonly archiveBrowser?: ArchiveBrowserPort | undefined;
  /** If absent, continuous backup is disabled. */
  readonly archiveStore?: ArchiveStore | undefined;
  /** Requests the state hash from all other members. Calls `done` once, within a bounded time. */
  requestHashes(revision: Revision, done: (hashes: readonly MemberHash[]) => void): void;
  /** Absent without `--auto-join`. */
  readonly autoJoin?: AutoJoinHostPorts | undefined;
  /**
   * Called on an unrecoverable failure. The member must stop. `cause` is set if its data must not be
   * used again.
   */
  fatal(message: string, cause?: 'corrupt' | 'rolled-back'): void;
  /** Called when the member is removed from the cluster. Exit permanently after `delayMs`. */
  removed(delayMs: number): void;
}

/** Lets a member that applied its own removal send its last acknowledgements. */
const REMOVAL_DELAY_MS = 1_000;

/** Hooks for test builds. Each is called once, before its arguments are used. */
export interface MemberTestHooks {
  links(transport: PeerTransport, snapshots: SnapshotTransfer, isLeader: () => boolean): void;
  watches(watches: WatchHub): void;
  replica(replica: Replica): void;
}

export class Member {
  readonly opened: OpenedMember;
  readonly replica: Replica;
  readonly api: Api;
  readonly watches: WatchDispatcher;
  readonly backups: Backups;
  /** Null without a `ProcessView`. The host calls its `stop` during a clean shutdown. */
  readonly history: EventHistory | null;
  /** Null without `--auto-join`. */
  readonly autoJoin: AutoJoin | null;
  readonly uploader: ArchiveUploader | undefined;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  readonly #peers: Peers;
  readonly #snapshots: SnapshotTraffic;
  readonly #auditLog: AuditLog;
  readonly #periodicTasks: readonly ((nowMs: number) => void)[];
  /** The parts refer to each other, so these two are set only once they have been constructed. */
  #running: Replica | null = null;
  #handler: CallHandler = NOT_READY;

  constructor(
    opened: OpenedMember,
    options: MemberOptions,
    ports: MemberPorts,
    hooks: Partial<MemberTestHooks> | null = null,
  ) {
    this.opened = opened;
    this.#options = options;
    this.#ports = ports;
    const { scheduler, probe, random } = ports;
    const { throttle } = options;
    this.backups = createBackups({
      ...opened,
      clock: ports.clock,
      version: options.api.reportedVersion,
      engine: () => this.#engine,
      throttle: this.#newThrottle(throttle.backups),
      sha256: () => ports.sha256(),
      newId: () => ports.newBackupId(),
      fatal: (message) => ports.fatal(message),
    });
    this.#snapshots = this.#newSnapshots(this.#newThrottle(throttle.members));
    this.uploader = ports.archiveStore && this.#newUploader(ports.archiveStore);
    const incarnations = new Incarnations(ports.peerFiles, (message) => ports.fatal(message));
    this.#peers = this.#newPeers(incarnations);
    this.watches = new WatchDispatcher(options.watch, {
      store: opened.machine.store,
      scheduler,
      probe,
      random: random.fork(),
    });
    const { clock, auditFile: file = null } = ports;
    this.#auditLog = new AuditLog({ clock, file, probe, lastIndex: opened.log.lastIndex });
    hooks?.watches?.(this.watches);
    hooks?.links?.(this.#peers, this.#snapshots, () => this.#running?.isLeader ?? false);
    this.replica = this.#newReplica();
    this.#running = this.replica;
    hooks?.replica?.(this.replica);
    this.replica.onLeaderChange(() => this.#peers.changed());
    this.history = this.#newHistory();
    this.api = new Api(options.api, {
      replica: this.replica,
      trail: this.#auditLog,
      events: () => this.history?.events ?? [],
      probe,
      random: random.fork(),
      scheduler,
      sizeBytes: () => this.#engine.sizeBytes(),
      backups: this.backups,
      newMemberId: (urls) => ports.newMemberId(urls),
      auth: ports.auth,
      process: ports.process,
      backupFiles: ports.backupFiles,
      archiveBrowser: ports.archiveBrowser,
    });
    this.#handler = this.api;
    // Listeners are also notified when the member has published itself, before it reports ready.
    this.replica.onLeaderChange(() => this.#pollApi());
    this.autoJoin = this.#newAutoJoin(incarnations);
    this.#periodicTasks = this.#newPeriodicTasks();
  }

  /** Resumes a partially received snapshot. Serve peers only after `done`. */
  resume(done: () => void): void {
    this.#snapshots.resume(done);
  }

  /** Returns when `poll` is next due. `wake` is called if it becomes due earlier. */
  nextPollMs(wake: () => void): number {
    return this.replica.nextPollMs(wake, this.uploader?.deadlines);
  }

  /** Runs the periodic work. Call this at the time that `nextPollMs` returned, or every 10 ms. */
  poll(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    for (const task of this.#periodicTasks) task(nowMs);
  }

  /** Aborts snapshot transfers and backups, and calls `done` once they have released the engine. */
  close(done: () => void): void {
    this.uploader?.close();
    this.#peers.close();
    this.#snapshots.close(() => this.#auditLog.close(done));
  }

  #pollApi(): void {
    if (this.replica.published) this.api.poll();
  }

  /** The current engine. Installing a snapshot replaces it. */
  get #engine(): Engine {
    return this.#running?.engine ?? this.opened.engine;
  }

  #newThrottle(options: ThrottleOptions): Throttle {
    const { clock, later } = this.#ports;
    const throttle = new AdaptiveThrottle(options, {
      monotonicMs: () => clock.monotonicMs(),
      latencies: () => {
        const { commitLatency, readIndexLatency } = this.replica.timeline;
        return [commitLatency, readIndexLatency];
      },
      stateBytes: () => this.#engine.sizeBytes().inUse,
      later,
    });
    return throttle.pause;
  }

  #newSnapshots(throttle: Throttle): SnapshotTraffic {
    const { clusterId, machine, log, home } = this.opened;
    const { clock, probe, random } = this.#ports;
    const { sender, receiver } = this.#options.snapshots;
    const feature = machine.featureSupported;
    return new SnapshotTraffic(
      { sender: { ...sender, clusterId }, receiver: { ...receiver, clusterId, feature } },
      {
        clock,
        backups: this.backups,
        directory: home,
        engine: () => this.#engine,
        portableRows: legacyRows,
        appliedIndex: () => machine.appliedIndex,
        cutIndex: () => log.cut.index,
        open: (to, events) => this.#peers.openSnapshot(to, events),
        throttle,
        random: random.fork(),
        probe,
      },
    );
  }

  #newUploader(store: ArchiveStore): ArchiveUploader {
    const { machine, log } = this.opened;
    const { clock, probe } = this.#ports;
    return new ArchiveUploader(this.#options.archive, {
      store,
      machine,
      log,
      backups: this.backups,
      replica: () => this.replica,
      clock,
      probe,
      newId: () => this.#ports.newBackupId(),
    });
  }

  #newAutoJoin(incarnations: Incarnations): AutoJoin | null {
    const { autoJoin, probe } = this.#ports;
    if (autoJoin === undefined) return null;
    return new AutoJoin({
      ...autoJoin,
      probe,
      replica: this.replica,
      options: this.#options.api,
      peerURLs: this.#options.peerURLs,
      incarnationOf: (id) => incarnations.of(id),
      corrupt: (message) => this.#ports.fatal(message, 'corrupt'),
    });
  }

  #newPeers(incarnations: Incarnations): Peers {
    const { clusterId, memberId, incarnation, machine } = this.opened;
    const { name, peerURLs } = this.#options;
    const ports = this.#ports;
    const feature = machine.featureSupported;
    return new Peers(
      {
        ...ports,
        incarnations,
        identity: { clusterId, memberId, incarnation, feature, name, peerURLs },
        replica: () => this.#running,
        removed: (delayMs) => {
          this.api.removed();
          ports.removed(delayMs);
        },
        handler: {
          open: (call) => this.#handler.open(call),
          unary: (head) => this.#handler.unary?.(head) ?? null,
        },
        acceptSnapshot: (from, stream) => this.#snapshots.accept(from, stream),
      },
      ports.known,
    );
  }

  #newReplica(): Replica {
    const { clusterId, memberId, incarnation, machine, log, engine, home, bootstrapped } =
      this.opened;
    const ports = this.#ports;
    const { name, replica } = this.#options;
    const identity = { clusterId, memberId, incarnation, name };
    const { skippedIndex, stateDigest } = this.opened;
    return new Replica(
      {
        ...replica,
        ...identity,
        skippedIndex,
        stateDigest,
        restarted: !bootstrapped,
        seed: ports.random.uint32(),
      },
      {
        clock: ports.clock,
        scheduler: ports.scheduler,
        probe: ports.probe,
        tracer: ports.tracer ?? null,
        fatal: (message, cause) => ports.fatal(message, cause),
        log,
        engine,
        machine,
        watches: this.watches,
        auditLog: this.#auditLog,
        archiver: this.uploader,
        directory: home,
        transport: this.#peers,
        snapshots: this.#snapshots,
        watermarks: openWatermarkStore(ports.peerFiles, (message) => ports.fatal(message)),
        provisionalIds: openProvisionalStore(ports.peerFiles, (message) => ports.fatal(message)),
        removed: () => ports.removed(REMOVAL_DELAY_MS),
      },
    );
  }

  #newHistory(): EventHistory | null {
    const { clock, probe, peerFiles: files, process: host } = this.#ports;
    if (host === undefined) return null;
    const self = { name: this.#options.name, version: host.version };
    const history = new EventHistory(self, { clock, probe, files }, this.replica);
    this.replica.onLeaderChange(() => history.leaderChanged());
    history.leaderChanged();
    return history;
  }

  #newPeriodicTasks(): ((nowMs: number) => void)[] {
    const { replica } = this;
    const { probe, clock, requestHashes } = this.#ports;
    const { autoCompaction, corruption, scrubIntervalMs } = this.#options;
    const nowMs = clock.monotonicMs();
    const compaction =
      autoCompaction && new AutoCompaction(autoCompaction, { replica, probe }, nowMs);
    const check = new CorruptionCheck(corruption, { replica, probe, requestHashes }, nowMs);
    const scrub = new Scrub(scrubIntervalMs, { replica, probe }, nowMs);
    const clusterLog = new ClusterLog(probe, replica.machine, replica);
    const prober = new PeerProber({
      probe,
      memberId: replica.memberId,
      members: () => replica.machine.members,
      isConnected: (id) => replica.isConnected(id),
    });
    return [
      (now) => this.#auditLog.tick(now),
      () => replica.poll(),
      () => this.#pollApi(),
      (now) => this.opened.machine.store.pollResponses(now),
      (now) => compaction?.poll(now),
      (now) => check.poll(now),
      (now) => scrub.poll(now),
      (now) => this.#snapshots.tick(now),
      (now) => this.uploader?.poll(now),
      () => clusterLog.poll(),
      () => this.history?.poll(),
      (now) => prober.poll(now),
      (now) => this.autoJoin?.poll(now),
    ];
  }
}

/** Rejects calls before the member has started and after it has stopped. */
export const NOT_READY: CallHandler = {
  open: (call) => rejectCall(call, Status.UNAVAILABLE, EtcdError.STOPPED),
};
