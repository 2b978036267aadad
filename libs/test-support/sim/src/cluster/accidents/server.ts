/**
 * A machine that runs `conclave-node` under a supervisor. It starts as the program does, runs the
 * production `Joiner` and `Member`, and is restarted with the same flags whenever it exits.
 */
import { type CallHandler, NO_PROBE, type Probe, type Random } from '@conclave/base';
import {
  type BootstrapFlags,
  type JoinHandler,
  type JoinStore,
  Joiner,
  Member,
  type MemberPorts,
  NOT_READY,
  type OpenedMember,
  type UnusableData,
  bootstrapMember,
  detectSwappedDirectory,
  forceOutcome,
  markUnusable,
  newClusterLog,
  openMember,
  readUnusable,
  resolveInitialMembers,
  restoredLog,
} from '@conclave/member';
import { FEATURE_SUPPORTED } from '@conclave/statemachine';
import type { StartPlan } from '../auto-join/join-startup.js';
import { joinTransport } from '../auto-join/join-transport.js';
import { type PeerContext, SimPeerNetwork } from '../network/peer-network.js';
import { Host, type HostPorts } from '../processes/host.js';
import { checksum } from '../processes/member.js';
import { type DiskImage, MemberDisk } from '../processes/member-disk.js';
import { type DrawnMemberSettings, toMemberOptions } from '../processes/member-settings.js';
import type { Deployment } from './deployment.js';
import { type HistoryNode, type HistoryTree, TaggedMachine } from './history-tree.js';
import { chooseRestorePoint, restoredState, startSourceOf } from './restore.js';

/** Half a tick. The production interval of 10 ms would dominate the cost of a run. */
const POLL_MS = 100;
const RESTART_MS = 3_000;

export interface ServerEvents {
  /** The server begins to read the archive. It passes the point that it chooses to the result. */
  choosing(server: Server): (point: string | null) => void;
  /** The server creates its data, from a backup if `restored` is set. */
  creating(server: Server, plan: StartPlan, restored: HistoryNode | null): void;
  /** The server has replaced the state `node` by itself. */
  replaced(server: Server, node: HistoryNode): void;
  /** The member stops by itself. */
  exiting(server: Server, reason: string): void;
  logged(server: Server, message: string): void;
}

export interface ServerContext extends PeerContext {
  readonly hostPorts: HostPorts;
  readonly settings: DrawnMemberSettings;
  readonly replaceDeadMs: number | undefined;
  readonly tree: HistoryTree;
  readonly events: ServerEvents;
  at(url: string): Server | undefined;
}

export interface Volume extends DiskImage {
  readonly node: HistoryNode;
}

export class Server {
  readonly host: Host;
  readonly deployment: Deployment;
  readonly context: ServerContext;
  readonly handler: CallHandler = { open: (call) => (this.member?.api ?? NOT_READY).open(call) };
  flags: BootstrapFlags;
  forceNewCluster = false;
  id = 0n;
  member: Member | null = null;
  /** Null until the member listens. */
  network: SimPeerNetwork | null = null;
  joinHandler: JoinHandler | null = null;
  readonly #disk: MemberDisk;
  readonly #random: Random;
  readonly #store: JoinStore;
  readonly #probe: Probe;
  /** The number of faults that keep the machine off. */
  #holds = 0;
  /** The state of the last process that used this disk. */
  #node: HistoryNode;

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
    const nowMs = (): number => context.links.timeline.nowMs;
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
  get node(): HistoryNode {
    return this.machine?.node ?? this.#node;
  }

  reported(): void {}

