/**
 * An in-process cluster of real members with simulated disks, network and time. Time passes only in
 * `advance`, and each message is delivered as one task. The production `PollLoop` polls each member.
 */
import {
  type CurrentState,
  NO_PROBE,
  type Probe,
  Random,
  assertDefined,
  PollLoop,
} from '@conclave/base';
import { fixedMemory, type MemoryCapacity } from '@conclave/memory';
import type { DurableLog } from '@conclave/log';
import {
  JOINING_LOG,
  type Member,
  type MemberOptions,
  type MemberPorts,
  type OpenedMember,
  SETTINGS_DEFAULT,
  newClusterLog,
  memberOptions,
} from '@conclave/member';
import { FEATURE_SUPPORTED, Feature } from '@conclave/statemachine';
import {
  LocalNetwork,
  type MemoryDataDirectory,
  type MemoryEngine,
  MemoryHome,
  type MemoryLogDisk,
  TaskQueue,
  VirtualClock,
  newMemoryMember,
  openMemoryMember,
} from '@conclave/testkit';
import type { SnapshotTransfer } from '../options.js';
import type { Replica } from '../replica.js';

const CLUSTER = 77n;
/** A member's peer port is this plus its ID. */
const PORT_BASE = 2_000n;
/** How often the members learn of changed connections. */
const STEP_MS = 20;

/** One member's durable storage and its running process. */
export class MiniMember {
  readonly id: bigint;
  home: MemoryHome;
  /** Null after a crash. */
  process: Member | null = null;
  snapshots: SnapshotTransfer | null = null;
  fatal: string | null = null;
  /** While this is set, polls wait. */
  isPaused = false;
  /** The log messages of all runs. */
  readonly lines: string[] = [];
  readonly probe: Probe = { ...NO_PROBE, log: (_level, message) => void this.lines.push(message) };
  /** Incremented by every start and crash, so that the tasks of an earlier run are dropped. */
  run = 0;

  constructor(id: bigint, home: MemoryHome) {
    this.id = id;
    this.home = home;
  }

  get peerUrl(): string {
    return `http://127.0.0.1:${PORT_BASE + this.id}`;
  }

  get replica(): Replica | null {
    return this.process?.replica ?? null;
  }

  get running(): Replica {
    return assertDefined(this.replica, 'the member runs');
  }

  get log(): DurableLog {
    return assertDefined(this.process, 'the member runs').opened.log;
  }

  get disk(): MemoryLogDisk {
    return this.home.logDisk;
  }

  get directory(): MemoryDataDirectory {
    return this.home.states;
  }

  get current(): CurrentState {
    return this.home.current;
  }

  get engine(): MemoryEngine {
    const engine = this.directory.engine(this.current.stateNumber);
    return assertDefined(engine, 'the current state is there');
  }
}

type ReplicaSettings =
  | 'approvedFeature'
  | 'autoFinalizeMs'
  | 'catchUpEntries'
  | 'catchUpBytes'
  | 'snapshotCount'
  | 'flushIntervalMs'
  | 'leaseCheckpointMs'
  | 'standby'
  | 'quotaBytes';

export interface MiniOptions extends Partial<Pick<MemberOptions['replica'], ReplicaSettings>> {
  readonly members: number;
  readonly seed: number;
  /** The feature number that each member supports at its next start. Defaults to the latest. */
  readonly features?: number[];
  /** The memory of each member. Unlimited by default. */
  readonly capacities?: readonly MemoryCapacity[];
  /** The number of initial members that start at once. Defaults to all. */
  readonly started?: number;
  readonly auth?: (tasks: TaskQueue) => NonNullable<MemberPorts['auth']>;
  /** Attaches optional features at each start. */
  readonly attach?: (member: Member) => void;
}

export class MiniCluster {
  readonly tasks = new TaskQueue();
  readonly network = new LocalNetwork(this.tasks);
  readonly members: MiniMember[] = [];
  /** Determines the effects of crashes. */
  readonly random: Random;
  readonly #options: MiniOptions;
  readonly #clock = new VirtualClock(1_000);
  /** Called after every task, so that a test can crash a member at any point. */
  afterTask: (() => void) | null = null;

  constructor(options: MiniOptions) {
    this.#options = options;
    this.random = new Random(options.seed);
    for (let i = 0; i < options.members; i++) this.newMember();
    for (const member of this.members.slice(0, options.started)) this.start(member);
  }

  /** Creates the storage of the next member. After the initial ones, it joins when it starts. */
  newMember(): MiniMember {
    const ports = { log: this.tasks, state: this.tasks, random: this.random };
    const member = new MiniMember(BigInt(this.members.length + 1), new MemoryHome(ports));
    this.members.push(member);
    return member;
  }

  get nowMs(): number {
    return this.#clock.nowMs;
  }

  /** Moves the time forward without running anything, as if all members were paused. */
  set nowMs(ms: number) {
    this.#clock.nowMs = ms;
  }

