import { MessageType } from '@conclave/wire';
import { testInitial, testMessage } from '../testing/fixtures.js';
import { LoneNode, brief } from '../testing/lone-node.js';

const { APPEND, APPEND_RESPONSE, HEARTBEAT_RESPONSE, PRE_VOTE } = MessageType;
/** One of three members, with five entries, in term 2. */
const RESTARTED = { ...testInitial([1, 2, 3], [1, 1, 2, 2, 2], 2), restarted: true };
const QUESTION = 'HEARTBEAT_RESPONSE';

interface Told {
  /** The watermark. */
  readonly held?: readonly [term: number, index: number];
  /** The responder's term, and our match index if it is the leader. */
  readonly led?: readonly [term: number, match: number];
}

/** Delivers a peer's response to the watermark request. */
function tell(l: LoneNode, from: number, { held = [0, 0], led = [2, 0] }: Told = {}): void {
  const [logTerm, index] = held;
  const [context, commit] = led;
  l.hear(HEARTBEAT_RESPONSE, from, { reject: true, logTerm, index, commit, context }, 0);
}

describe('a restarted member', () => {
  test('queries every peer on each tick until it responds', () => {
    const l = new LoneNode(RESTARTED);
    expect(brief(l.turn())).toEqual([`${QUESTION} 2`, `${QUESTION} 3`]);
    tell(l, 2);
    l.tick();
    expect(brief(l.turn())).toEqual([`${QUESTION} 3`]);
    l.node.reportReachable(3);
    expect(brief(l.turn())).toEqual([`${QUESTION} 3`]);
    tell(l, 3);
    l.tick();
    expect(l.turn()).toEqual([]);
  });

  test('responds to deferred vote requests once all peers have responded', () => {
    const l = new LoneNode(RESTARTED);
    l.hear(PRE_VOTE, 3, { index: 5, logTerm: 2 }, 3);
    tell(l, 2);
    l.turn();
    tell(l, 3);
    expect(brief(l.turn())).toEqual(['PRE_VOTE_RESPONSE 3']);
  });

  test('votes after an election timeout even if a peer has not responded', () => {
    const l = new LoneNode(RESTARTED);
    l.hear(PRE_VOTE, 3, { index: 5, logTerm: 2 }, 3);
    tell(l, 3);
    l.tick(9);
    expect(brief(l.turn())).not.toContain('PRE_VOTE_RESPONSE 3');
    l.tick();
    expect(brief(l.turn())).toContain('PRE_VOTE_RESPONSE 3');
  });

  test('does not campaign during the check', () => {
    const l = new LoneNode(RESTARTED);
    l.node.campaign();
    expect(l.events).toEqual([{ kind: 'campaign-refused', reason: 'recalling' }]);
  });

  test('does not wait if it is the only voter', () => {
    const l = new LoneNode({ ...testInitial([1], [1, 1]), restarted: true });
    l.node.campaign();
    l.turn();
    expect(l.node.isLeader).toBe(true);
  });

  test.each<[string, Told, number]>([
    ['a committed entry', { held: [2, 6] }, 6],
    ['its term', { held: [3, 5] }, 5],
    ['an entry that a leader counts on', { led: [2, 6] }, 6],
    ['the term of a leader that it answered', { led: [3, 1] }, 1],
  ])('stops participating if it lost %s', (_, told, held) => {
    const l = new LoneNode(RESTARTED);
    l.turn();
    tell(l, 2, told);
    expect(l.events).toEqual([{ kind: 'went-back', from: 2, held, last: 5 }]);
    l.hear(PRE_VOTE, 3, { index: 9, logTerm: 9 }, 9);
    l.tick(30);
    expect(l.turn()).toEqual([]);
  });

  test('reports no rollback for entries from this run or entries that a leader truncated', () => {
    const l = new LoneNode(RESTARTED);
    const entry = { term: 3, index: 5, type: 0, data: new Uint8Array() } as const;
    // Entry 5 was never committed, and the leader of term 3 replaces it.
    l.hear(APPEND, 2, { index: 4, logTerm: 2, commit: 4, entries: [entry] }, 3);
    l.turn();
    tell(l, 3, { held: [2, 4], led: [2, 9] });
    tell(l, 2, { held: [2, 4], led: [3, 5] });
    expect(l.kinds()).not.toContain('went-back');
  });

  test('detects a rollback even after a new leader has restored the entries', () => {
    const l = new LoneNode({ ...testInitial([1, 2, 3], [1], 1), restarted: true });
    const entries = [2, 3].map((index) => ({
      ...{ term: 1, index, type: 0 as const },
      data: new Uint8Array(),
    }));
    l.hear(APPEND, 2, { index: 1, logTerm: 1, commit: 3, entries }, 3);
    l.turn();
    tell(l, 3, { held: [2, 3] });
    expect(l.kinds()).toContain('went-back');
  });
});

describe('a peer of a restarted member', () => {
  const ask = (l: LoneNode, from: number) => {
    l.turn();
    l.hear(HEARTBEAT_RESPONSE, from, {}, 0);
    return l.turn()[0];
  };

  test('reports the match index while it leads, and the committed part of it afterwards', () => {
    const l = new LoneNode(testInitial([1, 2, 3]));
    l.lead(2);
    l.propose('a', 'b');
    l.turn();
    l.hear(APPEND_RESPONSE, 3, { index: 2 });
    l.hear(APPEND_RESPONSE, 2, { index: 3 });
    const answer = { reject: true, context: 2 };
    expect(ask(l, 2)).toEqual(
      testMessage(HEARTBEAT_RESPONSE, 1, 2, 0, { ...answer, ...{ commit: 3, logTerm: 2 } }),
    );
    l.hear(APPEND, 3, { index: 3, logTerm: 2 }, 4);
    l.turn();
    // Slot 3 is now the leader, so it has reached term 4.
    const held = { logTerm: 4, index: 2, context: 4 };
    expect(ask(l, 3)).toMatchObject({ ...held, commit: 0 });
    expect([l.node.heldBy(2), l.node.heldBy(3)]).toEqual([
      { term: 2, index: 3 },
      { term: 4, index: 2 },
    ]);
  });

  test('reports the term in which the member was its leader', () => {
    const l = new LoneNode(testInitial([1, 2, 3]));
    l.hear(MessageType.HEARTBEAT, 2, {}, 5);
    expect(ask(l, 2)).toMatchObject({ logTerm: 5, index: 0 });
  });

  test('reports zeros if it has no watermark', () => {
    const l = new LoneNode(testInitial([1, 2, 3]));
    expect(ask(l, 2)).toMatchObject({ reject: true, index: 0, logTerm: 0, commit: 0 });
  });

  test('reports a watermark from an earlier run', () => {
    const l = new LoneNode({
      ...testInitial([1, 2, 3]),
      held: new Map([[2, { term: 7, index: 70 }]]),
    });
    expect(ask(l, 2)).toMatchObject({ logTerm: 7, index: 70 });
  });
});
