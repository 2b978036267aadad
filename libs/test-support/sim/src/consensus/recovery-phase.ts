/**
 * The recovery phase of a run (C5 in docs/internals/invariants.md). Random faults stop, and the cluster must
 * elect a leader within 10 election timeouts, commit a write within 20, converge within 60 virtual seconds,
 * and stop increasing its term. A minority of members, or one link, may stay broken.
 */
import { type SlotConfState, isJoint } from '@conclave/raft';
import { MS, SECOND } from '../clock.js';
import { failLiveness } from '../failure.js';
import type { FaultPlan } from './fault-plan.js';
import { reachesQuorum } from '../quorum-check.js';
import type { RaftMember } from './member/raft-member.js';
import { HEALTHY_NETWORK } from './raft-network.js';
import type { HealShape } from './raft-scenario.js';
import { confText } from './transcript.js';
import type { RaftSimulation } from './simulation.js';

const LEADER_TIMEOUTS = 10;
const WRITE_TIMEOUTS = 20;
/**
 * Without PreVote, a member with an old log and a fast clock keeps resetting the others' election
 * timers, so elections succeed only by luck. This factor extends the limits.
 */
const WITHOUT_PRE_VOTE = 5;
/** The term must be stable for `QUIET_TIMEOUTS`, starting within `QUIET_WITHIN_TIMEOUTS`. */
const QUIET_TIMEOUTS = 6;
const QUIET_WITHIN_TIMEOUTS = 40;
const EQUAL_WITHIN = 60 * SECOND;

export class RecoveryPhase {
  readonly #simulation: RaftSimulation;
  /** The longest randomized election timeout. */
  readonly #timeoutUs: number;
  readonly #begun: number;
  readonly #appliedBefore: number;
  #shape: HealShape = 'all';
  /** Slots that remain faulty during recovery. */
  readonly #broken = new Set<number>();
  #phase: 'leader' | 'write' | 'quiet' | 'equal' | 'done' = 'leader';
  #quietTerm = 0;
  #quietSince = 0;
  /**
   * The end of the longest healthy log when the write phase began. `#caughtUp` measures progress
   * toward it.
   */
  #backlogEnd = 0;
  #caughtUp = 0;
  /**
   * Timeouts during which the backlog shrank. A long backlog is slow with a window of one small
   * message.
   */
  #catchUpTimeouts = 0;

  constructor(simulation: RaftSimulation, plan: FaultPlan) {
    const { knobs } = simulation.scenario;
    this.#simulation = simulation;
    this.#timeoutUs = 2 * knobs.electionTicks * knobs.tickMs * MS;
    // Replayed messages of a former leader are a fault too: they keep resetting the election timers.
    this.#begun = Math.max(simulation.now, simulation.network.lastReplayAt);
    this.#appliedBefore = simulation.oracle.applied;
    plan.stop();
    simulation.isRecovering = true;
    simulation.network.heal(HEALTHY_NETWORK);
    simulation.stalls.fill(0);
    simulation.fullUntil.fill(0);
    simulation.frozenUntil.fill(0);
    for (const member of simulation.createdMembers) member.pausedUntil = 0;
    if (knobs.mixed === true) {
      // Finish the upgrade by restarting every process.
      for (const member of simulation.createdMembers) simulation.crash(member, false);
    }
    for (const member of simulation.createdMembers) simulation.restart(member);
    this.#choose();
    simulation.coverage.count(`sim:heal-${this.#shape}`);
    simulation.trace?.(`=== heals: ${this.#shape}, broken: ${[...this.#broken].join(' ')}`);
    this.#break();
    this.#poll();
  }

  get done(): boolean {
    return this.#phase === 'done';
  }

