/**
 * Reads through a gateway, which spreads them over the members and serves many from its cache, while
 * values, permissions and the set of running members change.
 */
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import {
  AuthService,
  KvService,
  type MethodDescriptor,
  Permission,
  PermissionType,
  RangeRequest,
} from '@conclave/wire';
import { type ClusterOptions, TestCluster } from '../testing/cluster/cluster.js';
import { leaderOf } from '../testing/cluster/membership.js';
import { httpGet, run, until } from '../testing/process.js';
import { RawCallError, RawClient } from '../testing/clients/raw-client.js';
import { putOf } from '../testing/cluster/steady-client.js';

/** A gateway sends reads to followers only while 256 are pending. */
const BURST_GETS = 1_000;
const BURST_PAUSE_MS = 100;
const READ_PAUSE_MS = 50;
const READERS = 20;
const KEY = 'count';
const RANGE = RangeRequest.create({ key: Buffer.from(KEY) });

type Credentials = Readonly<Record<string, string>>;

let cluster: TestCluster;
const clients: RawClient[] = [];
let load: Promise<void> | undefined;
let isOver = false;

afterEach(async () => {
  isOver = true;
  for (const client of clients.splice(0)) client.close();
  await cluster?.stop();
  await load;
});

function connect(url: string | undefined): RawClient {
  const client = new RawClient(url as string);
  clients.push(client);
  return client;
}

async function routerCounter(name: string): Promise<number> {
  const { body } = await httpGet(`${cluster.gateways[0]?.clientUrl}/metrics`);
  const line = body.split('\n').find((text) => text.startsWith(`conclave_router_${name}_total `));
  return Number(line?.split(' ')[1] ?? 0);
}

const cacheHits = (): Promise<number> => routerCounter('gets_kept');

describe('under load', () => {
  async function start(options: Partial<ClusterOptions> = {}): Promise<void> {
    isOver = false;
    cluster = await TestCluster.start({ members: 3, gateways: 1, ...options });
    const member = connect(cluster.members[0]?.clientUrl);
    await member.put(putOf('cacheable', 'x'.repeat(100)));
    await member.put(putOf('too-large', 'x'.repeat(5_000)));
    load = sendBursts(cluster.gateways[0]?.clientUrl as string);
  }

  /** Background load, whose responses are not checked. */
  async function sendBursts(url: string): Promise<void> {
    const session = connectHttp2(url).on('error', () => {});
    while (!isOver && !session.destroyed) {
      // After a suspension of the cache, the first burst only fills it.
      for (const key of ['cacheable', 'cacheable', 'too-large']) await sendBurst(session, key);
      await pause(BURST_PAUSE_MS);
    }
    session.destroy();
  }

  async function sendBurst(session: ClientHttp2Session, key: string): Promise<void> {
    const request = RangeRequest.encode(RangeRequest.create({ key: Buffer.from(key) }));
    const body = Buffer.concat([Uint8Array.of(0, 0, 0, 0, request.length), request]);
    const headers = {
      ':method': 'POST',
      ':path': KvService.range.path,
      'content-type': 'application/grpc',
    };
    const send = async () => once(session.request(headers).end(body).resume(), 'close');
    await Promise.allSettled(Array.from({ length: BURST_GETS }, send));
  }

  /** Increments `KEY` directly at a member, and reads it through the gateway. */
  function incrementAndRead(writer: RawClient) {
    let written = 0;
    let reads = 0;
    const errors: string[] = [];
    const write = async (): Promise<void> => {
      while (!isOver) {
        // A put fails if the member loses its leader, and is then repeated.
        const isDone = await writer.put(putOf(KEY, String(written + 1))).then(
          () => true,
          () => false,
        );
        if (!isDone) continue;
        written++;
        // Pause, so that some reads of the key are cache hits.
        if (written % 20 === 0) await moreReads(3 * READERS);
      }
    };
    const read = async (client: RawClient): Promise<void> => {
      while (!isOver) {
        const least = written;
        const { kvs } = await client.range(RANGE);
        const value = Number(Buffer.from(kvs[0]?.value ?? []).toString());
        if (value < least) errors.push(`${value} was read after ${least} had been written`);
        reads++;
        await pause(READ_PAUSE_MS);
      }
    };
    const moreReads = (count: number): Promise<void> => {
      const from = reads;
      return until('more reads complete', () => reads > from + count || errors.length > 0);
    };
    const failed = (error: unknown): void => void (isOver || errors.push(String(error)));
    write().catch(failed);
    for (let i = 0; i < READERS; i++) read(connect(cluster.gateways[0]?.clientUrl)).catch(failed);
    return { errors, moreReads };
  }

  test('a read reflects every write that was acknowledged before it started', async () => {
    await start();
    const leader = await leaderOf(cluster);
    const [survivor, follower] = cluster.members.filter((member) => member !== leader);
    const { errors, moreReads } = incrementAndRead(connect(survivor?.clientUrl));
    await until('followers serve reads', async () => {
      return (await routerCounter('reads_at_followers')) > 1_000;
    });
    await until('the cache serves reads', async () => (await cacheHits()) > 1_000);
    follower?.process.kill('SIGSTOP');
    await moreReads(10 * READERS);
    follower?.process.kill('SIGCONT');
    await moreReads(READERS);
    await leader.process.stop('SIGKILL');
    await moreReads(10 * READERS);
    const before = await cacheHits();
    await until('the cache serves reads again', async () => (await cacheHits()) > before + 1_000);
    isOver = true;
    expect(errors).toEqual([]);
  });
});

