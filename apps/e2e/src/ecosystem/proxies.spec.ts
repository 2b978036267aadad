/**
 * Runs Python's grpcio (whose core the C++, C#, Ruby and PHP clients share) and Conclave's gRPC
 * client, directly and through nginx and HAProxy. Every call must succeed.
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { encodeUtf8 } from '@conclave/base';
import { GrpcChannel, type GrpcStream } from '@conclave/grpc-client';
import { Client, prefix } from '@conclave/sdk';
import {
  KvService,
  PutRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from '@conclave/wire';

import { TestCluster } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { run, TestProcess, until } from '../testing/process.js';
import { StockEtcd } from '../testing/etcd/stock-etcd.js';

/**
 * Sends puts, watches and watch cancellations as raw messages. Exits with 1 at the first failure.
 */
const CLIENT = `
import grpc, sys
raw = lambda b: b
channel = grpc.insecure_channel(sys.argv[1])
put = channel.unary_unary('/etcdserverpb.KV/Put', request_serializer=raw, response_deserializer=raw)
watch = channel.stream_stream('/etcdserverpb.Watch/Watch', request_serializer=raw, response_deserializer=raw)
create = b'\\x0a\\x03\\x0a\\x01q'
for turn in range(15):
    for answer in [put.future(b'\\x0a\\x01k\\x12\\x01v', timeout=60) for _ in range(64)]: answer.result()
quiet = watch(iter([create] * 3000))
for _ in range(3000): next(quiet)
print('answered')
`;

/** nginx closes a connection after `requests` requests. */
const nginx =
  (requests: number) =>
  (port: number, member: string): string =>
    `
daemon off; master_process off; pid nginx.pid; error_log stderr; events { worker_connections 1024; }
http { access_log off; client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3;
uwsgi_temp_path t4; scgi_temp_path t5; upstream member { server ${member}; keepalive 8; }
server { listen 127.0.0.1:${port} http2; keepalive_requests ${requests}; client_max_body_size 0;
location / { grpc_pass grpc://member; } } }`;

const HAPROXY = (port: number, member: string): string => `
defaults
  mode http
  timeout connect 30s
  timeout client 120s
  timeout server 120s
frontend clients
  bind 127.0.0.1:${port} proto h2
  default_backend members
backend members
  http-reuse always
  server m1 ${member} proto h2
`;

/** Uses the configuration block from the documentation. */
const NGINX_SOCKETS = (port: number, member: string): string => {
  const manual = readFileSync(join(REPO_ROOT, 'docs/reference/http-api.md'), 'utf8');
  const [, block = ''] = /```nginx\n([^`]+)```/.exec(manual) ?? [];
  return `
daemon off; master_process off; pid nginx.pid; error_log stderr; events { worker_connections 1024; }
http { access_log off; client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3;
uwsgi_temp_path t4; scgi_temp_path t5; server { listen 127.0.0.1:${port};
${block.replace('127.0.0.1:2379', member)} } }`;
};

const HAPROXY_SOCKETS = (port: number, member: string): string =>
  HAPROXY(port, member).replaceAll(' proto h2', '');

const root = mkdtempSync(join(tmpdir(), 'conclave-proxies-'));
let cluster: TestCluster;
let proxy: TestProcess | null = null;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
});

afterEach(async () => {
  await proxy?.stop('SIGKILL');
  proxy = null;
});

afterAll(() => cluster.stop());

const isOpen = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => resolve(true));
    socket.on('error', () => resolve(false));
    socket.on('connect', () => socket.destroy());
  });

const member = (): string => cluster.endpoints.replace('http://', '');

async function startProxy(
  config: (port: number, member: string) => string,
  command: string,
  ...args: string[]
): Promise<string> {
  const [port = 0] = await freePorts(1);
  const file = join(root, `${command}.conf`);
  writeFileSync(file, config(port, member()));
  proxy = new TestProcess(command, [...args, file]);
  await until(`${command} listens`, () => isOpen(port));
  return `127.0.0.1:${port}`;
}

const ROUTES: readonly (readonly [string, () => Promise<string>])[] = [
  ['directly', () => Promise.resolve(member())],
  ['behind nginx', () => startProxy(nginx(100_000), 'nginx', '-p', root, '-c')],
  ['behind HAProxy', () => startProxy(HAPROXY, 'haproxy', '-f')],
];

test.each(ROUTES)('grpcio %s: every put and watch succeeds', async (_name, start) => {
  const result = await run('/usr/bin/python3', ['-c', CLIENT, await start()], {
    timeoutMs: 120_000,
  });
  expect(result).toMatchObject({ code: 0, stdout: 'answered\n' });
  expect(cluster.members[0]?.process.output).not.toContain('rejected connection');
});

/**
 * Sends more concurrent puts than proxies allow on one connection, and expects an event on each
 * watch.
 */
async function expectCallsSucceed(endpoint: string): Promise<void> {
  const channel = new GrpcChannel(endpoint);
  const put = { key: encodeUtf8('q'), value: new Uint8Array(60_000) };
  const body = PutRequest.encode(PutRequest.create(put));
  for (let turn = 0; turn < 2; turn++) {
    await Promise.all(Array.from({ length: 300 }, () => channel.unary(KvService.put.path, body)));
  }
  const createRequest = WatchCreateRequest.create({ key: encodeUtf8('q') });
  const request = { requestUnion: { $case: 'createRequest', createRequest } } as const;
  const watches = Array.from({ length: 50 }, () => channel.stream(WatchService.watch.path));
  const heard = async (watch: GrpcStream): Promise<WatchResponse> => {
    const { value } = await watch.next();
    return WatchResponse.decode(value as Uint8Array);
  };
  for (const watch of watches) await watch.send(WatchRequest.encode(request));
  for (const watch of watches) expect(await heard(watch)).toMatchObject({ created: true });
  await channel.unary(KvService.put.path, body);
  for (const watch of watches) {
    expect((await heard(watch)).events).toHaveLength(1);
    watch.cancel();
  }
  channel.close();
}

test.each(ROUTES)("Conclave's client %s: every put and watch succeeds", async (_name, start) => {
  await expectCallsSucceed(await start());
  expect(cluster.members[0]?.process.output).not.toContain('rejected connection');
});

test("Conclave's client fails no call when nginx closes connections after 200 requests", async () => {
  await expectCallsSucceed(await startProxy(nginx(200), 'nginx', '-p', root, '-c'));
});

test("Conclave's client against etcd: every put and watch succeeds", async () => {
  const etcd = await StockEtcd.start();
  try {
    await expectCallsSucceed(etcd.endpoints);
  } finally {
    await etcd.remove();
  }
});

test.each([
  ['nginx', () => startProxy(NGINX_SOCKETS, 'nginx', '-p', root, '-c')],
  ['HAProxy', () => startProxy(HAPROXY_SOCKETS, 'haproxy', '-f')],
])('client WebSockets pass through %s without special support', async (_name, start) => {
  const client = new Client(`ws://${await start()}`);
  const watch = client.watch(prefix('socket/'));
  await watch.started;
  const keys = Array.from({ length: 500 }, (_, i) => `socket/${i}`);
  await Promise.all(keys.map((key) => client.kv.put(key, 'x'.repeat(1000))));
  const seen: string[] = [];
  for await (const { entry } of watch) if (seen.push(entry.key) === keys.length) break;
  client.close();
  expect(seen.sort()).toEqual(keys.sort());
});
