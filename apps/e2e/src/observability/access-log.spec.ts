/** The access log of members and gateways, over every protocol and kind of credentials. */
import { execFileSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import {
  AuthService,
  ElectionService,
  InsightService,
  KvService,
  LeaseService,
  LockService,
  MaintenanceService,
  Permission,
  PermissionType,
  RangeRequest,
  type WatchResponse,
} from '@conclave/wire';
import { sendHttp } from '../testing/clients/json-client.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { type ClusterOptions, TestCluster } from '../testing/cluster/cluster.js';
import { putOf } from '../testing/cluster/steady-client.js';
import { type HttpServerProcess, httpGet, runApp, until } from '../testing/process.js';

jest.setTimeout(240_000);

interface Line {
  readonly user: string | null;
  readonly client?: string;
  readonly gateway?: string;
  readonly method: string;
  readonly keys?: readonly { readonly key: string }[];
  readonly result: string;
}
type Credentials = Record<string, string>;

const PASSWORD = 'hidden-password';
const VALUE = 'hidden-value';
const ADDRESS = expect.stringMatching(/^127\.0\.0\.1:\d+$/);
const DENIED = { result: 'PermissionDenied', denied: true };
const bytes = (text: string): Buffer => Buffer.from(text);

let cluster: TestCluster;
const clients: { close(): unknown }[] = [];

async function stop(): Promise<void> {
  await Promise.all(clients.splice(0).map((client) => client.close()));
  await cluster?.stop();
}

const fileOf = ({ name }: { name: string }): string => join(cluster.directory, `${name}.access`);
const member = () => cluster.members[0]!;
const gateway = () => cluster.gateways[0]!;

/** Every process of the current build writes an access log. */
function start(options: Partial<ClusterOptions>, flags: readonly string[] = []): Promise<unknown> {
  const flagsOf = (server: { name: string; build: string }): string[] =>
    server.build.includes('-') ? [] : [`--access-log-output=${fileOf(server)}`, ...flags];
  return TestCluster.start({
    members: 1,
    gateways: 1,
    flags: ['--bcrypt-cost=4', '--enable-v2'],
    gatewayFlags: flagsOf,
    ...options,
    before: async (starting) => {
      cluster = starting;
      member().flags = flagsOf(member());
      await options.before?.(starting);
    },
  });
}

function connect({ clientUrl }: HttpServerProcess): RawClient {
  const client = new RawClient(clientUrl, cluster.tls ? { tls: cluster.tls } : {});
  clients.push(client);
  return client;
}

function parse(text: string): Line[] {
  return text
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Line);
}

const linesOf = (server: HttpServerProcess): Line[] =>
  parse(fs.readFileSync(fileOf(server), 'utf8'));

/** Waits for `count` lines of a method, or for those that start with `key`. */
async function logged(server: HttpServerProcess, method: string, key?: string, count = 1) {
  const matching = (): Line[] =>
    linesOf(server).filter(
      (line) => line.method.endsWith(`/${method}`) && (!key || line.keys?.[0]?.key === key),
    );
  await until(`${server.name} logs ${method} ${key}`, () => matching().length >= count);
  return matching();
}

async function metric(server: HttpServerProcess, name: string): Promise<number> {
  const { body } = await httpGet(`${server.clientUrl}/metrics`, cluster.tls);
  return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(body)?.[1] ?? 0);
}

/** Creates `root`, and the given users, who may read and write `secret/`. */
async function enableAuth(...users: string[]): Promise<void> {
  const client = connect(member());
  const range = { key: bytes('secret/'), rangeEnd: bytes('secret0') };
  const perm = Permission.create({ ...range, permType: PermissionType.READWRITE });
  await client.call(AuthService.roleAdd, { name: 'app' });
  await client.call(AuthService.roleGrantPermission, { name: 'app', perm });
  for (const name of ['root', ...users]) {
    await client.call(AuthService.userAdd, { name, password: PASSWORD });
    const role = name === 'root' ? 'root' : 'app';
    await client.call(AuthService.userGrantRole, { user: name, role });
  }
  await client.call(AuthService.authEnable, {});
}

async function logIn(server: HttpServerProcess, name: string): Promise<Credentials> {
  const login = { name, password: PASSWORD };
  return { token: (await connect(server).call(AuthService.authenticate, login)).token };
}

