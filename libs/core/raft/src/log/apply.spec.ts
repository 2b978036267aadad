import { EntryType, MessageType } from '@conclave/wire';
import { testEntry, testInitial } from '../testing/fixtures.js';
import { IsolatedNode } from '../testing/isolated-node.js';

/** Returns a follower that has received committed entries, but has not finished writing them. */
function writingFollower(appliesAhead: boolean, type: EntryType = EntryType.NORMAL) {
  const follower = new IsolatedNode(testInitial([1, 2, 3]));
  follower.node.applyAhead(appliesAhead);
  const entries = [testEntry(1, 1), { ...testEntry(1, 2), type }, testEntry(1, 3)];
  follower.receive(MessageType.APPEND, 2, { entries, commit: 2 }, 1);
  expect(follower.drain(false)).toEqual([]);
  return follower;
}

test('applies committed entries before they are durable only if that is enabled', () => {
  expect(writingFollower(false).committed).toEqual([]);
  const { node, committed, sequence } = writingFollower(true);
  expect([committed, node.hasAppliedAhead]).toEqual([[1, 2], true]);
  node.appendDone(sequence);
  expect(node.hasAppliedAhead).toBe(false);
});

test('applies a configuration change only once it is durable', () => {
  const follower = writingFollower(true, EntryType.CONF_CHANGE);
  expect(follower.committed).toEqual([]);
  follower.node.appendDone(follower.sequence);
  follower.drain();
  expect(follower.committed).toEqual([1, 2]);
});
