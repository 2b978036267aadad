import type { PeerProgress } from '@conclave/raft';
import { LogHold } from './log-retention.js';

const SELF = 1;

function setup() {
  const world = {
    nowMs: 0,
    peers: [] as PeerProgress[],
    connected: new Set<number>(),
    cut: 100,
    snapshot: null as number | null,
  };
  const hold = new LogHold({
    clock: { monotonicMs: () => world.nowMs, wallMs: () => 0 },
    progress: () => world.peers,
    slot: SELF,
    isConnected: (slot) => world.connected.has(slot),
    cutIndex: () => world.cut,
    snapshotIndex: () => world.snapshot,
  });
  return { world, hold };
}

function peer(slot: number, match: number, recentActive = true): PeerProgress {
  return { slot, match, next: match + 1, state: 'replicate', recentActive, learner: false };
}

test('allows the full cut if no member lags', () => {
  const { world, hold } = setup();
  expect(hold.limit(500)).toBe(500);
  world.peers = [peer(SELF, 3), peer(2, 900), peer(3, 500)];
  expect(hold.limit(500)).toBe(500);
});

test('retains entries for the slowest follower', () => {
  const { world, hold } = setup();
  world.peers = [peer(SELF, 900), peer(2, 450), peer(3, 300)];
  expect(hold.limit(500)).toBe(300);
});

test('retains nothing for a member that is disconnected or already behind the cut', () => {
  const { world, hold } = setup();
  world.peers = [peer(SELF, 900), peer(2, 300, false), peer(3, 99)];
  expect(hold.limit(500)).toBe(500);
  world.connected.add(2);
  expect(hold.limit(500)).toBe(300);
});

test('retains entries after a snapshot in flight, and all entries until its index is known', () => {
  const { world, hold } = setup();
  world.snapshot = 250;
  expect(hold.limit(500)).toBe(250);
  world.snapshot = 0;
  expect(hold.limit(500)).toBe(0);
});

test('retains entries for 30 s after delivering a snapshot', () => {
  const { world, hold } = setup();
  hold.delivered(2, 280);
  world.peers = [peer(SELF, 900), peer(2, 40)];
  expect(hold.limit(500)).toBe(280);
  world.nowMs = 29_999;
  expect(hold.limit(500)).toBe(280);
  world.nowMs = 30_000;
  expect(hold.limit(500)).toBe(500);
});

test('uses the match index once the snapshot is acknowledged', () => {
  const { world, hold } = setup();
  hold.delivered(2, 280);
  world.peers = [peer(SELF, 900), peer(2, 310)];
  expect(hold.limit(500)).toBe(310);
  world.peers = [peer(SELF, 900), peer(2, 800)];
  expect(hold.limit(500)).toBe(500);
});

test('forgets delivered snapshots after losing leadership', () => {
  const { world, hold } = setup();
  hold.delivered(2, 280);
  expect(hold.limit(500)).toBe(500);
  world.peers = [peer(SELF, 900), peer(2, 40)];
  expect(hold.limit(500)).toBe(500);
});

test('retains at most one million entries', () => {
  const { world, hold } = setup();
  world.peers = [peer(SELF, 3_000_000), peer(2, 150)];
  expect(hold.limit(2_000_000)).toBe(1_000_000);
});
