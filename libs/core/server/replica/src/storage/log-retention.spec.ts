import { NO_PROBE } from '@conclave/base';
import type { PeerProgress } from '@conclave/raft';
import type { SnapshotMeta } from '@conclave/wire';
import { LogRetention } from './log-retention.js';

const SELF = 1;
const GIB = 1024 ** 3;

function setup() {
  const state = {
    nowMs: 0,
    peers: [] as PeerProgress[],
    connected: new Set<number>(),
    cut: 100,
    lastIndex: 900,
    entryBytes: 4_096,
    stateBytes: 0,
    snapshot: null as number | null,
    archiver: { retainedIndex: null as number | null },
    isUrgent: false,
    warnings: 0,
  };
  const retention = new LogRetention({
    clock: { monotonicMs: () => state.nowMs, wallMs: () => 0 },
    probe: { ...NO_PROBE, log: () => void state.warnings++ },
    log: {
      get cut() {
        return { index: state.cut } as SnapshotMeta;
      },
      get lastIndex() {
        return state.lastIndex;
      },
      cutIndexFor: (bytes) => Math.max(state.cut, state.lastIndex - bytes / state.entryBytes),
    },
    snapshots: {
      get retainedIndex() {
        return state.snapshot;
      },
      setUrgent: (isUrgent) => (state.isUrgent = isUrgent),
    },
    archivers: [state.archiver],
    progress: () => state.peers,
    slot: SELF,
    isConnected: (slot) => state.connected.has(slot),
    stateBytes: () => state.stateBytes,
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

test.each([
  ['a follower', 300, 300],
  ['the previous leader', 0, 100],
])('retains entries while %s restarts, until a snapshot is cheaper', (_name, match, index) => {
  const { state, retention } = setup();
  Object.assign(state, { stateBytes: GIB, lastIndex: 60_000, peers: [peer(2, match, false)] });
  expect(retention.limit(55_000)).toBe(index);
  state.lastIndex = 70_000;
  expect([retention.limit(65_000), state.warnings]).toEqual([65_000, 0]);
});

test('retains entries after a snapshot in flight, and all entries until its index is known', () => {
  const { state, retention } = setup();
  state.snapshot = 250;
  expect(retention.limit(500)).toBe(250);
  state.snapshot = 0;
  expect([retention.limit(500), state.isUrgent, state.warnings]).toEqual([state.cut, false, 0]);
});

test('retains entries for as long as a reachable member installs its snapshot', () => {
  const { state, retention } = setup();
  retention.delivered(2, 280);
  state.peers = [peer(SELF, 900), peer(2, 40)];
  expect(retention.limit(500)).toBe(280);
  retention.poll(3_600_000);
  expect(retention.limit(500)).toBe(280);
});

test.each([
  ['installs its snapshot', 40, 280],
  ['replays the log after its snapshot', 310, 310],
])('retains entries for 30 s if a member is unreachable while it %s', (_name, match, index) => {
  const { state, retention } = setup();
  retention.delivered(2, 280);
  state.peers = [peer(SELF, 900), peer(2, match, false)];
  retention.poll(29_999);
  expect(retention.limit(500)).toBe(index);
  retention.poll(30_000);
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

test('retains nothing for a member that is unreachable after it has caught up', () => {
  const { state, retention } = setup();
  retention.delivered(2, 280);
  state.lastIndex = 2_000;
  state.peers = [peer(SELF, 2_000), peer(2, 900, false)];
  expect(retention.limit(1_500)).toBe(900);
  retention.poll(0);
  expect(retention.limit(1_500)).toBe(1_500);
});

test('forgets delivered snapshots after losing leadership', () => {
  const { state, retention } = setup();
  retention.delivered(2, 280);
  retention.poll(0);
  state.peers = [peer(SELF, 900), peer(2, 40)];
  expect(retention.limit(500)).toBe(500);
});

test.each([
  ['2 GiB for a small state', 0, 4_096, (2 * GIB) / 4_096],
  ['twice the size of a large state', 10 * GIB, 4_096, (20 * GIB) / 4_096],
  ['one entry per 512 bytes of the budget', 0, 64, (2 * GIB) / 512],
])('retains at most %s, and warns once', (_name, stateBytes, entryBytes, entries) => {
  const { state, retention } = setup();
  Object.assign(state, { stateBytes, entryBytes, lastIndex: 9_000_000 });
  state.peers = [peer(SELF, 9_000_000), peer(2, 150)];
  expect(retention.limit(8_995_000)).toBe(9_000_000 - entries);
  expect(retention.limit(200)).toBe(200);
  expect(state.warnings).toBe(1);
});

test('a transfer becomes urgent at a quarter of the budget', () => {
  const { state, retention } = setup();
  state.snapshot = 250;
  state.lastIndex = 250 + GIB / 2 / 4_096;
  expect([retention.limit(state.lastIndex), state.isUrgent]).toEqual([250, false]);
  state.lastIndex++;
  expect([retention.limit(state.lastIndex), state.isUrgent]).toEqual([250, true]);
  state.snapshot = null;
  expect([retention.limit(500), state.isUrgent]).toEqual([500, false]);
});

test('a member joins a 5 GB cluster under 11,000 writes/s with one snapshot', () => {
  const { state, retention } = setup();
  Object.assign(state, { stateBytes: 2.3e9, entryBytes: 1_024, snapshot: 900 });
  let match = 0;
  // The transfer takes 120 s, the installation 60 s, and the log is replayed at twice the rate.
  for (let second = 0; second < 400; second++) {
    state.nowMs = 1_000 * second;
    state.lastIndex += 11_000;
    if (second === 120) {
      state.snapshot = null;
      retention.delivered(2, 900);
    }
    if (second >= 180) match = Math.min(state.lastIndex, Math.max(match, 900) + 22_000);
    state.peers = [peer(SELF, state.lastIndex), peer(2, match)];
    retention.poll(state.nowMs);
    state.cut = retention.limit(state.lastIndex - 5_000);
    expect(state.cut).toBeLessThanOrEqual(Math.max(match, 900));
  }
  expect([state.cut, state.warnings]).toEqual([state.lastIndex - 5_000, 0]);
});

test('retains entries for the continuous backup within the budget, unless it has a missing range', () => {
  const { state, retention } = setup();
  state.archiver.retainedIndex = 300;
  expect(retention.limit(500)).toBe(300);
  state.entryBytes = GIB / 256;
  expect(retention.limit(500)).toBe(388);
  expect(state).toMatchObject({ isUrgent: false, warnings: 0 });
  state.cut = 388;
  expect(retention.limit(500)).toBe(500);
});
