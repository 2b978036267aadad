/**
 * A member process: the production `Member` on simulated ports. `MemberDisk` holds its persistent
 * state; `start` recreates everything else.
 */
import type { ArchiveUploader } from '@conclave/archive';
import { type CallHandler, NO_PROBE, type Probe, Random, crc32c, PollLoop } from '@conclave/base';
import {
  JOINING_LOG,
  type Member,
  type MemberPorts,
  NOT_READY,
  type OpenedMember,
  Startup,
  type StartupDisk,
  newClusterLog,
  resolveInitialMembers,
} from '@conclave/member';
import type { DurableLog } from '@conclave/log';
import type { BootstrapFlags, JoinHandler, KnownPeer } from '@conclave/recovery';
import type { Replica } from '@conclave/replica';
import {
  type CrashFate,
  ISOLATED_STARTUP,
  START_FLAGS,
  memoryStartupDisk,
  newMemoryMember,
  openMemoryMember,
} from '@conclave/testkit';
import type { MemberArchive } from '../archive/object-store.js';
import type { JoinContext } from '../auto-join/join-context.js';
import { JoinStartup } from '../auto-join/join-startup.js';
import { Host, type HostPorts } from './host.js';
import type { ResourceUsage } from '../checkers/bounds.js';
import { WatchRetentionChecker } from '../checkers/watch-retention.js';
import { type DiskImage, MemberDisk } from './member-disk.js';
import {
  type DrawnMemberSettings,
  memberOfURL,
  toMemberOptions,
  peerURL,
  placementOf,
} from './member-settings.js';
import { ObservedMachine, type ApplyObserver } from './observed-machine.js';
import { type PeerContext, SimPeerNetwork } from '../network/peer-network.js';
import { type AttachedFeatures, attachFeatures } from './optional-features.js';

export interface MemberContext extends PeerContext {
  readonly clusterId: bigint;
  readonly hostPorts: HostPorts;
  readonly shape: DrawnMemberSettings;
  /** Whether the workload includes large values. */
  readonly isBulky: boolean;
  /** See `Scenario.sendsRows`. */
  readonly sendsRows?: boolean;
  readonly observer: ApplyObserver;
  readonly archive: MemberArchive | null;
  /** Null unless members have `--auto-join`. */
  readonly joins: JoinContext | null;
  /**
   * Returns the member list that a joining member would fetch, or null if no member is available.
   */
  knownMembers(): readonly KnownPeer[] | null;
  wasRemoved(id: bigint): boolean;
  /** Chooses the release of a process that is starting. */
  featureSupported(member: SimMember): number;
  /** Called when the member exits with a fatal error. It may be restarted. */
  fatal(member: SimMember, message: string): void;
  /** Called when the member fails to start. */
  startFailed(member: SimMember, message: string): void;
  /** Called for each log line. Crash triggers match on the message. */
  logged(member: SimMember, message: string): void;
  /** Called when the member's leader or term changes. */
  reported(member: SimMember): void;
  /** Called when the member has published itself and can serve clients and gateways. */
  serving(member: SimMember): void;
}

/** An upper bound on the size of a workload row, including its previous value. */
const ROW_BYTES = 3_000;
/** An upper bound on the size of a bulk value. */
export const BULK_ROW_BYTES = 100_000;
/** The sender's `retainedMax`. */
const CHECKPOINTS_MAX = 2;
const SWEEP_MS = 100;

export class SimMember {
  /** With `--auto-join`, this changes when the member is replaced. */
  id: bigint;
  /** Null without `--auto-join`. */
  readonly joining: JoinStartup | null;
  readonly host: Host;
  readonly disk: MemberDisk;
  /** Dispatches calls to the current process. */
  readonly handler: CallHandler;
  readonly #context: MemberContext;
  readonly #random: Random;
  readonly #initialMembers: readonly KnownPeer[] | null;
  /** The bootstrap flags of the process. */
  flags: BootstrapFlags;
  /** Whether its data directory was wiped. Its peers must reject it from then on. */
  isWiped = false;
  /** Whether its disk was replaced by an older image. The member must detect that and exit. */
  isReverted = false;
  /** Whether it was removed from the cluster. It never starts again. */
  isRemoved = false;
  /** Whether its machine and disk were destroyed. It never starts again. */
  isLost = false;
  /** Whether it started with an empty log and has not installed a snapshot yet. */
  #isJoining: boolean;
  #running: Member | null = null;
  #features: AttachedFeatures | null = null;
  #network: SimPeerNetwork | null = null;
  #isListening = false;
  #wasServing = false;
  #isInstalling = false;

