/**
 * A level 1 simulation: the members, network, disks and clients of one scenario under one virtual
 * clock. It runs one event at a time, and the checkers run after each.
 *
 * Every subsystem has its own random generator, so changing one does not affect the others.
 */
import { assertDefined, Random } from '@conclave/base';
import { type RaftEvent, Role, isJoint } from '@conclave/raft';
import type { RaftMessage } from '@conclave/wire';
import { ClientDriver } from './client-driver.js';
import { EventKind, type SimulationEvent } from './events.js';
import type { Operation } from './model-client.js';
import { DriftingClock, MS } from '../clock.js';
import { Coverage } from '../coverage.js';
import { EventQueue } from '../event-queue.js';
import { failSafety } from '../failure.js';
import {
  type MemberEnvironment,
  createInitialMember,
  createEmptyMember,
  createBootstrap,
  networkOptions,
} from './bootstrap.js';
import { BoundsChecker } from './checkers/bounds-checker.js';
import { HistoryChecker } from './checkers/history-checker.js';
import type { RaftOracle } from './checkers/raft-oracle.js';
import type { RaftChecker } from './checkers/raft-checker.js';
import type { MachineImage } from './machine.js';
import type { RaftMember } from './member/raft-member.js';
import { hashMessage } from './message-hash.js';
import { RaftNetwork } from './raft-network.js';
import { type MemberPorts, Work } from './member/ports.js';
import { coverageName } from './coverage-goals.js';
import type { Scenario } from './raft-scenario.js';
import { TraceHash } from '../trace-hash.js';
import { eventText, messageText, timeText } from './transcript.js';

/** Expensive checks run once every 64 events. */
const SAMPLE_MASK = 63;

export class RaftSimulation {
  readonly scenario: Scenario;
  readonly queue = new EventQueue<SimulationEvent>();
  readonly network: RaftNetwork;
  readonly oracle: RaftOracle;
  readonly raftChecker: RaftChecker;
  readonly historyChecker: HistoryChecker;
  readonly boundsChecker: BoundsChecker;
  readonly coverage = new Coverage();
  readonly hash = new TraceHash();
  readonly members: (RaftMember | undefined)[] = [];
  readonly clocks: DriftingClock[] = [];
  readonly random: {
    readonly disk: Random;
    readonly crash: Random;
    readonly client: Random;
    readonly heal: Random;
    readonly snapshot: Random;
  };
  /** By slot, the time until which the disk is stalled. */
  readonly stalls: number[] = [];
  /** By slot, the times until which the disk is full and the clock is frozen. */
  readonly fullUntil: number[] = [];
  readonly frozenUntil: number[] = [];
  /** Receives a transcript line for each event. Null disables the transcript. */
  trace: ((line: string) => void) | null = null;
  events = 0;
  clientsStopped = false;
  /** Slots that are permanently down. Scheduled restarts are ignored. */
  readonly keptDown = new Set<number>();
  isRecovering = false;
  /** The slot that won the highest term. */
  #leader = 0;
  #leaderTerm = 0;
  readonly #clients: ClientDriver;
  readonly #seeds: Random;
  readonly #environment: MemberEnvironment;
  #transfers = 0;
  readonly #iterationUs: number;

