/** Tests the client endpoints on a real port, with a fake member. */
import { type IncomingHttpHeaders, request as httpRequest } from 'node:http';
import { connect } from 'node:http2';
import { NO_PROBE, type Probe, Status } from '@conclave/base';
import { until } from '@conclave/testkit/until';
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListResponse,
  KvService,
  RangeRequest,
  RangeResponse,
  WatchService,
} from '@conclave/wire';
import { Client, Metadata, type ServiceError, credentials, status } from '@grpc/grpc-js';
import { ClientEndpoints, type ClientEndpointsOptions } from './client-endpoints.js';
import { StubMember } from './testing/stub-member.js';

let member: StubMember;
let endpoints: ClientEndpoints;
let port: number;
let counts: Map<string, number>;
let client: Client;

const probe: Probe = {
  ...NO_PROBE,
  count(name, by = 1, labels = {}) {
    const key = [name, ...Object.values(labels)].join(' ');
    counts.set(key, (counts.get(key) ?? 0) + by);
  },
};

async function start(options: ClientEndpointsOptions = {}): Promise<void> {
  member = new StubMember();
  counts = new Map();
  const exposition = (): string => '# HELP a b\na 1\n';
  endpoints = new ClientEndpoints(options, { handler: member, view: member, probe, exposition });
  port = (await endpoints.listen('http://127.0.0.1:0')).port;
  client = new Client(`127.0.0.1:${port}`, credentials.createInsecure());
}

afterEach(async () => {
  client.close();
  await new Promise<void>((done) => endpoints.shutdown(0, done));
});

interface Reply {
  readonly code: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

function http(
  path: string,
  method = 'GET',
  headers: Record<string, string> = {},
  to = port,
): Promise<Reply> {
  return new Promise((resolve, reject) => {
    const options = { host: '127.0.0.1', port: to, path, method, headers, agent: false };
    const request = httpRequest(options, (response) => {
      let body = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => (body += chunk));
      response.on('end', () =>
        resolve({ code: response.statusCode ?? 0, headers: response.headers, body }),
      );
    });
    request.on('error', reject);
    request.end();
  });
}

const raw = (bytes: Buffer): Buffer => bytes;

function unary(path: string, bytes: Uint8Array, metadata = new Metadata()): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    client.makeUnaryRequest(path, raw, raw, Buffer.from(bytes), metadata, (error, value) =>
      error === null ? resolve(value ?? Buffer.alloc(0)) : reject(error),
    );
  });
}

async function failureOf(call: Promise<unknown>): Promise<[number, string]> {
  const error = (await call.catch((cause: unknown) => cause)) as ServiceError;
  return [error.code, error.details];
}

const RANGE = RangeRequest.encode(RangeRequest.create({ key: new Uint8Array([97]) }));

