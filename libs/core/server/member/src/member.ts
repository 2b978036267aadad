/**
 * Assembles one member from its storage, peers and API. The host provides the ports, polls the
 * member, and exits the process when `fatal` or `removed` is called. Optional features
 * are attached afterwards.
 */
import { Api, type ApiAttachment, type AuthPorts } from '@conclave/api';
import {
  type BlobStore,
  type CallHandler,
  type Clock,
  type Engine,
  type Index,
  type Probe,
  type Random,
  type Revision,
  type Scheduler,
  Status,
  type Tracer,
  assertEq,
  rejectCall,
  type FatalCause,
} from '@conclave/base';
import type { KnownPeer } from '@conclave/recovery';
import {
  type ApplyObserver,
  AutoCompaction,
  CorruptionCheck,
  type LeaderTask,
  type LogArchiver,
  type MemberHash,
  type PeerTransport,
  Replica,
  type ReplicaHooks,
  Scrub,
  type SnapshotTransfer,
} from '@conclave/replica';
import type { Backups, Throttle, Sha256 } from '@conclave/snapshot';
import { type WatchHub, WatchDispatcher } from '@conclave/watch';
import { EtcdError } from '@conclave/wire';
import { createBackups } from './snapshots/backup-service.js';
import { ClusterLog } from './cluster-log.js';
import { openForkStore } from './peers/fork-store.js';
import { openProvisionalStore } from './peers/provisional-store.js';
import { openWatermarkStore } from './peers/watermark-store.js';
import { Incarnations } from './peers/peer-table.js';
import type { MemberOptions } from './member-options.js';
import type { OpenedMember } from './startup/open-member.js';
import { PeerProber } from './peers/peer-prober.js';
import { PeerScheme, urlsToDial } from './peers/peer-scheme.js';
import { type PeerHostPorts, Peers } from './peers/peers.js';
import { Readiness } from './readiness.js';
import { AdaptiveThrottle, type ThrottleOptions } from './snapshots/adaptive-throttle.js';
import { SnapshotTraffic } from './snapshots/snapshot-traffic.js';
import { StrandedWatchers } from './stranded-watchers.js';
import { DamageMonitor, type VerifyData } from './damage-monitor.js';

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
  /** The peers that are known before the log lists them. */
  readonly known: readonly KnownPeer[];
  sha256(): Sha256;
  /** Returns a unique 64-bit ID in hex. */
  newBackupId(): string;
  /** Returns the ID for a member that is being added. */
  newMemberId(peerURLs: readonly string[]): bigint;
  /** If absent, password authentication is unavailable. */
  readonly auth?: AuthPorts;
  /** Absent if the data is not stored in files. */
  readonly verifyData?: VerifyData;
  readonly surveyMembers?: Api['context']['ports']['surveyMembers'];
  /** Requests the state hash from all other members. Calls `done` once, within a bounded time. */
  requestHashes(revision: Revision, done: (hashes: readonly MemberHash[]) => void): void;

  /**
   * Called on an unrecoverable failure. The member must stop. `cause` is set if its data must not be
   * used again.
   */
  fatal(message: string, cause?: FatalCause): void;
  /** Called when the member is removed from the cluster. Exit permanently after `delayMs`. */
  removed(delayMs: number): void;
}

/**
 * What an optional feature adds to a member (ADR 28). It can read the state, but changes it only by
 * proposing entries.
 */
