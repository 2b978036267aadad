/** Responses that are larger than the spare part of the response budget, at members and gateways. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { type ClientHttp2Stream, connect } from 'node:http2';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { KvService, PutRequest, RangeRequest, RangeResponse } from '@conclave/wire';
import { sendHttp } from '../testing/clients/json-client.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { until } from '../testing/process.js';

const exhaustiveTest = exhaustiveOnly(test);

const MIB = 2 ** 20;
const KEYS = 180;
const VALUE_BYTES = 100_000;
const ALL = RangeRequest.create({ key: Buffer.from('k'), rangeEnd: Buffer.from('l') });
const ENV = { CONCLAVE_MEMORY_LIMIT: '256MiB', CONCLAVE_GATEWAY_MEMORY_LIMIT: '256MiB' };
const valueOf = (i: number): Buffer => Buffer.alloc(VALUE_BYTES, i);
const keyOf = (i: number): Buffer => Buffer.from(`k${1000 + i}`);

let cluster: TestCluster;
let client: RawClient;
let gatewayUrl: string;
const cleanups: (() => unknown)[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1, env: ENV });
  gatewayUrl = (cluster.gateways[0] as GatewaySlot).clientUrl;
  client = new RawClient(gatewayUrl, { deadlineMs: 60_000 });
  for (let from = 0; from < KEYS; from += 10) {
    const success = Array.from({ length: 10 }, (_, i) => {
      const requestPut = PutRequest.create({ key: keyOf(from + i), value: valueOf(from + i) });
      return { request: { $case: 'requestPut' as const, requestPut } };
    });
    await client.txn({ success });
  }
});

afterEach(async () => {
  for (const cleanup of cleanups.splice(0)) await cleanup();
});

afterAll(async () => {
  client.close();
  await cluster.stop();
});

/** Starts a Range, and resolves when its response has begun. Nothing is read. */
async function startList(url: string, range = ALL): Promise<ClientHttp2Stream> {
  const session = connect(url).on('error', () => {});
  cleanups.push(() => session.destroy());
  const stream = session.request({
    ':method': 'POST',
    ':path': KvService.range.path,
    'content-type': 'application/grpc',
    'grpc-timeout': '60S',
    te: 'trailers',
  });
  stream.on('error', () => {});
  const request = RangeRequest.encode(range);
  stream.end(Buffer.concat([Uint8Array.of(0, 0, 0, 0, request.length), request]));
  await once(stream, 'response');
  return stream;
}

async function expectAllKeys(stream: ClientHttp2Stream): Promise<void> {
  const { kvs } = RangeResponse.decode(Buffer.concat(await stream.toArray()).subarray(5));
  expect(kvs.filter(({ value }, i) => valueOf(i).equals(value))).toHaveLength(KEYS);
}

async function reservedBytes(url: string): Promise<number> {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(/^conclave_response_memory_bytes (\S+)$/m.exec(text)?.[1]);
}

describe.each(['member', 'gateway'])('at a %s', (kind) => {
  const url = async (): Promise<string> =>
    kind === 'gateway' ? gatewayUrl : (await leaderOf(cluster)).clientUrl;

  test('stalled readers hold little memory, do not delay others, and free it on leaving', async () => {
    const at = await url();
    const stalled = await Promise.all(Array.from({ length: 8 }, () => startList(at)));
    await until('the responses to be reported', async () => (await reservedBytes(at)) > 0);
    expect(await reservedBytes(at)).toBeLessThan(10 * MIB);
    await expectAllKeys(await startList(at));
    for (const stream of stalled) stream.close(8);
    await until('the memory to be freed', async () => (await reservedBytes(at)) === 0);
  });

  test('a large transaction is returned as JSON', async () => {
    const range = { key: btoa('k'), range_end: btoa('l'), limit: 20 };
    const body = JSON.stringify({ success: [{ request_range: range }] });
    const result = await sendHttp(new URL(await url()).host, { path: '/v3/kv/txn', body });
    const { kvs, more, count } = JSON.parse(result.body).responses[0].response_range;
    expect([kvs.length, more, count]).toEqual([20, true, String(KEYS)]);
    expect(kvs[19].value).toBe(valueOf(19).toString('base64'));
  });
});

exhaustiveTest(
  'cached values stay correct for slow readers across eviction, writes and compaction',
  async () => {
    const single = await TestCluster.start({ members: 1, env: ENV });
    const { clientUrl } = single.members[0] as MemberSlot;
    const direct = new RawClient(clientUrl, { deadlineMs: 60_000 });
    cleanups.push(
      () => direct.close(),
      () => single.stop(),
    );
    // The values compress to about half, and then still exceed the caches.
    const count = 8_000;
    const text = createHash('shake256', { outputLength: 3 * count }).digest('hex');
    const pod = (i: number, version: number) => ({
      key: Buffer.from(`p${10_000 + i}`),
      value: Buffer.from(text.slice(i + version * count).slice(0, 4_096)),
    });
    const write = async (version: number, keys: number): Promise<void> => {
      for (let from = 0; from < keys; from += 100) {
        const success = Array.from({ length: 100 }, (_, i) => {
          const requestPut = PutRequest.create(pod(from + i, version));
          return { request: { $case: 'requestPut' as const, requestPut } };
        });
        await direct.txn({ success });
      }
    };
    const pods = RangeRequest.create({ key: Buffer.from('p'), rangeEnd: Buffer.from('q') });
    const expectPods = async (stream: ClientHttp2Stream, updated: number): Promise<void> => {
      const { kvs } = RangeResponse.decode(Buffer.concat(await stream.toArray()).subarray(5));
      const correct = kvs.filter(({ value }, i) => pod(i, i < updated ? 1 : 0).value.equals(value));
      expect(correct.length).toBe(count);
    };
    await write(0, count);
    await expectPods(await startList(clientUrl, pods), 0);
    const slow = await startList(clientUrl, pods);
    (await startList(clientUrl, pods)).session?.destroy();
    await write(1, count / 2);
    // Different values take over the cache on their second read.
    for (let i = 0; i < 2; i++) await expectPods(await startList(clientUrl, pods), count / 2);
    const { header } = await direct.range({ key: pods.key });
    await direct.compact({ revision: Number(header?.revision) });
    await expectPods(slow, 0);
    await expectPods(await startList(clientUrl, pods), count / 2);
    await until('the memory to be freed', async () => (await reservedBytes(clientUrl)) === 0);
  },
);

test('a relayed response continues at its revision when the member is killed', async () => {
  const stream = await startList(gatewayUrl);
  await client.put({ key: keyOf(KEYS - 1), value: Buffer.from('newer') });
  await (await leaderOf(cluster)).process.stop('SIGKILL');
  await expectAllKeys(stream);
});
