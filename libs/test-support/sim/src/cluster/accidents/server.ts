/**
 * A machine that runs `conclave-node` under a supervisor. It runs the
 * production `Startup` and `Member`, and is restarted with the same flags whenever it exits.
 */
import { type CallHandler, NO_PROBE, type Probe, type Random, PollLoop } from '@conclave/base';
import {
  type Member,
  type MemberPorts,
  NOT_READY,
  type OpenedMember,
  Startup,
  type StartupDisk,
  type StartupPorts,
  attachPresence,
  bootstrapMember,
  restoredLog,
} from '@conclave/member';
import {
  type BootstrapFlags,
  type JoinHandler,
  type JoinStore,
  type KnownPeer,
  type PeerReport,
  type StartFlags,
  type UnusableData,
  markUnusable,
} from '@conclave/recovery';
import {
  ISOLATED_STARTUP,
  START_FLAGS,
  memoryStartupDisk,
  newMemoryMember,
  openMemoryMember,
} from '@conclave/testkit';
import { joinTransport } from '../auto-join/join-transport.js';
import { type PeerContext, SimPeerNetwork } from '../network/peer-network.js';
import { Host, type HostPorts } from '../processes/host.js';
import { checksum } from '../processes/member.js';
import { type DiskImage, MemberDisk } from '../processes/member-disk.js';
import { type DrawnMemberSettings, toMemberOptions } from '../processes/member-settings.js';
import type { Deployment } from './deployment.js';
import { type TimelineNode, type TimelineTree, TaggedMachine } from './timeline-tree.js';
import { type NewData, readBackups, restoredState } from './restore.js';
import { attachFeatures } from '../processes/optional-features.js';

/** How often a member redials its peers. */
const SWEEP_MS = 100;
const RESTART_MS = 3_000;

export interface ServerEvents {
  /** The server begins to read the archive. It passes the point that it chooses to the result. */
  choosing(server: Server): (point: string | null) => void;
  /** The server creates its data, from a backup if `restored` is set. */
  creating(server: Server, data: NewData, restored: TimelineNode | null): void;
  /** The server has replaced the state `node` by itself. */
  replaced(server: Server, node: TimelineNode): void;
  /** The member stops by itself. */
  exiting(server: Server, reason: string): void;
  logged(server: Server, message: string): void;
  /** The leader, the term or the member list has changed. */
  reported?(server: Server): void;
}

export interface ServerContext extends PeerContext {
  readonly hostPorts: HostPorts;
  readonly settings: DrawnMemberSettings;
  readonly replaceDeadMs: number | undefined;
  readonly tree: TimelineTree;
  readonly events: ServerEvents;
  at(url: string): Server | undefined;
}

export interface Volume extends DiskImage {
  readonly node: TimelineNode;
}

export class Server {
  readonly host: Host;
  readonly deployment: Deployment;
  readonly context: ServerContext;
  readonly handler: CallHandler = { open: (call) => (this.member?.api ?? NOT_READY).open(call) };
  /** The optional flags override those of the deployment. */
  flags: BootstrapFlags & Partial<StartFlags>;
  forceNewCluster = false;
  /** The file that `conclavectl recover` has written. */
  request: Uint8Array | null = null;
  /** The `--initial-cluster` of this host, if it differs from the deployment's. */
  listed: BootstrapFlags['initialCluster'] | null = null;
  /** The operator can neither read nor start this machine. */
  isAway = false;
  id = 0n;
  member: Member | null = null;
  /** Null until the member listens. */
  network: SimPeerNetwork | null = null;
  joinHandler: JoinHandler | null = null;
  /** Set while the process listens, but has not started its member. */
  waiting: Startup | null = null;
  readonly #disk: MemberDisk;
  readonly #random: Random;
  readonly #store: JoinStore;
  readonly #probe: Probe;
  /** The number of faults that keep the machine off. */
  #holds = 0;
  /** The state of the last process that used this disk. */
  #node: TimelineNode;

