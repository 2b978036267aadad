/** Tests edge cases that rarely occur in a whole cluster. */
import { MessageType, type RaftMessage } from '@conclave/wire';
import { entryBytes } from './log/raft-log.js';
import { Role } from './types.js';
import { testEntry, testInitial, testMessage } from './testing/fixtures.js';
import { InstantCluster } from './testing/instant-cluster.js';
import { IsolatedNode } from './testing/isolated-node.js';

const { APPEND, APPEND_RESPONSE, HEARTBEAT, PRE_VOTE, PRE_VOTE_RESPONSE } = MessageType;
const { READ_INDEX_RESPONSE, SNAPSHOT, VOTE, VOTE_RESPONSE } = MessageType;

function isolated(initial = testInitial([1, 2, 3]), changes = {}) {
  const l = new IsolatedNode(initial, changes);
  return { node: l.node, events: l.events, drain: () => l.drain() };
}

describe('ignores malformed messages', () => {
  const bad: [string, Partial<RaftMessage>][] = [];
  for (const field of ['index', 'logTerm', 'commit', 'rejectHint', 'context', 'term'] as const) {
    for (const value of [-1, 0.5, Number.NaN, 2 ** 53]) bad.push([field, { [field]: value }]);
  }
  const entries = (...list: [number, number][]): Partial<RaftMessage> => ({
    entries: list.map(([term, index]) => testEntry(term, index)),
  });
  bad.push(['entries that do not follow', entries([1, 2])]);
  bad.push(['entries with a gap', entries([1, 1], [1, 3])]);
  bad.push(['entries with decreasing terms', entries([2, 1], [1, 2])]);
  bad.push(['entries below the previous term', { logTerm: 2, index: 4, ...entries([1, 5]) }]);
  bad.push(['entries of a future term', entries([3, 1])]);
  bad.push(['a previous entry of a future term', { logTerm: 3, index: 1 }]);
  bad.push(['from slot 0', { from: 0 }]);
  bad.push(['from itself', { from: 1 }]);

  test.each(bad)('%s %j', (_name, fields) => {
    const { node, events, drain } = isolated();
    node.step(testMessage(APPEND, 2, 1, 2, fields));
    expect(events.map((e) => e.kind)).toEqual(['message-ignored']);
    expect([node.term, drain()]).toEqual([1, []]);
  });

  test('but accepts fields that are 0', () => {
    const { node, events, drain } = isolated();
    node.step(testMessage(APPEND, 2, 1, 1, entries([1, 1])));
    expect(events.filter((e) => e.kind === 'message-ignored')).toEqual([]);
    expect(drain()).toEqual([testMessage(APPEND_RESPONSE, 1, 2, 1, { index: 1 })]);
  });
});

describe('election timeouts', () => {
  /** The distinct numbers of ticks before a campaign, over many seeds. */
  function waits(prepare: (l: ReturnType<typeof isolated>) => void): Set<number> {
    const found = new Set<number>();
    for (let seed = 1; seed <= 400; seed++) {
      const l = isolated(testInitial([1, 2, 3]), { seed, electionTicks: 4 });
      prepare(l);
      l.drain();
      l.events.length = 0;
      let ticks = 0;
      while (!l.events.some((e) => e.kind === 'role' && e.role === Role.PRE_CANDIDATE)) {
        l.node.tick();
        l.drain();
        if (++ticks > 20) throw new Error(`seed ${seed}: no campaign`);
      }
      found.add(ticks);
    }
    return found;
  }
  const all = [4, 5, 6, 7];

  test.each<[string, (l: ReturnType<typeof isolated>) => void]>([
    ['a start', () => {}],
    ['a campaign without responses', ({ node }) => node.campaign()],
    ['a heartbeat', ({ node }) => node.step(testMessage(HEARTBEAT, 2, 1, 1))],
    ['a new term', ({ node }) => node.step(testMessage(HEARTBEAT, 2, 1, 9))],
    ['a granted vote', ({ node }) => node.step(testMessage(VOTE, 2, 1, 9))],
  ])('are in [n, 2n) after %s', (_name, prepare) => {
    expect([...waits(prepare)].sort()).toEqual(all);
  });
});