describe('gRPC', () => {
  test('forwards a call to the handler and counts it', async () => {
    await start({ extensiveMetrics: true });
    const response = RangeResponse.decode(await unary(KvService.range.path, RANGE));
    expect(response.count).toBe(7);
    const labels = 'Range etcdserverpb.KV unary';
    expect(counts.get(`grpc_server_started_total ${labels}`)).toBe(1);
    expect(counts.get(`grpc_server_handled_total ${labels} OK`)).toBe(1);
    expect(counts.get(`grpc_server_msg_received_total ${labels}`)).toBe(1);
    expect(counts.get(`grpc_server_msg_sent_total ${labels}`)).toBe(1);
    expect(counts.get('etcd_network_client_grpc_received_bytes_total')).toBe(RANGE.length);
    expect(counts.get('etcd_server_client_requests_total unary unknown')).toBe(1);
  });

  test('exports the series of every method as 0 before the first call', async () => {
    await start();
    const handled = [...counts].filter(([name]) => name.startsWith('grpc_server_handled_total'));
    expect(handled.length % 17).toBe(0);
    expect(handled.every(([, value]) => value === 0)).toBe(true);
    expect(counts.get('grpc_server_started_total Watch etcdserverpb.Watch bidi_stream')).toBe(0);
    expect(
      counts.get('grpc_server_started_total Snapshot etcdserverpb.Maintenance server_stream'),
    ).toBe(0);
    expect(counts.get('grpc_server_started_total Check grpc.health.v1.Health unary')).toBe(0);
  });

  test('rejects unknown methods, unknown services and the session service with etcd errors', async () => {
    await start();
    expect(await failureOf(unary('/etcdserverpb.KV/Foo', RANGE))).toEqual([
      status.UNIMPLEMENTED,
      'unknown method Foo for service etcdserverpb.KV',
    ]);
    expect(await failureOf(unary('/conclave.Session/Open', RANGE))).toEqual([
      status.UNIMPLEMENTED,
      'unknown service conclave.Session',
    ]);
    expect(member.requestHeaders.length).toBe(0);
  });

  test('removes internal metadata that a client sends', async () => {
    await start();
    const metadata = new Metadata();
    metadata.set('conclave-session', '0123456789abcdef');
    metadata.set('token', 't');
    await unary(KvService.range.path, RANGE, metadata);
    expect([...(member.requestHeaders[0]?.metadata ?? [])]).toEqual([['token', 't']]);
  });

  test('fails a unary call without a message with UNKNOWN EOF and cancels the handler', async () => {
    await start();
    const stream = client.makeBidiStreamRequest(KvService.range.path, raw, raw, new Metadata(), {});
    stream.on('error', () => undefined);
    const ended = new Promise<{ code: number; details: string }>((end) => stream.on('status', end));
    stream.resume();
    stream.end();
    expect(await ended).toMatchObject({ code: status.UNKNOWN, details: 'EOF' });
    expect(member.cancelled).toBe(1);
  });

  test('counts a cancelled stream as Canceled and an expired one as DeadlineExceeded', async () => {
    await start();
    const method = WatchService.watch.path;
    const cancelled = client.makeBidiStreamRequest(method, raw, raw, new Metadata(), {});
    cancelled.on('error', () => undefined);
    cancelled.write(Buffer.alloc(0));
    await until(() => member.requestHeaders.length === 1);
    const labels = 'grpc_server_handled_total Watch etcdserverpb.Watch bidi_stream';
    const counted = (code: string): number => counts.get(`${labels} ${code}`) ?? 0;
    // A gRPC client would have its own timer, whose cancellation races with the server's deadline.
    const session = connect(`http://127.0.0.1:${port}`);
    const headers = { 'content-type': 'application/grpc', 'grpc-timeout': '60m', te: 'trailers' };
    const late = session.request({ ':method': 'POST', ':path': method, ...headers });
    await new Promise((end) => late.on('response', end).resume());
    session.destroy();
    await until(() => member.cancelled === 1);
    expect([counted('DeadlineExceeded'), counted('Canceled')]).toEqual([1, 0]);
    cancelled.cancel();
    await until(() => member.cancelled === 2);
    expect([counted('DeadlineExceeded'), counted('Canceled')]).toEqual([1, 1]);
  });

  test('the health service rejects unknown names and notifies watchers of changes', async () => {
    await start();
    const check = '/grpc.health.v1.Health/Check';
    const encodeRequest = (service: string): Uint8Array =>
      HealthCheckRequest.encode(HealthCheckRequest.create({ service }));
    expect(HealthCheckResponse.decode(await unary(check, encodeRequest(''))).status).toBe(1);
    expect(await failureOf(unary(check, encodeRequest('x')))).toEqual([
      status.NOT_FOUND,
      'unknown service',
    ]);
    const list = async (): Promise<unknown> =>
      HealthListResponse.decode(await unary('/grpc.health.v1.Health/List', new Uint8Array()));
    const all = (serving: number) => ({
      statuses: ['', 'liveness', 'readiness'].map((key) => ({ key, value: { status: serving } })),
    });
    expect(await list()).toEqual(all(1));
    const statuses: number[] = [];
    const watch = client.makeServerStreamRequest(
      '/grpc.health.v1.Health/Watch',
      raw,
      raw,
      Buffer.from(encodeRequest('')),
    );
    watch.on('error', () => undefined);
    await new Promise<void>((done) => {
      watch.on('data', (bytes: Buffer) => {
        statuses.push(HealthCheckResponse.decode(bytes).status);
        if (statuses.length === 1) endpoints.setServing(false);
        else done();
      });
    });
    expect(statuses).toEqual([1, 2]);
    expect(await list()).toEqual(all(2));
    watch.cancel();
  });

  test('fails a malformed health request with INTERNAL', async () => {
    await start();
    const [code, text] = await failureOf(
      unary('/grpc.health.v1.Health/Check', new Uint8Array([255, 255, 255])),
    );
    expect(code).toBe(status.INTERNAL);
    expect(text).toMatch(/^grpc: error unmarshalling request: /);
  });

  test('uses the client version as a label only if it is well-formed', async () => {
    await start();
    for (const version of ['3.6.9', 'x'.repeat(100), '<script>']) {
      const metadata = new Metadata();
      metadata.set('client-api-version', version);
      await unary(KvService.range.path, RANGE, metadata);
    }
    expect(counts.get('etcd_server_client_requests_total unary 3.6.9')).toBe(1);
    expect(counts.get('etcd_server_client_requests_total unary unknown')).toBe(2);
  });
});

