/** Event streams and waiting reads in the plain HTTP API, on a member and on a gateway. */
import { encodeUtf8 } from '@conclave/base';
import { KvService, deleteOp, putOp } from '@conclave/wire';
import { EventStream } from '../testing/event-stream.js';
import { PlainBench, type Reply, SERVERS } from '../testing/plain-bench.js';
import { PLAINTEXT_SUBSCRIBER_BYTES, type PlainLimits } from './plain-limits.js';

const LARGE = 'x'.repeat(1 << 20);

describe.each(SERVERS)('on a %s', (server) => {
  let bench: PlainBench;
  const start = async (limits: Partial<PlainLimits> = {}): Promise<void> => {
    bench = await PlainBench.start(server, limits);
  };
  afterEach(() => bench.close());

  const reaches = (stream: EventStream, revision: number): Promise<void> =>
    bench.until(() => stream.events.some((e) => e.type === 'sync' && e.data.revision === revision));
  const watches = (): number => bench.calls.filter((call) => call === 'Watch').length;
  /** A later read of the key `k` completes after the first reads of the open requests. */
  const untilWaiting = async (requests: number): Promise<void> => {
    await bench.until(() => bench.endpoints.callCount === requests);
    await bench.send('GET /api/keys/k');
    bench.links.advance(500);
  };

  test('a stream sends the state, and then each revision as a whole', async () => {
    await start();
    bench.put('c/a', '1');
    const [prefix, key] = [await bench.subscribe('prefix=c/'), await bench.subscribe('key=c/b')];
    expect(prefix.response.headers).toMatchObject({
      'content-type': 'text/event-stream; charset=utf-8',
      'x-accel-buffering': 'no',
    });
    bench.put('d', 'outside');
    const value = 'two\n\nevent: reset\r\n';
    const success = [deleteOp(encodeUtf8('c/a')), putOp(encodeUtf8('c/b'), encodeUtf8(value), 0n)];
    bench.cluster.ok(KvService.txn, { success });
    for (const stream of [prefix, key]) await reaches(stream, 4);
    expect([prefix.types, prefix.state]).toEqual([
      'reset put sync delete put sync',
      { 'c/b': value },
    ]);
    expect([key.types, key.state]).toEqual(['reset sync put sync', { 'c/b': value }]);
  });

  test('an event ID resumes a stream, unless its state is not on the timeline', async () => {
    await start();
    bench.put('c/a', '1');
    const first = await bench.subscribe('prefix=c/');
    await reaches(first, 2);
    first.response.destroy();
    bench.put('c/b', '2');
    const revision = bench.put('c/c', '3');
    const typesAfter = async (id: string): Promise<string> => {
      const stream = await bench.subscribe('prefix=c/', { 'last-event-id': id }, first);
      await reaches(stream, revision);
      expect(stream.state).toEqual({ 'c/a': '1', 'c/b': '2', 'c/c': '3' });
      return stream.types;
    };
    expect(await typesAfter(first.lastId)).toBe('put sync put sync');
    const listId = async (prefix: string): Promise<string> =>
      String((await bench.send(`GET /api/list?prefix=${prefix}`)).headers['conclave-event-id']);
    const unusable = {
      'an interrupted state': first.events[0]?.id ?? '',
      'a later term': first.lastId.replace(/-\d+-/, '-999-'),
      'a future revision': first.lastId.replace(/^\d+/, '99'),
      'another prefix': await listId('d/'),
    };
    for (const [what, id] of Object.entries(unusable)) {
      expect([what, await typesAfter(id)]).toEqual([what, 'reset put put put sync']);
    }
    const fromList = await bench.subscribe(`prefix=c/&after=${await listId('c/')}`);
    expect(fromList.events[0]).toMatchObject({ type: 'heartbeat', data: { revision } });
    bench.compact();
    expect(await typesAfter(first.lastId)).toBe('reset put put put sync');
  });

  test('a compaction during the state starts the state again', async () => {
    await start();
    for (let i = 0; i < 24; i++) bench.put(`c/${i}`, LARGE);
    const stream = new EventStream(await bench.settle(bench.open('GET /api/events?prefix=c/')));
    stream.response.pause();
    bench.cluster.ok(KvService.deleteRange, { key: encodeUtf8('c/'), rangeEnd: encodeUtf8('c0') });
    const revision = bench.put('c/new', '1');
    bench.compact();
    stream.response.resume();
    await reaches(stream, revision);
    expect(stream.types).toMatch(/^reset (put )+reset put sync$/);
    expect(stream.state).toEqual({ 'c/new': '1' });
  });

  test('a quiet stream sends heartbeats, and ends if the server has no leader', async () => {
    await start({ tickMs: 5, heartbeatTicks: 2 });
    const stream = await bench.subscribe('prefix=c/');
    bench.put('d', '1');
    const revision = bench.put('d', '2');
    await bench.until(() => stream.events.at(-1)?.type === 'heartbeat');
    bench.compact();
    await bench.until(() => stream.events.at(-1)?.data.revision === revision);
    const resumed = await bench.subscribe('prefix=c/', {}, stream);
    await reaches(resumed, bench.put('c/a', '1'));
    expect(resumed.types).toBe('put sync');
    for (const member of bench.cluster.members) bench.cluster.isolate(member);
    await bench.until(() => stream.isEnded);
    expect(stream.events.at(-1)).toMatchObject({ type: 'error', data: { code: 'unavailable' } });
  });

  test('a stalled subscriber delays no other, and misses nothing', async () => {
    await start();
    const stalled = await bench.subscribe('prefix=c/');
    const others = [await bench.subscribe('prefix=c/'), await bench.subscribe('prefix=c/')];
    stalled.response.pause();
    let revision = 0;
    for (let i = 0; i < 20; i++) {
      revision = bench.put('c/k', `${i}${LARGE}`);
      for (const stream of others) await reaches(stream, revision);
    }
    expect(stalled.events.length).toBeLessThan(5);
    stalled.response.resume();
    await reaches(stalled, revision);
    expect(stalled.types).toBe(`reset sync${' put sync'.repeat(20)}`);
  });

  test('the backlog of stalled subscribers is bounded', async () => {
    await start({ tickMs: 5, backlogBytesMax: 1_000, stalledMs: 600_000 });
    const [stalled, quiet] = [await bench.subscribe('prefix=c/'), await bench.subscribe('key=d')];
    stalled.response.pause();
    for (let i = 0; i < 20; i++) bench.put('c/k', LARGE);
    await bench.until(() => bench.endpoints.callCount === 1);
    await reaches(quiet, bench.put('d', '1'));
  });

  test('subscribers have their own limit, and end when the server stops', async () => {
    await start({ subscriberBytesMax: 2 * PLAINTEXT_SUBSCRIBER_BYTES });
    const gone = await bench.subscribe('prefix=c/');
    const stream = await bench.subscribe('prefix=c/');
    expect(await bench.outcome('GET /api/events?prefix=c/')).toBe('429 too-many-requests');
    expect(await bench.outcome('PUT /api/keys/k')).toBe('204');
    gone.response.destroy();
    await bench.until(() => bench.endpoints.callCount === 1);
    const waiting = bench.begin('GET /api/keys/k?wait=300', { 'if-none-match': '2' });
    await bench.until(() => watches() === 3);
    await bench.settle(new Promise<void>((done) => bench.endpoints.shutdown(600_000, done)));
    expect((await waiting).status).toBe(304);
    await bench.until(() => stream.isEnded);
    expect(stream.types).toBe('reset sync error');
    expect(bench.links.gateway.router.openCalls).toBe(0);
  });

  test('readers who wait for the same change share a watch and a read', async () => {
    await start({ readsMax: 2 });
    const tag = { 'if-none-match': String(bench.put('k', '')) };
    const replies = Array.from({ length: 50 }, () => bench.begin('GET /api/keys/k?wait=300', tag));
    await untilWaiting(replies.length);
    expect(watches()).toBe(1);
    bench.calls.length = 0;
    bench.put('k', 'new');
    expect((await bench.settle(Promise.all(replies))).map(({ text }) => text)).toEqual(
      Array(50).fill('new'),
    );
    expect(bench.calls).toEqual(['Range', 'Range', 'Range']);
  });

  test.each([
    [Infinity, 1],
    [0, 3],
  ])('if a read vouches for %d ms, of three later polls %d read', async (validatedMs, reads) => {
    await start({ validatedMs });
    bench.put('k', 'old');
    const after = String((await bench.send('GET /api/keys/k')).headers['conclave-event-id']);
    const poll = (headers = {}) => bench.begin(`GET /api/keys/k?wait=300&after=${after}`, headers);
    const polls = [poll()];
    await bench.until(() => watches() === 1);
    bench.calls.length = 0;
    polls.push(poll(), poll(), poll({ authorization: 'Bearer another' }));
    await bench.until(() => bench.endpoints.callCount === 4 && watches() > 0);
    expect(bench.calls.toSorted()).toEqual([...Array(reads).fill('Range'), 'Watch']);
    bench.put('k', 'new');
    const replies = await bench.settle(Promise.all(polls));
    expect(replies.map(({ text }) => text)).toEqual(Array(4).fill('new'));
  });

  test('a shared wait misses no change, outlives its first reader, and ends with its last', async () => {
    await start();
    const poll = ({ headers }: Reply, seconds: number): Promise<Reply> => {
      const after = String(headers['conclave-event-id']);
      return bench.begin(`GET /api/keys/k?wait=${seconds}&after=${after}`);
    };
    const missing = await bench.send('GET /api/keys/k');
    bench.put('k', 'old');
    const old = await bench.send('GET /api/keys/k');
    const polls = [poll(old, 1)];
    await bench.until(() => watches() === 1);
    polls.push(poll(old, 300), poll(old, 300));
    expect((await bench.settle(poll(missing, 300))).text).toBe('old');
    expect((await bench.settle(polls.shift()!)).text).toBe('old');
    await untilWaiting(2);
    bench.put('k', 'new');
    const replies = await bench.settle(Promise.all(polls));
    expect(replies.map(({ text }) => text)).toEqual(['new', 'new']);
    expect((await bench.settle(poll(replies[0]!, 1))).text).toBe('new');
    await bench.until(() => bench.links.gateway.router.openCalls === 0);
  });

  test('a read waits for a change after its event ID or ETag', async () => {
    await start();
    const changed = async (line: string, change: () => void, headers = {}): Promise<Reply> => {
      const before = watches();
      const reply = bench.begin(line, headers);
      await bench.until(() => watches() > before);
      bench.put('unrelated', '');
      bench.links.advance(500);
      change();
      return bench.settle(reply);
    };
    const after = ({ headers }: Reply): string =>
      `wait=300&after=${String(headers['conclave-event-id'])}`;
    const missing = await bench.send('GET /api/keys/c/k?wait=300&after=');
    expect(missing.status).toBe(404);
    const one = await changed(`GET /api/keys/c/k?${after(missing)}`, () => bench.put('c/k', '1'));
    const tag = { 'if-none-match': one.headers.etag ?? '' };
    const two = await changed('GET /api/keys/c/k?wait=300', () => bench.put('c/k', '2'), tag);
    expect([one.text, two.text]).toEqual(['1', '2']);
    expect((await bench.send(`GET /api/keys/c/k?${after(one)}`)).text).toBe('2');
    const current = { 'if-none-match': two.headers.etag ?? '' };
    expect(await bench.outcome('GET /api/keys/c/k?wait=1', current)).toBe('304');

    const list = await bench.send('GET /api/list?prefix=c/');
    const remove = () => bench.cluster.ok(KvService.deleteRange, { key: encodeUtf8('c/k') });
    const empty = await changed(`GET /api/list?prefix=c/&${after(list)}`, remove);
    expect(JSON.parse(empty.text)).toMatchObject({ keys: [] });
    bench.compact();
    expect(await bench.outcome(`GET /api/keys/c/k?${after(one)}`)).toBe('404 key-not-found');
  });
});
