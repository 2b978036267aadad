/**
 * One whole member, put together: what it keeps, whom it deals with, what it answers. Whoever runs it
 * gives it time (`beat`), a network, and ends it when it says so.
 */
import { Api, type AuthPorts, type BackupFiles, type ProcessView } from '@conclave/api';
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
import {
  AutoCompaction,
  CorruptionCheck,
  type MemberHash,
  type PeerTransport,
  Replica,
  type SnapshotTransfer,
  Trail,
} from '@conclave/replica';
import type { Backups, Pace, Sha256 } from '@conclave/snapshot';
import { type WatchHub, WatchRoom } from '@conclave/watch';
import { EtcdError } from '@conclave/wire';
import { backupRoom } from './backup-room.js';
import { ClusterLog } from './cluster-log.js';
import { keptHeld } from './held.js';
import { Incarnations } from './incarnations.js';
import type { KnownPeer } from './known-peers.js';
import type { MemberOptions } from './member-options.js';
import type { OpenedMember } from './open-member.js';
import { PeerProber } from './peer-prober.js';
import { Peers, type PeersPorts } from './peers.js';
import { SnapshotPace, type SnapshotPaceOptions } from './snapshot-pace.js';
import { SnapshotTraffic } from './snapshot-traffic.js';

export interface MemberPorts extends Pick<PeersPorts, 'network' | 'askMembers' | 'told' | 'seeds'> {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly probe: Probe;
  /** Absent: traces are off. */
  readonly tracer?: Tracer | null;
  readonly random: Random;
  /** `ms` 0: in a later turn. */
  later(task: () => void, ms: number): void;
  /** Small files about the other members. */
  readonly aboutPeers: BlobStore;
  /** Where it is kept who changed what; absent: for as long as the process runs, in memory. */
  readonly trailFile?: RollingFile;
  /** Who there is before the log says it. */
  readonly known: readonly KnownPeer[];
  sha256(): Sha256;
  /** 64 bits in hex that no other backup has. */
  newBackupId(): string;
  /** The id of a member that joins now. */
  newMemberId(peerURLs: readonly string[]): bigint;
  /** Without it nobody can log in with a password. */
  readonly auth?: AuthPorts;
  /** Without it nobody learns how the process is. */
  readonly process?: ProcessView;
  readonly backupFiles?: BackupFiles | undefined;
  /** Asks all other members for the hash of their state, and answers once, within bounded time. */
  askHashes(revision: Revision, done: (hashes: readonly MemberHash[]) => void): void;
  /** The member cannot go on: end the process. */
  fatal(message: string): void;
  /** It was removed from the cluster: end the process for good, once `lastWordsMs` have passed. */
  removed(lastWordsMs: number): void;
}

/** One that applied its own removal: for its last acknowledgements to leave. */
const LAST_WORDS_MS = 1_000;

/** What a test build may come between. Each is called once, before the parts are used. */
export interface MemberSeams {
  links(transport: PeerTransport, snapshots: SnapshotTransfer, isLeader: () => boolean): void;
  watches(watches: WatchHub): void;
  replica(replica: Replica): void;
}

export class Member {
  readonly opened: OpenedMember;
  readonly replica: Replica;
  readonly api: Api;
  readonly watches: WatchRoom;
  readonly backups: Backups;
  readonly #options: MemberOptions;
  readonly #ports: MemberPorts;
  readonly #peers: Peers;
  readonly #snapshots: SnapshotTraffic;
  readonly #trail: Trail;
  readonly #timed: readonly ((nowMs: number) => void)[];
  /** Parts know each other in a circle: these two stand once the member does. */
  #running: Replica | null = null;
  #answering: CallHandler = NOT_READY;

