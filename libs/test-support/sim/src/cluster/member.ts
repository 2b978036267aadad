/**
 * One member as a process on a machine: the real `Member`, over simulated ports. What it keeps over its
 * death is in `MemberDisk`; everything else is made new by `start`.
 */
import { type CallHandler, NO_PROBE, type Probe, Random, crc32c } from '@conclave/base';
import {
  type FoundingFlags,
  JOINING,
  type KnownPeer,
  Member,
  type MemberPorts,
  NOT_READY,
  type OpenedMember,
  Pulse,
  foundedWith,
  foundersOf,
  openMember,
  swappedFor,
} from '@conclave/member';
import type { DurableLog } from '@conclave/log';
import type { Replica } from '@conclave/replica';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import type { CrashFate } from '@conclave/testkit';
import { Host, type HostPorts } from './host.js';
import type { Holding } from './judges/bounds.js';
import { type DiskImage, MemberDisk } from './member-disk.js';
import { type MemberShape, memberOfURL, optionsOf, peerURL } from './member-shape.js';
import { ObservedMachine, type ApplyObserver } from './observed-machine.js';
import { type PeersWorld, SimPeerNetwork } from './peer-network.js';

export interface MemberWorld extends PeersWorld {
  readonly hostPorts: HostPorts;
  readonly shape: MemberShape;
  /** Some values are large. */
  readonly isBulky: boolean;
  readonly observer: ApplyObserver;
  /** Who there is, as a running member tells one that joins; null: nobody answers. */
  knownMembers(): readonly KnownPeer[] | null;
  /** Whoever starts it knows that it was removed. */
  wasRemoved(id: bigint): boolean;
  /** The member's process ended by its own will; it may be started again. */
  fatal(member: SimMember, message: string): void;
  /** It cannot start, though nothing was done to its disk that it must not survive. */
  unbootable(member: SimMember, message: string): void;
  /** A member wrote a line to its log: it is at a point that has a name. */
  logged(member: SimMember, message: string): void;
  /** Leader or term changed at this member: those linked are told. */
  reported(member: SimMember): void;
  /** It published itself: clients and gateways may come. */
  serving(member: SimMember): void;
}

/** A row of the workload, previous value and all, is smaller. */
const ROW_BYTES = 3_000;
/** And one of those written in bulk. */
export const BULK_ROW_BYTES = 100_000;
const SWEEP_MS = 100;

export class SimMember {
  readonly id: bigint;
  readonly host: Host;
  readonly disk: MemberDisk;
  /** Answers calls with whatever process there is. */
  readonly handler: CallHandler;
  readonly #world: MemberWorld;
  readonly #random: Random;
  readonly #founders: readonly KnownPeer[] | null;
  /** The flags of its process, which name this member among others. */
  flags: FoundingFlags;
  /** Its data directory was lost: nobody takes it for itself any more. */
  isWiped = false;
  /** An earlier copy took the place of its disk: it must find that out, and end. */
  wentBack = false;
  /** Removed from the cluster: it never comes back. */
  isRemoved = false;
  /** Its machine is lost, disk and all: it never starts again. */
  isLost = false;
  /** It began with an empty log and has not got a snapshot since. */
  #isJoining: boolean;
  #running: Member | null = null;
  #network: SimPeerNetwork | null = null;
  #isListening = false;
  #wasServing = false;
  #isInstalling = false;

