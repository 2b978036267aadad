import { type ModelClient, TIMEOUT_MS, ModelServer } from './testing/model-server.js';

const KIB = 1_024;
// These repeat the scheduler's constants on purpose, so that changing one of those fails a test.
const BATCHING_MS = 75;
const BATCHING_WINDOW = 768;
const WINDOW_MAX = 4_096;

/** Returns a member on which a light client has been writing 500 times per second. */
function withLightClient(latencyMs = 2) {
  const member = new ModelServer();
  member.latencyMs = latencyMs;
  const light = member.add({ address: 'a:1', perSecond: 500 });
  member.run(1_000);
  return { member, light, quietMs: light.worstMs };
}

const completed = (...clients: ModelClient[]): number =>
  clients.reduce((sum, client) => sum + client.latencies.length, 0);

describe('write floods', () => {
  describe('a light client', () => {
    it.each([
      ['one connection', 1, 'a', { concurrency: 4_000 }],
      ['64 connections', 64, 'a', { concurrency: 64 }],
      ['500 connections of another host', 500, 'b', { concurrency: 4 }],
      ['large values', 100, 'a', { concurrency: 1, bytes: 100 * KIB }],
    ])('has a bounded latency during a flood with %s', (_, connections, host, options) => {
      const { member, light, quietMs } = withLightClient();
      const flood = member.addMany(connections, host, options);
      member.run(4_000);
      expect(light.rejections).toEqual([]);
      member.run(500);
      expect(light.worstMs).toBeLessThanOrEqual(BATCHING_MS + 3 * quietMs);
      expect(completed(light)).toBeGreaterThan(245);
      expect(completed(...flood)).toBeGreaterThan(100);
      expect(flood.flatMap((client) => client.rejections)).toEqual([]);
    });

    it('is protected from the first write of a flood', () => {
      const { member, light, quietMs } = withLightClient();
      member.add({ address: 'a:2', concurrency: 4_000 });
      member.run(300);
      expect(light.worstMs).toBeLessThanOrEqual(BATCHING_MS + 3 * quietMs);
    });

    it('is protected if it starts during a flood', () => {
      const member = new ModelServer();
      member.add({ address: 'a:2', concurrency: 1_000 });
      member.run(300);
      const light = member.add({ address: 'a:1', perSecond: 500 });
      member.run(2_500);
      member.run(300);
      expect(light.worstMs).toBeLessThan(BATCHING_MS + 10);
    });

    it('stays light after a stall', () => {
      const { member, light, quietMs } = withLightClient();
      member.addMany(64, 'a', { concurrency: 64 });
      member.isStalled = true;
      member.run(500);
      member.isStalled = false;
      member.run(300);
      member.run(300);
      expect(light.worstMs).toBeLessThanOrEqual(BATCHING_MS + 3 * quietMs);
    });

    it('stays light if a flood slows the whole member down', () => {
      const { member, light } = withLightClient();
      member.latencyMs = 50;
      member.addMany(10, 'a', { concurrency: 200 });
      member.run(3_000);
      expect(light.worstMs).toBeLessThan(100);
    });

    it('is protected on another member, unless that member is busy too', () => {
      const member = new ModelServer();
      member.remotePerMs = 0.5;
      member.run(500);
      member.add({ address: 'a:2', concurrency: 1_000 });
      member.run(500);
      expect(member.log.length).toBeLessThanOrEqual(BATCHING_WINDOW);
      member.remotePerMs = 10;
      member.run(500);
      expect(member.log.length).toBe(1_000);
    });
  });

  describe('heavy clients', () => {
    it.each([
      [1, 1_000],
      [10, 100],
      [50, 20],
      [100, 10],
      [1_000, 1],
    ])('are not queued if %i equal connections have %i writes each', (connections, concurrency) => {
      const member = new ModelServer();
      member.addMany(connections, 'a', { concurrency });
      for (let i = 0; i < 15; i++) {
        member.run(100);
        expect(member.log.length).toBe(1_000);
      }
    });

    it.each([
      [2, 2 * BATCHING_MS],
      [50, BATCHING_WINDOW],
    ])('write large batches beside a light client, at %i writes per ms', (capacity, window) => {
      const { member } = withLightClient();
      member.capacity = capacity;
      member.add({ address: 'a:2', concurrency: 2_000 });
      member.run(2_000);
      expect(member.log.length).toBeGreaterThan(0.8 * window);
      expect(member.log.length).toBeLessThan(1.2 * window);
    });

    it('get the window that a slow disk needs', () => {
      const { member } = withLightClient(12);
      const heavy = member.add({ address: 'a:2', concurrency: 1_000 });
      member.run(1_000);
      member.run(500);
      expect(completed(heavy)).toBeGreaterThan(0.8 * 500 * member.capacity);
    });

    it('keep a minimum rate if the disk suddenly becomes slow', () => {
      const { member, light } = withLightClient();
      member.remotePerMs = 0.5;
      member.latencyMs = 200;
      member.run(4_000);
      expect(light.worstMs).toBeLessThan(450);
    });

    it('share by cost, and start their writes in order', () => {
      const { member } = withLightClient();
      const small = member.add({ address: 'a:2', concurrency: 1_000 });
      const large = member.add({ address: 'a:3', concurrency: 3_000, bytes: 12 * KIB });
      member.run(2_000);
      expect(completed(small) / completed(large)).toBeCloseTo(4, 0);
      expect(small.startOrder.every((sequence, i) => sequence === i)).toBe(true);
    });

    it('do not overtake their queued writes while the window has just opened', () => {
      const { member } = withLightClient();
      const heavy = member.add({ address: 'a:2' });
      for (let i = 0; i < 200; i++) member.send(heavy);
      const started = heavy.startOrder.length;
      expect(started).toBeLessThan(200);
      for (let write = member.log.shift(); write !== undefined; write = member.log.shift()) {
        member.appliedIndex++;
        member.scheduler.finished(write, true, 0, member.nowMs);
      }
      member.send(heavy);
      expect(heavy.startOrder).toHaveLength(started);
    });

    it('share by priority, and do not delay their own high-priority writes', () => {
      const { member, quietMs } = withLightClient();
      const normal = member.add({ address: 'a:2', concurrency: 1_000 });
      const low = member.add({ address: 'a:2', concurrency: 1_000, priority: 'low' });
      const high = member.add({ address: 'a:2', concurrency: 20, priority: 'high' });
      member.run(1_000);
      expect(high.worstMs).toBeLessThanOrEqual(BATCHING_MS + 3 * quietMs);
      expect(completed(low)).toBeGreaterThan(0);
      expect(completed(normal)).toBeGreaterThan(10 * completed(low));
    });

    it('are limited per iteration if their writes fail at once', () => {
      const { member } = withLightClient();
      const invalid = member.add({ address: 'a:2', concurrency: 4_000, isInvalid: true });
      member.run(10);
      expect(completed(invalid)).toBeGreaterThan(100);
      expect(completed(invalid)).toBeLessThan(400);
    });

    it('continue if a leader has lost their writes in flight', () => {
      const { member } = withLightClient();
      const heavy = member.add({ address: 'a:2', concurrency: 1_000 });
      member.run(100);
      member.remotePerMs = 0.5;
      member.log.clear();
      member.run(1_000);
      expect(completed(heavy)).toBeGreaterThan(1_000);
    });
  });

  describe('rejections', () => {
    it('shed the excess of an open-loop flood, mostly on arrival', () => {
      const { member, light } = withLightClient();
      member.capacity = 4;
      const flood = member.add({ address: 'a:2', perSecond: 12_000 });
      member.run(12_000);
      const early = flood.rejections.filter((waitedMs) => waitedMs === 0);
      expect(early.length).toBeGreaterThan(0.7 * flood.rejections.length);
      expect(flood.worstMs).toBeLessThan(TIMEOUT_MS);
      expect(completed(flood)).toBeGreaterThan(3 * 12_000);
      expect(light.rejections).toEqual([]);
    });

    it('do not affect a burst that finishes in time', () => {
      const member = new ModelServer();
      member.capacity = 4;
      const burst = member.add({ address: 'a:2' });
      for (let i = 0; i < 20_000; i++) member.send(burst);
      member.run(5_100);
      expect(completed(burst)).toBe(20_000);
    });

    it('do not affect a moderate load, however long the cluster stalls', () => {
      const { member } = withLightClient();
      const heavy = member.add({ address: 'a:2', concurrency: WINDOW_MAX, timeoutMs: 500 });
      member.isStalled = true;
      member.run(400);
      expect(heavy.rejections).toEqual([]);
      expect(heavy.startOrder).toHaveLength(WINDOW_MAX);
    });

    it('bound the queue, and leave space for a smaller client', () => {
      const { member } = withLightClient();
      member.isStalled = true;
      const flood = member.add({ address: 'a:2', bytes: 1_024 * KIB });
      const other = member.add({ address: 'a:3', bytes: 1_024 * KIB });
      for (let i = 0; i < 300; i++) member.send(flood);
      for (let i = 0; i < 10; i++) member.send(other);
      expect(flood.outstanding).toBeLessThan(260);
      expect(other.rejections).toEqual([]);
    });

    it('never start a write that was cancelled in the queue', () => {
      const { member } = withLightClient();
      const heavy = member.add({ address: 'a:2' });
      const writes = Array.from({ length: 200 }, () => member.send(heavy));
      for (const write of writes.slice(100, 199)) member.cancel(write);
      member.run(100);
      expect(heavy.startOrder.slice(99)).toEqual([99, 199]);
    });
  });
});