  constructor(
    context: ServerContext,
    name: string,
    deployment: Deployment,
    flags: BootstrapFlags,
    random: Random,
  ) {
    this.context = context;
    this.host = new Host(name, 0, context.hostPorts);
    this.deployment = deployment;
    this.flags = flags;
    this.#random = random;
    this.#node = context.tree.root;
    const nowMs = (): number => context.links.time.nowMs;
    const disk = new MemberDisk(this.host, nowMs, context.settings.disk, random.fork());
    this.#disk = disk;
    this.#store = { read: () => disk.joinRecord, write: (bytes) => (disk.joinRecord = bytes) };
    const log: Probe['log'] = (level, message, fields) => {
      context.events.logged(this, message);
      if (level === 'debug' || !context.trace.isOn) return;
      const parts = Object.entries(fields ?? {}).map(([key, value]) => `${key}=${String(value)}`);
      context.trace.line(name, `${message} ${parts.join(' ')}`);
    };
    this.#probe = { ...NO_PROBE, log };
  }

  get url(): string {
    return this.flags.advertisePeerURLs[0] ?? '';
  }

  get log(): OpenedMember['log'] | null {
    return this.member?.opened.log ?? null;
  }

  get machine(): TaggedMachine | null {
    return (this.member?.opened.machine ?? null) as TaggedMachine | null;
  }

  /** What this machine has applied. Its disk holds these entries, even while it is off. */
  get node(): TimelineNode {
    return this.machine?.node ?? this.#node;
  }

  reported(): void {
    this.context.events.reported?.(this);
  }

  /** Whether a member listens on `other`, and this machine can connect to it. */
  reaches(other: Server): boolean {
    return other.network !== null && this.#hasRoute(other);
  }

