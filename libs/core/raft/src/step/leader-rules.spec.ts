/** Tests the individual rules for leaders, including both sides of every limit. */
import { ConfChangeType, MessageType } from '@conclave/wire';
import { entryBytes } from '../log/raft-log.js';
import { Role } from '../types.js';
import { testEntry, testInitial, testMessage } from '../testing/fixtures.js';
import { brief, IsolatedNode } from '../testing/isolated-node.js';

const { APPEND, APPEND_RESPONSE, HEARTBEAT, HEARTBEAT_RESPONSE, TIMEOUT_NOW } = MessageType;
const { READ_INDEX, TRANSFER_LEADER, VOTE_RESPONSE } = MessageType;

const remove = (slot: number) => ({
  transition: 0 as const,
  changes: [{ type: ConfChangeType.REMOVE, slot }],
});

/** The leader of `size` voters, before any acknowledgement. */
function leader(size: number, changes = {}, learners: number[] = []): IsolatedNode {
  const slots = Array.from({ length: size }, (_, at) => at + 1);
  const l = new IsolatedNode(testInitial(slots, [], 1, learners), changes);
  l.lead(...slots.filter((slot) => slot !== l.slot));
  l.events.length = 0;
  return l;
}

const progress = (l: IsolatedNode, slot: number) =>
  l.node.status().progress.find((p) => p.slot === slot);

describe('a leadership transfer', () => {
  test('to a paused peer sends another probe to that peer only', () => {
    const l = leader(3);
    expect(l.node.transferLeader(2)).toBe('ok');
    const [again, ...rest] = l.drain();
    expect(rest).toEqual([]);
    expect([again?.type, again?.to, again?.index, again?.entries.length]).toEqual([
      APPEND,
      2,
      0,
      1,
    ]);
    expect(l.kinds()).toEqual(['begun 2']);
  });

  test('to an up-to-date peer sends only TIMEOUT_NOW, immediately', () => {
    const l = leader(3);
    l.receive(APPEND_RESPONSE, 2, { index: 1 });
    l.drain();
    l.kinds();
    l.node.transferLeader(2);
    expect(l.drain()).toEqual([testMessage(TIMEOUT_NOW, 1, 2, 2)]);
    expect(l.kinds()).toEqual(['begun 2', 'sent 2']);
  });

  test('sends TIMEOUT_NOW only to the transferee, once it has caught up', () => {
    const l = leader(3);
    l.node.transferLeader(2);
    l.drain();
    l.receive(APPEND_RESPONSE, 3, { index: 1 });
    expect(brief(l.drain())).not.toContain('TIMEOUT_NOW 3');
    l.receive(APPEND_RESPONSE, 2, { index: 1 });
    expect(brief(l.drain())).toContain('TIMEOUT_NOW 2');
  });

  test('to the leader itself aborts the transfer in progress', () => {
    const l = leader(3);
    l.node.transferLeader(2);
    expect(l.node.transferLeader(1)).toBe('self');
    expect(l.node.status().leadTransferee).toBe(0);
    expect(l.kinds()).toEqual(['begun 2', 'aborted 2']);
    expect(l.node.transferLeader(1)).toBe('self');
    expect(l.kinds()).toEqual([]);
  });

  test('is idempotent, is replaced by a new transferee, and rejects learners and unknown peers', () => {
    const l = leader(3, {}, [4]);
    expect([l.node.transferLeader(2), l.node.transferLeader(2)]).toEqual(['ok', 'ok']);
    expect(l.kinds()).toEqual(['begun 2']);
    expect([l.node.transferLeader(4), l.node.transferLeader(9)]).toEqual(['learner', 'unknown']);
    expect(l.node.status().leadTransferee).toBe(2);
    expect(l.node.transferLeader(3)).toBe('ok');
    expect(l.kinds()).toEqual(['aborted 2', 'begun 3']);
  });

  test.each([1, 5, 9])('started at tick %i lasts a full election timeout', (at) => {
    const l = leader(3);
    l.tick(at);
    l.receive(HEARTBEAT_RESPONSE, 2);
    l.node.transferLeader(2);
    l.tick(9);
    expect(l.node.status().leadTransferee).toBe(2);
    l.tick();
    expect([l.node.status().leadTransferee, l.node.role]).toEqual([0, Role.LEADER]);
  });

  test('requested by a follower goes to that follower or to the peer that it names', () => {
    const l = leader(3);
    l.receive(TRANSFER_LEADER, 3);
    expect(l.node.status().leadTransferee).toBe(3);
    l.receive(TRANSFER_LEADER, 3, { context: 2 });
    expect(l.node.status().leadTransferee).toBe(2);
  });

  test('rejects proposals while it is in progress', () => {
    const l = leader(3);
    expect(l.propose('a')).toEqual({ ok: true, index: 2 });
    l.node.transferLeader(2);
    expect(l.propose('b')).toEqual({ ok: false, code: 'transferring' });
  });
});