  constructor(
    opened: OpenedMember,
    options: MemberOptions,
    ports: MemberPorts,
    seams: Partial<MemberSeams> | null = null,
  ) {
    this.opened = opened;
    this.#options = options;
    this.#ports = ports;
    const { scheduler, probe, random } = ports;
    const { pace } = options;
    this.backups = backupRoom({
      ...opened,
      clock: ports.clock,
      version: options.api.reportedVersion,
      engine: () => this.#engine,
      pace: this.#newPace(pace.backups),
      sha256: () => ports.sha256(),
      newId: () => ports.newBackupId(),
    });
    this.#snapshots = this.#newSnapshots(this.#newPace(pace.members));
    this.#peers = this.#newPeers();
    this.watches = new WatchRoom(options.watch, {
      store: opened.machine.store,
      scheduler,
      probe,
      random: random.fork(),
    });
    const { clock, trailFile: file = null } = ports;
    this.#trail = new Trail({ clock, file, probe, lastIndex: opened.log.lastIndex });
    seams?.watches?.(this.watches);
    seams?.links?.(this.#peers, this.#snapshots, () => this.#running?.isLeader ?? false);
    this.replica = this.#newReplica();
    this.#running = this.replica;
    seams?.replica?.(this.replica);
    this.replica.onLeaderChange(() => this.#peers.changed());
    this.api = new Api(options.api, {
      replica: this.replica,
      trail: this.#trail,
      probe,
      random: random.fork(),
      scheduler,
      sizeBytes: () => this.#engine.sizeBytes(),
      backups: this.backups,
      newMemberId: (urls) => ports.newMemberId(urls),
      ...(ports.auth === undefined ? {} : { auth: ports.auth }),
      ...(ports.process === undefined ? {} : { process: ports.process }),
      ...(ports.backupFiles === undefined ? {} : { backupFiles: ports.backupFiles }),
    });
    this.#answering = this.api;
    // Listeners are also notified when the member has published itself, before it reports ready.
    this.replica.onLeaderChange(() => this.#pollApi());
    this.#timed = this.#whatTakesTime();
  }

  /** Goes on with a snapshot that was half received. Peers are served only after `done`. */
  resume(done: () => void): void {
    this.#snapshots.resume(done);
  }

  /** When `beat` is due next; `stirred` is called if it should come sooner after all. */
  nextBeatMs(stirred: () => void): number {
    return this.replica.nextPollMs(stirred);
  }

  /** Time passes: to be called when `nextBeatMs` says, or every 10 ms. */
  beat(): void {
    const nowMs = this.#ports.clock.monotonicMs();
    for (const task of this.#timed) task(nowMs);
  }

  /** Ends what others are sent; `done` once nothing of the state's engine is held. */
  close(done: () => void): void {
    this.#peers.close();
    this.#snapshots.close(() => this.#trail.close(done));
  }

  #pollApi(): void {
    if (this.replica.published) this.api.poll();
  }

  /** Another one after a snapshot was installed. */
  get #engine(): Engine {
    return this.#running?.engine ?? this.opened.engine;
  }

  #newPace(options: SnapshotPaceOptions): Pace {
    const { clock, later } = this.#ports;
    const pace = new SnapshotPace(options, {
      monotonicMs: () => clock.monotonicMs(),
      appliedIndex: () => this.opened.machine.appliedIndex,
      stateBytes: () => this.#engine.sizeBytes().inUse,
      later,
    });
    return pace.pause;
  }

  #newSnapshots(pace: Pace): SnapshotTraffic {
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
        appliedIndex: () => machine.appliedIndex,
        cutIndex: () => log.cut.index,
        open: (to, events) => this.#peers.openSnapshot(to, events),
        pace,
        random: random.fork(),
        probe,
      },
    );
  }

  #newPeers(): Peers {
    const { clusterId, memberId, incarnation, machine } = this.opened;
    const { name, peerURLs } = this.#options;
    const ports = this.#ports;
    const fatal = (message: string): void => ports.fatal(message);
    const feature = machine.featureSupported;
    return new Peers(
      {
        ...ports,
        incarnations: new Incarnations(ports.aboutPeers, fatal),
        identity: { clusterId, memberId, incarnation, feature, name, peerURLs },
        replica: () => this.#running,
        handler: {
          open: (call) => this.#answering.open(call),
          unary: (head) => this.#answering.unary?.(head) ?? null,
        },
        acceptSnapshot: (from, stream) => this.#snapshots.accept(from, stream),
      },
      ports.known,
    );
  }

  #newReplica(): Replica {
    const { clusterId, memberId, incarnation, machine, log, engine, home, born } = this.opened;
    const ports = this.#ports;
    const fatal = (message: string): void => ports.fatal(message);
    const { name, replica } = this.#options;
    const identity = { clusterId, memberId, incarnation, name };
    return new Replica(
      { ...replica, ...identity, restarted: !born, seed: ports.random.uint32() },
      {
        clock: ports.clock,
        scheduler: ports.scheduler,
        probe: ports.probe,
        tracer: ports.tracer ?? null,
        log,
        engine,
        machine,
        watches: this.watches,
        auditLog: this.#trail,
        directory: home,
        transport: this.#peers,
        snapshots: this.#snapshots,
        watermarks: keptHeld(ports.aboutPeers, fatal),
        fatal,
        removed: () => ports.removed(LAST_WORDS_MS),
      },
    );
  }

  #whatTakesTime(): ((nowMs: number) => void)[] {
    const { replica } = this;
    const { probe, clock, askHashes } = this.#ports;
    const { autoCompaction, corruption } = this.#options;
    const nowMs = clock.monotonicMs();
    const compaction =
      autoCompaction && new AutoCompaction(autoCompaction, { replica, probe }, nowMs);
    const check = new CorruptionCheck(
      corruption,
      { replica, probe, requestHashes: askHashes },
      nowMs,
    );
    const clusterLog = new ClusterLog(probe, replica.machine, replica);
    const prober = new PeerProber({
      probe,
      memberId: replica.memberId,
      members: () => replica.machine.members,
      isConnected: (id) => replica.isConnected(id),
    });
    return [
      (now) => this.#trail.tick(now),
      () => replica.poll(),
      () => this.#pollApi(),
      (now) => compaction?.poll(now),
      (now) => check.poll(now),
      (now) => this.#snapshots.tick(now),
      () => clusterLog.beat(),
      (now) => prober.beat(now),
    ];
  }
}

/** Answers before the member stands, and after its end. */
export const NOT_READY: CallHandler = {
  open: (call) => rejectCall(call, Status.UNAVAILABLE, EtcdError.STOPPED),
};