  start(member: MiniMember): void {
    const { id, home, probe } = member;
    const run = ++member.run;
    const scheduler = {
      yieldTo: (task: () => void): void =>
        this.tasks.yieldTo(() => {
          if (member.run === run) task();
        }),
    };
    const fatal = (message: string): void => void (member.fatal = message);
    const peers = this.members.map((m) => ({ id: m.id, name: `m${m.id}`, peerURLs: [m.peerUrl] }));
    const initialLog =
      id > this.#options.members
        ? JOINING_LOG
        : newClusterLog(peers.slice(0, this.#options.members));
    const identity = { clusterId: CLUSTER, memberId: id, incarnation: id };
    const bootstrap = home.identity === null ? { identity, initialLog } : null;
    const options = { featureSupported: this.#featureOf(id) };
    let opened: OpenedMember | null = null;
    openMemoryMember(home, bootstrap, options, { probe, scheduler, fatal }, (result) => {
      if (result instanceof Error) throw result;
      opened = result;
    });
    this.tasks.run();
    const clock = this.#clock;
    const random = this.random.fork();
    const { peerFiles } = home;
    const known = bootstrap === null ? [] : peers;
    const given = { clock, scheduler, probe, random, peerFiles, known, fatal };
    member.process = newMemoryMember(
      assertDefined<OpenedMember>(opened, 'it is open'),
      this.#memberOptions(id),
      {
        ...given,
        network: (side) => this.network.join(id, side),
        newMemberId: ([url = '']) => BigInt(url.split(':')[2] ?? 0) - PORT_BASE,
        ...(this.#options.auth && { auth: this.#options.auth(this.tasks) }),
      },
      { links: (_transport, snapshots) => void (member.snapshots = snapshots) },
    );
    this.#options.attach?.(member.process);
    member.process.resume(() => undefined);
    this.#startPolling(member, member.process);
    this.tasks.run();
  }

  #startPolling(member: MiniMember, process: Member): void {
    const clock = this.#clock;
    let cancel = (): void => undefined;
    const after = (ms: number, poll: () => void): (() => void) => {
      cancel = clock.after(ms, () => {
        if (member.process !== process) return;
        if (member.isPaused) after(STEP_MS, poll);
        else poll();
        this.#runTasks();
      });
      return () => cancel();
    };
    new PollLoop(process, { clock, after }).start();
  }

  #featureOf(id: bigint): number {
    return this.#options.features?.[Number(id) - 1] ?? FEATURE_SUPPORTED;
  }

  /** Small snapshot chunks and frequent flushes give even a small state many crash points. */
  #memberOptions(id: bigint): MemberOptions {
    const { members: _, seed: _seed, features: _features, capacities, ...rest } = this.#options;
    const { started: _started, auth: _auth, attach: _attach, ...replica } = rest;
    const advertiseClientURLs = [`http://127.0.0.1:${id}`];
    const settings = { ...SETTINGS_DEFAULT, name: `m${id}`, advertiseClientURLs, quotaBytes: 0 };
    const isOlder = this.#featureOf(id) < Feature.ETCD_3_7;
    const memoryHost = fixedMemory(capacities?.[Number(id) - 1]);
    const usual = memberOptions({ ...settings, memoryHost }, isOlder ? '3.6.9' : '3.7.1');
    const { sender, receiver } = usual.snapshots;
    return {
      ...usual,
      replica: { ...usual.replica, ...replica },
      snapshots: {
        sender: {
          ...sender,
          chunkBytes: 256,
          fileBlockBytes: 256,
          silenceTicksMax: 50,
          retryTicks: 2,
        },
        receiver: { ...receiver, rowBytesMax: 1 << 20, creditChunks: 4, flushBytes: 512 },
      },
      throttle: {
        members: { ...usual.throttle.members, bytesPerSecondMin: Number.POSITIVE_INFINITY },
        backups: { ...usual.throttle.backups, bytesPerSecondMin: Number.POSITIVE_INFINITY },
      },
    };
  }

  /** Kills the process. Data that is not durable may be lost. */
  crash(member: MiniMember): void {
    member.process = null;
    member.snapshots = null;
    member.run++;
    this.network.leave(member.id);
    member.home.crash(true);
  }

  /**
   * Delays Raft frames by half of the round-trip time, plus up to `jitter` times that. The frames between
   * two members stay in order.
   */
  setDistance(roundTripMs: (from: bigint, to: bigint) => number, jitter = 0): void {
    const queues = new Map<string, (() => void)[]>();
    this.network.roundTripMs = roundTripMs;
    this.network.carry = (from, to, deliver) => {
      const queue = queues.get(`${from}>${to}`) ?? [];
      queues.set(`${from}>${to}`, queue);
      queue.push(deliver);
      const factor = 1 + (jitter * this.random.below(100)) / 100;
      this.#clock.after((factor * roundTripMs(from, to)) / 2, () => {
        queue.shift()?.();
        this.#runTasks();
      });
    };
  }

  /** Cuts the links between a member and all others. Clear `network.cut` to restore them. */
  isolate({ id }: MiniMember): void {
    for (const other of this.members)
      this.network.cut.add(`${id}>${other.id}`).add(`${other.id}>${id}`);
  }

  /** Advances time in steps of 20 ms, and runs all tasks that become due. */
  advance(ms: number): void {
    for (const end = this.nowMs + ms; this.nowMs < end; this.#clock.run(STEP_MS)) {
      this.network.sweep();
      if (this.nowMs % 100 === 0) this.network.slowFrames?.shift()?.();
      this.#runTasks();
    }
  }

  #runTasks(): void {
    while (this.tasks.runOne()) this.afterTask?.();
    for (const m of this.members) {
      if (m.fatal !== null) throw new Error(`member ${m.id}: ${m.fatal}`);
    }
  }

  /** Advances time until `check` returns true. */
  until(what: string, check: () => boolean, ms = 20_000): void {
    for (const end = this.nowMs + ms; !check();) {
      if (this.nowMs >= end) throw new Error(`timed out after ${ms} ms waiting until ${what}`);
      this.advance(STEP_MS);
    }
  }

  get leader(): MiniMember | undefined {
    return this.members.find((m) => m.replica?.isLeader === true);
  }
}