/** Resolves to the responses of a new watch, once it has one. */
async function watch(server: HttpServerProcess, key: string, credentials: Credentials) {
  const responses: WatchResponse[] = [];
  const events = { response: (one: WatchResponse) => void responses.push(one), end() {} };
  const stream = connect(server).watch(events, credentials);
  clients.push(stream);
  stream.create({ key: bytes(key) });
  await until('the watch has a response', () => responses.length > 0);
  return responses;
}

/** Reads `key` as each user until the gateway's cache has served most of a burst. */
async function expectCachedReads(key: string, users: Record<string, Credentials>): Promise<void> {
  const hits = (): Promise<number> => metric(gateway(), 'conclave_router_gets_kept_total');
  // A gateway uses its cache only for gets that arrive together, which grpc-js rarely achieves.
  const session = connectHttp2(gateway().clientUrl, cluster.tls).on('error', () => {});
  clients.push({ close: () => session.destroy() });
  const request = RangeRequest.encode(RangeRequest.create({ key: bytes(key) }));
  const body = Buffer.concat([Uint8Array.of(0, 0, 0, 0, request.length), request]);
  const call = {
    ':method': 'POST',
    ':path': KvService.range.path,
    'content-type': 'application/grpc',
  };
  const read = (credentials: Credentials) =>
    once(
      session
        .request({ ...call, ...credentials })
        .end(body)
        .resume(),
      'close',
    );
  const burst = 50;
  let each = 0;
  await until('the cache serves every user', async () => {
    const before = await hits();
    await Promise.all(Array.from({ length: burst }, () => Object.values(users).map(read)).flat());
    each += burst;
    return (await hits()) - before > (Object.keys(users).length - 1) * burst;
  });
  const expected = Object.keys(users).flatMap((name) => Array<string>(each).fill(name));
  const lines = await logged(gateway(), 'Range', key, expected.length);
  expect(lines.map(({ user }) => user).sort()).toEqual(expected.sort());
}

