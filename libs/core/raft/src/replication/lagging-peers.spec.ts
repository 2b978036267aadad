/**
 * Tests how a leader catches up peers whose entries are not in memory: disk reads and snapshots.
 */
import { MessageType } from '@conclave/wire';
import { testEntry, testInitial, testMessage } from '../testing/fixtures.js';
import { IsolatedNode } from '../testing/isolated-node.js';
import { toWire } from '../testing/stepped-member.js';

const { APPEND_RESPONSE, HEARTBEAT, HEARTBEAT_RESPONSE } = MessageType;

const progress = (l: IsolatedNode, slot: number) =>
  l.node.status().progress.find((p) => p.slot === slot);

describe('a peer whose entries are not in memory', () => {
  /** A leader with entries 1 to 5 of term 1 on disk. Only entry 5 is in memory. */
  function lagging(): IsolatedNode {
    const initial = testInitial([1, 2, 3]);
    const l = new IsolatedNode({
      ...initial,
      hardState: { term: 1, vote: 0, commit: 4 },
      applied: 4,
      entries: [testEntry(1, 5)],
    });
    l.lead(2, 3);
    l.receive(APPEND_RESPONSE, 2, { index: 5, reject: true, rejectHint: 1, logTerm: 1 });
    l.drain();
    return l;
  }

  test('waits for a read that starts at the preceding entry', () => {
    const l = lagging();
    expect(l.requests).toEqual([{ id: 1, lo: 1, hi: 5, bytesMax: 1 << 20 }]);
    l.receive(HEARTBEAT_RESPONSE, 2);
    expect(l.drain()).toEqual([]);
    l.node.entriesRead(
      1,
      [1, 2, 3, 4].map((index) => testEntry(1, index)),
    );
    const [sent, ...rest] = l.drain();
    expect([sent?.to, sent?.index, sent?.logTerm, sent?.commit, rest]).toEqual([2, 1, 1, 4, []]);
    expect(sent?.entries.map((e) => e.index)).toEqual([2, 3, 4]);
  });

  test('receives no entries from a read for the preceding term while its window is full', () => {
    const l = new IsolatedNode(
      {
        ...testInitial([1, 2, 3]),
        hardState: { term: 1, vote: 0, commit: 4 },
        applied: 4,
        entries: [testEntry(1, 5)],
      },
      { inflightMessagesMax: 1, messageBytesMax: 1 },
    );
    l.lead(2, 3);
    l.receive(APPEND_RESPONSE, 2, { index: 1 });
    l.drain();
    l.node.entriesRead(l.requests.at(-1)?.id ?? 0, [testEntry(1, 1), testEntry(1, 2)]);
    expect(l.drain().map((m) => m.entries.map((e) => e.index))).toEqual([[2]]);
    expect(progress(l, 2)?.next).toBe(3);
    l.receive(HEARTBEAT_RESPONSE, 2);
    l.drain();
    expect(l.requests.at(-1)?.lo).toBe(2);
    l.node.entriesRead(l.requests.at(-1)?.id ?? 0, [testEntry(1, 2), testEntry(1, 3)]);
    expect(l.drain().flatMap((m) => m.entries)).toEqual([]);
    expect(progress(l, 2)?.next).toBe(3);
  });

  test('is retried at the next heartbeat if a read returns no entries or the wrong ones', () => {
    for (const wrong of [[], [testEntry(1, 3)]]) {
      const l = lagging();
      l.node.entriesRead(1, wrong);
      expect([l.drain(), l.requests.length]).toEqual([[], 1]);
      l.receive(HEARTBEAT_RESPONSE, 2);
      l.drain();
      expect(l.requests.map((r) => [r.id, r.lo, r.hi])).toEqual([
        [1, 1, 5],
        [2, 1, 5],
      ]);
    }
  });

  test('needs a snapshot immediately if the log was cut during the read', () => {
    const l = lagging();
    l.node.logCut(4, 1);
    l.node.entriesRead(1, []);
    l.drain();
    expect([l.wantSnapshot, progress(l, 2)?.state]).toEqual([[2], 'snapshot']);
  });

  test('receives nothing from a stale read or a read with another ID', () => {
    const l = lagging();
    l.node.entriesRead(2, [testEntry(1, 1), testEntry(1, 2)]);
    expect(l.drain()).toEqual([]);
    l.receive(HEARTBEAT, 3, {}, 3);
    l.drain();
    l.node.entriesRead(1, [testEntry(1, 1), testEntry(1, 2)]);
    expect(l.drain()).toEqual([]);
  });
});