describe('/health', () => {
  test('reports a healthy member, with the same headers as etcd', async () => {
    await start();
    const reply = await http('/health');
    expect(reply).toMatchObject({ code: 200, body: '{"health":"true","reason":""}' });
    expect(reply.headers).toMatchObject({
      'content-type': 'text/plain; charset=utf-8',
      'access-control-allow-origin': '*',
    });
    expect(member.ranges[0]).toMatchObject({ limit: 1, keysOnly: true, serializable: false });
    expect(counts.get('etcd_server_health_success')).toBe(1);
  });

  test('fails on an alarm that is not excluded', async () => {
    await start();
    member.active = ['NOSPACE'];
    expect(await http('/health')).toMatchObject({
      code: 503,
      body: '{"health":"false","reason":"ALARM NOSPACE"}\n',
    });
    expect((await http('/health?exclude=NOSPACE')).code).toBe(200);
    member.active = ['NOSPACE', 'CORRUPT'];
    expect((await http('/health?exclude=NOSPACE')).body).toContain('ALARM CORRUPT');
    expect((await http('/health?exclude=NOSPACE&exclude=CORRUPT')).code).toBe(200);
    expect(counts.get('etcd_server_health_failures')).toBe(2);
  });

  test('fails without a leader, unless serializable is set', async () => {
    await start();
    member.leader = false;
    expect((await http('/health')).body).toBe('{"health":"false","reason":"RAFT NO LEADER"}\n');
    expect((await http('/health?serializable=true')).code).toBe(200);
    expect(member.ranges.at(-1)?.serializable).toBe(true);
  });

  test('fails on a read error, but not on an authentication error', async () => {
    await start();
    member.rangeFailure = {
      code: Status.UNAVAILABLE,
      text: 'etcdserver: request timed out',
      linearizableOnly: false,
    };
    expect((await http('/health')).body).toBe(
      '{"health":"false","reason":"RANGE ERROR:etcdserver: request timed out"}\n',
    );
    member.rangeFailure = {
      code: Status.INVALID_ARGUMENT,
      text: 'etcdserver: user name is empty',
      linearizableOnly: false,
    };
    expect((await http('/health')).code).toBe(200);
  });

  test('fails and cancels the read after the request timeout', async () => {
    await start({ requestTimeoutMs: 30 });
    member.isStuck = true;
    expect((await http('/health')).body).toContain('RANGE ERROR:context deadline exceeded');
    expect(member.cancelled).toBe(1);
  });

  test('only GET is allowed', async () => {
    await start();
    const reply = await http('/health', 'POST');
    expect(reply).toMatchObject({ code: 405, body: 'Method Not Allowed\n' });
    expect(reply.headers['allow']).toBe('GET');
  });
});

