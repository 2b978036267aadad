import { type ModelClient, TIMEOUT_MS, ModelServer } from './testing/model-server.js';

const KIB = 1_024;
// These repeat the scheduler's constants on purpose, so that changing one of those fails a test.
const TARGET_MS = 75;
const WINDOW_MIN = 128;
/** A full window with its reserve, at the model's capacity. */
const WINDOW_MS = 1.25 * (TARGET_MS + WINDOW_MIN / 10);
const WINDOW_MAX = 4_000;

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
      ['a backlog of 2.5 s', 1, 'a', { concurrency: 25_000 }],
      ['64 connections', 64, 'a', { concurrency: 64 }],
      ['500 connections of another host', 500, 'b', { concurrency: 4 }],
      ['high priority', 1, 'b', { concurrency: 4_000, priority: 'high' as const }],
      ['low priority', 1, 'b', { concurrency: 4_000, priority: 'low' as const }],
      ['large values', 100, 'a', { concurrency: 1, bytes: 100 * KIB }],
    ])('has a bounded latency during a flood with %s', (_, connections, host, options) => {
      const { member, light, quietMs } = withLightClient();
      const flood = member.addMany(connections, host, options);
      member.run(4_000);
      expect(light.rejections).toEqual([]);
      member.run(500);
      expect(light.worstMs).toBeLessThanOrEqual(WINDOW_MS + 3 * quietMs);
      expect(completed(light)).toBeGreaterThan(245);
      expect(completed(...flood)).toBeGreaterThan(100);
      expect(flood.flatMap((client) => client.rejections)).toEqual([]);
    });

    it('is protected from the first write of a flood', () => {
      const { member, light, quietMs } = withLightClient();
      member.add({ address: 'a:2', concurrency: 4_000 });
      member.run(600);
      expect(light.worstMs).toBeLessThanOrEqual(WINDOW_MS + 3 * quietMs);
    });

    it.each([
      [1, 1_000, 500],
      [20, 500, 200],
    ])(
      'is protected if it starts during a flood of %i times %i',
      (count, concurrency, perSecond) => {
        const member = new ModelServer();
        member.addMany(count, 'a', { concurrency });
        member.run(300);
        const light = member.add({ address: 'a:1', perSecond });
        member.run(2_500);
        member.run(300);
        expect(light.worstMs).toBeLessThan(WINDOW_MS + 10);
      },
    );

    it('stays light after a stall', () => {
      const { member, light, quietMs } = withLightClient();
      member.addMany(64, 'a', { concurrency: 64 });
      member.isStalled = true;
      member.run(500);
      member.isStalled = false;
      // The window has grown while the member was idle.
      member.run(1_500);
      member.run(300);
      expect(light.worstMs).toBeLessThanOrEqual(WINDOW_MS + 3 * quietMs);
    });

    it('stays light if a flood slows the whole member down', () => {
      const { member, light } = withLightClient();
      member.latencyMs = 50;
      member.addMany(10, 'a', { concurrency: 200 });
      member.run(3_000);
      expect(light.worstMs).toBeLessThan(50 + WINDOW_MS);
    });
  });

  describe('heavy clients', () => {
    it.each([
      [1, 1_000],
      [10, 100],
      [1_000, 1],
    ])(
      'use the whole capacity with %i connections of %i writes each',
      (connections, concurrency) => {
        const member = new ModelServer();
        const flood = member.addMany(connections, 'a', { concurrency });
        member.run(1_500);
        expect(completed(...flood)).toBeGreaterThan(0.98 * 1_500 * member.capacity);
      },
    );

    it.each([2, 20])('leave a short log for the clients of other members, at %i per ms', (rate) => {
      const member = Object.assign(new ModelServer(), { capacity: rate });
      member.add({ address: 'a:2', concurrency: 4_000 });
      member.run(4_000);
      expect(member.log.length).toBeGreaterThan(0.8 * TARGET_MS * rate);
      expect(member.log.length).toBeLessThan(1.1 * (WINDOW_MIN + TARGET_MS * rate));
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
      member.latencyMs = 200;
      member.run(4_000);
      expect(light.worstMs).toBeLessThan(450);
    });

    it('share by cost in an overload, and start their writes in order', () => {
      const { member } = withLightClient();
      const small = member.add({ address: 'a:2', concurrency: 20_000 });
      const large = member.add({ address: 'a:3', concurrency: 10_000, bytes: 12 * KIB });
      member.run(1_000);
      member.run(2_000);
      expect(completed(small) / completed(large)).toBeCloseTo(4, 0);
      expect(small.startOrder.every((sequence, i) => sequence === i)).toBe(true);
    });

    it('do not overtake their queued writes while the window has just opened', () => {
      const { member } = withLightClient();
      const heavy = member.add({ address: 'a:2' });
      for (let i = 0; i < 2_000; i++) member.send(heavy);
      const started = heavy.startOrder.length;
      expect(started).toBeLessThan(2_000);
      for (let write = member.log.shift(); write !== undefined; write = member.log.shift()) {
        member.scheduler.finished(write, 0, member.nowMs);
      }
      member.send(heavy);
      expect(heavy.startOrder).toHaveLength(started);
    });

    it('share by priority, and do not delay their own high-priority writes', () => {
      const { member, quietMs } = withLightClient();
      const normal = member.add({ address: 'a:2', concurrency: 1_000 });
      const low = member.add({ address: 'a:2', concurrency: 1_000, priority: 'low' });
      const high = member.add({ address: 'a:2', concurrency: 20, priority: 'high' });
      member.run(3_000);
      expect(high.worstMs).toBeLessThanOrEqual(WINDOW_MS + 3 * quietMs);
      expect(completed(low)).toBeGreaterThan(0);
      expect(completed(normal)).toBeGreaterThan(10 * completed(low));
    });

    it('do not fail because a client of low priority joins', () => {
      const member = Object.assign(new ModelServer(), { capacity: 2 });
      const steady = member.add({ address: 'a:1', perSecond: 1_000, timeoutMs: 3_000 });
      for (let i = 0; i < 20; i++) member.add({ address: `host${i}:1`, concurrency: 80 });
      member.add({ address: 'b:1', perSecond: 20, priority: 'low' });
      member.run(10_000);
      expect(steady.rejections).toHaveLength(0);
      expect(completed(steady)).toBeGreaterThan(7_000);
    });

    it('stay heavy beside a much larger one', () => {
      const member = Object.assign(new ModelServer(), { capacity: 2 });
      const light = member.add({ address: 'a:1', concurrency: 1 });
      member.add({ address: 'b:1', concurrency: 3_000 });
      for (let i = 0; i < 20; i++) member.add({ address: `host${i}:1`, concurrency: 100 });
      member.run(5_000);
      member.run(3_000);
      expect(light.worstMs).toBeLessThan(200);
    });

    it('continue if a leader has lost their writes in flight', () => {
      const { member } = withLightClient();
      const heavy = member.add({ address: 'a:2', concurrency: 1_000 });
      member.run(100);
      member.log.clear();
      member.run(1_000);
      expect(completed(heavy)).toBeGreaterThan(1_000);
    });
  });

  describe('rejections', () => {
    it('shed the excess of an open-loop flood', () => {
      const { member, light } = withLightClient();
      member.capacity = 4;
      const flood = member.add({ address: 'a:2', perSecond: 12_000 });
      member.run(12_000);
      expect(flood.rejections.length).toBeGreaterThan(0);
      expect(flood.worstMs).toBeLessThan(TIMEOUT_MS);
      expect(completed(flood)).toBeGreaterThan(3 * 12_000);
      expect(light.rejections).toEqual([]);
    });

    it('do not affect a connection on which a few callers leave during a stall', () => {
      const member = Object.assign(new ModelServer(), { capacity: 2, utilizationMin: 1 });
      const patient = member.add({ address: 'a:1', perSecond: 800 });
      member.add({ address: 'a:1', perSecond: 80, patienceMs: 300 });
      member.run(2_000);
      member.isStalled = true;
      member.run(2_000);
      expect(patient.rejections).toEqual([]);
      member.isStalled = false;
      member.run(3_000);
      expect(patient.rejections).toEqual([]);
    });

    it('come no earlier for a burst during a stall, if a few callers of its connection leave', () => {
      const member = Object.assign(new ModelServer(), { capacity: 2, utilizationMin: 1 });
      const patient = member.add({ address: 'a:1', concurrency: 2_000 });
      member.add({ address: 'a:1', perSecond: 80, patienceMs: 300 });
      member.run(2_000);
      member.isStalled = true;
      member.run(3_000);
      expect(patient.rejections.filter((ms) => ms < TIMEOUT_MS / 2)).toEqual([]);
    });

    it.each([
      { connections: 50, patienceMs: 3_000, attempts: 1, servedMin: 10_000 },
      // Short queues have no stale writes, and retries multiply the load, so these storms serve less.
      { connections: 100, patienceMs: 3_000, attempts: 1, servedMin: 5_000 },
      { connections: 50, patienceMs: 1_000, attempts: 5, servedMin: 1 },
    ])('end a storm on many connections: %j', ({ connections, servedMin, ...client }) => {
      const member = Object.assign(new ModelServer(), { capacity: 2 });
      const clients = Array.from({ length: connections }, (_, i) =>
        member.add({ address: `host${i}:1`, perSecond: 4_000 / connections, ...client }),
      );
      const served = (): number => clients.reduce((sum, one) => sum + completed(one), 0);
      member.run(10_000);
      member.run(10_000);
      expect(served()).toBeGreaterThanOrEqual(servedMin);
      for (const { options } of clients) options.perSecond = 900 / connections;
      member.run(10_000);
      member.run(5_000);
      expect(served()).toBe(5 * 900);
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
      // The light client has the rest.
      expect(heavy.startOrder.length).toBeGreaterThan(WINDOW_MAX - 200);
    });

    it('are avoided in a stall by limiting the bytes in progress, with a reserve for a light client', () => {
      const { member, light } = withLightClient();
      const large = member.add({ address: 'a:2', bytes: 1_024 * KIB });
      member.isStalled = true;
      for (let i = 0; i < 100; i++) member.send(large);
      member.run(300);
      const { length } = light.startOrder;
      member.run(100);
      expect(large.startOrder).toHaveLength(16);
      expect(light.startOrder.length).toBeGreaterThan(length + 45);
    });

    it('bound the queue, and leave space for a smaller client', () => {
      const { member } = withLightClient();
      member.isStalled = true;
      const flood = member.add({ address: 'a:2', bytes: 1_024 * KIB });
      const other = member.add({ address: 'a:3', bytes: 1_024 * KIB });
      for (let i = 0; i < 300; i++) member.send(flood);
      for (let i = 0; i < 10; i++) member.send(other);
      expect(flood.outstanding).toBeLessThan(256 + 17);
      expect(other.rejections).toEqual([]);
    });

    it('never start a write that was cancelled in the queue', () => {
      const { member } = withLightClient();
      const heavy = member.add({ address: 'a:2' });
      const writes = Array.from({ length: 2_000 }, () => member.send(heavy));
      for (const write of writes.slice(1_000, 1_999)) member.cancel(write);
      member.run(200);
      expect(heavy.startOrder.slice(999)).toEqual([999, 1_999]);
    });
  });
});