export interface MemberAttachment extends ApiAttachment {
  readonly archiver?: LogArchiver;
  readonly observer?: ApplyObserver;
  readonly leaderTask?: LeaderTask;
  /** Runs at the end of each poll. */
  readonly poll?: (nowMs: number) => void;
  /** The times at which `poll` may have work to start. Some may have passed. */
  readonly deadlines?: () => readonly number[];
  readonly close?: (done: () => void) => void;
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
  /** Serves calls in any state. A host must not pass it a client's call before `readiness.isReady`. */
  readonly api: Api;
  readonly readiness: Readiness;
  readonly peerScheme: PeerScheme;
  readonly watches: WatchDispatcher;
  readonly backups: Backups;
  readonly options: MemberOptions;
  readonly ports: MemberPorts;
  readonly incarnations: Incarnations;
  readonly watermarks: ReturnType<typeof openWatermarkStore>;
  readonly #peers: Peers;
  readonly #snapshots: SnapshotTraffic;
  readonly #damage: DamageMonitor;
  readonly #attachments: MemberAttachment[] = [];
  readonly #hooks: ReplicaHooks = { archivers: [], observers: [], leaderTasks: [] };
  readonly #openedIndex: Index;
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
    this.#openedIndex = opened.machine.appliedIndex;
    this.options = options;
    this.ports = ports;
    const { scheduler, probe, random } = ports;
    const { throttle } = options;
    this.backups = createBackups({
      ...opened,
      clock: ports.clock,
      version: options.api.reportedVersion,
      engine: () => this.#engine,
      requestBatch: () => this.replica.requestBatch(),
      scanRowsMax: () => this.api.ledger.scanRows(options.api.maxRequestBytes),
      throttle: this.#newThrottle(throttle.backups),
      sha256: () => ports.sha256(),
      newId: () => ports.newBackupId(),
      fatal: (message, cause) => ports.fatal(message, cause),
    });
    this.#snapshots = this.#newSnapshots(this.#newThrottle(throttle.members));
    this.incarnations = new Incarnations(ports.peerFiles, (message) => ports.fatal(message));
    this.watermarks = openWatermarkStore(ports.peerFiles, (message) => ports.fatal(message));
    this.#peers = this.#newPeers();
    this.watches = new WatchDispatcher(options.watch, {
      store: opened.machine.store,
      scheduler,
      probe,
      random: random.fork(),
    });
    hooks?.watches?.(this.watches);
    hooks?.links?.(this.#peers, this.#snapshots, () => this.#running?.isLeader ?? false);
    this.replica = this.#newReplica();
    this.#running = this.replica;
    hooks?.replica?.(this.replica);
    this.api = new Api(options.api, {
      replica: this.replica,
      probe,
      random: random.fork(),
      scheduler,
      sizeBytes: () => this.#engine.sizeBytes(),
      isOnlyCopyDamaged: () => this.#damage.isOnlyCopyDamaged,
      backups: this.backups,
      newMemberId: (urls) => ports.newMemberId(urls),
      auth: ports.auth,
      surveyMembers: ports.surveyMembers,
    });
    this.replica.onLeaderChange(() => this.#peers.changed());
    // Listeners are also notified when the member has published itself, before it reports ready.
    this.replica.onLeaderChange(() => this.#pollApi());
    this.peerScheme = new PeerScheme(options, this.replica, probe);
    this.readiness = new Readiness(this.replica, opened, probe, this.peerScheme);
    this.readiness.onChange(() => this.#peers.changed());
    this.#handler = this.api.behind(this.readiness);
    this.#damage = this.#newDamageMonitor();
    this.#periodicTasks = this.#newPeriodicTasks();
  }

  /** Call this in the event-loop iteration that constructs the member, before any entry is applied. */
  attach(attachment: MemberAttachment): void {
    assertEq(this.replica.appliedIndex, this.#openedIndex, 'attach: before the first entry');
    const { archiver, observer, leaderTask } = attachment;
    if (archiver) this.#hooks.archivers.push(archiver);
    if (observer) this.#hooks.observers.push(observer);
    if (leaderTask) this.#hooks.leaderTasks.push(leaderTask);
    this.api.attach(attachment);
    this.#attachments.push(attachment);
  }

  /** See `RejectedPeers`. */
  get rejectedPeers(): readonly string[] {
    return this.#peers.rejected.names;
  }

  /** Resumes a partially received snapshot. Serve peers only after `done`. */
  resume(done: () => void): void {
    this.#snapshots.resume(done);
  }

  /** Returns when `poll` is next due. `wake` is called if it becomes due earlier. */
  nextPollMs(wake: () => void): number {
    const deadlines = this.#attachments.flatMap((one) => one.deadlines?.() ?? []);
    return this.replica.nextPollMs(wake, deadlines);
  }

  /** Runs the periodic work. `PollLoop` calls this at the time that `nextPollMs` returned. */
  poll(): void {
    const nowMs = this.ports.clock.monotonicMs();
    for (const task of this.#periodicTasks) task(nowMs);
    for (const attachment of this.#attachments) attachment.poll?.(nowMs);
  }

  /** Aborts transfers, backups and attachments, and calls `done` once they have released the engine. */
  close(done: () => void): void {
    const closers = this.#attachments.flatMap((one) => one.close ?? []);
    let left = closers.length + 1;
    const closed = (): void => void (--left === 0 && done());
    for (const close of closers) close(closed);
    this.#damage.close();
    this.#peers.close();
    this.#snapshots.close(closed);
  }

  #pollApi(): void {
    if (this.replica.published) this.api.poll();
  }

  /** The current engine. Installing a snapshot replaces it. */
  get #engine(): Engine {
    return this.#running?.engine ?? this.opened.engine;
  }

  #newThrottle(options: ThrottleOptions): Throttle {
    const { clock, later } = this.ports;
    const throttle = new AdaptiveThrottle(options, {
      monotonicMs: () => clock.monotonicMs(),
      latencies: () => {
        const { commitLatency, readIndexLatency } = this.replica.latencies;
        return [commitLatency, readIndexLatency];
      },
      stateBytes: () => this.#engine.sizeBytes().inUse,
      later,
    });
    return throttle.pause;
  }

  #newSnapshots(throttle: Throttle): SnapshotTraffic {
    const { clusterId, machine, log, home } = this.opened;
    const { clock, probe, random } = this.ports;
    const { sender, receiver } = this.options.snapshots;
    const feature = machine.featureSupported;
    return new SnapshotTraffic(
      { sender: { ...sender, clusterId }, receiver: { ...receiver, clusterId, feature } },
      {
        clock,
        backups: this.backups,
        directory: home,
        engine: () => this.#engine,
        appliedIndex: () => machine.appliedIndex,
        cutIndex: () => log.cut.index,
        damageReported: () => this.#damage.verify(true),
        open: (to, events) => this.#peers.openSnapshot(to, events),
        throttle,
        random: random.fork(),
        probe,
      },
    );
  }

  #newPeers(): Peers {
    const { clusterId, memberId, incarnation, machine } = this.opened;
    const { name, peerURLs } = this.options;
    const ports = this.ports;
    const feature = machine.featureSupported;
    return new Peers(
      {
        ...ports,
        incarnations: this.incarnations,
        identity: { clusterId, memberId, incarnation, feature, name, peerURLs },
        urlsToDial: (registered) => urlsToDial(registered, this.options),
        replica: () => this.#running,
        isReady: () => this.#handler !== NOT_READY && this.readiness.isReady,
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
    const ports = this.ports;
    const { name, replica } = this.options;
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
        hooks: this.#hooks,
        directory: home,
        transport: this.#peers,
        snapshots: this.#snapshots,
        watermarks: this.watermarks,
        forks: openForkStore(ports.peerFiles, (message) => ports.fatal(message)),
        provisionalIds: openProvisionalStore(ports.peerFiles, (message) => ports.fatal(message)),
        removed: () => ports.removed(REMOVAL_DELAY_MS),
      },
    );
  }

  #newDamageMonitor(): DamageMonitor {
    const { replica, ports } = this;
    return new DamageMonitor({
      replica,
      probe: ports.probe,
      verifyData: ports.verifyData,
      installedSnapshots: () => replica.timeline.installedSnapshots,
      voters: () => replica.machine.confState.voters,
      stop: (message) => ports.fatal(message, 'corrupt'),
    });
  }