describe('/livez and /readyz', () => {
  test('returns ok, or each check if verbose is set', async () => {
    await start();
    const reply = await http('/livez');
    expect(reply).toMatchObject({ code: 200, body: 'ok\n' });
    expect(reply.headers['x-content-type-options']).toBe('nosniff');
    expect((await http('/readyz?verbose')).body).toBe(
      '[+]data_corruption ok\n[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n',
    );
    expect(counts.get('etcd_server_healthchecks_total livez serializable_read success')).toBe(1);
  });

  test('reports live but not ready until a client port is open', async () => {
    await start();
    const early = new ClientEndpoints(
      {},
      { handler: member, view: member, probe, exposition: String },
    );
    const metrics = (await early.listen('http://127.0.0.1:0', 'metrics')).port;
    const codes = async (): Promise<number[]> => [
      (await http('/livez', 'GET', {}, metrics)).code,
      (await http('/readyz', 'GET', {}, metrics)).code,
    ];
    expect(await codes()).toEqual([200, 503]);
    await early.listen('http://127.0.0.1:0');
    expect(await codes()).toEqual([200, 200]);
    await new Promise<void>((done) => early.shutdown(0, done));
  });

  test('a lost quorum fails readyz and not livez', async () => {
    await start();
    member.rangeFailure = { code: Status.UNAVAILABLE, text: 'no quorum', linearizableOnly: true };
    expect((await http('/livez')).code).toBe(200);
    const reply = await http('/readyz');
    expect(reply.code).toBe(503);
    expect(reply.body).toContain('[-]linearizable_read failed: no quorum\n');
    expect(reply.body).toContain('[+]serializable_read ok\n');
    expect((await http('/readyz?exclude=linearizable_read&exclude=nonsense')).code).toBe(200);
  });

  test('readyz ignores NOSPACE, but fails on CORRUPT and on a learner', async () => {
    await start();
    member.active = ['NOSPACE'];
    expect((await http('/readyz')).code).toBe(200);
    member.active = ['CORRUPT'];
    expect((await http('/readyz/data_corruption')).code).toBe(503);
    expect((await http('/readyz/linearizable_read')).code).toBe(200);
    member.active = [];
    member.learner = true;
    expect((await http('/readyz/non_learner')).code).toBe(503);
  });

  test('returns 404 for an unknown check and 405 for a method other than GET', async () => {
    await start();
    expect((await http('/livez/linearizable_read')).code).toBe(404);
    expect((await http('/readyz/')).code).toBe(404);
    expect((await http('/readyz/__proto__')).code).toBe(404);
    expect((await http('/livez', 'PUT')).code).toBe(405);
  });
});