describe('the successor of a leader with a stalled disk', () => {
  /**
   * `acked` has the match index of slots 2, 3 and so on. The leader's entries 2 and 3 are not
   * durable.
   */
  function named(acked: number[], learners: number[] = []): string[] {
    const voters = Array.from({ length: acked.length + 1 - learners.length }, (_, at) => at + 1);
    const l = new IsolatedNode(testInitial(voters, [], 1, learners), { diskStallTicks: 3 });
    l.lead(...voters.slice(1));
    l.propose('a', 'b');
    l.drain(false);
    acked.forEach((index, at) => {
      if (index > 0) l.receive(APPEND_RESPONSE, at + 2, { index });
    });
    l.drain(false);
    l.tick(2);
    expect(l.node.role).toBe(Role.LEADER);
    l.drain(false);
    l.tick();
    expect(l.node.role).toBe(Role.FOLLOWER);
    return brief(l.drain(false)).filter((m) => m.startsWith('TIMEOUT'));
  }

  test.each([
    ['is the first of two equal voters', [1, 2, 3, 3], ['TIMEOUT_NOW 4']],
    ['is the voter with the longest log', [1, 2, 3, 2], ['TIMEOUT_NOW 4']],
    ['is the last voter if its log is longest', [1, 1, 2, 3], ['TIMEOUT_NOW 5']],
    ['is the only voter with all committed entries', [1, 0], ['TIMEOUT_NOW 2']],
    ['is absent if no voter responded', [0, 0], []],
  ])('%s', (_name, acked, expected) => {
    expect(named(acked)).toEqual(expected);
  });

  test('is never a learner', () => {
    expect(named([1, 1, 3], [4])).toEqual(['TIMEOUT_NOW 2']);
  });

  test('is never a peer that has been inactive since the last quorum check', () => {
    const l = leader(3, { electionTicks: 4, diskStallTicks: 4 });
    l.tick(3);
    l.propose('a');
    l.drain(false);
    l.receive(APPEND_RESPONSE, 2, { index: 2 });
    l.receive(APPEND_RESPONSE, 3, { index: 1 });
    l.tick();
    l.receive(HEARTBEAT_RESPONSE, 3);
    l.tick(3);
    expect(l.node.role).toBe(Role.FOLLOWER);
    expect(brief(l.drain(false))).toContain('TIMEOUT_NOW 3');
  });
});

describe('a configuration change applied by the leader', () => {
  test.each([
    [1, 2],
    [4, 1],
  ])('aborts a transfer to slot %i, which is removed', (to, slot) => {
    const l = leader(4, { slot });
    l.node.transferLeader(to);
    l.node.applyConfChange(remove(to));
    expect(l.node.status().leadTransferee).toBe(0);
    expect(l.kinds()).toEqual([`begun ${to}`, 'conf-changed', `aborted ${to}`]);
  });

  test('keeps a transfer to a remaining voter', () => {
    const l = leader(4);
    l.node.transferLeader(2);
    l.node.applyConfChange(remove(4));
    expect(l.node.status().leadTransferee).toBe(2);
  });

  test('commits the entries that the smaller quorum has', () => {
    const l = leader(4);
    l.receive(APPEND_RESPONSE, 2, { index: 1 });
    expect(l.node.commit).toBe(0);
    l.node.applyConfChange(remove(4));
    expect(l.node.commit).toBe(1);
  });

  test('completes reads that the smaller quorum has confirmed', () => {
    const l = leader(4);
    for (const from of [2, 3]) l.receive(APPEND_RESPONSE, from, { index: 1 });
    l.drain();
    l.node.readIndex(7);
    const heartbeat = l.drain().find((m) => m.type === HEARTBEAT);
    l.receive(HEARTBEAT_RESPONSE, 2, { context: heartbeat?.context ?? 0 });
    l.drain();
    expect(l.reads).toEqual([]);
    l.node.applyConfChange(remove(4));
    l.drain();
    expect(l.reads).toEqual([{ context: 7, index: 1 }]);
  });

  test('probes a new member immediately with the last entry', () => {
    const l = leader(3);
    l.propose('a');
    l.drain();
    l.node.applyConfChange({
      transition: 0,
      changes: [{ type: ConfChangeType.ADD_LEARNER, slot: 4 }],
    });
    expect(progress(l, 4)?.next).toBe(2);
    const [sent] = l.drain().filter((m) => m.to === 4);
    expect([sent?.type, sent?.index, sent?.logTerm, sent?.entries.length]).toEqual([
      APPEND,
      1,
      2,
      1,
    ]);
  });

  test('that removes the leader broadcasts the commit index, picks a successor and steps down', () => {
    const l = leader(3);
    for (const from of [2, 3]) l.receive(APPEND_RESPONSE, from, { index: 1 });
    l.drain();
    l.kinds();
    l.propose('a');
    l.drain();
    l.receive(APPEND_RESPONSE, 2, { index: 2 });
    l.node.applyConfChange(remove(1));
    expect(brief(l.drain())).toEqual(['APPEND 2', 'APPEND 3', 'TIMEOUT_NOW 2']);
    expect([l.node.role, l.node.leader]).toEqual([Role.FOLLOWER, 0]);
  });

  test('that removes the leader keeps it in place if stepDownOnRemoval is false', () => {
    const l = leader(3, { stepDownOnRemoval: false });
    l.node.applyConfChange(remove(1));
    expect(l.node.role).toBe(Role.LEADER);
    expect(l.propose('a')).toEqual({ ok: false, code: 'removed' });
  });
});