describe('with authentication', () => {
  const OK = 'secret';
  const DENIED = 'etcdserver: permission denied';
  const BAD_TOKEN = 'etcdserver: invalid auth token';
  const NO_USER = 'etcdserver: user name is empty';
  const perm = Permission.create({ permType: PermissionType.READ, key: RANGE.key });
  let member: RawClient;
  let gateway: RawClient;

  /** Creates root, ann, who may read `KEY`, and eve, who may not. Authentication is still disabled. */
  async function start({ flags = [], ...options }: Partial<ClusterOptions> = {}): Promise<void> {
    const all = ['--bcrypt-cost', '4', ...flags];
    cluster = await TestCluster.start({ members: 1, gateways: 1, flags: all, ...options });
    member = connect(cluster.members[0]?.clientUrl);
    gateway = connect(cluster.gateways[0]?.clientUrl);
    await member.put(putOf(KEY, OK));
    for (const name of ['root', 'ann', 'eve']) {
      await member.call(AuthService.userAdd, { name, password: name });
    }
    await member.call(AuthService.roleAdd, { name: 'reader' });
    await member.call(AuthService.roleGrantPermission, { name: 'reader', perm });
    await member.call(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await member.call(AuthService.userGrantRole, { user: 'ann', role: 'reader' });
  }

  async function login(name: string, password = name): Promise<Credentials> {
    const { token } = await member.call(AuthService.authenticate, { name, password });
    return { token };
  }

  async function asRoot<T>(method: MethodDescriptor<T, unknown>, fields: Partial<T>) {
    await member.call(method, fields, await login('root'));
  }

  /** Returns the value of `KEY`, or the error text. */
  async function get(client: RawClient, credentials: Credentials): Promise<string> {
    try {
      const { kvs } = await client.call(KvService.range, RANGE, credentials);
      return Buffer.from(kvs[0]?.value ?? []).toString();
    } catch (error) {
      if (!(error instanceof RawCallError)) throw error;
      return error.text;
    }
  }

  /** Sends concurrent gets through the gateway, so that it batches them. Returns the distinct results. */
  async function burst(credentials: Credentials): Promise<string[]> {
    const gets = Array.from({ length: 50 }, () => get(gateway, credentials));
    return [...new Set(await Promise.all(gets))];
  }

  async function untilCached(credentials: Credentials): Promise<void> {
    await until('the cache serves most of a burst', async () => {
      const before = await cacheHits();
      expect(await burst(credentials)).toEqual([OK]);
      return (await cacheHits()) > before + 25;
    });
  }

  /** Checks that the gateway rejects the client with the same error as the member. Returns the error. */
  async function rejection(credentials: Credentials): Promise<string> {
    const results = await burst(credentials);
    const expected = await get(member, credentials);
    expect(expected).not.toBe(OK);
    expect(results).toEqual([expected]);
    return expected;
  }

  async function checkChanges(): Promise<void> {
    await untilCached({});
    await member.call(AuthService.authEnable, {});
    expect(await rejection({})).toBe(NO_USER);
    let ann = await login('ann');
    await untilCached(ann);
    expect(await rejection(await login('eve'))).toBe(DENIED);
    expect(await rejection({ token: 'invalid' })).toBe(BAD_TOKEN);
    // Only a verified certificate sets this name.
    expect(await rejection({ 'conclave-common-name': 'ann' })).toBe(NO_USER);

    await untilCached(ann);
    await asRoot(AuthService.roleRevokePermission, { role: 'reader', key: RANGE.key });
    await rejection(ann);
    expect(await rejection(await login('ann'))).toBe(DENIED);
    await asRoot(AuthService.roleGrantPermission, { name: 'reader', perm });

    ann = await login('ann');
    await untilCached(ann);
    await asRoot(AuthService.userChangePassword, { name: 'ann', password: 'new' });
    await rejection(ann);

    ann = await login('ann', 'new');
    await untilCached(ann);
    await asRoot(AuthService.userDelete, { name: 'ann' });
    await rejection(ann);

    await asRoot(AuthService.authDisable, {});
    await untilCached(ann);
  }

  test('changes to users and permissions apply to the next get with a simple token', async () => {
    await start();
    await checkChanges();
  });

  test('changes to users and permissions apply to the next get with a JWT', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'conclave-jwt-'));
    try {
      const key = join(directory, 'key');
      writeFileSync(key, 'a secret that signs the tokens of this test');
      await start({ flags: ['--auth-token', `jwt,sign-method=HS256,priv-key=${key}`] });
      await checkChanges();
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  });

  /** Prints the distinct results of 2,000 gets, each with its own metadata and deadline. */
  const GRPCIO = `
import grpc, sys
raw = lambda x: x
get = grpc.insecure_channel(sys.argv[1]).unary_unary('/etcdserverpb.KV/Range', raw, raw)
results = set()
for _ in range(20):
    metadata = lambda i: [('token', sys.argv[2]), ('x-request-id', str(i))]
    calls = [get.future(b'\\x0a\\x05${KEY}', timeout=30 + i, metadata=metadata(i)) for i in range(100)]
    results |= {call.details() if call.exception() else call.result()[-8:-2].decode() for call in calls}
print(*results)
`;

  test('gets from grpcio are served from the cache', async () => {
    await start();
    await member.call(AuthService.authEnable, {});
    const python = async (name: string): Promise<string> => {
      const args = ['-c', GRPCIO, gateway.endpoint, (await login(name))['token'] as string];
      const { stdout, stderr } = await run('/usr/bin/python3', args, { timeoutMs: 60_000 });
      return stdout.trim() || stderr;
    };
    await until('the cache serves 1,000 gets', async () => {
      expect(await python('ann')).toBe(OK);
      return (await cacheHits()) > 1_000;
    });
    expect(await python('eve')).toBe(DENIED);
  });
});
