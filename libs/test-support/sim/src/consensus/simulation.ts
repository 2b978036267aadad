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
import { Kind, type WorldEvent } from './events.js';
import type { Operation } from './model-client.js';
import { DriftingClock, MS } from '../clock.js';
import { Coverage } from '../coverage.js';
import { EventQueue } from '../event-queue.js';
import { unsafe } from '../failure.js';
import {
  type Surroundings,
  createFounder,
  createNewcomer,
  found,
  networkOptions,
} from './bootstrap.js';
import { BoundsJudge } from './checkers/bounds-checker.js';
import { HistoryJudge } from './checkers/history-checker.js';
import type { RaftOracle } from './checkers/raft-oracle.js';
import type { RaftJudge } from './checkers/raft-checker.js';
import type { Image } from './machine.js';
import type { RaftMember } from './member/raft-member.js';
import { markOf } from './message-hash.js';
import { RaftNetwork } from './raft-network.js';
import { type MemberPorts, Work } from './member/ports.js';
import { nameOf } from './coverage-goals.js';
import type { Scenario } from './raft-scenario.js';
import { TraceHash } from '../trace-hash.js';
import { eventText, messageText, timeText } from './transcript.js';

/** Expensive checks run once every 64 events. */
const SAMPLE_MASK = 63;

export class World {
  readonly scenario: Scenario;
  readonly queue = new EventQueue<WorldEvent>();
  readonly network: RaftNetwork;
  readonly oracle: RaftOracle;
  readonly raftJudge: RaftJudge;
  readonly historyJudge: HistoryJudge;
  readonly boundsJudge: BoundsJudge;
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
  calm = false;
  /** The slot that won the highest term. */
  #leader = 0;
  #leaderTerm = 0;
  readonly #clients: ClientDriver;
  readonly #seeds: Random;
  readonly #around: Surroundings;
  #transfers = 0;
  readonly #turnUs: number;

  constructor(scenario: Scenario) {
    const { knobs, seed } = scenario;
    this.scenario = scenario;
    this.#turnUs = knobs.turnUs ?? 0;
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
    const founding = found(scenario);
    this.oracle = founding.oracle;
    this.raftJudge = founding.judge;
    this.historyJudge = new HistoryJudge(this.oracle, this.raftJudge);
    this.boundsJudge = new BoundsJudge(slots);
    this.#around = {
      scenario,
      seeds: this.#seeds,
      time: this.queue,
      ports: this.#createPorts(),
    };
    for (let slot = 1; slot <= knobs.voters; slot++) {
      this.#add(createFounder(founding, slot, this.#around));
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
  get born(): readonly RaftMember[] {
    return this.members.filter((member) => member !== undefined);
  }

  push(
    at: number,
    kind: Kind,
    slot: number,
    run: number,
    mark = 0,
    message: RaftMessage | null = null,
    operation: Operation | null = null,
    task: (() => void) | null = null,
  ): void {
    this.queue.push(at, { kind, slot, run, mark, message, operation, task });
  }

  /** Schedules a task that belongs to no member. */
  at(time: number, task: () => void): void {
    this.push(time, Kind.WORLD, 0, 0, 0, null, null, task);
  }

  #add(member: RaftMember): void {
    this.members[member.slot] = member;
    this.#startTicking(member);
  }

  /** Creates an empty member in `slot`, unless one exists. */
  join(slot: number): void {
    if (this.members[slot] === undefined) this.#add(createNewcomer(slot, this.#around));
  }

