import { decodeUtf8 } from '@conclave/base';
import { ClientError } from '@conclave/sdk';
import { FakeTreeServer, ROOT_QUERY } from './testing/fake-tree-server.js';
import { RecentRevisions, TreeFollower } from './tree-follower.js';

const MINUTE = 60_000;

class FollowerHarness {
  readonly server: FakeTreeServer;
  readonly follower: TreeFollower;
  readonly recent = new RecentRevisions();
  nowMs = 0;
  moved = 0;
  isHidden = false;

  constructor(keys: readonly string[], revision = 0) {
    this.server = new FakeTreeServer(keys);
    const ports = {
      fetchTree: this.server.fetchTree,
      changed: () => undefined,
      moved: (rows: number) => void (this.moved += rows),
      failed: (error: unknown) => error as ClientError,
      isHidden: () => this.isHidden,
      nowMs: () => this.nowMs,
      recent: this.recent,
    };
    this.follower = new TreeFollower(ports, ROOT_QUERY, revision, new Uint8Array(0));
    void this.follower.run();
  }

  /** Runs pending microtasks. The fake server needs no timers. */
  async settle(): Promise<void> {
    for (let i = 0; i < 100; i++) await Promise.resolve();
  }

  async advance(ms: number): Promise<void> {
    this.nowMs += ms;
    this.follower.retry();
    await this.settle();
  }

  name(index: number): string {
    const row = this.follower.shown?.root.at(index).row ?? null;
    return row === null ? '?' : decodeUtf8(row.name);
  }
}

const KEYS = Array.from({ length: 3_000 }, (_, i) => `k${String(i).padStart(4, '0')}`);

let harness: FollowerHarness;
afterEach(() => harness.follower.end());

test('loads only the final viewport after fast scrolling', async () => {
  harness = new FollowerHarness(KEYS);
  await harness.settle();
  expect([harness.name(0), harness.server.requestCount]).toEqual(['k0000', 1]);
  for (let at = 500; at <= 2_900; at += 100) harness.follower.setViewport(at, at + 30);
  await harness.settle();
  expect(harness.name(2_929)).toBe('k2929');
  expect(harness.server.requestCount).toBeLessThanOrEqual(3);
});

test('refreshes periodically while visible, and keeps the first visible row in position', async () => {
  harness = new FollowerHarness(KEYS);
  await harness.settle();
  harness.follower.setViewport(1_000, 1_030);
  await harness.settle();
  harness.server.change(['a', 'b', ...KEYS]);
  await harness.advance(100);
  expect(harness.name(1_000)).toBe('k1000');
  const { requestCount } = harness.server;
  harness.isHidden = true;
  await harness.advance(MINUTE);
  expect(harness.server.requestCount).toBe(requestCount);
  harness.isHidden = false;
  await harness.advance(MINUTE);
  expect([harness.name(1_002), harness.moved]).toEqual(['k1000', 2]);
  expect([harness.recent.isNew(6), harness.recent.isNew(5)]).toEqual([true, false]);
});

test('refreshes immediately after a local change', async () => {
  harness = new FollowerHarness(KEYS);
  await harness.settle();
  harness.server.change(['a', ...KEYS]);
  harness.follower.refreshNow();
  await harness.settle();
  expect(harness.name(0)).toBe('a');
});

test('never refreshes a pinned revision, and reloads the latest one after a compaction', async () => {
  harness = new FollowerHarness(KEYS, 3);
  await harness.settle();
  await harness.advance(MINUTE);
  expect([harness.server.requestCount, harness.follower.shown?.revision]).toEqual([1, 3]);
  harness.follower.end();
  harness = new FollowerHarness(KEYS);
  await harness.settle();
  harness.server.change([...KEYS, 'z']);
  harness.server.oldest = harness.server.revision;
  harness.follower.setViewport(2_000, 2_030);
  await harness.settle();
  expect([harness.name(2_000), harness.follower.failure]).toEqual(['k2000', null]);
});

test('keeps the error and the loaded rows until a retry', async () => {
  harness = new FollowerHarness(KEYS);
  await harness.settle();
  harness.server.failure = new ClientError('permission-denied', 'permission denied');
  harness.follower.toggle(harness.follower.shown?.root.at(0) ?? fail());
  harness.follower.setViewport(2_000, 2_030);
  await harness.settle();
  expect([harness.follower.failure?.code, harness.name(0)]).toEqual(['permission-denied', 'k0000']);
  const { requestCount } = harness.server;
  await harness.settle();
  expect(harness.server.requestCount).toBe(requestCount);
  harness.server.failure = null;
  await harness.advance(1);
  expect([harness.follower.failure, harness.name(2_000)]).toEqual([null, 'k2000']);
});

function fail(): never {
  throw new Error('expected the tree to have rows');
}