  /** `founders` null: it joins a cluster that runs. */
  constructor(
    world: MemberWorld,
    id: bigint,
    founders: readonly KnownPeer[] | null,
    driftPpm: number,
    random: Random,
  ) {
    this.#world = world;
    this.id = id;
    this.#random = random;
    this.#founders = founders;
    this.#isJoining = founders === null;
    this.host = new Host(`m${id}`, driftPpm, world.hostPorts);
    this.flags = { name: this.host.name, advertisePeerURLs: [peerURL(id)], initialCluster: [] };
    const { timeline } = world.links;
    this.disk = new MemberDisk(this.host, () => timeline.nowMs, world.shape.disk, random.fork());
    this.handler = {
      open: (call) => (this.#running?.api ?? NOT_READY).open(call),
      unary: (head) => this.#running?.api.unary?.(head) ?? null,
    };
  }

  get replica(): Replica | null {
    return this.#running?.replica ?? null;
  }

  get log(): DurableLog | null {
    return this.#running?.opened.log ?? null;
  }

  /** The replicated state of the running process. */
  get machine(): ObservedMachine | null {
    return (this.#running?.opened.machine ?? null) as ObservedMachine | null;
  }

  /** Its end of what is between members; null until it listens. */
  get network(): SimPeerNetwork | null {
    return this.#isListening ? this.#network : null;
  }

  /** True once it may serve clients. */
  get isServing(): boolean {
    return this.replica?.published === true;
  }

  /** This process of it, as clients name the door that they came through. */
  get door(): string {
    return `${this.host.name} ${this.host.life}`;
  }

  /** What it holds in memory for others, and how much of it is allowed (I25). `clients`: how many ask. */
  holdings(clients: number): Holding[] {
    if (this.#running === null) return [];
    const { replica, watches } = this.#running;
    const { shape } = this.#world;
    const who = this.host.name;
    // Over the bound comes one slice of history, and one revision for each watcher.
    const rowBytes = this.#world.isBulky ? BULK_ROW_BYTES + ROW_BYTES : ROW_BYTES;
    const slice = rowBytes * (shape.historyRowsMax + 100);
    const queueMax = shape.streamQueueBytesMax + slice;
    const overlayMax = shape.overlayBytesMax + 100 * rowBytes;
    const proposalsMax = 100 + 20 * clients;
    return [
      { who, what: 'bytes for a watcher', amount: watches.queuedBytes, max: queueMax },
      { who, what: 'bytes to be written', amount: replica.machine.overlayBytes, max: overlayMax },
      { who, what: 'proposals', amount: replica.pendingProposals, max: proposalsMax },
    ];
  }

  start(): void {
    if (this.host.isUp || this.isRemoved || this.isLost) return;
    this.host.start();
    const { life } = this.host;
    this.host.deliver(life, () => {
      if (this.disk.home.identity === null) this.#beBorn();
      else this.#open(null, []);
    });
  }

  /**
   * The process dies, with the machine's power or without; `fate` says what the disk has of operations
   * under way, else chance does.
   */
  crash(power: boolean, fate: CrashFate | null = null): void {
    if (!this.host.isUp) return;
    if (this.#isInstalling) this.#world.coverage.count('killed while it installs');
    this.#isInstalling = false;
    this.host.kill();
    this.#running = null;
    this.#network = null;
    this.#isListening = false;
    this.#wasServing = false;
    this.disk.crash(power, fate);
  }

  /** Somebody removes the data directory of a member that is down, or kills it for that. */
  wipe(): void {
    this.crash(true);
    this.disk.wipe();
    this.isWiped = true;
    this.#world.trace.note(this.host.name, 'is wiped');
  }

  /** Somebody puts an earlier copy of its disk in place. */
  goBack(image: DiskImage): void {
    this.crash(true);
    this.disk.restore(image);
    this.wentBack = true;
    this.#world.trace.note(this.host.name, 'has an earlier copy of its disk');
  }

  /** Started with an empty directory it would not ask anybody, but found a cluster anew. */
  get foundedAlone(): boolean {
    return this.#founders?.length === 1;
  }

  /** Its operator starts it elsewhere, with the same directory. */
  moveTo(advertisePeerURLs: readonly string[]): void {
    this.crash(false);
    this.flags = { ...this.flags, advertisePeerURLs };
    this.#world.trace.note(this.host.name, `moves to ${advertisePeerURLs.join()}`);
    this.#world.coverage.count('member moved');
    this.start();
  }

  /** The machine burns: process and disk are gone for good. */
  lose(): void {
    this.crash(true);
    this.isLost = true;
    this.#world.trace.note(this.host.name, 'is lost');
  }

  /** Can it hear of the others by one of these? */
  knowsOneOf(ids: readonly bigint[]): boolean {
    return this.#network?.findsOneOf(ids) === true;
  }

  /** Leader, term or members changed. */
  reported(): void {
    this.#world.reported(this);
    if (this.#wasServing || !this.isServing) return;
    this.#wasServing = true;
    this.#world.serving(this);
  }

  /** The cluster has removed this member. */
  #toldRemoved(lastWordsMs: number): void {
    if (this.isRemoved) return;
    this.isRemoved = true;
    this.#world.trace.note(this.host.name, 'is removed');
    this.#world.coverage.count('member removed');
    this.host.after(lastWordsMs, () => this.crash(false));
  }

  #beBorn(): void {
    const known = this.#founders ?? this.#world.knownMembers();
    if (known === null || !known.some((one) => one.id === this.id)) {
      // Not there yet, or not any more: the process ends, and whoever started it tries again.
      if (this.#world.wasRemoved(this.id)) return this.#toldRemoved(0);
      this.host.after(1_000, () => this.#beBorn());
      return;
    }
    const initialCluster = known.map(({ id, peerURLs }) => ({ name: `m${id}`, peerURLs }));
    const self = known.find((one) => one.id === this.id) as KnownPeer;
    this.flags = { ...this.flags, initialCluster, advertisePeerURLs: self.peerURLs };
    const identity = {
      clusterId: this.#world.clusterId,
      memberId: this.id,
      incarnation: this.#random.uint64() | 1n,
    };
    const founders = foundersOf(this.flags, idOf);
    const beginning = this.#founders === null ? JOINING : foundedWith(founders);
    this.#open({ identity, beginning }, known);
  }

  #open(birth: Parameters<typeof openMember>[1], known: readonly KnownPeer[]): void {
    const { shape, observer } = this.#world;
    const { segmentBytes: logSegmentBytes, compactionBatchRows, cacheBytesMax } = shape;
    const store = { compactionBatchRows, cacheBytesMax };
    openMember(
      this.disk.home,
      birth,
      { logSegmentBytes, store, featureSupported: FEATURE_SUPPORTED },
      {
        probe: NO_PROBE,
        scheduler: this.host.scheduler,
        fatal: (message) => this.#world.fatal(this, message),
        newMachine: (options, ports) => new ObservedMachine(this, observer, options, ports),
      },
      (failure, opened) => {
        if (opened === null) return this.#world.unbootable(this, failure?.message ?? 'no reason');
        const swapped = swappedFor(opened, this.flags, opened.machine.members, idOf);
        if (swapped === null) this.#run(opened, known);
        else this.#world.unbootable(this, `the directory of m${swapped} was expected`);
      },
    );
  }

  #run(opened: OpenedMember, known: readonly KnownPeer[]): void {
    const { host } = this;
    const options = optionsOf(this.#world.shape, host.name, this.flags.advertisePeerURLs);
    this.#running = new Member(opened, options, this.#portsOf(known));
    const running = this.#running;
    running.resume(() => {
      this.#isListening = true;
      new Pulse(running, {
        clock: host.clock,
        after: (ms, task) => host.later(ms, task),
      }).start();
      host.every(SWEEP_MS, () => this.#network?.sweep());
    });
  }

  #portsOf(known: readonly KnownPeer[]): MemberPorts {
    const { host } = this;
    const told = this.flags.initialCluster;
    const others = told.filter(({ name }) => name !== host.name);
    return {
      clock: host.clock,
      scheduler: host.scheduler,
      probe: this.#probe(),
      random: this.#random.fork(),
      later: (task, ms) => (ms > 0 ? host.after(ms, task) : host.scheduler.yieldTo(task)),
      aboutPeers: this.disk.home.aboutPeers,
      known,
      told,
      seeds: others.flatMap((one) => one.peerURLs),
      network: (side) => {
        this.#network = new SimPeerNetwork(this.#world, this, side);
        return this.#network;
      },
      askMembers: (urls, done) => this.#network?.askMembers(urls, done),
      sha256: checksum,
      newBackupId: () => this.#random.uint64().toString(16),
      newMemberId: (urls) => idOf(urls),
      askHashes: (_revision, done) => done([]),
      fatal: (message) => this.#world.fatal(this, message),
      removed: (lastWordsMs) => this.#toldRemoved(lastWordsMs),
    };
  }

  /** Log lines of the member become lines of the transcript; some are worth counting. */
  #probe(): Probe {
    const { trace, coverage } = this.#world;
    return {
      ...NO_PROBE,
      log: (level, message, fields) => {
        if (message === 'applying snapshot') this.#isInstalling = true;
        else if (message === 'applied snapshot') {
          this.#isInstalling = false;
          coverage.count('snapshot installed');
          if (this.#isJoining) coverage.count('joiner caught up by snapshot');
          this.#isJoining = false;
        } else if (message === 'found a partially received snapshot') {
          coverage.count('half received state resumed');
        } else if (message === 'resuming snapshot transfer')
          coverage.count('snapshot gone on with');
        this.#world.logged(this, message);
        if (level === 'debug' || !trace.isOn) return;
        const parts = Object.entries(fields ?? {}).map(([k, v]) => `${k}=${String(v)}`);
        trace.line(this.host.name, `${message} ${parts.join(' ')}`);
      },
    };
  }
}

/** In the simulator a member's id is in its address. */
const idOf = (peerURLs: readonly string[]): bigint => memberOfURL(peerURLs[0] ?? '');

/** Enough to tell a changed backup here. */
function checksum(): ReturnType<MemberPorts['sha256']> {
  let crc = 0;
  return {
    update: (bytes) => void (crc = crc32c(bytes, crc)),
    digest: () => new Uint8Array(32).fill(crc & 0xff),
  };
}
