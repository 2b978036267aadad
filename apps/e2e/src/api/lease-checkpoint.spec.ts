/**
 * With lease checkpoints, a lease expires after its TTL despite leader changes and restarts: never
 * earlier, and later by at most the slack of the checkpoints.
 */
import { encodeUtf8 } from '@conclave/base';
import { LeaseTimeToLiveRequest, LeaseTimeToLiveResponse } from '@conclave/wire';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const TTL_S = 20;
const CHANGES = 4;
const CHANGE_EVERY_S = 3;
const FLAGS = ['--experimental-enable-lease-checkpoint=true', '--lease-checkpoint-interval', '1s'];

let cluster: TestCluster;
let clients: RawClient[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, failover: true, flags: FLAGS });
  clients = cluster.members.map((member) => new RawClient(member.clientUrl));
});

afterAll(async () => {
  for (const client of clients) client.close();
  await cluster.stop();
});

function client(i: number): RawClient {
  return clients[i % clients.length] as RawClient;
}

async function remaining(id: bigint): Promise<number> {
  const body = LeaseTimeToLiveRequest.encode(LeaseTimeToLiveRequest.create({ ID: id }));
  const path = '/etcdserverpb.Lease/LeaseTimeToLive';
  return LeaseTimeToLiveResponse.decode(await client(0).callBytes(path, body)).TTL;
}

/** Transfers leadership to another member. */
async function changeLeader(): Promise<void> {
  const { leader } = await client(0).status();
  const ids = await Promise.all(clients.map(async (c) => (await c.status()).header?.memberId));
  const at = ids.indexOf(leader);
  const target = ids[(at + 1) % ids.length] as bigint;
  const member = cluster.members[at] as MemberSlot;
  const endpoint = member.clientUrl.replace('http://', '');
  const moved = await etcdctl(endpoint, ['move-leader', target.toString(16)]);
  expect(moved).toMatchObject({ code: 0 });
  await until('all know the new leader', async () => {
    const known = await Promise.all(clients.map(async (c) => (await c.status()).leader));
    return known.every((id) => id === target);
  });
}

async function exists(key: string): Promise<boolean> {
  return (await client(1).range({ key: encodeUtf8(key) })).kvs.length === 1;
}

test('a lease keeps its remaining TTL across four leader changes, and a renewed one survives', async () => {
  const startMs = performance.now();
  await client(0).leaseGrant(71n, TTL_S);
  await client(0).leaseGrant(72n, 15);
  await client(0).put({ key: encodeUtf8('short'), lease: 71n });
  await client(0).put({ key: encodeUtf8('kept'), lease: 72n });
  const keeper = await cluster.etcdctl(['lease', 'keep-alive', '--once', '48']);
  expect(keeper.code).toBe(0);
  for (let change = 1; change <= CHANGES; change++) {
    const goalS = TTL_S - change * CHANGE_EVERY_S;
    await until(`at most ${goalS} s remain`, async () => (await remaining(71n)) <= goalS);
    await changeLeader();
    const left = await remaining(71n);
    const ageMsMax = performance.now() - startMs;
    expect(left * 1_000).toBeGreaterThanOrEqual(TTL_S * 1_000 - ageMsMax - 1_000);
    // Without checkpoints, each change would restore the full TTL. With them, it adds a few seconds.
    if (change === CHANGES) expect(left).toBeLessThan(TTL_S - 1);
    const renewalMs = performance.now();
    // The lease has a checkpoint by now. The renewal must clear it and restore the full TTL.
    expect((await cluster.etcdctl(['lease', 'keep-alive', '--once', '48'])).stdout).toMatch(
      /TTL\(15\)/,
    );
    const renewed = await remaining(72n);
    expect(renewed).toBeGreaterThanOrEqual(15 - Math.ceil((performance.now() - renewalMs) / 1_000));
  }
  await until('the lease ends', async () => !(await exists('short')));
  const livedMs = performance.now() - startMs;
  expect(livedMs).toBeGreaterThanOrEqual(TTL_S * 1_000);
});

test('the remaining TTL survives a restart of all members', async () => {
  await client(0).leaseGrant(73n, 300);
  await until('some of the TTL has passed', async () => (await remaining(73n)) < 295);
  await Promise.all(cluster.members.map((member) => member.process.stop('SIGKILL')));
  for (const member of cluster.members) cluster.startMember(member);
  await cluster.ready();
  const left = await remaining(73n);
  expect(left).toBeLessThanOrEqual(298);
  expect(left).toBeGreaterThan(250);
});