describe('leader timers', () => {
  test('sends heartbeats every heartbeatTicks, also in a second term', () => {
    const l = leader(3, { heartbeatTicks: 3 });
    const beats = (): number[] => {
      const at: number[] = [];
      for (let n = 1; n <= 8; n++) {
        l.tick();
        if (l.drain().some((m) => m.type === HEARTBEAT)) at.push(n);
      }
      return at;
    };
    expect(beats()).toEqual([3, 6]);
    l.receive(HEARTBEAT, 2, {}, 3);
    l.drain();
    l.lead(2, 3);
    expect(beats()).toEqual([3, 6]);
  });

  test('checks the quorum exactly every electionTicks', () => {
    const l = leader(3);
    l.tick(9);
    l.receive(HEARTBEAT_RESPONSE, 2);
    l.tick();
    expect(l.node.role).toBe(Role.LEADER);
    l.tick(9);
    expect(l.node.role).toBe(Role.LEADER);
    l.tick();
    expect([l.node.role, l.node.leader]).toEqual([Role.FOLLOWER, 0]);
    expect(l.kinds()).toContain('quorum-lost');
  });

  test('does not count activity from an earlier term', () => {
    const l = leader(3);
    l.receive(HEARTBEAT_RESPONSE, 2);
    l.receive(HEARTBEAT, 3, {}, 3);
    l.lead(2);
    expect(progress(l, 2)?.recentActive).toBe(false);
    expect(progress(l, 1)).toEqual({
      slot: 1,
      match: 2,
      next: 3,
      state: 'replicate',
      recentActive: true,
      learner: false,
    });
    l.tick(10);
    expect(l.node.role).toBe(Role.FOLLOWER);
  });

  test('keeps leading an inactive quorum without CheckQuorum', () => {
    const l = leader(3, { checkQuorum: false });
    l.tick(40);
    expect(l.node.role).toBe(Role.LEADER);
  });
});

describe('heartbeat responses', () => {
  test('trigger an append only if the peer is behind', () => {
    const l = leader(3);
    for (const from of [2, 3]) l.receive(APPEND_RESPONSE, from, { index: 1 });
    l.drain();
    l.receive(HEARTBEAT_RESPONSE, 2);
    expect(l.drain()).toEqual([]);
    l.propose('a');
    l.drain();
    l.receive(HEARTBEAT_RESPONSE, 2);
    const [sent, ...rest] = l.drain();
    expect([sent?.type, sent?.to, sent?.index, sent?.logTerm, sent?.commit]).toEqual([
      APPEND,
      2,
      2,
      2,
      1,
    ]);
    expect([rest, sent?.entries]).toEqual([[], []]);
  });

  test('trigger another probe', () => {
    const l = leader(3);
    l.receive(HEARTBEAT_RESPONSE, 3);
    expect(brief(l.drain())).toEqual(['APPEND 3']);
  });

  test('confirm a read with the latest context, but not with 0 or a future context', () => {
    const l = leader(3);
    for (const from of [2, 3]) l.receive(APPEND_RESPONSE, from, { index: 1 });
    l.drain();
    l.node.readIndex(7);
    const context = l.drain().find((m) => m.type === HEARTBEAT)?.context ?? 0;
    for (const wrong of [context + 1, context + 9, 0]) {
      l.receive(HEARTBEAT_RESPONSE, 2, { context: wrong });
    }
    l.drain();
    expect([context, l.reads]).toEqual([1, []]);
    l.receive(HEARTBEAT_RESPONSE, 2, { context });
    l.drain();
    expect(l.reads).toEqual([{ context: 7, index: 1 }]);
  });

  test("complete a forwarded read with the follower's request number and the index", () => {
    const l = leader(4);
    for (const from of [2, 3, 4]) l.receive(APPEND_RESPONSE, from, { index: 1 });
    l.drain();
    l.receive(READ_INDEX, 3, { context: 41 });
    const context = l.drain().find((m) => m.type === HEARTBEAT)?.context ?? 0;
    for (const from of [2, 4]) l.receive(HEARTBEAT_RESPONSE, from, { context });
    expect(l.drain()).toEqual([
      testMessage(MessageType.READ_INDEX_RESPONSE, 1, 3, 2, { index: 1, context: 41 }),
    ]);
    expect(l.reads).toEqual([]);
  });
});