  constructor(scenario: Scenario) {
    const { knobs, seed } = scenario;
    this.scenario = scenario;
    this.#iterationUs = knobs.turnUs ?? 0;
    const root = new Random(seed);
    const network = root.fork();
    this.random = {
      disk: root.fork(),
      crash: root.fork(),
      client: root.fork(),
      heal: root.fork(),
      snapshot: root.fork(),
    };
    this.#seeds = root.fork();
    const drift = root.fork();
    const slots = knobs.voters + knobs.spares;
    this.network = new RaftNetwork(slots, networkOptions(knobs), network);
    for (let slot = 0; slot <= slots; slot++) {
      const ppm = knobs.driftPpm === 0 ? 0 : drift.below(2 * knobs.driftPpm) - knobs.driftPpm;
      this.clocks.push(new DriftingClock(this.queue, ppm));
      this.stalls.push(0);
      this.fullUntil.push(0);
      this.frozenUntil.push(0);
    }
    const initialState = createBootstrap(scenario);
    this.oracle = initialState.oracle;
    this.raftChecker = initialState.checker;
    this.historyChecker = new HistoryChecker(this.oracle, this.raftChecker);
    this.boundsChecker = new BoundsChecker(slots);
    this.#environment = {
      scenario,
      seeds: this.#seeds,
      time: this.queue,
      ports: this.#createPorts(),
    };
    for (let slot = 1; slot <= knobs.voters; slot++) {
      this.#add(createInitialMember(initialState, slot, this.#environment));
    }
    this.#clients = new ClientDriver(this, this.random.client);
  }

  get now(): number {
    return this.queue.now;
  }

  /** The winner of the highest term, if it is still running and leading. */
  get leader(): RaftMember | undefined {
    const member = this.members[this.#leader];
    return member?.alive && member.node.isLeader ? member : undefined;
  }

  /** The initial members and those that have joined since, whether or not they are running. */
  get createdMembers(): readonly RaftMember[] {
    return this.members.filter((member) => member !== undefined);
  }

  push(
    at: number,
    kind: EventKind,
    slot: number,
    generation: number,
    mark = 0,
    message: RaftMessage | null = null,
    operation: Operation | null = null,
    task: (() => void) | null = null,
  ): void {
    this.queue.push(at, { kind, slot, generation, mark, message, operation, task });
  }

  /** Schedules a task that belongs to no member. */
  at(time: number, task: () => void): void {
    this.push(time, EventKind.GLOBAL, 0, 0, 0, null, null, task);
  }

  #add(member: RaftMember): void {
    this.members[member.slot] = member;
    this.#startTicking(member);
  }

  /** Creates an empty member in `slot`, unless one exists. */
  join(slot: number): void {
    if (this.members[slot] === undefined) this.#add(createEmptyMember(slot, this.#environment));
  }

  #startTicking(member: RaftMember): void {
    // Members tick out of phase.
    const first = 1 + this.random.crash.below(this.scenario.knobs.tickMs * MS);
    this.push(this.now + first, EventKind.TICK, member.slot, member.generation);
  }

  freshSeed(): number {
    return this.#seeds.uint32();
  }

  #createPorts(): MemberPorts {
    const { scenario } = this;
    return {
      raftChecker: this.raftChecker,
      historyChecker: this.historyChecker,
      boundsChecker: this.boundsChecker,
      count: (name) => this.coverage.count(name),
      isRecovering: () => this.isRecovering,
      send: (message) => this.#send(message),
      event: (slot, e) => this.#raftEvent(slot, e),
      later: (slot, work, delayUs, task) => this.#later(slot, work, delayUs, task),
      applyDelayUs: () => (this.isRecovering ? 0 : scenario.knobs.applyDelayUs),
      diskLatencyUs: (slot) => this.#diskLatencyUs(slot),
      readBytesMax: (bytesMax) => this.#readBytesMax(bytesMax),
      transfer: (from, to, image, done) => this.#transfer(from, to, image, done),
      finished: (operation, ok) => this.#clients.finished(operation, ok),
      fatal: (slot) => this.diskFailed(slot),
    };
  }

  #later(slot: number, work: Work, delayUs: number, task: () => void): void {
    // A member that is still being constructed is in its first generation.
    const generation = this.members[slot]?.generation ?? 1;
    this.push(this.now + delayUs, EventKind.TASK, slot, generation, work, null, null, task);
  }

  #diskLatencyUs(slot: number): number {
    const mean = this.isRecovering ? 500 : this.scenario.knobs.diskMeanUs;
    const stall = this.stalls[slot] as number;
    const latency = 1 + this.random.disk.below(2 * mean);
    return stall > this.now ? stall - this.now + latency : latency;
  }

  #readBytesMax(bytesMax: number): number {
    const { shortReads = 0 } = this.scenario.knobs;
    return shortReads > 0 && this.random.disk.chance(shortReads) ? 1 : bytesMax;
  }

  /** Runs the next event. Returns false if there is none. */
  step(): boolean {
    const event = this.queue.pop();
    if (event === undefined) return false;
    this.events++;
    this.hash.mixTime(this.now);
    this.hash.mix((event.kind << 24) ^ (event.slot << 16) ^ event.mark);
    switch (event.kind) {
      case EventKind.GLOBAL:
        (event.task as () => void)();
        return true;
      case EventKind.CLIENT:
        this.#clients.onTimer(event);
        return true;
      default:
        this.#memberEvent(event, assertDefined(this.members[event.slot], 'the member exists'));
        return true;
    }
  }

  #memberEvent(event: SimulationEvent, member: RaftMember): void {
    const { kind } = event;
    if (!member.alive) {
      if (kind === EventKind.SUBMIT) this.#clients.refused(event);
      return;
    }
    if (
      (kind === EventKind.TICK || kind === EventKind.TASK) &&
      event.generation !== member.generation
    )
      return;
    if (member.pausedUntil > this.now) {
      this.queue.push(member.pausedUntil, event);
      return;
    }
    switch (kind) {
      case EventKind.MESSAGE:
        if (!this.#deliver(event, member)) return;
        break;
      case EventKind.TICK:
        if (this.#ticks(member.slot)) member.node.tick();
        this.push(
          this.now + this.#tickUs(member.slot),
          EventKind.TICK,
          member.slot,
          member.generation,
        );
        break;
      case EventKind.TASK:
        (event.task as () => void)();
        // The task may have crashed the process.
        if (event.generation !== member.generation) return;
        break;
      default:
        if (!this.#clients.submit(event, member)) return;
    }
    this.settle(member);
  }

  /** Processes a member's pending Readies, immediately or at the end of its iteration. */
  settle(member: RaftMember): void {
    if (this.#iterationUs === 0 || this.isRecovering) {
      this.#processReadies(member);
    } else if (member.node.hasReady() && member.iterationEnd <= this.now) {
      member.iterationEnd = this.now + this.#iterationUs;
      this.#later(member.slot, Work.ITERATION, this.#iterationUs, () =>
        this.#processReadies(member),
      );
    }
  }

  /** Processes all Readies and runs the checkers. */
  #processReadies(member: RaftMember): void {
    member.drain();
    this.raftChecker.observe(member);
    if ((this.events & SAMPLE_MASK) === 0) this.#sample(member);
  }

  #sample(member: RaftMember): void {
    this.raftChecker.checkProgress(member);
    if (!member.node.isLeader) return;
    const { uncommittedBytesMax, paddingMax } = this.scenario.knobs;
    const bytes = this.raftChecker.uncommittedBytes(member.slot);
    this.boundsChecker.uncommitted(member.slot, bytes, uncommittedBytesMax, paddingMax + 64);
  }

  /** A frozen clock produces no ticks. */
  #ticks(slot: number): boolean {
    return (this.frozenUntil[slot] as number) <= this.now;
  }

  #tickUs(slot: number): number {
    return (this.clocks[slot] as DriftingClock).trueUs(this.scenario.knobs.tickMs * MS);
  }

  #deliver(event: SimulationEvent, member: RaftMember): boolean {
    const message = event.message as RaftMessage;
    if (event.generation !== this.network.epoch(message.from, message.to)) {
      this.coverage.count('sim:stale-frame-dropped');
      return false;
    }
    const mark = hashMessage(message);
    if (mark !== event.mark) {
      failSafety('I3', `a message ${message.from}->${message.to} was changed after it was sent`);
    }
    this.trace?.(`${timeText(this.now)} #${this.events} ${messageText(message)}`);
    this.boundsChecker.delivered(message);
    member.step(message);
    return true;
  }

  #send(message: RaftMessage): void {
    const { from, to, type } = message;
    const sender = assertDefined(this.members[from], 'a sender');
    if (!(to > 0)) failSafety('I26', `member ${from} sends a message without a recipient`);
    this.raftChecker.sent(sender, message);
    this.boundsChecker.sent(sender.config, message);
    if (this.members[to] === undefined) return;
    const mark = hashMessage(message);
    this.hash.mix(mark);
    this.network.route(from, to, type, this.now, (at, epoch) => {
      this.push(at, EventKind.MESSAGE, to, epoch, mark, message);
    });
  }

  #raftEvent(slot: number, e: RaftEvent): void {
    this.coverage.count(coverageName(e));
    this.trace?.(`${timeText(this.now)} #${this.events} ${eventText(slot, e)}`);
    const member = this.members[slot];
    if (e.kind === 'role' && e.role === Role.LEADER) {
      this.raftChecker.elected(slot, e.term);
      if (e.term > this.#leaderTerm) {
        this.#leader = slot;
        this.#leaderTerm = e.term;
      }
      if (member && isJoint(member.confState)) this.coverage.count('sim:leader-elected-in-joint');
    } else if (e.kind === 'role') {
      this.raftChecker.steppedDown(slot);
    } else if (e.kind === 'disk-reverted') {
      // A member that lost part of its log never restarts at level 1, so this event is always
      // wrong.
      failSafety('I11', `member ${slot} was wrongly notified that it lost entries up to ${e.held}`);
    } else if (e.kind === 'log-truncated') {
      this.raftChecker.truncated(slot, e.index);
      if (member && member.store.appendsInFlight > 0) {
        this.coverage.count('sim:truncated-with-writes-in-flight');
      }
    } else if (e.kind === 'snapshot' && e.step === 'accepted') {
      const sender = this.members[e.peer];
      if (sender && isJoint(sender.confState))
        this.coverage.count('sim:snapshot-accepted-in-joint');
    }
  }

  // Snapshots, crashes and restarts.

  #transfer(from: number, to: number, image: MachineImage, done: (ok: boolean) => void): void {
    const { snapshotMs } = this.scenario.knobs;
    const delay = 1 + this.random.snapshot.below(2 * (this.isRecovering ? 5 : snapshotMs) * MS);
    if (++this.#transfers > 1) this.coverage.count('sim:snapshots-to-two-at-once');
    this.#later(from, Work.SNAPSHOT, delay, () => {
      const receiver = this.members[to];
      const reached = receiver?.alive === true && !this.network.isCut(from, to);
      const ok = reached && (this.isRecovering || !this.random.snapshot.chance(0.1));
      if (ok) (receiver as RaftMember).receiveSnapshot(image);
      done(ok);
    });
    this.at(this.now + delay, () => {
      this.#transfers--;
    });
  }

  crash(member: RaftMember, power: boolean): void {
    if (!member.alive) return;
    this.trace?.(`${timeText(this.now)} #${this.events} === ${member.slot} crashes`);
    this.coverage.count('sim:crash');
    if (member.store.appendsInFlight > 0) this.coverage.count('sim:crash-with-writes-in-flight');
    if (member.isInstalling) this.coverage.count('sim:crash-while-installing');
    this.stalls[member.slot] = 0;
    member.crash(power);
    if (!this.scenario.knobs.staleFrames) {
      this.network.resetAll(member.slot, false);
    }
  }

  restart(member: RaftMember): void {
    if (member.alive || member.lost || this.keptDown.has(member.slot)) return;
    this.trace?.(`${timeText(this.now)} #${this.events} === ${member.slot} starts`);
    if (!member.restart(this.freshSeed())) {
      this.coverage.count('sim:log-lost');
      return;
    }
    this.coverage.count('sim:restart');
    if ((this.fullUntil[member.slot] as number) > this.now) member.store.failNextWrite();
    this.#startTicking(member);
    this.settle(member);
  }

  /** Crashes a member whose disk failed, and restarts it later. */
  diskFailed(slot: number): void {
    const member = this.members[slot] as RaftMember;
    this.coverage.count('sim:disk-failed');
    this.crash(member, false);
    const down = 1 + this.random.crash.below((this.isRecovering ? 10 : 2_000) * MS);
    this.at(this.now + down, () => this.restart(member));
  }
}
