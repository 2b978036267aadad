import { Status, assertDefined, encodeUtf8, peerAt } from '@conclave/base';
import { Feature } from '@conclave/statemachine';
import { PutRequest, QuotaPriority, writePriority } from '@conclave/wire';
import { Bench, requestBytes } from '../testing/bench.js';

const PUT = '/etcdserverpb.KV/Put';
const TXN = '/etcdserverpb.KV/Txn';
const DELETE = '/etcdserverpb.KV/DeleteRange';
const SESSION = new Map([['conclave-session', '00000000000000ab']]);
const b = encodeUtf8;

/** A member with one gateway, one of whose clients is known to be light. */
class GatewayBench extends Bench {
  /** The key and result of each finished put, in order. */
  readonly results: string[] = [];
  #sequence = 0;

  constructor(queuedWriteBytesMax = 1_000_000) {
    super({ queuedWriteBytesMax });
    // The member is busy.
    Object.assign(this.replica.clock, { idleMs: () => 0 });
    this.replica.raiseFeature(Feature.ISOLATION);
    this.ok('/conclave.Session/Open', {}, SESSION);
    for (const [prefix, priority] of [
      ['high/', QuotaPriority.HIGH],
      ['low/', QuotaPriority.LOW],
    ] as const) {
      this.ok('/conclave.Quota/Set', { prefix: b(prefix), priority });
    }
    this.put('light:1', 'first');
    this.replica.tasks.run();
    this.replica.clock.nowMs += 500;
    this.api.poll();
    this.results.length = 0;
  }

  put(address: string, key: string, count = 1): void {
    const headers = { method: PUT, metadata: SESSION, timeoutMs: null, peer: peerAt('gateway:1') };
    const handler = assertDefined(this.api.unary(headers) ?? undefined, 'Put is unary');
    const responder = {
      onResponse: () => void this.results.push(key),
      onError: (_: unknown, code: number, text: string) => {
        this.results.push(`${key}: ${code} ${text}`);
      },
    };
    for (let i = 0; i < count; i++) {
      const sequence = { sequence: ++this.#sequence, lowest: 1, address };
      handler.handle(responder, i, requestBytes(PUT, { key: b(key) }), null, sequence);
    }
    handler.flush();
  }
}

test("lets a gateway's light client and a high-priority key overtake a flood", () => {
  const bench = new GatewayBench();
  bench.put('heavy:1', 'flood', 400);
  bench.put('light:1', 'light');
  bench.put('heavy:1', 'high/key');
  bench.replica.tasks.run();
  expect(bench.results.slice(0, 150)).toEqual(expect.arrayContaining(['light', 'high/key']));
  expect(bench.results.filter((result) => result === 'flood')).toHaveLength(400);
});

test('rejects a write without applying it if the queue is full', () => {
  const bench = new GatewayBench(100);
  bench.put('heavy:1', 'flood', 400);
  bench.replica.tasks.run();
  const applied = bench.results.filter((result) => result === 'flood').length;
  expect(bench.results[0]).toBe(
    `flood: ${Status.RESOURCE_EXHAUSTED} etcdserver: too many requests`,
  );
  expect(bench.results).toHaveLength(400);
  expect(bench.ok('/etcdserverpb.KV/Range', { key: b('flood') }).kvs[0].version).toBe(applied);
});

test('gives a request the lowest priority of the keys that it writes', () => {
  const { quotas } = new GatewayBench().replica.machine;
  const priority = (path: string, fields: object) =>
    writePriority(quotas.priorities, path, requestBytes(path, fields), 128);
  const put = (key: string) => ({
    request: { $case: 'requestPut', requestPut: PutRequest.create({ key: b(key) }) },
  });
  expect(priority(TXN, { success: [put('high/a')] })).toBe('high');
  expect(priority(TXN, { success: [put('high/a'), put('b')] })).toBe('normal');
  expect(priority(TXN, { success: [put('high/a')], failure: [put('low/a')] })).toBe('low');
  expect(priority(TXN, {})).toBe('normal');
  expect(priority(DELETE, { key: b('high/a') })).toBe('high');
  expect(priority(DELETE, { key: b('high/a'), rangeEnd: b('z') })).toBe('normal');
  expect(writePriority(quotas.priorities, PUT, Uint8Array.of(0xff), 128)).toBe('normal');
});
