/**
 * Sends the same v2 requests to a member, a gateway and `etcd --enable-v2`. Statuses, headers,
 * bodies and wait results must match, including indexes and causes. The deliberate differences in
 * docs/reference/differences-from-etcd.md are avoided.
 *
 * SEED=n replays the random part; V2_REQUESTS=n makes it longer.
 */
import { Random } from '@conclave/base';
import { testSeed } from '@conclave/testkit';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { until } from '../testing/process.js';
import { V2Requests } from '../testing/v2/random-requests.js';
import { type V2Wait, V2Targets } from '../testing/v2/targets.js';

const REQUESTS = Number(process.env['V2_REQUESTS'] ?? 1_000);
const EXHAUSTIVE_REQUESTS = 3_000;
const WAITS_MAX = 20;
const MS_PER_REQUEST = 100;
const FORM = { 'content-type': 'application/x-www-form-urlencoded' };

/** Counters of Raft messages, which only etcd reports. */
const NOT_OURS = new Set(['recvAppendRequestCnt', 'sendAppendRequestCnt']);

/** Returns the fields of a value in order, without their contents. */
function shapeOf(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(shapeOf);
  if (typeof value !== 'object' || value === null) return typeof value;
  const fields = Object.entries(value).filter(([name]) => !NOT_OURS.has(name));
  return fields.map(([name, field]) => [name, shapeOf(field)]);
}

let targets: V2Targets;

/** Starts new targets for the tests of the enclosing block. */
function useNewTargets(): void {
  beforeAll(async () => {
    targets = await V2Targets.start();
  });
  afterAll(() => targets.stop());
}

/** Waits until all targets agree, and removes finished waits from the list. */
async function agreed(waits: V2Wait[], note: string): Promise<void> {
  for (const wait of [...waits]) {
    const isAgreed = (): boolean => wait.difference() === null;
    await until('agreement', isAgreed, 5_000).catch(() => undefined);
    const named = { note, request: wait.request.path };
    expect({ ...named, difference: wait.difference() }).toEqual({ ...named, difference: null });
    if (wait.isOver) waits.splice(waits.indexOf(wait), 1);
  }
}

sampledEach<number>(
  describe,
  [REQUESTS],
  [EXHAUSTIVE_REQUESTS],
)('%i random requests', (count) => {
  useNewTargets();

  test(
    'responses and concurrent waits return the same results',
    async () => {
      const seed = testSeed(process.env);
      console.log(`v2-differential: SEED=${seed}, ${count} requests`);
      const random = new Random(seed);
      const requests = new V2Requests(random);
      const waits: V2Wait[] = [];
      let index = 4;
      for (let i = 0; i < count; i++) {
        const note = `SEED=${seed} request ${i}`;
        if (waits.length < WAITS_MAX && random.chance(0.05)) {
          const wait = targets.wait(requests.wait(index));
          await wait.waitForHeaders();
          waits.push(wait);
        }
        const { headers } = await targets.expectSame(requests.next(index), note);
        index = Math.max(index, Number(headers['x-etcd-index'] ?? 0));
        if (i % 100 === 99) await agreed(waits, note);
      }
      // Delete everything, so that each remaining wait gets a final event or none.
      const { body } = await targets.expectSame({ method: 'GET', path: '/v2/keys' }, 'at the end');
      const { node } = JSON.parse(body) as { node: { nodes?: { key: string }[] } };
      for (const { key } of node.nodes ?? []) {
        const path = `/v2/keys${encodeURI(key)}?recursive=true`;
        await targets.expectSame({ method: 'DELETE', path }, 'clearing');
      }
      await agreed(waits, `SEED=${seed} at the end`);
      for (const wait of waits) wait.close();
    },
    60_000 + count * MS_PER_REQUEST,
  );
});

