/** Repeats writes with IDs on real gateways and members, of this release and of earlier ones. */
import { randomBytes } from 'node:crypto';
import { formatSessionUuid } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { healthy, until } from '../testing/process.js';
import { CURRENT_FEATURE, featuresOf } from '../testing/release/features.js';

let cluster: TestCluster;
let client: Client;
afterEach(async () => {
  client.close();
  await cluster.stop();
});

/** A new cluster enables write IDs moments after its start. */
async function start(options: Parameters<typeof TestCluster.start>[0]): Promise<void> {
  cluster = await TestCluster.start(options);
  for (const member of cluster.members) {
    await until('write IDs', async () => (await featuresOf(member))[0] === CURRENT_FEATURE);
  }
}

const newId = (offsetMs = 0): string =>
  formatSessionUuid(Date.now() + offsetMs, randomBytes(10).toString('hex'));

/** Returns the revision of the response, or the error. */
async function post(
  { clientUrl }: { clientUrl: string },
  path: string,
  body: object,
  headers: Record<string, string>,
): Promise<string> {
  const response = await fetch(clientUrl + path, {
    method: 'POST',
    body: JSON.stringify(body),
    headers,
  });
  const reply = (await response.json()) as { header?: { revision: string }; message?: string };
  return reply.header?.revision ?? reply.message ?? '';
}

function put(
  at: { clientUrl: string },
  id: string,
  value = 'MQ==',
  token?: string,
): Promise<string> {
  const headers = { 'grpc-metadata-write-id': id, ...(token && { authorization: token }) };
  return post(at, '/v3/kv/put', { key: 'YQ==', value }, headers);
}

test('a write ID gives the first result on every server, and only to its request and user', async () => {
  await start({ members: 1, gateways: 2, flags: ['--bcrypt-cost=4'] });
  const servers = [...cluster.gateways, ...cluster.members];
  const [gateway, , member] = servers as [GatewaySlot, GatewaySlot, MemberSlot];
  client = new Client(gateway.clientUrl);
  const id = newId();
  for (const server of servers) expect(await put(server, id)).toBe('2');
  expect(await put(gateway, id, 'Mg==')).toContain('already used for a different request');
  expect(await put(gateway, newId(60_000))).toContain("ahead of the cluster's clock");
  expect(await put(gateway, newId(-3_600_000))).toContain('has expired');
  for (const invalid of ['', crypto.randomUUID(), `${id}/1/2`, `${id}/0/0`, `${id}/-`]) {
    expect(await put(gateway, invalid)).toContain('must be a version 7 UUID');
  }
  const unlock = post(
    gateway,
    '/v3/lock/unlock',
    { key: 'YQ==' },
    { 'grpc-metadata-write-id': id },
  );
  expect(await unlock).toContain('does not support write-id');

  await member.process.stop('SIGKILL');
  cluster.startMember(member);
  await healthy(member);
  expect(await put(member, id)).toBe('2');
  expect(await cluster.etcdctl(['user', 'add', 'root:secret'])).toMatchObject({ code: 0 });
  expect(await cluster.etcdctl(['auth', 'enable'])).toMatchObject({ code: 0 });
  const login = { method: 'POST', body: JSON.stringify({ name: 'root', password: 'secret' }) };
  const response = await fetch(`${member.clientUrl}/v3/auth/authenticate`, login);
  const { token } = (await response.json()) as { token: string };
  expect(await put(gateway, id, 'MQ==', token)).toContain('belongs to another user');
  expect(await put(gateway, newId(), 'MQ==', token)).toBe('3');
});

test('the SDK applies each write once, without an error, while gateways die and freeze', async () => {
  await start({ members: 1, gateways: 2 });
  client = new Client({ endpoints: cluster.endpoints, timeoutMs: 30_000 });
  let [acknowledged, isStopped] = [0, false];
  const writers = Array.from({ length: 16 }, async () => {
    for (; !isStopped; acknowledged++) await client.kv.put('counter', '');
  });
  const progress = async (): Promise<void> => {
    const goal = acknowledged + 100;
    await Promise.race([until('more writes', () => acknowledged >= goal), ...writers]);
  };
  await progress();
  for (const gateway of cluster.gateways) {
    await gateway.process.stop('SIGKILL');
    await progress();
    cluster.startGateway(gateway);
    await healthy(gateway);
  }
  // A gateway that thaws still sends the writes that have been repeated meanwhile.
  for (const { process } of cluster.gateways) {
    process.kill('SIGSTOP');
    await progress();
    process.kill('SIGCONT');
  }
  await progress();
  isStopped = true;
  await Promise.all(writers);
  expect((await client.kv.get('counter'))?.version).toBe(acknowledged);
});

test('a forced start ends the sessions, and the SDK continues with a new one', async () => {
  await start({ members: 1 });
  const member = cluster.members[0] as MemberSlot;
  client = new Client(member.clientUrl);
  const id = newId();
  await client.kv.put('counter', '');
  await put(member, id);
  await member.process.stop('SIGTERM');
  cluster.startMember(member, ['--force-new-cluster']);
  await healthy(member);
  expect(await put(member, id)).toContain('has expired');
  await client.kv.put('counter', '');
  expect((await client.kv.get('counter'))?.version).toBe(2);
});
