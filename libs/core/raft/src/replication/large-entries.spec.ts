/** Tests that an entry of many megabytes is sent once, and is not mistaken for a stalled disk. */
import { EntryType, MessageType } from '@conclave/wire';
import { testInitial } from '../testing/fixtures.js';
import { IsolatedNode } from '../testing/isolated-node.js';

const { APPEND_RESPONSE, HEARTBEAT_RESPONSE } = MessageType;
const MIB = 1024 * 1024;
const STALL_TICKS = 4;
const data = new Uint8Array(32 * MIB);

/** A leader whose peers have acknowledged its only entry. */
function leader(): IsolatedNode {
  const l = new IsolatedNode(testInitial([1, 2, 3]), {
    diskStallTicks: STALL_TICKS,
    checkQuorum: false,
    uncommittedBytesMax: 1024 * MIB,
  });
  l.lead(2, 3);
  for (const slot of [2, 3]) l.receive(APPEND_RESPONSE, slot, { index: 1 });
  l.drain();
  return l;
}

function propose(l: IsolatedNode, mib: number): void {
  expect(l.node.propose([{ type: EntryType.NORMAL, data: data.subarray(0, mib * MIB) }]).ok).toBe(
    true,
  );
}

function ticksUntilStepDown(l: IsolatedNode): number {
  let ticks = 0;
  for (; l.node.isLeader && ticks < 1_000; ticks++) l.tick();
  return ticks;
}

test.each([32, 0.5])('%d MiB are not repeated in probes, but sent once the logs match', (mib) => {
  const l = leader();
  const sentToPeer = () => l.drain().flatMap((m) => (m.to === 2 ? m.entries : [])).length;
  propose(l, mib);
  expect(sentToPeer()).toBe(1);
  l.node.reportUnreachable(2);
  for (let n = 0; n < 5; n++) {
    l.receive(HEARTBEAT_RESPONSE, 2);
    expect(sentToPeer()).toBe(0);
  }
  for (let n = 0; n < 5; n++) l.receive(APPEND_RESPONSE, 2, { index: 1 });
  expect(sentToPeer()).toBe(1);
});

describe('the time after which the disk counts as stalled', () => {
  test.each([
    { name: 'grows with the size of a large entry', mibs: [32], timeouts: 5 },
    { name: 'includes a large entry that shares the write', mibs: [0, 16], timeouts: 3 },
    { name: 'does not grow with ordinary entries', mibs: Array<number>(16).fill(2), timeouts: 1 },
    { name: 'is bounded', mibs: [32, 32, 32, 32], timeouts: 9 },
  ])('$name', ({ mibs, timeouts }) => {
    const l = leader();
    for (const mib of mibs) {
      propose(l, mib);
      l.drain(false);
    }
    expect(ticksUntilStepDown(l)).toBe(timeouts * STALL_TICKS);
  });

  test('includes the wait behind a large entry, and then returns to normal', () => {
    const l = leader();
    propose(l, 32);
    l.drain(false);
    l.propose('waits');
    l.drain(false);
    l.tick(4 * STALL_TICKS);
    l.node.appendDone(l.sequence - 1);
    l.tick();
    expect(l.node.isLeader).toBe(true);
    l.node.appendDone(l.sequence);
    l.propose('later');
    l.drain(false);
    expect(ticksUntilStepDown(l)).toBe(STALL_TICKS);
  });
});
