/** A test cluster with instant disks. Messages are queued until `settle` delivers them. */
import { encodeUtf8 } from '@conclave/base';
import { EntryType, type RaftMessage } from '@conclave/wire';
import type { RaftEvent } from '../event.js';
import type { RaftConfig, RaftInitialState, Slot } from '../types.js';
import { testConfig, testInitial } from './fixtures.js';
import { SteppedMember } from './stepped-member.js';

export class InstantCluster {
  readonly members = new Map<Slot, SteppedMember>();
  readonly events: { slot: Slot; event: RaftEvent }[] = [];
  network: RaftMessage[] = [];
  /** Messages for which this returns true are dropped. */
  cut: (m: RaftMessage) => boolean = () => false;

  constructor(initials: readonly RaftInitialState[], changes: Partial<RaftConfig> = {}) {
    initials.forEach((initial, at) => {
      const slot = at + 1;
      const member = new SteppedMember(testConfig(slot, changes), initial, [], {
        send: (m) => void this.network.push(m),
        event: (from, event) => void this.events.push({ slot: from, event }),
        images: new Map(),
      });
      this.members.set(slot, member);
    });
  }

  static of(count: number, changes: Partial<RaftConfig> = {}): InstantCluster {
    const voters = Array.from({ length: count }, (_, at) => at + 1);
    return new InstantCluster(
      voters.map(() => testInitial(voters)),
      changes,
    );
  }

  at(slot: Slot): SteppedMember {
    const member = this.members.get(slot);
    if (member === undefined) throw new Error(`no member ${slot}`);
    return member;
  }

  /** Processes output, writes and messages until no work remains. */
  settle(): void {
    for (let round = 0; round < 1000; round++) {
      let busy = false;
      for (const member of this.members.values()) {
        if (!member.alive) continue;
        while (member.node.hasReady()) {
          busy = true;
          member.takeReady();
        }
        while (member.appends.length > 0) member.doAppend();
        while (member.batches.length > 0) member.doApply();
        busy ||= member.node.hasReady();
      }
      for (const m of this.network.splice(0)) {
        busy = true;
        const to = this.members.get(m.to);
        if (to?.alive && !this.cut(m)) to.step(m);
      }
      if (!busy) return;
    }
    throw new Error('settle: too many rounds');
  }

  tick(count = 1): void {
    for (let n = 0; n < count; n++) {
      for (const member of this.members.values()) if (member.alive) member.node.tick();
      this.settle();
    }
  }

  elect(slot: Slot): void {
    this.at(slot).node.campaign();
    this.settle();
    if (!this.at(slot).node.isLeader) throw new Error(`${slot} was not elected`);
  }

  propose(slot: Slot, ...texts: string[]): ReturnType<SteppedMember['node']['propose']> {
    const entries = texts.map((text) => ({ type: EntryType.NORMAL, data: encodeUtf8(text) }));
    return this.at(slot).node.propose(entries);
  }

  leader(): Slot {
    for (const [slot, { node, alive }] of this.members) if (alive && node.isLeader) return slot;
    return 0;
  }

  /** Takes a member's pending output without making it durable, and returns the sent messages. */
  ready(slot: Slot): RaftMessage[] {
    const before = this.network.length;
    const member = this.at(slot);
    while (member.node.hasReady()) member.takeReady();
    return this.network.splice(before);
  }
}
