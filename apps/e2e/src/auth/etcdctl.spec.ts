/**
 * Manages and uses users and roles with etcdctl on a member, through a gateway and on etcd, and
 * compares the output. Unlike in etcd, revoking a permission also cancels watches.
 */
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import { AuthService, KvService, PermissionType, type WatchResponse } from '@conclave/wire';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';
import { DifferentialTargets } from '../testing/etcd/differential-targets.js';

const exhaustiveTest = exhaustiveOnly(test);

const b = encodeUtf8;

/** Masks retry log lines, which contain times and IDs. */
function mask(text: string): string {
  return text.replace(/\{"level":"warn".*\n?/g, '').replace(/127\.0\.0\.1:\d+/g, 'HOST');
}

const CHEAP_HASHES = ['--bcrypt-cost=4'];
const ROOT = ['--user', 'root:top'];
const ANN = ['--user', 'ann:secret'];

const COMMANDS: readonly (readonly string[])[] = [
  ['auth', 'enable'],
  ['user', 'add', 'root:top'],
  ['auth', 'enable'],
  ['user', 'add', 'root:again'],
  ['user', 'add', 'ann:secret'],
  ['role', 'add', 'some'],
  ['role', 'add', 'some'],
  ['role', 'grant-permission', 'some', 'readwrite', 'a', 'c'],
  ['role', 'grant-permission', 'some', 'read', '--prefix', 'x/'],
  ['role', 'grant-permission', 'some', 'read', '--from-key', 'z'],
  ['role', 'get', 'some'],
  ['role', 'get', 'none'],
  ['user', 'grant-role', 'ann', 'some'],
  ['user', 'grant-role', 'ann', 'none'],
  ['user', 'grant-role', 'root', 'root'],
  ['put', 'b', '1'],
  ['auth', 'enable'],
  ['put', 'b', '2'],
  [...ANN, 'put', 'b', '3'],
  [...ANN, 'put', 'x/1', '1'],
  [...ANN, 'get', 'a', 'c'],
  [...ANN, 'get', 'a', 'd'],
  [...ANN, 'get', 'z', '--from-key'],
  [...ANN, 'get', '', '--prefix'],
  [...ANN, 'del', 'b', '--prev-kv'],
  ['--user', 'ann:wrong', 'get', 'b'],
  ['--user', 'nobody:x', 'get', 'b'],
  [...ANN, 'user', 'list'],
  [...ANN, 'user', 'get', 'ann'],
  [...ANN, 'role', 'get', 'some'],
  [...ROOT, 'user', 'list'],
  [...ROOT, 'role', 'list'],
  [...ROOT, 'user', 'get', 'ann', '--detail'],
  [...ROOT, 'user', 'list', '-w', 'fields'],
  [...ROOT, 'user', 'delete', 'root'],
  [...ROOT, 'user', 'revoke-role', 'root', 'root'],
  [...ROOT, 'role', 'revoke-permission', 'some', 'a', 'c'],
  [...ROOT, 'role', 'revoke-permission', 'some', 'a', 'c'],
  [...ANN, 'get', 'b'],
  [...ROOT, 'user', 'revoke-role', 'ann', 'some'],
  [...ROOT, 'role', 'delete', 'some'],
  [...ROOT, 'user', 'delete', 'ann'],
  [...ANN, 'get', 'b'],
  [...ROOT, 'auth', 'disable'],
  ['get', 'b'],
];

test('etcdctl manages users, roles and permissions as it does on etcd', async () => {
  const worlds = await DifferentialTargets.start(CHEAP_HASHES);
  try {
    for (const args of COMMANDS) {
      const result = await Promise.all(
        worlds.all.map(async ({ name, client }) => {
          const { code, stdout, stderr } = await etcdctl(client.endpoint, args);
          const out = stdout.replace(/"(ClusterID|MemberID|RaftTerm)" : \d+/g, '"$1" : N');
          return { name, code, out, err: mask(stderr) };
        }),
      );
      const theirs = result.find(({ name }) => name === 'etcd');
      for (const ours of result)
        expect({ args, ...ours }).toEqual({ args, ...theirs, name: ours.name });
    }
    await worlds.expectHealthy('after');
    expect(new Set(await worlds.hashes()).size).toBe(1);
  } finally {
    await worlds.stop();
  }
});

test('a login, a grant and a revocation apply on every member and gateway', async () => {
  const cluster = await TestCluster.start({ members: 3, gateways: 2, flags: CHEAP_HASHES });
  const fronts = [...cluster.members, ...cluster.gateways];
  const clients = fronts.map(({ clientUrl }) => new RawClient(clientUrl));
  try {
    const [first] = clients as [RawClient];
    await first.call(AuthService.userAdd, { name: 'root', password: 'top' });
    await first.call(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await first.call(AuthService.userAdd, { name: 'ann', password: 'secret' });
    await first.call(AuthService.roleAdd, { name: 'a' });
    const perm = { permType: PermissionType.READ, key: b('a'), rangeEnd: b('b') };
    await first.call(AuthService.roleGrantPermission, { name: 'a', perm });
    await first.call(AuthService.userGrantRole, { user: 'ann', role: 'a' });
    await first.call(AuthService.authEnable, {});
    const login = async (client: RawClient, name: string, password: string) => {
      const { token } = await client.call(AuthService.authenticate, { name, password });
      return { token };
    };
    const root = await login(first, 'root', 'top');
    // A token from one endpoint is valid on all others immediately, even on a member that lags.
    const seen = new Map<RawClient, WatchResponse[]>();
    for (const from of clients) {
      const ann = await login(from, 'ann', 'secret');
      const others = clients.map((client) => client.call(KvService.range, { key: b('a') }, ann));
      expect((await Promise.all(others)).map(({ count }) => count)).toEqual(clients.map(() => 0));
      const responses: WatchResponse[] = [];
      seen.set(from, responses);
      const watch = from.watch(
        { response: (response) => void responses.push(response), end: () => undefined },
        ann,
      );
      watch.create({ key: b('a') });
    }
    await until('all watch', () => [...seen.values()].every(({ length }) => length === 1));
    await first.call(KvService.put, { key: b('a'), value: b('for ann') }, root);
    await first.call(AuthService.userRevokeRole, { name: 'ann', role: 'a' }, root);
    await first.call(KvService.put, { key: b('a'), value: b('secret') }, root);
    await until('all are cut', () => [...seen.values()].every((all) => all.at(-1)?.canceled));
    const reported = [...seen.values()].map((responses) =>
      responses.map((r) => r.cancelReason || r.events.map(({ kv }) => String(kv?.value)).join()),
    );
    const denied = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
    expect(reported).toEqual(clients.map(() => ['', String(b('for ann')), denied]));
  } finally {
    for (const client of clients) client.close();
    await cluster.stop();
  }
});

exhaustiveTest('a signed token is valid on every member, including a restarted one', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'conclave-jwt-'));
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
  const file = join(directory, 'key.pem');
  writeFileSync(file, privateKey.export({ type: 'pkcs8', format: 'pem' }));
  const flags = ['--auth-token', `jwt,sign-method=ES256,priv-key=${file},ttl=10m`];
  const cluster = await TestCluster.start({ members: 3, flags: [...flags, ...CHEAP_HASHES] });
  const clients = cluster.members.map(({ clientUrl }) => new RawClient(clientUrl));
  try {
    const [first, second] = clients as [RawClient, RawClient];
    await first.call(AuthService.userAdd, { name: 'root', password: 'top' });
    await first.call(AuthService.userGrantRole, { user: 'root', role: 'root' });
    await first.call(AuthService.authEnable, {});
    const login = { name: 'root', password: 'top' };
    const { token } = await first.call(AuthService.authenticate, login);
    expect(token.split('.')).toHaveLength(3);
    await second.call(KvService.put, { key: b('a') }, { token });
    const member = cluster.members[1] as MemberSlot;
    await member.process.stop('SIGKILL');
    cluster.startMember(member);
    await cluster.ready();
    const { count } = await second.call(KvService.range, { key: b('a') }, { token });
    expect(count).toBe(1);
  } finally {
    for (const client of clients) client.close();
    await cluster.stop();
    rmSync(directory, { recursive: true, force: true });
  }
});