  #hasRoute(other: Server): boolean {
    const { network } = this.context.links;
    const isBlocked =
      network.isBlocked(this.host, other.host) || network.isBlocked(other.host, this.host);
    return other !== this && other.context === this.context && !isBlocked;
  }

  /** Returns a copy of the disk. */
  image(): Volume {
    return { ...this.#disk.image(), node: this.node };
  }

  /** Replaces the disk of a machine that is off. Null is an empty disk. */
  mount(volume: Volume | null): void {
    if (volume === null) this.#disk.wipe();
    else this.#disk.clone(volume);
    this.#node = volume?.node ?? this.context.tree.root;
  }

  /** Gives a machine that is off another address. */
  moveTo(url: string): void {
    const { name, initialCluster: before } = this.flags;
    const initialCluster = before.map((one) =>
      one.name === name ? { name, peerURLs: [url] } : one,
    );
    this.flags = { name, advertisePeerURLs: [url], initialCluster };
  }

  /** Turns the machine off until the returned function is called. */
  hold(power = true): () => void {
    this.#holds++;
    this.#kill(power);
    return () => {
      this.#holds--;
      this.start();
    };
  }

  /** `abandoned` is set if the previous member in this process has stopped using its data. */
  start(abandoned: UnusableData | null = null): void {
    if (this.host.isUp || this.#holds > 0) return;
    this.host.start();
    this.host.after(0, () => {
      const startup: Startup = new Startup(
        this.#startFlags(),
        this.#startupPorts(() => startup),
      );
      startup.start(abandoned, (result) => {
        if (result instanceof Error) this.#exit(result.message);
        else this.#run(result.opened, result.known);
      });
    });
  }

  #kill(power: boolean): void {
    if (!this.host.isUp) return;
    this.#node = this.node;
    if (!power) this.network?.exit();
    this.host.kill();
    this.member = this.network = this.joinHandler = this.waiting = null;
    this.#disk.crash(power, null);
  }

  /** With `--auto-join`, a process whose data is unusable goes on to join the cluster again. */
  #exit(reason: string, cause?: UnusableData['cause']): void {
    const { trace, events, links } = this.context;
    trace.note(this.host.name, `exits: ${reason}`);
    events.exiting(this, reason);
    const rejoins = this.deployment.bootstrap !== 'static' && cause !== undefined;
    const committed = cause === 'removed' ? undefined : this.member?.replica.timeline.committed;
    const unusable = rejoins ? { cause, message: reason, committed } : null;
    if (unusable !== null && cause !== 'removed') markUnusable(this.#store, unusable);
    // The member's code is still on the stack, so kill the process in a separate event.
    this.host.after(0, () => {
      this.#kill(false);
      if (rejoins) this.start(unusable);
      else links.time.after(RESTART_MS, () => this.start());
    });
  }

  #startFlags(): StartFlags {
    const { bootstrap, token, archive, restores } = this.deployment;
    return {
      ...START_FLAGS,
      tokenKind: bootstrap === 'discovery' ? 'discovery' : 'default',
      joinToken: token,
      autoJoin: bootstrap === 'static' ? null : { rejoinsAfterRemoval: false },
      force: this.forceNewCluster,
      backupUrl: archive === null ? '' : 'memory',
      restore: restores
        ? { url: 'memory', isBackupUrl: true, hasTarget: false, options: '' }
        : null,
      ...this.flags,
    };
  }

  #joinTransport(): ReturnType<typeof joinTransport> {
    const { links, at } = this.context;
    return joinTransport({ network: links.network, resolve: at }, this.host);
  }

  #startupPorts(startup: () => Startup): StartupPorts {
    const { host, deployment, flags, context } = this;
    return {
      ...ISOLATED_STARTUP,
      clock: host.clock,
      probe: this.#probe,
      later: (task, ms) => host.after(ms, task),
      disk: memoryStartupDisk(() => this.#disk.home, host.scheduler, {
        joinRecord: this.#store,
        request: { read: () => this.request, remove: () => void (this.request = null) },
        open: (bootstrap, done) => this.#open(bootstrap, done),
        restore: (identity, known, restorePoint, done) =>
          this.#restore({ identity, isInitial: true, restorePoint }, known, done),
        moveAside: (cause, done) => {
          const { node } = this;
          this.mount(null);
          if (cause !== 'saved') context.events.replaced(this, node);
          host.after(5, () => done());
        },
      }),
      listen: (done) => {
        this.waiting = startup();
        this.joinHandler = this.waiting.handle.bind(this.waiting);
        done();
      },
      transport: this.#joinTransport(),
      queryPeer: (url, _timeoutMs, done) => {
        const report = this.#reportAt(url);
        host.after(1, () => done(report ?? new Error('connection refused')));
      },
      resolve: (done) => host.after(1, () => done(deployment.resolve(flags, this.listed))),
      findSelf: (members, done) =>
        done(members.find(({ peerURLs }) => peerURLs.includes(this.url))),
      removeFirstStartMark: (done) => {
        deployment.isMarkedNew = false;
        done(undefined);
      },
      readBackups: (done) => {
        const chosen = context.events.choosing(this);
        readBackups(deployment, host, (facts) => {
          if (facts.point === null || typeof facts.point === 'string') chosen(facts.point);
          done(facts);
        });
      },
      newIncarnation: () => BigInt(this.#random.uint32()) | 0x1_0000n,
      deriveMemberId: deployment.memberIdOf,
      deriveClusterId: deployment.clusterIdOf,
    };
  }

  /** What `queryPeer` of the node app returns. */
  #reportAt(url: string): PeerReport | null {
    const other = this.context.at(url);
    if (other === undefined || !this.#hasRoute(other)) return null;
    const withStarts = <T extends { readonly clientURLs: readonly string[] }>(all: readonly T[]) =>
      all.map((one) => ({ ...one, hasStarted: one.clientURLs.length > 0 }));
    const status = other.waiting?.status;
    if (status?.type === 'member') {
      return {
        ...status,
        members: withStarts(status.members),
        isForcing: status.isForcing === true,
      };
    }
    if (other.member === null || other.network === null) return null;
    const { clusterId, memberId, commitIndex, machine, leaderId } = other.member.replica;
    const ids = { clusterId, memberId, commitIndex, feature: machine.feature };
    return { ...ids, members: withStarts(machine.members), hasLeader: leaderId !== 0n };
  }

  #restore(data: NewData, known: readonly KnownPeer[], done: (failure?: Error) => void): void {
    const { tree, events, settings } = this.context;
    const restored = restoredState(
      tree,
      this.deployment.archive?.objects ?? new Map(),
      data,
      known,
    );
    if (typeof restored === 'string') return done(new Error(`cannot restore: ${restored}`));
    events.creating(this, data, restored.node);
    const ops = restored.rows.map((row) => ({ type: 'put' as const, ...row }));
    bootstrapMember(
      this.#disk.home,
      data.identity,
      restoredLog(known.map(({ id }) => id)),
      { logSegmentBytes: settings.segmentBytes },
      (engine, filled) => engine.write(ops, () => engine.flush(() => filled(null))),
      () => {
        this.#disk.crash(false, 'all');
        done();
      },
    );
  }

  #open(...[bootstrap, done]: Parameters<StartupDisk['open']>): void {
    const { host } = this;
    const { tree, settings, events } = this.context;
    if (bootstrap !== null) {
      const isInitial = bootstrap.initialLog.entries.length > 0;
      events.creating(this, { identity: bootstrap.identity, isInitial, restorePoint: null }, null);
    }
    const store = { cacheBytesMax: settings.cacheBytesMax };
    openMemoryMember(
      this.#disk.home,
      bootstrap,
      { logSegmentBytes: settings.segmentBytes, store },
      {
        probe: this.#probe,
        scheduler: host.scheduler,
        fatal: (message) => this.#exit(message),
        newMachine: (...parts) => new TaggedMachine(tree, host.name, ...parts),
      },
      done,
    );
  }

  #run(opened: OpenedMember, known: readonly KnownPeer[]): void {
    const { host, flags, deployment, context } = this;
    this.id = opened.memberId;
    const options = toMemberOptions(context.settings, this.id, flags.name, flags.advertisePeerURLs);
    let network: SimPeerNetwork | null = null;
    const joining = {
      token: deployment.token,
      replaceDeadMs: context.replaceDeadMs,
      transport: this.#joinTransport(),
      store: this.#store,
    };
    const member = newMemoryMember(opened, options, {
      clock: host.clock,
      scheduler: host.scheduler,
      probe: this.#probe,
      random: this.#random.fork(),
      later: (task, ms) => (ms > 0 ? host.after(ms, task) : host.scheduler.yieldTo(task)),
      peerFiles: this.#disk.home.peerFiles,
      known,
      configuredMembers: flags.initialCluster,
      seeds: this.#seeds,
      network: (side) => (network = new SimPeerNetwork(context, this, side)),
      fetchMembers: this.#fetchMembers,
      sha256: checksum,
      newBackupId: () => this.#random.uint64().toString(16).padStart(16, '0'),
      newMemberId: () => this.#random.uint64() | 1n,
      fatal: (message, cause) => this.#exit(message, cause === 'damaged' ? undefined : cause),
      removed: () => this.#exit('it was removed', 'removed'),
    });
    const { autoJoin } = attachFeatures(
      member,
      context.settings,
      deployment.archive?.connect(host),
      deployment.bootstrap === 'static' ? undefined : joining,
    );
    const joinHandler = autoJoin?.handle.bind(autoJoin) ?? attachPresence(member, joining);
    this.member = member;
    (opened.machine as TaggedMachine).onReplaced = (node) => context.events.replaced(this, node);
    member.resume(() => {
      this.network = network;
      this.waiting = null;
      this.joinHandler = joinHandler;
      new PollLoop(member, {
        clock: host.clock,
        after: (ms, task) => host.later(ms, task),
      }).start();
      host.every(SWEEP_MS, () => network?.sweep());
    });
  }

  readonly #fetchMembers: MemberPorts['fetchMembers'] = (urls, done) => {
    const report = urls.map((url) => this.#reportAt(url)).find((one) => one?.feature !== undefined);
    this.host.after(1, () => done(report ? null : 'no member responded', report ?? null));
  };

  get #seeds(): string[] {
    const { initialCluster, name } = this.flags;
    return initialCluster.flatMap((one) => (one.name === name ? [] : one.peerURLs));
  }
}