describe('other HTTP paths', () => {
  test('/version returns the known versions', async () => {
    await start();
    const body = '{"etcdserver":"3.6.9","etcdcluster":"3.6.0","storage":"unknown"}';
    const reply = await http('/version');
    expect(reply).toMatchObject({ code: 200, body });
    expect(reply.headers['content-type']).toBe('application/json');
    member.leader = false;
    expect((await http('/version')).body).toContain('"etcdcluster":"not_decided"');
    expect((await http('/version', 'HEAD')).code).toBe(405);
  });

  test('/debug/vars returns the process variables and redacts secrets (CVE-2021-28235)', async () => {
    const { argv } = process;
    process.argv = [
      'node',
      'conclave-node.js',
      '--name',
      'm1',
      '--discovery-user=root:one',
      '--discovery-password',
      'two',
      '--feed-nats',
      'nats://a:three@host:4222',
    ];
    try {
      await start();
      const reply = await http('/debug/vars');
      expect(reply.headers['content-type']).toBe('application/json; charset=utf-8');
      const vars = JSON.parse(reply.body);
      expect(vars.cmdline.slice(2).join(' ')).toBe(
        '--name m1 --discovery-user=... --discovery-password ... --feed-nats nats://...@host:4222',
      );
      expect(vars.memstats.HeapAlloc).toBeGreaterThan(1e6);
      expect(vars['raft.status']).toEqual({ term: 2 });
      expect((await http('/debug/vars', 'POST')).code).toBe(405);
    } finally {
      process.argv = argv;
    }
  });

  test('/metrics accepts any method', async () => {
    await start();
    for (const method of ['GET', 'PUT']) {
      const reply = await http('/metrics', method);
      expect(reply).toMatchObject({ code: 200, body: '# HELP a b\na 1\n' });
      expect(reply.headers['content-type']).toBe('text/plain; version=0.0.4; charset=utf-8');
    }
  });

  test.each(['/nope', '/', '/health/', '/version/x', '/__proto__'])('%s is 404', async (path) => {
    await start();
    expect(await http(path)).toMatchObject({ code: 404, body: '404 page not found\n' });
  });

  test('redirects a non-canonical path and preserves the query and method', async () => {
    await start();
    const get = await http('/a/../health?x=1&y=2');
    expect(get.code).toBe(301);
    expect(get.headers['location']).toBe('/health?x=1&y=2');
    expect(get.body).toBe('<a href="/health?x=1&amp;y=2">Moved Permanently</a>.\n\n');
    const post = await http('//health', 'POST');
    // After a 301, clients would switch to GET.
    expect(post).toMatchObject({ code: 307, body: '' });
    expect(post.headers['location']).toBe('/health');
    expect((await http('//evil.example/x/')).headers['location']).toBe('/evil.example/x/');
  });

  test('a target that cannot be decoded is 400', async () => {
    await start();
    expect((await http('/%ff%zz')).code).toBe(400);
  });

  test('responds to OPTIONS on every path', async () => {
    await start();
    const reply = await http('/zzz', 'OPTIONS');
    expect(reply).toMatchObject({ code: 200, body: '' });
    expect(reply.headers['access-control-allow-methods']).toBe('POST, GET, OPTIONS, PUT, DELETE');
  });

  test('sends CORS headers only to listed origins (CVE-2018-1098)', async () => {
    await start({ cors: ['http://a.example:80'] });
    const good = await http('/version', 'GET', { Origin: 'http://a.example:80' });
    expect(good.headers['access-control-allow-origin']).toBe('http://a.example:80');
    const other = await http('/version', 'GET', { Origin: 'http://b.example' });
    expect(other.headers['access-control-allow-origin']).toBeUndefined();
    expect(other.code).toBe(200);
  });

  test('returns 421 for an unlisted host, including for OPTIONS (CVE-2018-1099)', async () => {
    await start({ hostWhitelist: ['good.example'] });
    expect((await http('/version', 'GET', { Host: 'good.example:2379' })).code).toBe(200);
    for (const method of ['GET', 'OPTIONS']) {
      const evil = await http('/version', method, { Host: 'evil.example' });
      expect(evil.code).toBe(421);
      expect(evil.body).toContain('--host-whitelist "evil.example"');
      expect(evil.headers['access-control-allow-origin']).toBeUndefined();
    }
  });

  test('a metrics port serves only metrics and health checks', async () => {
    await start({ hostWhitelist: ['good.example'] });
    const metrics = (await endpoints.listen('http://127.0.0.1:0', 'metrics')).port;
    for (const path of ['/metrics', '/health', '/livez', '/readyz']) {
      const reply = await http(path, 'GET', {}, metrics);
      expect(reply.code).toBe(200);
      expect(reply.headers['access-control-allow-origin']).toBeUndefined();
    }
    expect((await http('/version', 'GET', {}, metrics)).code).toBe(404);
    const grpc = new Client(`127.0.0.1:${metrics}`, credentials.createInsecure());
    const refused = await new Promise((done) => {
      grpc.makeUnaryRequest(KvService.range.path, raw, raw, Buffer.from(RANGE), (error) =>
        done(error?.code),
      );
    });
    expect(refused).toBe(status.UNAVAILABLE);
    grpc.close();
  });

  test('a gRPC-only port closes HTTP/1.1 connections', async () => {
    await start();
    const only = (await endpoints.listen('http://127.0.0.1:0', 'grpc')).port;
    await expect(http('/health', 'GET', {}, only)).rejects.toMatchObject({ code: 'ECONNRESET' });
  });
});

test('shutdown ends open streams with "server stopped"', async () => {
  await start();
  const watch = client.makeBidiStreamRequest(WatchService.watch.path, raw, raw, new Metadata(), {});
  watch.on('error', () => undefined);
  watch.resume();
  watch.write(Buffer.alloc(0));
  await until(() => member.requestHeaders.length === 1);
  const ended = new Promise<{ code: number; details: string }>((end) => watch.on('status', end));
  await new Promise<void>((done) => endpoints.shutdown(20, done));
  expect(await ended).toMatchObject({
    code: status.UNAVAILABLE,
    details: 'etcdserver: server stopped',
  });
  expect(endpoints.connectionCount).toBe(0);
});