describe('fixed requests', () => {
  useNewTargets();

  test('members, machines and the other endpoints match etcd', async () => {
    const json = { 'content-type': 'application/json' };
    for (const request of [
      { method: 'POST', path: '/v2/members', body: '{}', headers: json },
      { method: 'POST', path: '/v2/members', body: '{"peerURLs":["x"]}', headers: json },
      { method: 'POST', path: '/v2/members', body: '{"peerURLs":["http://a:1/b"]}', headers: json },
      { method: 'POST', path: '/v2/members', body: '{}', headers: FORM },
      { method: 'DELETE', path: '/v2/members', body: '' },
      { method: 'DELETE', path: '/v2/members/xyz', body: '' },
      { method: 'DELETE', path: '/v2/members/12', body: '' },
      {
        method: 'PUT',
        path: '/v2/members/12',
        body: '{"peerURLs":["http://127.0.0.1:1"]}',
        headers: json,
      },
      { method: 'GET', path: '/v2/members/x' },
      { method: 'PATCH', path: '/v2/members' },
      { method: 'POST', path: '/v2/machines', body: '' },
      { method: 'GET', path: '/v2' },
      { method: 'GET', path: '/v2/' },
      { method: 'GET', path: '/v2/keysx' },
      { method: 'GET', path: '/v2/stats' },
      { method: 'POST', path: '/v2/stats/self', body: '' },
    ]) {
      await targets.expectSame(request, request.path);
    }
    for (const path of ['/v2/members', '/v2/members/leader', '/v2/machines', '/v2/stats/self']) {
      const answers = await targets.sendToAll({ method: 'GET', path });
      const shapes = answers.map(({ status, headers, body }) => {
        const shape =
          headers['content-type'] === 'application/json' ? shapeOf(JSON.parse(body)) : 'text';
        return { status, type: headers['content-type'], shape };
      });
      expect(shapes).toEqual(shapes.map(() => shapes.at(-1)));
    }
  });

  test('store statistics count the requests', async () => {
    const counts = async (): Promise<Record<string, number>[]> => {
      const answers = await targets.sendToAll({ method: 'GET', path: '/v2/stats/store' });
      return answers.map(({ body }) => JSON.parse(body) as Record<string, number>);
    };
    const before = await counts();
    const path = '/v2/keys/counted';
    for (const request of [
      { method: 'GET', path },
      { method: 'PUT', path },
      { method: 'PUT', path: `${path}?prevExist=false` },
      { method: 'PUT', path: `${path}?prevExist=true` },
      { method: 'PUT', path: `${path}?prevIndex=1` },
      { method: 'PUT', path: `${path}/x` },
      { method: 'GET', path },
      { method: 'POST', path: `${path}s` },
      { method: 'DELETE', path: `${path}/none?prevValue=1` },
      { method: 'DELETE', path },
      { method: 'DELETE', path },
    ]) {
      await targets.expectSame({ ...request, body: '' }, request.path);
    }
    const counted = (await counts()).map((now, i) =>
      // etcd counts a failed internal lookup of v2 users for each request.
      Object.entries(now)
        .filter(([name]) => name !== 'getsFail')
        .map(([name, value]) => [name, value - (before[i]?.[name] ?? 0)]),
    );
    expect(counted).toEqual(counted.map(() => counted.at(-1)));
  });

  // This test runs last, because its waits close asynchronously and the statistics count them.
  test('keys with a TTL expire in order, and waits receive the expirations', async () => {
    const put = (path: string, body: string): Promise<unknown> =>
      targets.expectSame({ method: 'PUT', path: `/v2/keys${path}`, body, headers: FORM }, path);
    const all = targets.wait({
      method: 'GET',
      path: '/v2/keys/t?wait=true&recursive=true&stream=true',
      body: '',
    });
    const inside = targets.wait({ method: 'GET', path: '/v2/keys/t/dir/x?wait=true', body: '' });
    await all.waitForHeaders();
    await inside.waitForHeaders();
    // This TTL overflows in nanoseconds, so the key never expires.
    await put('/t/for-ever', 'value=1&ttl=10000000000');
    // Nothing may expire before the last write, even if a server stalls.
    await put('/t/dir', 'dir=true&ttl=5');
    await put('/t/dir/x', 'value=1');
    await put('/t/file', 'value=1&ttl=5');
    await put('/t/refreshed', 'value=1&ttl=4');
    await put('/t/refreshed', 'refresh=true&ttl=6&prevExist=true');
    await put('/t/freed', 'value=1&ttl=4');
    await put('/t/freed', 'value=2&prevExist=true');
    // Write this key last, because it expires immediately and each expiration takes an index.
    await put('/t/gone', 'value=1&ttl=0');
    const ends = (): number[] =>
      all.streams.map(({ lines }) => lines.filter((line) => line.includes('"expire"')).length);
    await until('four have expired everywhere', () => ends().every((n) => n === 4));
    await agreed([all, inside], 'after the end of all TTLs');
    await targets.expectSame({ method: 'GET', path: '/v2/keys/t?recursive=true' }, 'what is left');
    all.close();
    inside.close();
  });
});
