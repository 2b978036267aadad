/** Injects the faults of a scenario on schedule. */
import { assert, unreachable } from '@conclave/base';
import type { RawNode, SlotConfChange } from '@conclave/raft';
import { MS } from '../clock.js';
import type { RaftMember } from './member/raft-member.js';
import type { Fault, Report } from './raft-scenario.js';
import type { RaftSimulation } from './simulation.js';

/** The constructor schedules all faults. `stop` cancels those that have not started. */
export class FaultPlan {
  readonly #simulation: RaftSimulation;
  #stopped = false;

  constructor(simulation: RaftSimulation) {
    this.#simulation = simulation;
    for (const fault of simulation.scenario.faults) {
      simulation.at(fault.at * MS, () => {
        if (!this.#stopped) this.#inject(fault);
      });
    }
  }

  /** Stops injecting faults. The caller must undo those that are still active. */
  stop(): void {
    this.#stopped = true;
  }

  /** Schedules the end of a fault, unless the plan is stopped first. */
  #later(ms: number, task: () => void): void {
    this.#simulation.at(this.#simulation.now + ms * MS, () => {
      if (!this.#stopped) task();
    });
  }

  #inject(fault: Fault): void {
    const simulation = this.#simulation;
    simulation.trace?.(`=== ${JSON.stringify(fault)}`);
    switch (fault.type) {
      case 'crash': {
        const member = this.#target(fault.node);
        if (member !== undefined) this.#down(member, fault.downMs, false);
        return;
      }
      case 'power-loss':
        simulation.coverage.count('sim:power-loss');
        for (const member of simulation.createdMembers) this.#down(member, fault.downMs, true);
        return;
      case 'pause': {
        const member = this.#target(fault.node);
        if (member === undefined) return;
        simulation.coverage.count('sim:pause');
        member.pausedUntil = simulation.now + fault.forMs * MS;
        return;
      }
      case 'cut':
        this.#cut(fault.links, fault.forMs);
        return;
      case 'isolate-leader':
        this.#isolateLeader(fault.side, fault.forMs);
        return;
      case 'strand-leader':
        this.#strandLeader(fault.forMs);
        return;
      case 'cut-types':
        this.#cutTypes(fault.mask, fault.forMs);
        return;
      case 'clog':
        simulation.network.clog(fault.from, fault.to, simulation.now + fault.forMs * MS);
        return;
      case 'reset':
        simulation.network.reset(fault.a, fault.b);
        return;
      default:
        this.#injectAtMember(fault);
    }
  }

  // oxlint-disable-next-line max-lines-per-function -- one case per fault
  #injectAtMember(
    fault: Exclude<
      Fault,
      {
        type:
          | 'crash'
          | 'power-loss'
          | 'pause'
          | 'cut'
          | 'isolate-leader'
          | 'strand-leader'
          | 'cut-types'
          | 'clog'
          | 'reset';
      }
    >,
  ): void {
    const simulation = this.#simulation;
    const member =
      fault.type === 'transfer' || fault.type === 'conf-change'
        ? simulation.leader
        : this.#target(fault.node);
    if (member === undefined || member.pausedUntil > simulation.now) return;
    switch (fault.type) {
      case 'disk-stall':
        simulation.stalls[member.slot] = simulation.now + fault.forMs * MS;
        return;
      case 'eio':
        member.store.failNextWrite();
        return;
      case 'enospc':
        simulation.coverage.count('sim:disk-full');
        simulation.fullUntil[member.slot] = simulation.now + fault.forMs * MS;
        member.store.failNextWrite();
        return;
      case 'lose-log':
        simulation.crash(member, true);
        simulation.coverage.count('sim:log-damaged');
        member.store.damage(fault.how ?? 'hole');
        this.#later(500, () => simulation.restart(member));
        return;
      case 'bad-read':
        member.store.corruptNextRead(fault.how);
        return;
      case 'freeze-clock':
        simulation.coverage.count('sim:clock-frozen');
        simulation.frozenUntil[member.slot] = simulation.now + fault.forMs * MS;
        return;
      case 'clock-rate':
        simulation.clocks[member.slot]?.drift(fault.ppm);
        return;
      case 'transfer':
        if (fault.to <= simulation.members.length) member.node.transferLeader(fault.to);
        break;
      case 'ask-transfer':
        member.node.transferLeader(member.slot);
        break;
      case 'campaign':
        member.node.campaign();
        break;
      case 'forget-leader':
        member.node.forgetLeader();
        break;
      case 'compact':
        member.flush();
        break;
      case 'report':
        report(member.node, fault);
        break;
      case 'conf-change':
        this.#changeMembers(member, fault);
        break;
      default:
        unreachable(fault);
    }
    simulation.settle(member);
  }

  #changeMembers(member: RaftMember, change: SlotConfChange): void {
    const simulation = this.#simulation;
    const { leader } = simulation;
    const voters = leader?.confState.voters ?? [];
    const leaves = change.changes.some(({ type, slot }) => type === 1 && slot === leader?.slot);
    const other = voters.find((slot) => slot !== leader?.slot);
    if (leaves && voters.length === 2 && other !== undefined) {
      // As in the API, the leader of two voters transfers leadership before it is removed.
      // Otherwise the other voter could wait forever for its vote.
      leader?.node.transferLeader(other);
      return;
    }
    for (const { type, slot } of change.changes) if (type !== 1) simulation.join(slot);
    member.changeMembers(change);
  }

  /** Node 0 selects the leader, or the first running member if there is none. */
  #target(node: number): RaftMember | undefined {
    const simulation = this.#simulation;
    const member =
      node === 0
        ? (simulation.leader ?? simulation.createdMembers.find((m) => m.alive))
        : undefined;
    const found = node === 0 ? member : simulation.members[node];
    return found?.alive ? found : undefined;
  }

  #down(member: RaftMember, downMs: number, power: boolean): void {
    if (!member.alive) return;
    const simulation = this.#simulation;
    simulation.crash(member, power);
    this.#later(downMs, () => simulation.restart(member));
  }

  #cut(links: readonly (readonly [number, number])[], forMs: number): void {
    const { network } = this.#simulation;
    for (const [from, to] of links) network.cut(from, to);
    this.#later(forMs, () => {
      for (const [from, to] of links) network.join(from, to);
    });
  }

  #isolateLeader(side: 'both' | 'in' | 'out', forMs: number): void {
    const { leader, createdMembers } = this.#simulation;
    if (leader === undefined) return;
    const links: [number, number][] = [];
    for (const { slot } of createdMembers) {
      if (slot === leader.slot) continue;
      if (side !== 'out') links.push([slot, leader.slot]);
      if (side !== 'in') links.push([leader.slot, slot]);
    }
    this.#cut(links, forMs);
  }

  /** Delays responses to an old leader, which must not match them to its newer requests. */
  #strandLeader(forMs: number): void {
    const simulation = this.#simulation;
    const { leader, createdMembers, network } = simulation;
    if (leader === undefined) return;
    const outward: [number, number][] = [];
    for (const { slot } of createdMembers) {
      if (slot === leader.slot) continue;
      network.clog(slot, leader.slot, simulation.now + forMs * MS);
      outward.push([leader.slot, slot]);
    }
    const cutAfterMs = Math.floor(forMs / 10);
    this.#later(cutAfterMs, () => this.#cut(outward, forMs - cutAfterMs));
  }

  #cutTypes(mask: number, forMs: number): void {
    const { createdMembers, network } = this.#simulation;
    assert(mask !== 0, 'cut-types: the mask must not be empty');
    const pairs: [number, number][] = [];
    for (const a of createdMembers)
      for (const b of createdMembers) if (a !== b) pairs.push([a.slot, b.slot]);
    for (const [a, b] of pairs) network.cutTypes(a, b, mask);
    this.#later(forMs, () => {
      for (const [a, b] of pairs) network.cutTypes(a, b, 0);
    });
  }
}

function report(node: RawNode, { about, what }: { about: number; what: Report }): void {
  if (what === 'reachable') node.reportReachable(about);
  else if (what === 'unreachable') node.reportUnreachable(about);
  else node.reportSnapshot(about, what === 'snapshot-sent');
}