  /** Chooses what remains faulty. Every configuration in use must keep its quorum. */
  #choose(): void {
    const simulation = this.#simulation;
    const { healShape, preVote, checkQuorum } = simulation.scenario.knobs;
    const needsLease = healShape !== 'minority-dead' && healShape !== 'minority-cut';
    if (healShape === 'all' || (needsLease && !(preVote && checkQuorum))) return;
    // The checker does not see the entries that a member with a stalled disk has yet to write.
    const { raftChecker, createdMembers } = simulation;
    if (raftChecker.isChanging || createdMembers.some((m) => m.isProposingChange)) return;
    const confs = simulation.createdMembers
      .filter((m) => m.confState.voters.length > 0)
      .map((m) => m.confState);
    const slots = simulation.createdMembers.map((m) => m.slot);
    if (confs.some(isJoint)) return;
    if (healShape === 'one-link') {
      if (confs.some((c) => c.voters.length < 3) || simulation.createdMembers.some((m) => m.lost))
        return;
      this.#shape = healShape;
      return;
    }
    const lost = new Set(simulation.createdMembers.filter((m) => m.lost).map((m) => m.slot));
    const r = simulation.random.heal;
    for (let tries = 0; tries < slots.length; tries++) {
      const slot = r.pick(slots);
      if (this.#broken.has(slot)) continue;
      const without = (s: number): boolean =>
        s !== slot && !this.#broken.has(s) && !lost.has(s) && slots.includes(s);
      if (confs.every((conf: SlotConfState) => reachesQuorum(conf, without))) {
        this.#broken.add(slot);
      }
    }
    if (this.#broken.size > 0) this.#shape = healShape;
  }

  #break(): void {
    const { network, createdMembers, random } = this.#simulation;
    if (this.#shape === 'all') return;
    // Messages in flight would mask the faults that start now.
    for (const { slot } of createdMembers) network.resetAll(slot, true);
    if (this.#shape === 'minority-dead') {
      for (const slot of this.#broken)
        this.#stopPermanently(this.#simulation.members[slot] as RaftMember);
      return;
    }
    if (this.#shape === 'one-link') {
      const a = random.heal.pick(createdMembers).slot;
      const b = random.heal.pick(createdMembers).slot;
      if (a === b) return;
      network.cut(a, b);
      if (random.heal.chance(0.5)) network.cut(b, a);
      return;
    }
    for (const slot of this.#broken) {
      for (const { slot: other } of createdMembers) {
        if (other === slot || this.#broken.has(other)) continue;
        if (this.#shape !== 'minority-mute') network.cut(other, slot);
        if (this.#shape !== 'minority-deaf') network.cut(slot, other);
      }
    }
  }

  /** Stops a member permanently, even if a restart is already scheduled. */
  #stopPermanently(member: RaftMember): void {
    this.#simulation.crash(member, false);
    this.#simulation.keptDown.add(member.slot);
  }

  #poll(): void {
    const simulation = this.#simulation;
    this.#check();
    if (!this.done) simulation.at(simulation.now + this.#timeoutUs, () => this.#poll());
  }

  #check(): void {
    const simulation = this.#simulation;
    const waited = Math.floor((simulation.now - this.#begun) / this.#timeoutUs);
    const leader = this.#leader();
    const limitFactor = simulation.scenario.knobs.preVote ? 1 : WITHOUT_PRE_VOTE;
    if (leader !== undefined) this.#leaveJoint(leader);
    this.#stopRemoved();
    switch (this.#phase) {
      case 'leader':
        if (leader !== undefined) this.#phase = 'write';
        else if (waited > LEADER_TIMEOUTS * limitFactor)
          this.#fail('C5-leader', `no leader after ${waited} election timeouts`);
        return;
      case 'write':
        if (simulation.oracle.applied > this.#appliedBefore) this.#startQuiet();
        else if (waited - this.#catchUp() > WRITE_TIMEOUTS * limitFactor)
          this.#fail('C5-write', `no write after ${waited} election timeouts`);
        return;
      case 'quiet':
        this.#checkQuiet(Math.floor(waited / limitFactor));
        return;
      case 'equal':
        if (leader !== undefined && this.#isEqual(leader)) this.#phase = 'done';
        else if (
          simulation.now - this.#begun >
          EQUAL_WITHIN + QUIET_WITHIN_TIMEOUTS * limitFactor * this.#timeoutUs
        ) {
          this.#fail('C5-equal', `members differ after ${EQUAL_WITHIN / SECOND} s`);
        }
        return;
      case 'done':
        return;
    }
  }

  /** Returns the number of timeouts in which the backlog shrank, which is bounded by its length. */
  #catchUp(): number {
    const logs = this.#healthyMembers().map((m) => m.node.lastIndex);
    if (this.#backlogEnd === 0) this.#backlogEnd = Math.max(...logs, 1);
    const caughtUp = logs.reduce((sum, last) => sum + Math.min(last, this.#backlogEnd), 0);
    if (caughtUp > this.#caughtUp) this.#catchUpTimeouts++;
    this.#caughtUp = caughtUp;
    return this.#catchUpTimeouts;
  }

  /**
   * Returns a leader that a quorum follows. A member that it cannot reach may have a later term.
   */
  #leader(): RaftMember | undefined {
    const core = this.#healthyMembers();
    return core.find(({ slot, node, confState }) => {
      const follows = core.filter((m) => m.node.leader === slot && m.node.term === node.term);
      return node.isLeader && reachesQuorum(confState, (s) => follows.some((m) => m.slot === s));
    });
  }

  /** Returns the running, healthy members of the newest applied configuration. */
  #healthyMembers(): readonly RaftMember[] {
    const { createdMembers } = this.#simulation;
    let newest: RaftMember | undefined;
    for (const member of createdMembers) {
      if (newest === undefined || member.machine.index > newest.machine.index) newest = member;
    }
    const slots = new Set<number>();
    if (newest !== undefined) {
      const { voters, votersOutgoing, learners } = newest.confState;
      for (const list of [voters, votersOutgoing, learners]) for (const s of list) slots.add(s);
    }
    return createdMembers.filter((m) => m.alive && slots.has(m.slot) && !this.#broken.has(m.slot));
  }

  /**
   * Restarts or stops removed members. Without `stepDownOnRemoval`, a removed leader keeps
   * leading. Without CheckQuorum, a member that has not learned of its removal disrupts the cluster
   * forever (Raft thesis, 4.2.3). Other removed members may keep running.
   */
  #stopRemoved(): void {
    const simulation = this.#simulation;
    const { stepDownOnRemoval, checkQuorum } = simulation.scenario.knobs;
    if (stepDownOnRemoval && checkQuorum) return;
    const core = new Set(this.#healthyMembers());
    for (const member of simulation.createdMembers) {
      if (!member.alive || member.confState.voters.length === 0) continue;
      const { voters, votersOutgoing } = member.confState;
      const removed = !voters.includes(member.slot) && !votersOutgoing.includes(member.slot);
      const leads = !stepDownOnRemoval && removed && member.node.isLeader;
      const disturbs = !checkQuorum && this.#phase === 'quiet' && !core.has(member);
      if (disturbs) this.#stopPermanently(member);
      else if (leads) {
        // It must return, because an entry in its log may make it a voter again.
        simulation.crash(member, false);
        simulation.restart(member);
      }
    }
  }

  /** Leaves a joint configuration that was entered without auto-leave. */
  #leaveJoint(leader: RaftMember): void {
    if (!isJoint(leader.confState) || leader.confState.autoLeave) return;
    leader.changeMembers({ transition: 0, changes: [] });
    this.#simulation.settle(leader);
  }

  #startQuiet(): void {
    this.#phase = 'quiet';
    this.#quietTerm = this.#highestTerm();
    this.#quietSince = this.#simulation.now;
  }

  #highestTerm(): number {
    let term = 0;
    for (const { node } of this.#healthyMembers()) if (node.term > term) term = node.term;
    return term;
  }

  #checkQuiet(waited: number): void {
    const simulation = this.#simulation;
    const term = this.#highestTerm();
    if (term !== this.#quietTerm) {
      if (waited > QUIET_WITHIN_TIMEOUTS)
        this.#fail('C5-terms', `the term is still increasing: ${term}`);
      this.#quietTerm = term;
      this.#quietSince = simulation.now;
      return;
    }
    if (simulation.now - this.#quietSince < QUIET_TIMEOUTS * this.#timeoutUs) return;
    simulation.clientsStopped = true;
    this.#phase = 'equal';
  }

  /** Whether all members that the leader can reach have converged on the oracle's state. */
  #isEqual(leader: RaftMember): boolean {
    const { oracle } = this.#simulation;
    if (leader.node.commit !== oracle.commit) return false;
    const hash = oracle.machine.stateHash();
    return this.#reachable(leader).every(
      (m) => m.machine.index === oracle.commit && m.machine.stateHash() === hash,
    );
  }

  #reachable(leader: RaftMember): readonly RaftMember[] {
    const { network } = this.#simulation;
    const { voters, learners } = leader.confState;
    return this.#healthyMembers().filter(({ slot }) => {
      if (slot === leader.slot) return true;
      if (!voters.includes(slot) && !learners.includes(slot)) return false;
      return !network.isCut(slot, leader.slot) && !network.isCut(leader.slot, slot);
    });
  }

  #fail(rule: string, what: string): never {
    const { oracle, createdMembers } = this.#simulation;
    const parts = createdMembers.map((m) => {
      const { term, role, leader, commit, lastIndex } = m.node;
      const state = m.lost ? 'lost' : m.alive ? role : 'down';
      const broken = this.#broken.has(m.slot) ? ' broken' : '';
      const log = `applied ${m.machine.index} commit ${commit} last ${lastIndex}`;
      return `${m.slot}${broken} ${state} term ${term} follows ${leader} ${log} (${confText(m.confState)})`;
    });
    failLiveness(
      rule,
      `${what}; ${this.#shape}; committed ${oracle.commit}\n  ${parts.join('\n  ')}`,
    );
  }
}