describe("a follower's read", () => {
  function committed(size: number, learners: number[] = []): IsolatedNode {
    const l = leader(size, {}, learners);
    for (let from = 2; from <= size; from++) l.receive(APPEND_RESPONSE, from, { index: 1 });
    l.drain();
    return l;
  }
  const responses = (l: IsolatedNode) =>
    l.drain().filter(({ type }) => type === MessageType.READ_INDEX_RESPONSE);

  test('needs no heartbeat if the follower and the leader are a quorum', () => {
    const l = committed(3);
    l.receive(READ_INDEX, 3, { context: 41 });
    expect(l.drain()).toEqual([
      testMessage(MessageType.READ_INDEX_RESPONSE, 1, 3, 2, { index: 1, context: 41 }),
    ]);
  });

  test.each([
    ['there are four voters', () => committed(4), 3, {}],
    ['it is from a learner', () => committed(3, [4]), 4, {}],
    ['the leader has not committed in its term', () => leader(3), 3, {}],
    ['it is from an earlier term', () => committed(3), 3, { term: 1 }],
  ])('is not confirmed by its request if %s', (_name, create, from, fields) => {
    const l = create();
    l.receive(READ_INDEX, from, { context: 41, ...fields });
    expect(responses(l)).toEqual([]);
  });

  test('does not confirm the reads of other members', () => {
    const l = committed(3, [4]);
    l.node.readIndex(7);
    l.receive(READ_INDEX, 4, { context: 40 });
    l.drain();
    l.receive(READ_INDEX, 3, { context: 41 });
    expect([responses(l).map(({ to }) => to), l.reads]).toEqual([[3], []]);
  });
});

describe('append responses', () => {
  test('an index beyond the log is malformed, but the last index is not', () => {
    const l = leader(3);
    l.receive(APPEND_RESPONSE, 2, { index: 2 });
    expect([l.kinds(), l.node.commit]).toEqual([['message-ignored'], 0]);
    l.receive(APPEND_RESPONSE, 2, { index: 1 });
    expect([l.kinds(), l.node.commit]).toEqual([[], 1]);
  });

  test('are not requested for a new commit index, but are after a heartbeat response', () => {
    const l = leader(3);
    for (const slot of [2, 3]) l.receive(APPEND_RESPONSE, slot, { index: 1 });
    l.drain();
    l.propose('a');
    expect(l.drain().map((m) => m.context)).toEqual([0, 0]);
    l.receive(APPEND_RESPONSE, 2, { index: 2 });
    expect(l.drain()).toMatchObject([2, 3].map((to) => ({ to, commit: 2, context: 1 })));
    l.receive(HEARTBEAT_RESPONSE, 3);
    expect(l.drain()).toMatchObject([{ type: APPEND, to: 3, index: 2, context: 0 }]);
  });

  test('a stale acknowledgement neither ends probing nor sends anything', () => {
    const l = leader(3);
    l.receive(APPEND_RESPONSE, 2, { index: 0 });
    expect([progress(l, 2)?.state, l.drain()]).toEqual(['probe', []]);
  });

  test('a repeated acknowledgement of the match index ends probing', () => {
    const l = leader(3);
    l.receive(APPEND_RESPONSE, 2, { index: 1 });
    l.node.reportUnreachable(2);
    expect(progress(l, 2)?.state).toBe('probe');
    l.drain();
    l.receive(APPEND_RESPONSE, 2, { index: 0 });
    expect(progress(l, 2)?.state).toBe('probe');
    l.receive(APPEND_RESPONSE, 2, { index: 1 });
    expect(progress(l, 2)?.state).toBe('replicate');
  });

  test('a rejected probe is retried immediately at the hint', () => {
    const l = new IsolatedNode(testInitial([1, 2, 3], [1, 1, 1, 1], 1));
    l.lead(2, 3);
    expect(progress(l, 2)?.next).toBe(5);
    l.receive(APPEND_RESPONSE, 2, { index: 4, reject: true, rejectHint: 2, logTerm: 1 });
    const [sent] = l.drain();
    expect([sent?.to, sent?.index, sent?.logTerm, sent?.entries.length]).toEqual([2, 2, 1, 3]);
    l.receive(APPEND_RESPONSE, 2, { index: 4, reject: true, rejectHint: 0 });
    expect(l.drain()).toEqual([]);
  });

  test("a rejection skips the leader's entries of terms later than the hint's", () => {
    const l = new IsolatedNode(testInitial([1, 2, 3], [1, 3, 3, 3], 3));
    l.lead(2, 3);
    l.receive(APPEND_RESPONSE, 2, { index: 4, reject: true, rejectHint: 3, logTerm: 2 });
    const [sent] = l.drain();
    expect([sent?.index, sent?.logTerm]).toEqual([1, 1]);
  });

  test('a leader does not adopt the commit index of a vote rejection', () => {
    const l = leader(3);
    l.receive(VOTE_RESPONSE, 2, { reject: true, commit: 1, logTerm: 2 });
    expect([l.node.commit, l.node.role]).toEqual([0, Role.LEADER]);
  });
});

