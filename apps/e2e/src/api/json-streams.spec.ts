/**
 * Compares the streams of the JSON gateway (watch, keepalive, observe, snapshot) with those of etcd 3.7, and
 * byte by byte with those of etcd 3.4, whose format Conclave keeps. Also covers clients that stop reading,
 * disconnect or exceed their deadline.
 */
import { JsonStream, sendHttp, comparable, sendRawBytes } from '../testing/clients/json-client.js';
import { until } from '../testing/process.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { type Target, DifferentialTargets } from '../testing/etcd/differential-targets.js';
import { inNewestFormat } from '../testing/etcd/json-formats.js';
import { ETCD_3_4, NEWEST_ETCD } from '../testing/etcd/releases.js';

let targets: DifferentialTargets;
const open: JsonStream[] = [];

beforeAll(async () => {
  targets = await DifferentialTargets.start([], [NEWEST_ETCD, ETCD_3_4]);
});

afterEach(() => {
  for (const stream of open.splice(0)) stream.close();
});

afterAll(() => targets.stop());

function stream(target: Target, path: string, body?: string, headers = {}): JsonStream {
  const request = { path: `/v3/${path}`, headers, ...(body === undefined ? {} : { body }) };
  const made = new JsonStream(target.client.endpoint, request);
  open.push(made);
  return made;
}

async function put(key: string, value = 'MQ=='): Promise<void> {
  for (const target of targets.all) {
    const body = `{"key":"${key}","value":"${value}"}`;
    const response = await sendHttp(target.client.endpoint, { path: '/v3/kv/put', body });
    expect(response.status).toBe(200);
  }
}

interface StreamOutput {
  readonly status: number;
  readonly type: string | undefined;
  readonly lines: readonly string[];
}

/** Returns the output of a stream after `count` lines, or at its end. */
async function shown(made: JsonStream, count: number): Promise<StreamOutput> {
  await until(`${count} lines`, () => made.isOver || made.lines.length >= count).catch((error) => {
    throw new Error(`${String(error)}; there were ${made.lines.length}: ${made.text}`);
  });
  const type = made.headers['content-type'];
  return { status: made.status, type, lines: made.lines.slice(0, count) };
}

/** Compares the first `count` lines of one stream for each of `targets.all`. */
async function expectSame(streams: readonly JsonStream[], count: number): Promise<void> {
  const outputs = await Promise.all(streams.map((made) => shown(made, count)));
  const [member, gateway, , older] = outputs.map((one) => ({
    ...one,
    lines: one.lines.map(comparable),
  }));
  expect([member, gateway]).toEqual([older, older]);
  // etcd 3.7 can respond to a progress request before it confirms an earlier watch.
  const isProgress = (line: string): number => Number(line.includes('"watch_id":"-1"'));
  const [own, , newest] = outputs.map((one) => ({
    ...one,
    lines: one.lines.map(inNewestFormat).sort((a, b) => isProgress(a) - isProgress(b)),
  }));
  expect(own).toEqual(newest);
}

const A = '{"create_request":{"key":"YQ=="}}';

test.each<[string, string, string, number]>([
  [
    'a watch from the past',
    'watch',
    '{"create_request":{"key":"d2FybQ==","start_revision":"1"}}',
    2,
  ],
  ['names in camel case', 'watch', '{"createRequest":{"key":"d2FybQ==","startRevision":1}}', 2],
  ['several in one body', 'watch', `${A} ${A}\n{"progress_request":{}}`, 3],
  ['a watch that is cancelled', 'watch', `${A}{"cancel_request":{"watch_id":"0"}}`, 2],
  ['a broken second message', 'watch', `${A}{`, 1],
  ['a wrong second message', 'watch', `${A}{"create_request":5}`, 1],
  [
    'filters by name and number',
    'watch',
    '{"create_request":{"key":"YQ==","filters":["NOPUT",1]}}',
    1,
  ],
  ['a keepalive of an unknown lease', 'lease/keepalive', '{"ID":"5"}', 1],
  ['two keepalives', 'lease/keepalive', '{"ID":"5"}{"ID":6}', 2],
  ['no keepalive', 'lease/keepalive', '', 0],
  ['a wrong second keepalive', 'lease/keepalive', '{"ID":"5"}{"ID":"x"}', 1],
])('%s returns the same response as etcd', async (_, path, body, count) => {
  await expectSame(
    targets.all.map((target) => stream(target, path, body)),
    count,
  );
});