  #newPeriodicTasks(): ((nowMs: number) => void)[] {
    const { replica } = this;
    const { probe, clock, requestHashes } = this.ports;
    const { autoCompaction, corruption, scrubIntervalMs } = this.options;
    const nowMs = clock.monotonicMs();
    const compaction =
      autoCompaction && new AutoCompaction(autoCompaction, { replica, probe }, nowMs);
    const check = new CorruptionCheck(corruption, { replica, probe, requestHashes }, nowMs);
    const finished = (): void => this.#damage.verify(false);
    const scrub = new Scrub(
      scrubIntervalMs,
      { replica, probe, log: this.opened.log, finished },
      nowMs,
    );
    const clusterLog = new ClusterLog(probe, replica.machine, replica);
    const stranded = new StrandedWatchers(replica, this.watches, probe);
    const prober = new PeerProber({
      probe,
      memberId: replica.memberId,
      members: () => replica.machine.members,
      isConnected: (id) => replica.isConnected(id),
    });
    return [
      () => replica.poll(),
      () => this.#pollApi(),
      (now) => this.api.ledger.poll(now),
      () => this.readiness.poll(),
      (now) => this.opened.machine.store.pollResponses(now),
      (now) => compaction?.poll(now),
      (now) => check.poll(now),
      (now) => scrub.poll(now),
      (now) => this.#damage.poll(now),
      (now) => this.#snapshots.tick(now),
      () => stranded.poll(),
      () => clusterLog.poll(),
      (now) => prober.poll(now),
      (now) => this.peerScheme.poll(now),
    ];
  }
}

/** Rejects calls before the member has started and after it has stopped. */
export const NOT_READY: CallHandler = {
  open: (call) => rejectCall(call, Status.UNAVAILABLE, EtcdError.STOPPED),
};
