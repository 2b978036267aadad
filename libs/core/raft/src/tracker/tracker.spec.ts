import { EMPTY_CONF_STATE } from '../membership/conf-change.js';
import type { SlotConfState } from '../types.js';
import { Tracker } from './tracker.js';

const conf = (changes: Partial<SlotConfState>): SlotConfState => ({
  ...EMPTY_CONF_STATE,
  ...changes,
});

function tracker(changes: Partial<SlotConfState>): Tracker {
  const found = new Tracker(8, 1_000);
  found.change(conf(changes), 5);
  return found;
}

describe('Tracker', () => {
  test.each([
    ['one voter', { voters: [1] }, true],
    ['another voter', { voters: [2] }, false],
    ['two voters', { voters: [1, 2] }, false],
    ['no voter', { learners: [1] }, false],
    ['both halves', { voters: [1], votersOutgoing: [1] }, true],
    ['the other half has another', { voters: [1], votersOutgoing: [2] }, false],
    ['the other half has two', { voters: [1], votersOutgoing: [1, 2] }, false],
    ['one voter and a learner', { voters: [1], learners: [2] }, true],
  ])('a single member is a quorum: %s', (_name, changes, expected) => {
    expect(tracker(changes).isQuorum(1)).toBe(expected);
  });

  test.each([
    ['three voters', { voters: [1, 2, 3] }, true],
    ['four voters', { voters: [1, 2, 3, 4] }, false],
    ['one is a learner', { voters: [1, 3], learners: [2] }, false],
    ['both halves', { voters: [1, 2, 3], votersOutgoing: [1, 2, 4] }, true],
    ['one is joining', { voters: [1, 2, 3], votersOutgoing: [1, 3, 4] }, false],
    ['one is leaving', { voters: [1, 3, 4], votersOutgoing: [1, 2, 3] }, false],
  ])('two members are a quorum: %s', (_name, changes, expected) => {
    expect(tracker(changes).isQuorum(1, 2)).toBe(expected);
  });

  test('keeps the progress of a promoted or demoted member', () => {
    const t = tracker({ voters: [1, 2], learners: [3] });
    const [two, three] = [t.get(2), t.get(3)];
    expect([two?.learner, three?.learner]).toEqual([false, true]);
    t.change(conf({ voters: [1, 3], learners: [2] }), 9);
    expect([t.get(2), t.get(3)]).toEqual([two, three]);
    expect([two?.learner, three?.learner]).toEqual([true, false]);
    expect(two?.next).toBe(5);
  });

  test('starts a new member as active at the given index, and deletes a removed one', () => {
    const t = tracker({ voters: [2, 1] });
    expect(t.peers.map((peer) => peer.slot)).toEqual([1, 2]);
    t.change(conf({ voters: [1, 4], votersOutgoing: [1] }), 9);
    expect(t.peers.map((peer) => peer.slot)).toEqual([1, 4]);
    expect([t.get(4)?.next, t.get(4)?.recentActive, t.get(2)]).toEqual([9, true, undefined]);
    expect([t.isVoter(4), t.isVoter(2)]).toEqual([true, false]);
  });

  test('requires an active majority in each half of a joint configuration', () => {
    const t = tracker({ voters: [1, 2, 3], votersOutgoing: [1, 4] });
    for (const peer of t.peers) peer.recentActive = peer.slot === 2 || peer.slot === 4;
    expect(t.takeQuorumActive(1)).toBe(true);
    // In the new period, only the node itself is active.
    expect(t.peers.map((peer) => peer.recentActive)).toEqual([true, false, false, false]);
    expect(t.takeQuorumActive(1)).toBe(false);
    for (const peer of t.peers) peer.recentActive = peer.slot === 2;
    expect(t.takeQuorumActive(1)).toBe(false);
  });
});