describe('the limit on uncommitted bytes', () => {
  const limit = { ok: false, code: 'uncommitted-limit' };

  test('is exact, is released by commits, and does not apply to empty proposals', () => {
    const l = leader(3, { uncommittedBytesMax: 10 });
    expect(l.propose('1234').ok).toBe(true);
    expect(l.propose('1234567')).toEqual(limit);
    expect(l.propose('123456').ok).toBe(true);
    expect(l.propose('1')).toEqual(limit);
    expect(l.propose('').ok).toBe(true);
    l.drain();
    l.receive(APPEND_RESPONSE, 2, { index: 2 });
    expect(l.propose('12345')).toEqual(limit);
    expect(l.propose('1234').ok).toBe(true);
  });

  test('accepts an oversized proposal if nothing is uncommitted', () => {
    const l = leader(3, { uncommittedBytesMax: 10 });
    expect(l.propose('12345678901').ok).toBe(true);
    expect(l.propose('1')).toEqual(limit);
  });

  test('includes the uncommitted entries that a new leader inherits', () => {
    const initial = testInitial([1, 2, 3], [1, 1, 1]);
    const l = new IsolatedNode(
      { ...initial, hardState: { term: 1, vote: 0, commit: 1 } },
      { uncommittedBytesMax: 10 },
    );
    l.lead(2, 3);
    expect(l.propose('123')).toEqual(limit);
    expect(l.propose('12').ok).toBe(true);
  });

  test('does not count entries twice after a re-election', () => {
    const l = leader(3, { uncommittedBytesMax: 10 });
    l.propose('12345');
    l.drain();
    l.receive(HEARTBEAT, 2, {}, 3);
    l.drain();
    l.lead(2, 3);
    expect(l.propose('123456')).toEqual(limit);
    expect(l.propose('12345').ok).toBe(true);
  });
});

describe('committed entries', () => {
  test('are returned up to the exact byte limit, and resume as entries are applied', () => {
    const size = entryBytes(testEntry(1, 1));
    const l = new IsolatedNode(testInitial([1], [1, 1, 1, 1, 1, 1, 1, 1]), {
      committedBytesMax: size,
    });
    l.lead();
    expect(l.committed).toEqual([1, 2]);
    l.node.appliedTo(1);
    l.drain();
    expect(l.committed).toEqual([1, 2, 3]);
    l.node.appliedTo(3);
    l.drain();
    expect(l.committed).toEqual([1, 2, 3, 4, 5]);
  });
});

describe('a single-voter leader', () => {
  test('completes reads without sending heartbeats to learners', () => {
    const l = new IsolatedNode(testInitial([1], [], 1, [2]));
    l.lead();
    l.drain();
    l.node.readIndex(7);
    expect(l.drain()).toEqual([]);
    expect(l.reads).toEqual([{ context: 7, index: 1 }]);
  });
});