describe('a snapshot for a peer', () => {
  const { confState } = testInitial([1, 2, 3]);
  const meta = { index: 4, term: 1, confState };
  const wire = toWire(meta);

  /**
   * A leader whose log starts after index 4. Slot 2 is behind that, and slot 3 has not responded.
   */
  function needed(): IsolatedNode {
    const l = new IsolatedNode({
      ...testInitial([1, 2, 3]),
      hardState: { term: 1, vote: 0, commit: 4 },
      cut: meta,
      applied: 4,
      entries: [testEntry(1, 5)],
    });
    l.lead(2, 3);
    l.receive(APPEND_RESPONSE, 2, { index: 5, reject: true, rejectHint: 1, logTerm: 1 });
    l.drain();
    l.events.length = 0;
    return l;
  }

  test('is announced with its metadata once per election timeout', () => {
    const l = needed();
    expect(l.wantSnapshot).toEqual([2]);
    l.receive(HEARTBEAT_RESPONSE, 2);
    expect(l.drain()).toEqual([]);
    expect([l.node.sendSnapshot(3, wire), l.node.sendSnapshot(2, wire)]).toEqual([false, true]);
    const announcement = testMessage(MessageType.SNAPSHOT, 1, 2, 2, { snapshot: wire });
    expect(l.drain()).toEqual([announcement]);
    for (const round of [1, 2]) {
      for (let n = 1; n <= 9; n++) {
        l.tick();
        l.drain();
        l.receive(HEARTBEAT_RESPONSE, 2);
        expect({ round, n, sent: l.drain() }).toEqual({ round, n, sent: [] });
      }
      l.tick();
      l.drain();
      l.receive(HEARTBEAT_RESPONSE, 2);
      expect(l.drain()).toEqual([announcement]);
    }
  });

  test.each([
    [true, 5],
    [false, 1],
  ])('reported with ok=%s is followed by a probe at %i on the next response', (ok, next) => {
    const l = needed();
    l.node.sendSnapshot(2, wire);
    l.drain();
    l.node.reportSnapshot(2, ok);
    expect(l.drain()).toEqual([]);
    expect([progress(l, 2)?.state, progress(l, 2)?.next]).toEqual(['probe', next]);
    l.receive(HEARTBEAT_RESPONSE, 2);
    const sent = l.drain();
    if (ok) expect([sent[0]?.index, sent[0]?.entries.length]).toEqual([4, 2]);
    else expect(l.wantSnapshot).toEqual([2, 2]);
  });

  test('is not requested for a peer that has been inactive for an election timeout', () => {
    const l = new IsolatedNode(testInitial([1, 2, 3]));
    l.lead(2, 3);
    for (const from of [2, 3]) l.receive(APPEND_RESPONSE, from, { index: 1 });
    l.propose('a');
    l.drain();
    l.receive(APPEND_RESPONSE, 3, { index: 2 });
    l.drain();
    l.node.appliedTo(2);
    l.node.logCut(2, 2);
    l.tick(10);
    l.receive(HEARTBEAT_RESPONSE, 3);
    l.drain();
    l.node.reportUnreachable(2);
    l.propose('b');
    l.drain();
    expect([l.wantSnapshot, progress(l, 2)?.state]).toEqual([[], 'probe']);
    l.receive(HEARTBEAT_RESPONSE, 2);
    l.drain();
    expect([l.wantSnapshot, progress(l, 2)?.state]).toEqual([[2], 'snapshot']);
  });

  test('ignores reports for unknown peers and for peers that need no snapshot', () => {
    const l = needed();
    const before = l.node.status().progress;
    for (const slot of [3, 9]) l.node.reportSnapshot(slot, true);
    expect(l.node.status().progress).toEqual(before);
  });

  test.each([
    [3, 'snapshot'],
    [4, 'replicate'],
  ])('a peer that acknowledges %i is then in state %s', (index, state) => {
    const l = needed();
    l.node.sendSnapshot(2, { ...wire, index: 5 });
    l.drain();
    l.receive(APPEND_RESPONSE, 2, { index });
    expect(progress(l, 2)?.state).toBe(state);
  });
});
