/** Tests each rule with a history that violates it. */
import {
  type RaftAppend,
  EMPTY_CONF_STATE,
  type RawNode,
  type SlotConfState,
  type SlotHardState,
} from '@conclave/raft';
import { type Entry, EntryType, MessageType, type RaftMessage } from '@conclave/wire';
import { encodeCommand } from '../command.js';
import { RaftOracle } from './raft-oracle.js';
import { RaftChecker } from './raft-checker.js';
import { EMPTY_CHAIN, extendChain } from './shadow-log.js';
import type { CheckedMember } from './member-model.js';

const THREE: SlotConfState = { ...EMPTY_CONF_STATE, voters: [1, 2, 3] };

interface NodeView {
  term: number;
  commit: number;
  applied: number;
  isLeader: boolean;
  lastIndex: number;
}

/** Feeds the checker a scripted history of three voters and one spare slot. */
class Fixture {
  readonly oracle = new RaftOracle(2, 2, THREE);
  readonly checker = new RaftChecker(this.oracle, 4);
  readonly views: NodeView[] = [];
  #sequence = 0;

  constructor() {
    for (let slot = 0; slot <= 4; slot++) {
      this.views.push({ term: 1, commit: 0, applied: 0, isLeader: false, lastIndex: 0 });
      if (slot > 0) this.checker.initMember(slot, { term: 1, vote: 0, commit: 0 });
    }
  }

  member(slot: number, confState = THREE): CheckedMember {
    return { slot, node: this.views[slot] as unknown as RawNode, confState };
  }