describe('votes', () => {
  test('rejects, rather than ignores, a vote request in the current term while there is a leader', () => {
    const { node, events, drain } = isolated();
    node.step(testMessage(HEARTBEAT, 2, 1, 1));
    drain();
    events.length = 0;
    node.step(testMessage(VOTE, 3, 1, 1));
    expect(events.map((e) => e.kind)).toEqual(['vote-cast']);
    expect(drain()).toEqual([testMessage(VOTE_RESPONSE, 1, 3, 1, { reject: true })]);
  });

  test('responds to a pre-vote in the current term only if there is no leader', () => {
    const { node, events, drain } = isolated();
    node.step(testMessage(PRE_VOTE, 3, 1, 1));
    expect(drain().map((m) => m.type)).toEqual([PRE_VOTE_RESPONSE]);
    node.step(testMessage(HEARTBEAT, 2, 1, 1));
    drain();
    events.length = 0;
    node.step(testMessage(PRE_VOTE, 3, 1, 1));
    expect(events.map((e) => e.kind)).toEqual(['vote-ignored']);
    expect(drain()).toEqual([]);
  });

  test('ignores a granted pre-vote for a term other than the requested one', () => {
    const { node, events, drain } = isolated();
    node.campaign();
    expect(drain().map((m) => m.term)).toEqual([2, 2]);
    for (const term of [3, 9]) node.step(testMessage(PRE_VOTE_RESPONSE, 2, 1, term));
    expect([node.role, node.term]).toEqual([Role.PRE_CANDIDATE, 1]);
    expect(events.filter((e) => e.kind === 'message-ignored')).toHaveLength(2);
    node.step(testMessage(PRE_VOTE_RESPONSE, 2, 1, 2));
    expect([node.role, node.term]).toEqual([Role.CANDIDATE, 2]);
  });
});

describe('a Ready', () => {
  test('shares one frozen array for all empty lists', () => {
    const { node } = isolated();
    node.step(testMessage(HEARTBEAT, 2, 1, 1));
    const first = node.ready();
    const empty = [first.readStates, first.readsDropped, first.entriesRequests];
    for (const list of [...empty, first.snapshotsToSend]) {
      expect(list).toHaveLength(0);
      expect(Object.isFrozen(list)).toBe(true);
    }
    expect(first.messages).toHaveLength(1);
    expect(Object.isFrozen(node.ready().messages)).toBe(true);
    expect(node.hasReady()).toBe(false);
  });
});

describe('a snapshot', () => {
  const confState = testInitial([1, 2, 3]).confState;
  const wire = { ...confState, voters: [1n, 2n, 3n], learners: [], votersOutgoing: [] };
  const meta = { index: 7, term: 1, confState };
  const announced = testMessage(SNAPSHOT, 2, 1, 1, {
    snapshot: { index: 7, term: 1, confState: { ...wire, learnersNext: [] } },
  });

  test('is not acknowledged if there is no leader when it is installed', () => {
    const { node, drain } = isolated();
    node.step(announced, meta);
    drain();
    node.forgetLeader();
    node.snapshotInstalled(meta);
    expect(drain()).toEqual([]);
    expect([node.lastIndex, node.commit, node.applied]).toEqual([7, 7, 7]);
  });

  test('is acknowledged to the leader when it is installed', () => {
    const { node, drain } = isolated();
    node.step(announced, meta);
    drain();
    node.snapshotInstalled(meta);
    expect(drain()).toEqual([testMessage(APPEND_RESPONSE, 1, 2, 1, { index: 7 })]);
  });

  test('that matches the log only advances the commit index', () => {
    const { node, events, drain } = isolated(testInitial([1, 2, 3], [1, 1, 1, 1, 1, 1, 1, 1]));
    node.step(announced, meta);
    expect(drain()).toEqual([testMessage(APPEND_RESPONSE, 1, 2, 1, { index: 7 })]);
    expect(events.map((e) => (e.kind === 'snapshot' ? e.step : ''))).toEqual(['skipped']);
    expect([node.lastIndex, node.commit, node.applied]).toEqual([8, 7, 0]);
  });
});

describe('windows and reads', () => {
  test.each([
    [0, 2],
    [1, 3],
  ])('a window of two entries plus %i bytes allows %i messages', (more, expected) => {
    const size = entryBytes(testEntry(1, 1)) - 4;
    const c = InstantCluster.of(2, { inflightBytesMax: 2 * (size + 1) + more, messageBytesMax: 1 });
    c.elect(1);
    for (const text of ['a', 'b', 'c', 'd']) c.propose(1, text);
    const sent = c.ready(1).filter((m) => m.type === APPEND && m.entries.length > 0);
    expect(sent).toHaveLength(expected);
  });

  test('forwards and completes a read with context 0', () => {
    const { node, drain } = isolated();
    node.step(testMessage(HEARTBEAT, 2, 1, 1));
    drain();
    expect(node.readIndex(0)).toBe(true);
    const [request] = drain();
    node.step(testMessage(READ_INDEX_RESPONSE, 2, 1, 1, { context: request?.context ?? 0 }));
    expect(node.ready().readStates).toEqual([{ context: 0, index: 0 }]);
  });

  test('drops a forwarded read after exactly one election timeout', () => {
    const { node, drain } = isolated(testInitial([1, 2, 3]), { electionTicks: 10 });
    node.step(testMessage(HEARTBEAT, 2, 1, 1));
    drain();
    node.readIndex(7);
    drain();
    for (let n = 0; n < 9; n++) {
      node.tick();
      node.step(testMessage(HEARTBEAT, 2, 1, 1));
      expect(node.ready().readsDropped).toEqual([]);
    }
    node.tick();
    expect(node.ready().readsDropped).toEqual([7]);
  });
});