  /** `initialMembers` is null for a member that joins a running cluster. */
  constructor(
    context: MemberContext,
    id: bigint,
    initialMembers: readonly KnownPeer[] | null,
    driftPpm: number,
    random: Random,
  ) {
    this.#context = context;
    this.id = id;
    this.#random = random;
    this.#initialMembers = initialMembers;
    this.#isJoining = initialMembers === null;
    this.host = new Host(`m${id}`, driftPpm, context.hostPorts);
    this.flags = { name: this.host.name, advertisePeerURLs: [peerURL(id)], initialCluster: [] };
    const { time } = context.links;
    this.disk = new MemberDisk(this.host, () => time.nowMs, context.shape.disk, random.fork());
    this.disk.home.hasHardLinks = context.sendsRows !== true || id % 2n === 0n;
    this.disk.slowLogMs = placementOf(context.shape, id).slowDiskMs;
    this.handler = {
      open: (call) => (this.#running?.api ?? NOT_READY).open(call),
      unary: (head) => this.#running?.api.unary?.(head) ?? null,
    };
    this.joining = context.joins && this.#newJoinStartup(context.joins);
  }

  get replica(): Replica | null {
    return this.#running?.replica ?? null;
  }

  get uploader(): ArchiveUploader | null {
    return this.#features?.uploader ?? null;
  }

  get log(): DurableLog | null {
    return this.#running?.opened.log ?? null;
  }

  /** The replicated state of the running process. */
  get machine(): ObservedMachine | null {
    return (this.#running?.opened.machine ?? null) as ObservedMachine | null;
  }

  /** Its side of the peer network, or null until it listens. */
  get network(): SimPeerNetwork | null {
    return this.#isListening ? this.#network : null;
  }

  get joinHandler(): JoinHandler | null {
    const autoJoin = this.#isListening ? this.#features?.autoJoin : null;
    return autoJoin?.handle.bind(autoJoin) ?? this.joining?.handler ?? null;
  }

  /** True once it may serve clients. */
  get isServing(): boolean {
    return this.#running?.readiness.isReady === true;
  }

  /** Identifies the current process in recorded operations. */
  get serverProcess(): string {
    return `${this.host.name} ${this.host.generation}`;
  }

  /** Returns its memory use and the limits (I25) for the given number of clients. */
  resourceUsage(clients: number): ResourceUsage[] {
    if (this.#running === null) return [];
    const { replica, watches } = this.#running;
    const { shape } = this.#context;
    const owner = this.host.name;
    // A queue may exceed its limit by one history batch, plus one revision per watcher.
    const rowBytes = this.#context.isBulky ? BULK_ROW_BYTES + ROW_BYTES : ROW_BYTES;
    const slice = rowBytes * (shape.historyRowsMax + 100);
    const queueMax = shape.streamQueueBytesMax + slice;
    const overlayMax = shape.overlayBytesMax + 100 * rowBytes;
    const proposalsMax = 100 + 20 * clients;
    return [
      { owner, resource: 'bytes for a watcher', amount: watches.queuedBytes, max: queueMax },
      {
        owner,
        resource: 'bytes to be written',
        amount: replica.machine.overlayBytes,
        max: overlayMax,
      },
      {
        owner,
        resource: 'checkpoints',
        amount: this.disk.home.states.checkpoints,
        max: CHECKPOINTS_MAX,
      },
      { owner, resource: 'proposals', amount: replica.pendingProposals, max: proposalsMax },
    ];
  }

  start(): void {
    if (this.host.isUp || this.isRemoved || this.isLost) return;
    this.host.start();
    const { generation } = this.host;
    this.host.deliver(generation, () => {
      if (this.joining !== null) this.joining.start();
      else if (this.disk.home.identity === null) this.#bootstrap();
      else this.#restart();
    });
  }

  /**
   * Kills the process, with a power loss if `power` is set. `fate` determines how much of each disk
   * operation in flight survives; if it is null, that is random.
   */
  crash(power: boolean, fate: CrashFate | null = null): void {
    if (!this.host.isUp) return;
    if (this.#isInstalling) this.#context.coverage.count('killed while it installs');
    this.#isInstalling = false;
    if (!power) this.#network?.exit();
    this.host.kill();
    this.#running = this.#features = null;
    this.#network = null;
    this.#isListening = false;
    this.#wasServing = false;
    if (this.joining !== null) this.joining.handler = null;
    this.disk.crash(power, fate);
  }

  /** Crashes the member and deletes its data directory. */
  wipe(): void {
    this.crash(true);
    this.disk.wipe();
    this.joining?.damaged(null);
    this.isWiped = this.joining === null;
    this.#context.trace.note(this.host.name, 'is wiped');
  }

  /** Crashes the member and replaces its disk with an older image. */
  revert(image: DiskImage): void {
    this.crash(true);
    this.disk.restore(image);
    this.joining?.damaged(image.home.identity?.memberId ?? null);
    this.isReverted = this.joining === null;
    this.#context.trace.note(this.host.name, 'has an earlier copy of its disk');
  }

  /** Such a member bootstraps a new cluster from an empty directory without contacting any peer. */
  get bootstrappedAlone(): boolean {
    return this.#initialMembers?.length === 1;
  }

  /** Restarts the member at other peer URLs with the same data directory. */
  moveTo(advertisePeerURLs: readonly string[]): void {
    this.crash(false);
    this.flags = { ...this.flags, advertisePeerURLs };
    this.#context.trace.note(this.host.name, `moves to ${advertisePeerURLs.join()}`);
    this.#context.coverage.count('member moved');
    this.start();
  }

  /** Permanently destroys the machine and its disk. */
  lose(): void {
    this.crash(true);
    this.isLost = true;
    this.#context.trace.note(this.host.name, 'is lost');
  }

  /** Whether it dials one of these members, and can therefore discover the others. */
  knowsOneOf(ids: readonly bigint[]): boolean {
    return this.#network?.findsOneOf(ids) === true;
  }

  /** Called when the leader, term or member list changes. */
  reported(): void {
    this.#context.reported(this);
    if (this.#wasServing || !this.isServing) return;
    this.#wasServing = true;
    this.#context.serving(this);
  }

  /** Called when the member learns that it was removed. */
  #onRemoved(exitDelayMs: number): void {
    if (this.joining !== null) return this.joining.abandon({ cause: 'removed', message: '' });
    if (this.isRemoved) return;
    this.isRemoved = true;
    this.#context.trace.note(this.host.name, 'is removed');
    this.#context.coverage.count('member removed');
    this.host.after(exitDelayMs, () => this.crash(false));
  }

  #newJoinStartup(joins: JoinContext): JoinStartup {
    const { host, disk } = this;
    const { coverage, links } = this.#context;
    this.flags = { ...this.flags, initialCluster: this.#initialMembers ?? [] };
    return new JoinStartup(joins, {
      host,
      disk,
      coverage,
      flags: this.flags,
      probe: this.#probe(),
      open: (bootstrap, done) => this.#openData(bootstrap, done),
      run: ({ opened, known }) => this.#run(opened, known),
      failed: (message) => this.#context.startFailed(this, message),
      // The member's code is still on the stack, so kill the process in a separate event.
      restart: () =>
        host.after(0, () => {
          this.crash(false);
          links.time.after(100, () => this.start());
        }),
    });
  }

  #restart(): void {
    const { host } = this;
    const disk = memoryStartupDisk(() => this.disk.home, host.scheduler, {
      open: (bootstrap, done) => this.#openData(bootstrap, done),
    });
    const later = (task: () => void, ms: number): void => host.after(ms, task);
    const ports = { clock: host.clock, probe: NO_PROBE, disk, later, deriveMemberId: idOf };
    new Startup({ ...START_FLAGS, ...this.flags }, { ...ISOLATED_STARTUP, ...ports }).start(
      null,
      (result) => this.#opened(result instanceof Error ? result : result.opened, []),
    );
  }

  #bootstrap(): void {
    const known = this.#initialMembers ?? this.#context.knownMembers();
    if (known === null || !known.some((one) => one.id === this.id)) {
      // The member is not in the list: it was either removed or not added yet.
      if (this.#context.wasRemoved(this.id)) return this.#onRemoved(0);
      this.host.after(1_000, () => this.#bootstrap());
      return;
    }
    const initialCluster = known.map(({ id, peerURLs }) => ({ name: `m${id}`, peerURLs }));
    const self = known.find((one) => one.id === this.id) as KnownPeer;
    this.flags = { ...this.flags, initialCluster, advertisePeerURLs: self.peerURLs };
    const identity = {
      clusterId: this.#context.clusterId,
      memberId: this.id,
      incarnation: this.#random.uint64() | 1n,
    };
    const initialMembers = resolveInitialMembers(this.flags, idOf);
    const beginning = this.#initialMembers === null ? JOINING_LOG : newClusterLog(initialMembers);
    this.#openData({ identity, initialLog: beginning }, (result) => this.#opened(result, known));
  }

  #opened(result: OpenedMember | Error, known: readonly KnownPeer[]): void {
    if (result instanceof Error) this.#context.startFailed(this, result.message);
    else this.#run(result, known);
  }

  #openData(...[bootstrap, done]: Parameters<StartupDisk['open']>): void {
    const { shape, observer } = this.#context;
    const { segmentBytes: logSegmentBytes, compactionBatchRows, cacheBytesMax } = shape;
    // Small steps of compaction go with small slices of writes, so most transactions are staged.
    const writeSliceKeys = Math.ceil(compactionBatchRows / 3);
    // Simulated responses are small, so only scenarios with a small cache stream them.
    const sizes = { writeSliceKeys, streamedBytesMin: cacheBytesMax / 16, smallIndexKeys: 3 };
    const store = { compactionBatchRows, cacheBytesMax, ...sizes };
    openMemoryMember(
      this.disk.home,
      bootstrap,
      { logSegmentBytes, store, featureSupported: this.#context.featureSupported(this) },
      {
        probe: NO_PROBE,
        scheduler: this.host.scheduler,
        fatal: (message) => this.#context.fatal(this, message),
        newMachine: (options, ports) => new ObservedMachine(this, observer, options, ports),
      },
      done,
    );
  }

  #run(opened: OpenedMember, known: readonly KnownPeer[]): void {
    const { host } = this;
    this.id = opened.memberId;
    this.#context.joins?.checker.running(this.id);
    const options = toMemberOptions(
      this.#context.shape,
      this.id,
      host.name,
      this.flags.advertisePeerURLs,
    );
    this.#running = newMemoryMember(opened, options, this.#createPorts(known));
    const running = this.#running;
    const store = this.#context.archive?.store.connect(host);
    this.#features = attachFeatures(running, this.#context.shape, store, this.joining?.ports);
    new WatchRetentionChecker(host.name, () => this.#isInstalling).observe(running.watches);
    running.resume(() => {
      this.#isListening = true;
      new PollLoop(running, {
        clock: host.clock,
        after: (ms, task) => host.later(ms, task),
      }).start();
      host.every(SWEEP_MS, () => this.#network?.sweep());
    });
  }

  #createPorts(known: readonly KnownPeer[]): Omit<MemberPorts, 'requestHashes'> {
    const { host } = this;
    const told = this.flags.initialCluster;
    const others = told.filter(({ name }) => name !== host.name);
    return {
      clock: host.clock,
      scheduler: host.scheduler,
      probe: this.#probe(),
      random: this.#random.fork(),
      later: (task, ms) => (ms > 0 ? host.after(ms, task) : host.scheduler.yieldTo(task)),
      peerFiles: this.disk.home.peerFiles,
      known,
      configuredMembers: told,
      seeds: others.flatMap((one) => one.peerURLs),
      network: (side) => {
        this.#network = new SimPeerNetwork(this.#context, this, side);
        return this.#network;
      },
      fetchMembers: (urls, done) => this.#network?.fetchMembers(urls, done),
      sha256: checksum,
      newBackupId: () => this.#random.uint64().toString(16),
      newMemberId: (urls) => idOf(urls),
      fatal: (message, cause) => {
        if (this.joining === null || cause === undefined || cause === 'damaged')
          this.#context.fatal(this, message);
        else this.joining.abandon({ cause, message });
      },
      removed: (exitDelayMs) => this.#onRemoved(exitDelayMs),
    };
  }

  /**
   * Returns a probe that copies log lines to the transcript and counts some of them for coverage.
   */
  #probe(): Probe {
    const { trace, coverage } = this.#context;
    return {
      ...NO_PROBE,
      log: (level, message, fields) => {
        if (message === 'applying snapshot') {
          this.#isInstalling = true;
          this.#context.archive?.installsSnapshot(this.host);
        } else if (message === 'applied snapshot') {
          this.#isInstalling = false;
          coverage.count('snapshot installed');
          if (this.#isJoining) coverage.count('joiner caught up by snapshot');
          this.#isJoining = false;
        } else if (message === 'found a partially received snapshot') {
          coverage.count('half received state resumed');
          if (this.disk.home.isHalfReceivedAsFiles) coverage.count('half received files resumed');
        } else if (message === 'receiving snapshot') {
          coverage.count(`snapshot offered as ${String(fields?.['format'])}`);
        } else if (message === 'cannot use snapshot') {
          // Crashes and broken connections must never corrupt a transfer.
          const error = String(fields?.['error']);
          if (!error.includes('simulated I/O error')) this.#context.fatal(this, error);
        } else if (message === 'resuming snapshot transfer')
          coverage.count('snapshot gone on with');
        this.#context.logged(this, message);
        if (level === 'debug' || !trace.isOn) return;
        const parts = Object.entries(fields ?? {}).map(([k, v]) => `${k}=${String(v)}`);
        trace.line(this.host.name, `${message} ${parts.join(' ')}`);
      },
    };
  }
}

/** A simulated member's ID is part of its address. */
const idOf = (peerURLs: readonly string[]): bigint => memberOfURL(peerURLs[0] ?? '');

/** A cheap substitute for SHA-256 that is good enough to detect a changed backup. */
export function checksum(): ReturnType<MemberPorts['sha256']> {
  let crc = 0;
  return {
    update: (bytes) => void (crc = crc32c(bytes, crc)),
    digest: () => new Uint8Array(32).fill(crc & 0xff),
  };
}