  /** Whether a member listens on `other`, and this machine can connect to it. */
  reaches(other: Server): boolean {
    const { network } = this.context.links;
    const isBlocked =
      network.isBlocked(this.host, other.host) || network.isBlocked(other.host, this.host);
    return other !== this && other.context === this.context && other.network !== null && !isBlocked;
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
      const { identity, peerFiles } = this.#disk.home;
      const isForcing = this.forceNewCluster && forceOutcome(peerFiles, '') !== 'done';
      const mayJoin = this.deployment.bootstrap !== 'static' && !isForcing;
      const unusable = abandoned ?? (mayJoin ? readUnusable(this.#store) : null);
      if (unusable !== null || (mayJoin && identity === null)) this.#join(unusable);
      else if (identity !== null) this.#open(null);
      else if (isForcing) this.#exit('--force-new-cluster requires data');
      else if (startSourceOf(this.deployment).type === 'wait') this.#exit('the backup is in use');
      else this.#create(this.#staticPlan());
    });
  }

  #kill(power: boolean): void {
    if (!this.host.isUp) return;
    this.#node = this.node;
    this.host.kill();
    this.member = this.network = this.joinHandler = null;
    this.#disk.crash(power, null);
  }

  /** With `--auto-join`, a process whose data is unusable goes on to join the cluster again. */
  #exit(reason: string, cause?: UnusableData['cause']): void {
    const { trace, events, links } = this.context;
    trace.note(this.host.name, `exits: ${reason}`);
    events.exiting(this, reason);
    const rejoins = this.deployment.bootstrap !== 'static' && cause !== undefined;
    const committed = cause === 'removed' ? undefined : this.member?.replica.history.committed;
    const unusable = rejoins ? { cause, message: reason, committed } : null;
    if (unusable !== null && cause !== 'removed') markUnusable(this.#store, unusable);
    // The member's code is still on the stack, so kill the process in a separate event.
    this.host.after(0, () => {
      this.#kill(false);
      if (rejoins) this.start(unusable);
      else links.timeline.after(RESTART_MS, () => this.start());
    });
  }

  #staticPlan(): StartPlan {
    const { memberIdOf, clusterIdOf } = this.deployment;
    const known = resolveInitialMembers(this.flags, memberIdOf);
    const identity = {
      clusterId: clusterIdOf(known.map(({ id }) => id)),
      memberId: memberIdOf(this.flags.advertisePeerURLs),
      incarnation: this.#newIncarnation(),
    };
    return { type: 'start', identity, initialLog: newClusterLog(known), known, restorePoint: null };
  }

  #newIncarnation(): bigint {
    return BigInt(this.#random.uint32()) | 0x1_0000n;
  }

  #joinTransport(): ReturnType<typeof joinTransport> {
    const { links, at } = this.context;
    return joinTransport({ network: links.network, resolve: at }, this.host);
  }

  #join(unusable: UnusableData | null): void {
    const { host, deployment, flags } = this;
    const { token, restores } = deployment;
    const self = { name: flags.name, peerURLs: flags.advertisePeerURLs };
    const joiner = new Joiner(
      { ...self, token, unusable, restores, feature: FEATURE_SUPPORTED, mayBootstrap: true },
      {
        clock: host.clock,
        probe: this.#probe,
        store: this.#store,
        transport: this.#joinTransport(),
        later: (task, ms) => host.after(ms, task),
        newIncarnation: () => this.#newIncarnation(),
        resolve: (done) => host.after(1, () => done(deployment.resolve(flags))),
        deriveMemberId: deployment.memberIdOf,
        deriveClusterId: deployment.clusterIdOf,
        chooseRestorePoint: (done) => {
          const chosen = this.context.events.choosing(this);
          chooseRestorePoint(deployment, host, (point) => {
            if (!(point instanceof Error)) chosen(point);
            done(point);
          });
        },
        moveAside: (done) => {
          const { node } = this;
          this.mount(null);
          this.context.events.replaced(this, node);
          host.after(5, done);
        },
      },
    );
    this.joinHandler = (request, respond) => joiner.handle(request, respond);
    joiner.start((outcome) => {
      if (outcome.type === 'start') this.#create(outcome);
      else this.#exit(outcome.type === 'failed' ? outcome.message : 'it stays out after a removal');
    });
  }

  #create(plan: StartPlan): void {
    const { tree, events, settings } = this.context;
    const objects = this.deployment.archive?.objects ?? new Map();
    const restored = plan.restorePoint === null ? null : restoredState(tree, objects, plan);
    if (typeof restored === 'string') return this.#exit(`cannot restore: ${restored}`);
    events.creating(this, plan, restored?.node ?? null);
    if (restored === null) return this.#open(plan);
    const ops = restored.rows.map((row) => ({ type: 'put' as const, ...row }));
    bootstrapMember(
      this.#disk.home,
      plan.identity,
      restoredLog(plan.known.map(({ id }) => id)),
      { logSegmentBytes: settings.segmentBytes },
      (engine, filled) => engine.write(ops, () => engine.flush(() => filled(null))),
      () => {
        this.#disk.crash(false, 'all');
        this.#open(null, plan.known);
      },
    );
  }

  #open(plan: StartPlan | null, known = plan?.known ?? []): void {
    const { host, flags, forceNewCluster } = this;
    const { tree, settings } = this.context;
    const files = this.#disk.home.peerFiles;
    const logSegmentBytes = settings.segmentBytes;
    const store = { cacheBytesMax: settings.cacheBytesMax };
    openMember(
      this.#disk.home,
      plan,
      { logSegmentBytes, store, featureSupported: FEATURE_SUPPORTED, forceNewCluster },
      {
        probe: this.#probe,
        scheduler: host.scheduler,
        fatal: (message) => this.#exit(message),
        force: {
          files,
          recordPath: 'record',
          seeds: this.#seeds,
          fetchMembers: this.#fetchMembers,
        },
        newMachine: (...parts) => new TaggedMachine(tree, host.name, ...parts),
      },
      (failure, opened) => {
        if (opened === null) return this.#exit(failure?.message ?? '');
        if (readUnusable(this.#store) !== null) markUnusable(this.#store, null);
        const { members } = opened.machine;
        const other = detectSwappedDirectory(opened, flags, members, this.deployment.memberIdOf);
        if (other === null) this.#run(opened, known);
        else this.#exit('the data directory belongs to another member');
      },
    );
  }

  #run(opened: OpenedMember, known: StartPlan['known']): void {
    const { host, flags, deployment, context } = this;
    this.id = opened.memberId;
    const options = toMemberOptions(context.settings, this.id, flags.name, flags.advertisePeerURLs);
    let network: SimPeerNetwork | null = null;
    const autoJoin = {
      token: deployment.token,
      replaceDeadMs: context.replaceDeadMs,
      transport: this.#joinTransport(),
      store: this.#store,
    };
    const member = new Member(opened, options, {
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
      archiveStore: deployment.archive?.connect(host),
      sha256: checksum,
      newBackupId: () => this.#random.uint64().toString(16).padStart(16, '0'),
      newMemberId: deployment.memberIdOf,
      requestHashes: (_revision, done) => done([]),
      autoJoin: deployment.bootstrap === 'static' ? undefined : autoJoin,
      fatal: (message, cause) => this.#exit(message, cause),
      removed: () => this.#exit('it was removed', 'removed'),
    });
    this.member = member;
    (opened.machine as TaggedMachine).onReplaced = (node) => context.events.replaced(this, node);
    member.resume(() => {
      this.network = network;
      this.joinHandler = member.autoJoin?.handle.bind(member.autoJoin) ?? null;
      host.every(POLL_MS, () => {
        member.poll();
        network?.sweep();
      });
    });
  }

  readonly #fetchMembers: MemberPorts['fetchMembers'] = (urls, done) => {
    const targets = urls.map(this.context.at);
    const replica = targets.find((one) => one !== undefined && this.reaches(one))?.member?.replica;
    this.host.after(1, () => {
      if (replica === undefined) return done('no member responded', null);
      const { clusterId, machine, leaderId } = replica;
      done(null, { clusterId, members: machine.members, hasLeader: leaderId !== 0n });
    });
  };

  get #seeds(): string[] {
    const { initialCluster, name } = this.flags;
    return initialCluster.flatMap((one) => (one.name === name ? [] : one.peerURLs));
  }
}