  #startTicking(member: RaftMember): void {
    // Members tick out of phase.
    const first = 1 + this.random.crash.below(this.scenario.knobs.tickMs * MS);
    this.push(this.now + first, Kind.TICK, member.slot, member.run);
  }

  freshSeed(): number {
    return this.#seeds.uint32();
  }

  #createPorts(): MemberPorts {
    const { scenario } = this;
    return {
      raftJudge: this.raftJudge,
      historyJudge: this.historyJudge,
      boundsJudge: this.boundsJudge,
      see: (name) => this.coverage.count(name),
      isCalm: () => this.calm,
      send: (message) => this.#send(message),
      event: (slot, e) => this.#raftEvent(slot, e),
      later: (slot, work, delayUs, task) => this.#later(slot, work, delayUs, task),
      applyDelayUs: () => (this.calm ? 0 : scenario.knobs.applyDelayUs),
      diskLatencyUs: (slot) => this.#diskLatencyUs(slot),
      readBytesMax: (bytesMax) => this.#readBytesMax(bytesMax),
      transfer: (from, to, image, done) => this.#transfer(from, to, image, done),
      finished: (operation, ok) => this.#clients.finished(operation, ok),
      fatal: (slot) => this.diskFailed(slot),
    };
  }

  #later(slot: number, work: Work, delayUs: number, task: () => void): void {
    // A member that is still being constructed is in its first generation.
    const run = this.members[slot]?.run ?? 1;
    this.push(this.now + delayUs, Kind.TASK, slot, run, work, null, null, task);
  }

  #diskLatencyUs(slot: number): number {
    const mean = this.calm ? 500 : this.scenario.knobs.diskMeanUs;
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
      case Kind.WORLD:
        (event.task as () => void)();
        return true;
      case Kind.CLIENT:
        this.#clients.onTimer(event);
        return true;
      default:
        this.#memberEvent(event, assertDefined(this.members[event.slot], 'a born member'));
        return true;
    }
  }

  #memberEvent(event: WorldEvent, member: RaftMember): void {
    const { kind } = event;
    if (!member.alive) {
      if (kind === Kind.SUBMIT) this.#clients.refused(event);
      return;
    }
    if ((kind === Kind.TICK || kind === Kind.TASK) && event.run !== member.run) return;
    if (member.pausedUntil > this.now) {
      this.queue.push(member.pausedUntil, event);
      return;
    }
    switch (kind) {
      case Kind.MESSAGE:
        if (!this.#deliver(event, member)) return;
        break;
      case Kind.TICK:
        if (this.#ticks(member.slot)) member.node.tick();
        this.push(this.now + this.#tickUs(member.slot), Kind.TICK, member.slot, member.run);
        break;
      case Kind.TASK:
        (event.task as () => void)();
        // The task may have crashed the process.
        if (event.run !== member.run) return;
        break;
      default:
        if (!this.#clients.submit(event, member)) return;
    }
    this.settle(member);
  }

  /** Processes a member's pending Readies, immediately or at the end of its iteration. */
  settle(member: RaftMember): void {
    if (this.#turnUs === 0 || this.calm) {
      this.#act(member);
    } else if (member.node.hasReady() && member.turnEnd <= this.now) {
      member.turnEnd = this.now + this.#turnUs;
      this.#later(member.slot, Work.TURN, this.#turnUs, () => this.#act(member));
    }
  }

  /** Processes all Readies and runs the checkers. */
  #act(member: RaftMember): void {
    member.drain();
    this.raftJudge.observe(member);
    if ((this.events & SAMPLE_MASK) === 0) this.#sample(member);
  }

  #sample(member: RaftMember): void {
    this.raftJudge.checkProgress(member);
    if (!member.node.isLeader) return;
    const { uncommittedBytesMax, paddingMax } = this.scenario.knobs;
    const bytes = this.raftJudge.uncommittedBytes(member.slot);
    this.boundsJudge.uncommitted(member.slot, bytes, uncommittedBytesMax, paddingMax + 64);
  }

  /** A frozen clock produces no ticks. */
  #ticks(slot: number): boolean {
    return (this.frozenUntil[slot] as number) <= this.now;
  }

  #tickUs(slot: number): number {
    return (this.clocks[slot] as DriftingClock).trueUs(this.scenario.knobs.tickMs * MS);
  }

  #deliver(event: WorldEvent, member: RaftMember): boolean {
    const message = event.message as RaftMessage;
    if (event.run !== this.network.epoch(message.from, message.to)) {
      this.coverage.count('sim:stale-frame-dropped');
      return false;
    }
    const mark = markOf(message);
    if (mark !== event.mark) {
      unsafe('I3', `a message ${message.from}->${message.to} was changed after it was sent`);
    }
    this.trace?.(`${timeText(this.now)} #${this.events} ${messageText(message)}`);
    this.boundsJudge.delivered(message);
    member.step(message);
    return true;
  }

  #send(message: RaftMessage): void {
    const { from, to, type } = message;
    const sender = assertDefined(this.members[from], 'a sender');
    if (!(to > 0)) unsafe('I26', `member ${from} sends to nobody`);
    this.raftJudge.sent(sender, message);
    this.boundsJudge.sent(sender.config, message);
    if (this.members[to] === undefined) return;
    const mark = markOf(message);
    this.hash.mix(mark);
    this.network.route(from, to, type, this.now, (at, epoch) => {
      this.push(at, Kind.MESSAGE, to, epoch, mark, message);
    });
  }

  #raftEvent(slot: number, e: RaftEvent): void {
    this.coverage.count(nameOf(e));
    this.trace?.(`${timeText(this.now)} #${this.events} ${eventText(slot, e)}`);
    const member = this.members[slot];
    if (e.kind === 'role' && e.role === Role.LEADER) {
      this.raftJudge.elected(slot, e.term);
      if (e.term > this.#leaderTerm) {
        this.#leader = slot;
        this.#leaderTerm = e.term;
      }
      if (member && isJoint(member.confState)) this.coverage.count('sim:leader-elected-in-joint');
    } else if (e.kind === 'went-back') {
      // A member that lost part of its log never restarts at level 1, so this event is always
      // wrong.
      unsafe('I11', `member ${slot} is told that it lost entries up to ${e.held}`);
    } else if (e.kind === 'log-truncated') {
      this.raftJudge.truncated(slot, e.index);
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

  #transfer(from: number, to: number, image: Image, done: (ok: boolean) => void): void {
    const { snapshotMs } = this.scenario.knobs;
    const delay = 1 + this.random.snapshot.below(2 * (this.calm ? 5 : snapshotMs) * MS);
    if (++this.#transfers > 1) this.coverage.count('sim:snapshots-to-two-at-once');
    this.#later(from, Work.SNAPSHOT, delay, () => {
      const receiver = this.members[to];
      const reached = receiver?.alive === true && !this.network.isCut(from, to);
      const ok = reached && (this.calm || !this.random.snapshot.chance(0.1));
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
    const down = 1 + this.random.crash.below((this.calm ? 10 : 2_000) * MS);
    this.at(this.now + down, () => this.restart(member));
  }
}
