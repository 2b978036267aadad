/** Tests how long an idle node may sleep, and advancing several ticks at once. */
import { MessageType } from '@conclave/wire';
import { testInitial } from './testing/fixtures.js';
import { InstantCluster } from './testing/instant-cluster.js';
import { IsolatedNode, brief } from './testing/isolated-node.js';

/** A leader and two up-to-date followers. */
function settled(): InstantCluster {
  const c = InstantCluster.of(3, { electionTicks: 10 });
  c.elect(1);
  c.tick();
  return c;
}

const idleTicks = (c: InstantCluster): number[] =>
  [1, 2, 3].map((slot) => c.at(slot).node.idleTicks);

test('an idle leader sends four heartbeats per election timeout if all peers are up to date', () => {
  const c = settled();
  expect(c.at(1).node.idleTicks).toBe(2.5);
  c.cut = (m) => m.to === 3;
  c.propose(1, 'a');
  c.settle();
  expect(c.at(1).node.idleTicks).toBe(1);
  c.cut = () => false;
  c.tick();
  c.settle();
  expect(c.at(1).node.idleTicks).toBe(2.5);
});

test('a leader is not idle during a read or a leadership transfer', () => {
  const c = settled();
  c.cut = () => true;
  c.at(1).node.readIndex(1);
  expect(c.at(1).node.idleTicks).toBe(1);
  const other = settled();
  other.cut = () => true;
  other.at(1).node.transferLeader(2);
  expect(other.at(1).node.idleTicks).toBe(1);
});

test('several ticks at once produce one heartbeat', () => {
  const c = settled();
  c.at(1).node.tick(3);
  expect(brief(c.ready(1))).toEqual(['HEARTBEAT 2', 'HEARTBEAT 3']);
});

test('an idle leader without responses steps down after an election timeout', () => {
  const c = settled();
  c.cut = () => true;
  for (let ticks = 0; ticks < 20; ticks += 2.5) c.at(1).node.tick(ticks % 5 === 0 ? 2 : 3);
  expect(c.at(1).node.isLeader).toBe(false);
});

test('a follower wakes before it would campaign, and on every tick after that', () => {
  const c = settled();
  expect(idleTicks(c)).toEqual([2.5, 7, 7]);
  const { node } = c.at(2);
  node.tick(7);
  expect([node.idleTicks, node.role]).toEqual([1, 'follower']);
  node.tick(2);
  expect([node.idleTicks, node.role]).toEqual([1, 'follower']);
});

test.each([1, 2, 3, 4, 5, 8, 10, 50])(
  'a follower never sleeps past its election timeout of %i ticks',
  (electionTicks) => {
    const l = new IsolatedNode(testInitial([1, 2, 3]), { electionTicks: electionTicks + 1 });
    l.receive(MessageType.HEARTBEAT, 2, {}, 1);
    for (let elapsed = 0; l.node.idleTicks > 1;) {
      elapsed += l.node.idleTicks;
      l.node.tick(l.node.idleTicks);
      expect(elapsed).toBeLessThan(electionTicks + 1);
    }
    expect(l.node.role).toBe('follower');
  },
);

test('no node is idle without a leader', () => {
  const c = InstantCluster.of(3, { electionTicks: 10 });
  expect(idleTicks(c)).toEqual([1, 1, 1]);
});

describe('while a message takes several election timeouts to arrive', () => {
  /** Returns the leader that each node knows afterwards. */
  function leadersAfter(isLost: InstantCluster['cut'], report: (c: InstantCluster) => void) {
    const c = settled();
    c.cut = isLost;
    for (let n = 0; n < 50; n++) {
      report(c);
      c.tick();
      c.settle();
    }
    return [1, 2, 3].map((slot) => c.at(slot).node.leader);
  }

  test('its progress replaces the heartbeats behind it', () => {
    const report = (c: InstantCluster) => [2, 3].map((slot) => c.at(slot).node.reportSending(1));
    expect(leadersAfter((m) => m.from === 1, report)).toEqual([1, 1, 1]);
  });

  test('its progress replaces the responses behind it', () => {
    const report = (c: InstantCluster) => c.at(1).node.reportSending(2);
    expect(leadersAfter((m) => m.to === 1, report)).toEqual([1, 1, 1]);
  });

  test('progress from another follower does not delay an election', () => {
    const report = (c: InstantCluster) => [2, 3].map((n) => c.at(n).node.reportSending(5 - n));
    expect(leadersAfter((m) => m.from === 1, report)).not.toContain(1);
  });
});