const EXCEEDED = '"context deadline exceeded"';
const LAST_LINE = `{"error":{"grpc_code":4,"http_code":504,"message":${EXCEEDED},"http_status":"Gateway Timeout"}}`;
const ERROR_BODY = `{"error":${EXCEEDED},"message":${EXCEEDED},"code":4}`;

test.each([
  // This watch must be created before its deadline, even if the server stalls.
  ['watch', A, '3S', 200, LAST_LINE],
  ['watch', '{}', '300m', 504, ERROR_BODY],
  ['election/observe', '{"name":"bm9ib2R5"}', '300m', 504, ERROR_BODY],
])('%s %s ends after %s with status %i', async (path, body, timeout, status, error) => {
  const streams = targets.all.map((target) =>
    stream(target, path, body, { 'Grpc-Timeout': timeout }),
  );
  await until('the streams are over', () => streams.every(({ isOver }) => isOver));
  const lastLine = ({ text }: JsonStream): string => text.trim().split('\n').at(-1) ?? '';
  for (const own of streams.slice(0, 2))
    expect([own.status, lastLine(own)]).toEqual([status, error]);
  // Two contexts expire together in etcd, so it reports code 2 or 4, before or after the stream has started.
  for (const theirs of streams.slice(2)) {
    expect(inNewestFormat(lastLine(theirs))).toMatch(
      /"code":(4,|2,"message":"context deadline exceeded")/,
    );
  }
  if (status === 200) await expectSame(streams, 1);
});

test('a stream accepts requests while it responds, and delivers events immediately', async () => {
  const streams = targets.all.map((target) => {
    return stream(target, 'watch', undefined, { 'Transfer-Encoding': 'chunked' });
  });
  for (const made of streams) made.request.write('{"create_request":{"key":"bGl2ZQ=="}}');
  for (const made of streams) await shown(made, 1);
  await put('bGl2ZQ==');
  for (const made of streams) {
    await shown(made, 2);
    made.request.write('{"create_request":{"key":"b3RoZXI="');
    made.request.write('}}');
  }
  await expectSame(streams, 3);
});

test('observe shows each leader', async () => {
  const streams = [];
  for (const target of targets.all) {
    const at = target.client.endpoint;
    await sendHttp(at, { path: '/v3/lease/grant', body: '{"TTL":100,"ID":61}' });
    const body = '{"name":"b2Jz","lease":61,"value":"MQ=="}';
    await sendHttp(at, { path: '/v3/election/campaign', body });
    streams.push(stream(target, 'election/observe', '{"name":"b2Jz"}'));
  }
  await expectSame(streams, 1);
  expect(streams[0]?.status).toBe(200);
});

test('a snapshot arrives as base64 lines, complete and with its digest', async () => {
  const { createHash } = await import('node:crypto');
  for (const target of targets.all) {
    const request = { path: '/v3/maintenance/snapshot', body: '{}' };
    const { status, body } = await sendHttp(target.client.endpoint, request);
    expect(status).toBe(200);
    const blobs = body
      .trim()
      .split('\n')
      .map((line) => (JSON.parse(line) as { result: { blob: string } }).result.blob);
    const file = Buffer.concat(blobs.map((blob) => Buffer.from(blob, 'base64')));
    const digest = createHash('sha256').update(file.subarray(0, -32)).digest();
    expect(file.subarray(-32).equals(digest)).toBe(true);
  }
});

test('a client that stops reading blocks no other client, and loses nothing when it resumes', async () => {
  const value = Buffer.alloc(100_000, 1).toString('base64');
  for (const target of targets.ours) {
    const slow = stream(target, 'watch', '{"create_request":{"key":"c2xvdw=="}}');
    const quick = stream(target, 'watch', '{"create_request":{"key":"c2xvdw=="}}');
    await shown(slow, 1);
    await shown(quick, 1);
    slow.pause();
    for (let i = 0; i < 150; i++) {
      const body = `{"key":"c2xvdw==","value":"${value}"}`;
      await sendHttp(target.client.endpoint, { path: '/v3/kv/put', body });
    }
    await until('the fast client has all events', () => events(quick) === 150);
    expect(events(slow)).toBeLessThan(150);
    slow.resume();
    await until('the slow client has all events', () => events(slow) === 150);
  }
});