  write(slot: number, entries: Entry[], hardState: SlotHardState | null = null): RaftAppend {
    const append = { sequence: ++this.#sequence, hardState, entries, messages: [] };
    this.checker.emitted(this.member(slot), append);
    const last = entries[entries.length - 1];
    if (last !== undefined) (this.views[slot] as NodeView).lastIndex = last.index;
    return append;
  }

  durable(slot: number, entries: Entry[], hardState: SlotHardState | null = null): void {
    this.checker.persisted(slot, this.write(slot, entries, hardState));
  }

  see(slot: number, view: Partial<NodeView>): void {
    Object.assign(this.views[slot] as NodeView, view);
    this.checker.observe(this.member(slot));
  }

  elect(slot: number, term: number): void {
    this.checker.elected(slot, term);
    this.see(slot, { term, isLeader: true });
  }

  send(slot: number, message: Partial<RaftMessage>): void {
    const base = { from: slot, to: 1, term: 1, index: 0, reject: false, entries: [] };
    this.checker.sent(this.member(slot), { ...base, ...message } as unknown as RaftMessage);
  }
}

function entry(index: number, term: number, value = index): Entry {
  const command = { op: 1 as const, client: 0, sequence: index, key: 0, value, expected: 0 };
  return { index, term, type: EntryType.NORMAL, data: encodeCommand(command, 0) };
}

function change(index: number, term: number): Entry {
  return { index, term, type: EntryType.CONF_CHANGE, data: new Uint8Array(3) };
}

/** Member 1 leads term 2 and has committed two entries with member 2. */
function committed(): Fixture {
  const fixture = new Fixture();
  fixture.elect(1, 2);
  for (const slot of [1, 2]) fixture.durable(slot, [entry(1, 2), entry(2, 2)]);
  fixture.see(1, { commit: 2 });
  return fixture;
}

describe('RaftChecker', () => {
  test('accepts a correct history', () => {
    const fixture = committed();
    fixture.see(2, { term: 2, commit: 2 });
    fixture.durable(3, [entry(1, 2)], { term: 2, vote: 1, commit: 0 });
    fixture.send(3, { type: MessageType.APPEND_RESPONSE, term: 2, index: 1 });
    const hash = fixture.oracle.hashes[1] as number;
    fixture.checker.applied(2, entry(1, 2), hash);
    expect(fixture.oracle.commit).toBe(2);
  });

  test('I1: two leaders in one term', () => {
    const fixture = committed();
    expect(() => fixture.checker.elected(2, 2)).toThrow(/^I1: 1 and 2 both lead/);
  });

  test('I1: a leader message from a member that was not elected', () => {
    const heartbeat = { type: MessageType.HEARTBEAT, to: 2 };
    expect(() => new Fixture().send(1, heartbeat)).toThrow(/^I1: 1 sends as the leader/);
  });

  test('I1: two votes by one member in one term, across a restart', () => {
    const fixture = new Fixture();
    fixture.durable(3, [], { term: 5, vote: 1, commit: 0 });
    fixture.checker.recovered(3, { term: 5, vote: 1, commit: 0 }, 0, []);
    expect(() => fixture.durable(3, [], { term: 5, vote: 2, commit: 0 })).toThrow(/^I1: member 3/);
  });

  test('I2: a decreasing term, commit index or applied index', () => {
    for (const field of ['term', 'commit', 'applied'] as const) {
      const fixture = committed();
      fixture.see(1, { applied: 1 });
      const before = fixture.views[1] as NodeView;
      const rule = field === 'term' ? { term: 1, isLeader: false } : { [field]: before[field] - 1 };
      expect(() => fixture.see(1, rule)).toThrow(/^I2: /);
    }
  });

  test('I3: different entries with the same index and term', () => {
    const fixture = committed();
    expect(() => fixture.write(3, [entry(1, 2, 99)])).toThrow(/^I3: member 3: log mismatch/);
  });

  test('I3: a gap in the log', () => {
    expect(() => new Fixture().write(3, [entry(2, 2)])).toThrow(/^I3: member 3 leaves a gap/);
  });

  test('I4 and I12: a leader that lacks an entry committed in an earlier term', () => {
    expect(() => committed().elect(3, 3)).toThrow(/^I4: leader 3/);
    const fixture = committed();
    fixture.checker.acknowledged = 2;
    expect(() => fixture.elect(3, 3)).toThrow(/^I12: leader 3/);
  });

  test('allows a leader to lack an entry committed in a later term', () => {
    const fixture = new Fixture();
    fixture.elect(1, 5);
    for (const slot of [1, 2]) fixture.durable(slot, [entry(1, 5)]);
    fixture.see(1, { commit: 1 });
    expect(() => fixture.elect(3, 4)).not.toThrow();
  });

  test('I5: a conflicting entry is committed or applied', () => {
    const fixture = committed();
    fixture.durable(3, [entry(1, 3, 7)]);
    expect(() => fixture.see(3, { term: 3, commit: 1 })).toThrow(/^I5: member 3/);
    const hash = fixture.oracle.hashes[1] as number;
    expect(() => fixture.checker.applied(2, entry(1, 3, 7), hash)).toThrow(/^I5: member 2 applies/);
  });

  test('I6: a leader replaces an entry of its own log', () => {
    const fixture = new Fixture();
    fixture.elect(1, 2);
    fixture.durable(1, [entry(1, 2), entry(2, 2)]);
    expect(() => fixture.write(1, [entry(2, 2)])).toThrow(/^I6: leader 1/);
  });

  test('I7: a commit that is not durable on a quorum, or on both quorums of a joint configuration', () => {
    const fixture = new Fixture();
    fixture.elect(1, 2);
    fixture.durable(1, [entry(1, 2)]);
    expect(() => fixture.see(1, { commit: 1 })).toThrow(/^I7: leader 1 commits 1/);
    const joint = new Fixture();
    joint.elect(1, 2);
    for (const slot of [1, 2]) joint.durable(slot, [entry(1, 2)]);
    (joint.views[1] as NodeView).commit = 1;
    const conf = { ...THREE, votersOutgoing: [1, 3, 4] };
    expect(() => joint.checker.observe(joint.member(1, conf))).toThrow(/^I7: leader 1 commits 1/);
  });

  test('I7: a follower commits an entry that no leader committed', () => {
    const fixture = new Fixture();
    for (const slot of [1, 2, 3]) fixture.durable(slot, [entry(1, 2)]);
    expect(() => fixture.see(3, { term: 2, commit: 1 })).toThrow(/^I7: member 3 commits 1/);
  });

  test('I8: votes and acknowledgements before they are durable', () => {
    const vote = { type: MessageType.VOTE_RESPONSE, term: 4, to: 2 };
    const fixture = new Fixture();
    const write = fixture.write(3, [], { term: 4, vote: 2, commit: 0 });
    expect(() => fixture.send(3, vote)).toThrow(/^I8: member 3 grants a vote/);
    fixture.checker.persisted(3, write);
    expect(() => fixture.send(3, vote)).not.toThrow();
    const early = new Fixture();
    early.write(3, [entry(1, 1)]);
    const acknowledgement = { type: MessageType.APPEND_RESPONSE, index: 1 };
    expect(() => early.send(3, acknowledgement)).toThrow(/^I8: member 3 acknowledges 1/);
    const candidate = { type: MessageType.VOTE, term: 9 };
    expect(() => new Fixture().send(2, candidate)).toThrow(/^I8: member 2 requests votes/);
  });

  test('I8: an acknowledgement in an earlier term is limited to what was durable in that term', () => {
    const fixture = new Fixture();
    fixture.durable(3, [entry(1, 1), entry(2, 1)], { term: 1, vote: 0, commit: 0 });
    // A later term's log becomes durable before the process is notified of the first write.
    fixture.durable(3, [entry(1, 2)], { term: 2, vote: 0, commit: 0 });
    const acknowledgement = { type: MessageType.APPEND_RESPONSE, term: 1, index: 2 };
    expect(() => fixture.send(3, acknowledgement)).not.toThrow();
    expect(() => fixture.send(3, { ...acknowledgement, index: 3 })).toThrow(/^I8: member 3/);
    expect(() => fixture.send(3, { ...acknowledgement, term: 2 })).toThrow(/^I8: member 3/);
  });

  test('I8: a recovered log has less than was durable, or more than was written', () => {
    const hardState = { term: 1, vote: 0, commit: 0 };
    const less = new Fixture();
    less.durable(3, [entry(1, 1), entry(2, 1)]);
    expect(() => less.checker.recovered(3, hardState, 1, [entry(1, 1)])).toThrow(/^I8: member 3/);
    const more = new Fixture();
    expect(() => more.checker.recovered(3, hardState, 1, [entry(1, 1)])).toThrow(/^I8: member 3/);
  });

  test('allows a recovered log to contain any prefix of the writes in flight', () => {
    const hardState = { term: 1, vote: 0, commit: 0 };
    for (const kept of [0, 1, 2]) {
      const fixture = new Fixture();
      const log = [entry(1, 1), entry(2, 1)];
      for (const e of log) fixture.write(3, [e]);
      const back = log.slice(0, kept);
      expect(() => fixture.checker.recovered(3, hardState, kept, back)).not.toThrow();
    }
  });

  test('I3: a damaged log returns an entry that was never written', () => {
    const hardState = { term: 1, vote: 0, commit: 0 };
    const fixture = new Fixture();
    fixture.durable(3, [entry(1, 1), entry(2, 1)]);
    const complete = (entries: Entry[]): boolean =>
      fixture.checker.isComplete(3, hardState, entries.length, entries);
    expect(complete([entry(1, 1), entry(2, 1)])).toBe(true);
    expect(complete([entry(1, 1)])).toBe(false);
    expect(() => complete([entry(1, 1), entry(2, 1, 99)])).toThrow(/^I3: member 3 recovered entry/);
    const older = { ...hardState, term: 0 };
    expect(fixture.checker.isComplete(3, older, 2, [entry(1, 1), entry(2, 1)])).toBe(false);
  });

  test('I9: a committed entry is replaced', () => {
    const fixture = committed();
    fixture.see(2, { term: 2, commit: 2 });
    expect(() => fixture.write(2, [entry(2, 3)])).toThrow(/^I9: member 2 replaces 2/);
  });

  test('I10: two uncommitted configuration changes in one log', () => {
    const fixture = new Fixture();
    fixture.elect(1, 2);
    fixture.write(1, [change(1, 2)]);
    expect(() => fixture.write(1, [change(2, 2)])).toThrow(/^I10: member 1/);
  });

  test('I10: configurations with disjoint quorums, or that differ between members', () => {
    const fixture = new Fixture();
    const other = { ...EMPTY_CONF_STATE, voters: [1, 4] };
    expect(() => fixture.checker.confChanged(1, 5, THREE, other)).toThrow(/^I10: quorums/);
    const grown = { ...EMPTY_CONF_STATE, voters: [1, 2, 3, 4] };
    fixture.checker.confChanged(1, 6, THREE, grown);
    expect(() => fixture.checker.confChanged(2, 6, THREE, THREE)).toThrow(/^I10: member 2/);
  });

  test('I11: an acknowledged entry differs from the entry of the leader', () => {
    const fixture = new Fixture();
    fixture.elect(1, 2);
    fixture.durable(1, [entry(1, 2)]);
    fixture.durable(3, [entry(1, 1, 7)], { term: 2, vote: 0, commit: 0 });
    const acknowledgement = { type: MessageType.APPEND_RESPONSE, term: 2, index: 1 };
    expect(() => fixture.send(3, acknowledgement)).toThrow(/^I11: member 3 acknowledges 1/);
  });

  test('I14: the same entry produces a different state', () => {
    const fixture = committed();
    expect(() => fixture.checker.applied(2, entry(1, 2), 4711)).toThrow(/^I14: member 2/);
  });

  test('I26: a leader sends to a non-member', () => {
    const heartbeat = { type: MessageType.HEARTBEAT, to: 4 };
    expect(() => new Fixture().send(1, heartbeat)).toThrow(/^I26: leader 1 sends to 4/);
  });

  test('the chain hash distinguishes content, order and length', () => {
    const one = extendChain(EMPTY_CHAIN, entry(1, 1));
    expect(one).not.toBe(extendChain(EMPTY_CHAIN, entry(1, 1, 2)));
    expect(one).not.toBe(extendChain(EMPTY_CHAIN, entry(1, 2)));
    expect(extendChain(one, entry(2, 1))).not.toBe(extendChain(EMPTY_CHAIN, entry(2, 1)));
  });
});
