/** A member that can dial out, but whose peer URL refuses connections, works like any other. */
import { encodeUtf8 } from '@conclave/base';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { healthy, until } from '../testing/process.js';

let cluster: TestCluster;
let blocked: MemberSlot;
let other: MemberSlot;

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    failover: true,
    gateways: 1,
    flags: ['--snapshot-count', '10', '--snapshot-catchup-entries', '5'],
  });
  [blocked, other] = cluster.members as [MemberSlot, MemberSlot];
  await blocked.process.stop();
  const [port] = await freePorts(1);
  Object.assign(blocked, { listenPeerUrl: `http://127.0.0.1:${port}` });
  cluster.startMember(blocked);
  await cluster.ready();
});

afterAll(() => cluster.stop());

async function withClient<T>(url: string, use: (client: RawClient) => Promise<T>): Promise<T> {
  const client = new RawClient(url, { deadlineMs: 30_000 });
  return use(client).finally(() => client.close());
}

async function ctl({ clientUrl }: { clientUrl: string }, ...args: string[]): Promise<string> {
  const result = await etcdctl(clientUrl, ['--command-timeout=30s', ...args]);
  expect(result).toMatchObject({ code: 0 });
  return result.stdout;
}

test('it catches up from a snapshot after a restart', async () => {
  await blocked.process.stop('SIGTERM');
  await healthy(cluster.members.slice(1), 60_000);
  const { raftIndex } = await withClient(other.clientUrl, async (client) => {
    const status = await client.status();
    for (let i = 0; i < 50; i++)
      await client.put({ key: encodeUtf8(`k${i}`), value: encodeUtf8('v') });
    return status;
  });
  const isCut = ({ process }: MemberSlot): boolean =>
    [...process.output.matchAll(/"compact-index":(\d+)/g)].some(([, at]) => Number(at) > raftIndex);
  await until('the log is truncated', () => cluster.members.slice(1).every(isCut));
  cluster.startMember(blocked);
  await healthy([blocked], 60_000);
  expect(await ctl(blocked, 'get', 'k49')).toBe('k49\nv\n');
  expect(blocked.process.output).toContain('applied snapshot');
});

test('as the leader, it serves the requests of followers and gateways', async () => {
  const { header } = await withClient(blocked.clientUrl, (client) => client.status());
  const leader = (await cluster.leader()) as MemberSlot;
  await ctl(leader, 'move-leader', (header?.memberId ?? 0n).toString(16));
  await withClient(other.clientUrl, (client) => client.leaseGrant(0xan, 600));
  for (const via of [other, ...cluster.gateways]) {
    await ctl(via, 'put', 'via', via.name);
    expect(await ctl(via, 'get', 'via')).toBe(`via\n${via.name}\n`);
    expect(await ctl(via, 'lease', 'keep-alive', '--once', 'a')).toContain('TTL(600)');
    expect(await ctl(via, 'lease', 'timetolive', 'a')).toContain('TTL(600s)');
  }
  expect(await cluster.leader()).toBe(blocked);
});