function events(made: JsonStream): number {
  return made.lines.reduce((sum, line) => sum + (line.match(/"mod_revision"/g)?.length ?? 0), 0);
}

async function watchers(target: Target): Promise<number> {
  const { body } = await sendHttp(target.store.endpoint, { path: '/metrics', method: 'GET' });
  return Number(/etcd_debugging_mvcc_watcher_total (\d+)/.exec(body)?.[1]);
}

test('watches are removed however their clients disconnect', async () => {
  for (const target of targets.ours) {
    await until('no watch remains', async () => (await watchers(target)) === 0);
    const left = Array.from({ length: 20 }, () => stream(target, 'watch', A));
    for (const made of left) await shown(made, 1);
    // A gateway merges watches on the same range.
    await until('they are counted', async () => (await watchers(target)) > 0);
    for (const made of left) made.close();
    await until('they are gone', async () => (await watchers(target)) === 0);
    const head = `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${A.length}\r\n\r\n`;
    const cut = await sendRawBytes(target.client.endpoint, [head + A], { halfClose: true });
    expect(cut).toMatchObject({ isClosed: true });
    await until('the last watch is removed', async () => (await watchers(target)) === 0);
  }
  await targets.waitForMemoryRelease(256 << 20);
});

test('a lock request is released when its client disconnects', async () => {
  for (const target of targets.ours) {
    const at = target.client.endpoint;
    for (const id of [71, 72, 73]) {
      await sendHttp(at, { path: '/v3/lease/grant', body: `{"TTL":100,"ID":${id}}` });
    }
    const lock = (id: number): string => `{"name":"bGs=","lease":${id}}`;
    expect((await sendHttp(at, { path: '/v3/lock/lock', body: lock(71) })).status).toBe(200);
    const waiting = stream(target, 'lock/lock', lock(72));
    const range = {
      path: '/v3/kv/range',
      body: '{"key":"bGsv","range_end":"bGsw","count_only":true}',
    };
    const waiters = async (): Promise<string | undefined> => {
      return /"count":"(\d+)"/.exec((await sendHttp(at, range)).body)?.[1];
    };
    await until('it waits', async () => (await waiters()) === '2');
    waiting.close();
    await until('it is gone', async () => (await waiters()) === '1');
    await sendHttp(at, { path: '/v3/lock/unlock', body: '{"key":"bGsvNDc="}' });
    expect((await sendHttp(at, { path: '/v3/lock/lock', body: lock(73) })).status).toBe(200);
  }
});

test('a shutdown reports its reason to open streams', async () => {
  const cluster = await TestCluster.start({ members: 1, gateways: 1 });
  try {
    const member = cluster.members[0] as { clientUrl: string };
    const gateway = cluster.gateways[0] as { clientUrl: string };
    for (const [slot, url] of [
      [cluster.gateways[0], gateway.clientUrl],
      [cluster.members[0], member.clientUrl],
    ] as const) {
      const made = new JsonStream(url.replace('http://', ''), { path: '/v3/watch', body: A });
      open.push(made);
      await shown(made, 1);
      await slot?.process.stop('SIGTERM');
      expect(made.lines[1]).toBe(
        '{"error":{"grpc_code":14,"http_code":503,"message":"etcdserver: server stopped",' +
          '"http_status":"Service Unavailable"}}',
      );
    }
  } finally {
    await cluster.stop();
  }
});

test('/v3/ is not served if the JSON gateway is disabled', async () => {
  const cluster = await TestCluster.start({ members: 1, flags: ['--enable-grpc-gateway=false'] });
  try {
    const endpoint = cluster.endpoints;
    const response = await sendHttp(endpoint, { path: '/v3/kv/range', body: '{"key":"YQ=="}' });
    expect(response).toMatchObject({ status: 404, body: '404 page not found\n' });
  } finally {
    await cluster.stop();
  }
});