describe('with simple tokens and a prefix', () => {
  let ann: Credentials;
  let bob: Credentials;
  let root: Credentials;

  beforeAll(async () => {
    await start({}, ['--access-log-prefixes=secret/,/secret/']);
    await enableAuth('ann', 'bob');
    // The gateway does not see these logins, so it must look the tokens up.
    [ann, bob] = [await logIn(member(), 'ann'), await logIn(member(), 'bob')];
    root = await logIn(member(), 'root');
  });
  afterAll(stop);

  describe.each([
    ['member', member],
    ['gateway', gateway],
  ])('at a %s', (name, server) => {
    const keyOf = (last: string): string => `secret/${name}/${last}`;

    test('logs reads over gRPC, JSON, WebSocket and v2', async () => {
      const { clientUrl } = server();
      const endpoint = clientUrl.replace('http://', '');
      await connect(server()).call(KvService.range, { key: bytes(keyOf('grpc')) }, ann);
      const body = JSON.stringify({ key: btoa(keyOf('json')) });
      const headers = { authorization: ann['token']! };
      await sendHttp(endpoint, { path: '/v3/kv/range', body, headers });
      const user = { name: 'ann', password: PASSWORD };
      const sdk = new Client({ endpoints: [clientUrl.replace('http', 'ws')], user });
      clients.push(sdk);
      await sdk.kv.get(keyOf('socket'));
      for (const key of ['grpc', 'json', 'socket'].map(keyOf)) {
        expect(await logged(server(), 'Range', key)).toEqual([
          {
            ts: expect.stringMatching(/^\d{4}-.*Z$/),
            user: 'ann',
            client: ADDRESS,
            method: '/etcdserverpb.KV/Range',
            keys: [{ op: 'get', key }],
            result: 'OK',
          },
        ]);
      }

      const basic = { authorization: `Basic ${btoa(`root:${PASSWORD}`)}` };
      await sendHttp(endpoint, { method: 'GET', path: `/v2/keys/${keyOf('v2')}`, headers: basic });
      expect(await logged(server(), 'Do', `/${keyOf('v2')}`)).toMatchObject([
        { user: 'root', client: ADDRESS, v2Error: 100 },
      ]);
    });

    test('logs writes, leases, locks, elections and the reads of the console', async () => {
      const client = connect(server());
      const key = keyOf('write');
      const { ID } = await client.call(LeaseService.leaseGrant, { TTL: 600 }, ann);
      await client.call(KvService.put, { ...putOf(key, VALUE), lease: ID, prevKv: true }, ann);
      await client.call(LeaseService.leaseTimeToLive, { ID, keys: true }, ann);
      const requestDeleteRange = KvService.deleteRange.request.create({ key: bytes(key) });
      const success = [{ request: { $case: 'requestDeleteRange', requestDeleteRange } } as const];
      await client.call(KvService.txn, { success }, ann);
      await client.call(LockService.lock, { name: bytes(key), lease: ID }, ann);
      const campaign = { name: bytes(key), lease: ID, value: bytes(VALUE) };
      await client.call(ElectionService.campaign, campaign, ann);
      await client.call(InsightService.tree, { prefix: bytes(key) }, ann);
      const expected = {
        Put: { keys: [{ op: 'put', key, prevKv: true }] },
        LeaseTimeToLive: { keys: [{ op: 'list', key }], lease: expect.any(String) },
        Txn: { keys: [{ op: 'delete', key, branch: 'success' }], succeeded: true },
        Lock: { keys: [{ op: 'put', key: `${key}/`, rangeEnd: `${key}0` }] },
        Campaign: { keys: [{ op: 'put', key: `${key}/` }] },
        Tree: { keys: [{ op: 'list', key }] },
      };
      for (const [method, fields] of Object.entries(expected)) {
        const lines = await logged(server(), method, fields.keys[0]?.key);
        expect(lines).toMatchObject([{ user: 'ann', client: ADDRESS, result: 'OK', ...fields }]);
      }
    });

    test('logs only the writes of a write-only user of plain HTTP, and removes replaced leases', async () => {
      const [client, key, user] = [connect(server()), keyOf('plain'), `writer-${name}`];
      const perm = Permission.create({ key: bytes(key), permType: PermissionType.WRITE });
      await client.call(AuthService.roleAdd, { name: user }, root);
      await client.call(AuthService.roleGrantPermission, { name: user, perm }, root);
      await client.call(AuthService.userAdd, { name: user, password: PASSWORD }, root);
      await client.call(AuthService.userGrantRole, { user, role: user }, root);
      const send = async (as: string, method: string, query = ''): Promise<number> => {
        const headers = { authorization: `Basic ${btoa(`${as}:${PASSWORD}`)}` };
        const url = `${server().clientUrl}/api/keys/${key}${query}`;
        return (await fetch(url, { method, headers })).status;
      };
      for (const method of ['PUT', 'DELETE']) {
        expect(await send('ann', 'PUT', '?ttl=600')).toBe(204);
        const ID = (await client.call(KvService.range, { key: bytes(key) }, ann)).kvs[0]!.lease;
        expect(await send(user, method)).toBe(204);
        const lease = () => client.call(LeaseService.leaseTimeToLive, { ID }, ann);
        await until('the lease is removed', async () => (await lease()).TTL < 0);
      }
      expect(await send(user, 'GET')).toBe(403);
      await logged(server(), 'Range', key, 5);
      const lines = linesOf(server()).filter(({ keys }) => keys?.[0]?.key === key);
      expect(lines.filter((line) => line.user !== 'ann' && /KV/.test(line.method))).toMatchObject([
        { user, method: KvService.put.path, result: 'OK' },
        { user, method: KvService.deleteRange.path, result: 'OK' },
        { user, method: KvService.range.path, ...DENIED },
      ]);
    });

    test('logs denials and failed logins, but no unverified user', async () => {
      const client = connect(server());
      const key = `/secret/${name}`;
      const read = (credentials: Credentials) =>
        expect(client.call(KvService.range, { key: bytes(key) }, credentials)).rejects.toThrow(
          'etcdserver',
        );
      await read(ann);
      await logged(server(), 'Range', key);
      await read({
        'conclave-user': 'root',
        'conclave-common-name': 'root',
        'conclave-address': 'edge',
      });
      await read({ token: 'hidden-token' });
      expect(await logged(server(), 'Range', key, 3)).toMatchObject([
        { user: 'ann', ...DENIED },
        { user: '', client: ADDRESS, denied: true },
        { user: null, result: 'Unauthenticated', denied: true },
      ]);

      await watch(server(), key, ann);
      expect(await logged(server(), 'Watch', key)).toMatchObject([{ user: 'ann', ...DENIED }]);

      const stream = client.stream(KvService.rangeStream, { key: bytes(key) });
      await expect(stream.next()).rejects.toThrow('user name is empty');
      expect(await logged(server(), 'RangeStream', key)).toMatchObject([{ denied: true }]);

      const login = { name: `bob@${name}`, password: `${PASSWORD}!` };
      await expect(client.call(AuthService.authenticate, login, root)).rejects.toThrow('failed');
      const failed = () =>
        linesOf(server()).find((line) => JSON.stringify(line).includes(login.name));
      await until('the login is logged', () => failed() !== undefined);
      expect(failed()).toMatchObject({ user: '', targetUser: login.name, denied: true });
    });

    test('logs a snapshot and a range that contains the prefix, and omits other keys', async () => {
      const client = connect(server());
      await client.call(KvService.put, putOf('public', VALUE), root);
      await client.call(KvService.range, { key: bytes(name), rangeEnd: bytes('z') }, root);
      expect(await logged(server(), 'Range', name)).toMatchObject([{ user: 'root' }]);
      expect(fs.readFileSync(fileOf(server()), 'utf8')).not.toMatch(/public|LeaseGrant/);

      const flags = [`--endpoints=${server().clientUrl}`, `--user=root:${PASSWORD}`];
      const save = ['snapshot', 'save', join(cluster.directory, `${name}.db`)];
      expect(await runApp('cli', [...flags, ...save])).toMatchObject({ code: 0 });
      expect(await logged(server(), MaintenanceService.snapshot.name)).toMatchObject([
        { user: 'root', keys: [{ op: 'get', key: '', rangeEnd: '\0' }], result: 'OK' },
      ]);
    });
  });

  test("a member logs the address of a gateway's client", async () => {
    const [client, key] = [connect(gateway()), 'secret/forwarded'];
    await client.call(KvService.put, putOf(key, VALUE), bob);
    await client.call(KvService.deleteRange, { key: bytes(key) }, bob);
    await client.call(KvService.range, { key: bytes(key) }, bob);
    await client.call(
      KvService.range,
      { key: bytes(`${key}/large`), rangeEnd: Buffer.alloc(200_000) },
      root,
    );
    await watch(gateway(), key, bob);
    await expect(client.stream(KvService.rangeStream, { key: bytes(key) }).next()).rejects.toThrow(
      'user name is empty',
    );
    expect(await logged(member(), 'RangeStream', key)).toMatchObject([{ client: ADDRESS }]);
    expect(await logged(member(), 'Range', `${key}/large`)).toMatchObject([
      { client: ADDRESS, truncated: true },
    ]);
    for (const method of ['Put', 'DeleteRange', 'Range', 'Watch']) {
      const [outer] = await logged(gateway(), method, key);
      expect(await logged(member(), method, key)).toMatchObject([
        { user: 'bob', client: outer?.client, gateway: expect.stringMatching(/^g1 127\.0\.0\.1:/) },
      ]);
    }
  });

  test('a gateway logs the user of each cached read and shared watch', async () => {
    await connect(member()).call(KvService.put, putOf('secret/hot', VALUE), ann);
    await expectCachedReads('secret/hot', { ann, bob });
    for (const user of [ann, ann, bob, bob]) await watch(gateway(), 'secret/hot', user);
    // A watcher moves to a shared watch after its first event.
    await connect(member()).call(KvService.put, putOf('secret/hot', VALUE), ann);
    const shared = () => metric(gateway(), 'etcd_grpc_proxy_watchers_coalescing_total');
    await until('watches are shared', async () => (await shared()) > 0);
    const lines = await logged(gateway(), 'Watch', 'secret/hot', 4);
    expect(lines.map(({ user }) => user)).toEqual(['ann', 'ann', 'bob', 'bob']);
    expect(new Set(lines.map(({ client }) => client)).size).toBe(4);
  });

  test('logs the user of a request that revokes its own token', async () => {
    const change = { name: 'root', password: PASSWORD };
    await connect(gateway()).call(AuthService.userChangePassword, change, root);
    for (const server of [member(), gateway()]) {
      const lines = await logged(server, 'UserChangePassword');
      expect(lines).toMatchObject([{ user: 'root', targetUser: 'root', result: 'OK' }]);
    }
  });

  test('the files are private, complete after SIGTERM, and contain no secrets', async () => {
    const fresh = await logIn(member(), 'ann');
    for (const server of [gateway(), member()]) {
      const client = connect(server);
      const key = `secret/last/${server.name}`;
      const read = () => client.call(KvService.range, { key: bytes(key) }, fresh);
      await Promise.all(Array.from({ length: 200 }, read));
      await server.process.stop('SIGTERM');
      const last = linesOf(server).filter(({ keys }) => keys?.[0]?.key === key);
      expect(last.map(({ user }) => user)).toEqual(Array(200).fill('ann'));
      expect(fs.statSync(fileOf(server)).mode & 0o777).toBe(0o600);
      const text = fs.readFileSync(fileOf(server), 'utf8');
      for (const secret of ['hidden', ...[ann, bob, root].map(({ token }) => token!)]) {
        expect(text).not.toContain(secret);
      }
    }
  });
});

