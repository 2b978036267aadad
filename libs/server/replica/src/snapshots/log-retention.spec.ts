import type { PeerProgress } from '@conclave/raft';
import { LogRetention } from './log-retention.js';

const SELF = 1;

function setup() {
  const state = {
    nowMs: 0,
    peers: [] as PeerProgress[],
    connected: new Set<number>(),
    cut: 100,
    snapshot: null as number | null,
  };
  const retention = new LogRetention({
    clock: { monotonicMs: () => state.nowMs, wallMs: () => 0 },
    progress: () => state.peers,
    slot: SELF,
    isConnected: (slot) => state.connected.has(slot),
    cutIndex: () => state.cut,
    snapshotIndex: () => state.snapshot,
  });
  return { state, retention };
}

function peer(slot: number, match: number, recentActive = true): PeerProgress {
  return { slot, match, next: match + 1, state: 'replicate', recentActive, learner: false };
}

test('allows the full cut if no member lags', () => {
  const { state, retention } = setup();
  expect(retention.limit(500)).toBe(500);
  state.peers = [peer(SELF, 3), peer(2, 900), peer(3, 500)];
  expect(retention.limit(500)).toBe(500);
});

test('retains entries for the slowest follower', () => {
  const { state, retention } = setup();
  state.peers = [peer(SELF, 900), peer(2, 450), peer(3, 300)];
  expect(retention.limit(500)).toBe(300);
});

test('retains nothing for a member that is disconnected or already behind the cut', () => {
  const { state, retention } = setup();
  state.peers = [peer(SELF, 900), peer(2, 300, false), peer(3, 99)];
  expect(retention.limit(500)).toBe(500);
  state.connected.add(2);
  expect(retention.limit(500)).toBe(300);
});

test('retains entries after a snapshot in flight, and all entries until its index is known', () => {
  const { state, retention } = setup();
  state.snapshot = 250;
  expect(retention.limit(500)).toBe(250);
  state.snapshot = 0;
  expect(retention.limit(500)).toBe(0);
});

test('retains entries for 30 s after delivering a snapshot', () => {
  const { state, retention } = setup();
  retention.delivered(2, 280);
  state.peers = [peer(SELF, 900), peer(2, 40)];
  expect(retention.limit(500)).toBe(280);
  state.nowMs = 29_999;
  expect(retention.limit(500)).toBe(280);
  state.nowMs = 30_000;
  expect(retention.limit(500)).toBe(500);
});

test('uses the match index once the snapshot is acknowledged', () => {
  const { state, retention } = setup();
  retention.delivered(2, 280);
  state.peers = [peer(SELF, 900), peer(2, 310)];
  expect(retention.limit(500)).toBe(310);
  state.peers = [peer(SELF, 900), peer(2, 800)];
  expect(retention.limit(500)).toBe(500);
});

test('forgets delivered snapshots after losing leadership', () => {
  const { state, retention } = setup();
  retention.delivered(2, 280);
  expect(retention.limit(500)).toBe(500);
  state.peers = [peer(SELF, 900), peer(2, 40)];
  expect(retention.limit(500)).toBe(500);
});

test('retains at most one million entries', () => {
  const { state, retention } = setup();
  state.peers = [peer(SELF, 3_000_000), peer(2, 150)];
  expect(retention.limit(2_000_000)).toBe(1_000_000);
});