describe('with a cluster for each test', () => {
  afterEach(stop);

  test('identifies users by certificate and by JWT, and ignores a forged JWT', async () => {
    const before = async ({ directory, members }: TestCluster): Promise<void> => {
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
      const file = join(directory, 'jwt.pem');
      fs.writeFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }));
      members[0]!.flags = [
        ...members[0]!.flags,
        `--auth-token=jwt,sign-method=ES256,priv-key=${file}`,
      ];
    };
    await start({ tls: true, before }, ['--client-cert-auth']);
    await connect(gateway()).put(putOf('secret/hot', VALUE));
    expect(await logged(gateway(), 'Put')).toMatchObject([{ user: 'shared' }]);
    await enableAuth('ann', 'shared');
    const ann = await logIn(member(), 'ann');
    await expectCachedReads('secret/hot', { ann, shared: {} });
    const direct = await logged(member(), 'Range', 'secret/hot');
    expect(direct.filter(({ user }) => user !== 'ann' && user !== 'shared')).toEqual([]);

    const [header, payload = '', signature] = ann['token']!.split('.');
    const claims = Buffer.from(payload, 'base64url').toString().replace('"ann"', '"root"');
    const token = [header, bytes(claims).toString('base64url'), signature].join('.');
    const forged = connect(gateway()).call(KvService.range, { key: bytes('forged') }, { token });
    await expect(forged).rejects.toThrow('invalid auth token');
    for (const server of [member(), gateway()]) {
      const lines = await logged(server, 'Range', 'forged');
      expect(lines).toMatchObject([{ user: null, commonName: 'shared', denied: true }]);
    }
  });

  test('a full pipe delays no request, and a file is rotated', async () => {
    const before = async (): Promise<void> => void execFileSync('mkfifo', [fileOf(member())]);
    await start({ before }, ['--access-log-rotation-config-json={"maxsize":1}']);
    // The escaped keys make each line longer than 10 KB.
    const range = { key: Buffer.alloc(1_000, 1), rangeEnd: Buffer.alloc(1_000, 2) };
    const [client, total] = [connect(gateway()), 1_000];
    for (let sent = 0; sent < total; sent += 50) {
      await Promise.all(Array.from({ length: 50 }, () => client.range(range)));
    }
    expect(await metric(member(), 'conclave_access_log_lines_dropped_total')).toBeGreaterThan(0);

    const pipe = fs.openSync(fileOf(member()), fs.constants.O_RDONLY | fs.constants.O_NONBLOCK);
    await gateway().process.stop('SIGTERM');
    expect(await member().process.stop('SIGTERM')).toMatchObject({ signal: 'SIGTERM' });
    const written = parse(fs.readFileSync(pipe, 'utf8')).length;
    fs.closeSync(pipe);
    const warnings = member().process.output.matchAll(/dropped access log lines.*"count":(\d+)/g);
    expect([...warnings].reduce((sum, [, count]) => sum + Number(count), written)).toBe(total);

    const files = fs.readdirSync(cluster.directory).filter((file) => /^g1.*\.access$/.test(file));
    const texts = files.map((file) => fs.readFileSync(join(cluster.directory, file), 'utf8'));
    expect(files.length).toBeGreaterThan(1);
    expect(texts.flatMap(parse)).toHaveLength(total);
  });
});
