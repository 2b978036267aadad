/** Waiters of the SDK and of conclavectl take over in order, after a restart and during NOSPACE. */
import { Client, type Lock, MaintenanceService, prefix } from '@conclave/sdk';
import { AlarmAction, AlarmType } from '@conclave/wire';
import { TestCluster } from '../testing/cluster/cluster.js';
import { startApp, until } from '../testing/process.js';

let cluster: TestCluster;
let client: Client;
let warnings: string[];

beforeEach(async () => {
  cluster = await TestCluster.start({ members: 1 });
  warnings = [];
  const logger = { info() {}, warn: (text: string) => void warnings.push(text) };
  client = new Client({ endpoints: cluster.endpoints, logger });
});
afterEach(() => {
  client.close();
  return cluster.stop();
});

/** Waits until a name has this many keys, and returns the create revision of the newest. */
async function queued(name: string, count: number): Promise<number> {
  await until('it has joined', async () => (await client.kv.count(prefix(`${name}/`))) === count);
  const { entries } = await client.kv.list(prefix(`${name}/`));
  return Math.max(...entries.map(({ createRevision }) => createRevision));
}

function startWaiter(name: string, ttl: number) {
  const args = ['lock', name, `--ttl=${ttl}`, '--', 'sh', '-c', 'echo $ETCD_LOCK_REV'];
  const waiter = startApp('cli', ['--endpoints', cluster.endpoints, ...args]);
  cluster.started.push(waiter);
  return waiter;
}

test('waiters keep their places, and a new candidate outlasts an outage longer than the TTL', async () => {
  const holder = await client.acquire('job', { ttl: 600 });
  const first = client.lock('job', { ttl: 4 }, ({ token }) => token);
  const firstToken = await queued('job', 2);
  const second = startWaiter('job', 4);
  const secondToken = await queued('job', 3);
  const member = cluster.members[0]!;
  await member.process.stop('SIGKILL');
  const leading = client.election('office').runAsLeader('alice', () => 'leads');
  await expect(client.acquire('other', { wait: false })).rejects.toMatchObject({
    code: 'unavailable',
  });
  await until('the lease has run out', () => warnings.some((text) => text.includes('lost lease')));
  cluster.startMember(member);
  expect(await leading).toBe('leads');
  expect(warnings.filter((text) => text.includes('cannot win election'))).toHaveLength(1);
  await holder.release();
  expect(await first).toBe(firstToken);
  expect(await second.ended).toMatchObject({ code: 0 });
  expect(second.output.split('\n').at(-2)).toBe(`${secondToken}`);
});

test('waiters take over during NOSPACE', async () => {
  await client.kv.put('with-data/progress', '1');
  const holders: Lock[] = [];
  const standbys: Promise<Lock>[] = [];
  for (const [name, count] of [
    ['mutex', 1],
    ['with-data', 1],
    ['semaphore', 2],
  ] as const) {
    for (let i = 0; i < count; i++) holders.push(await client.acquire(name, { holders: count }));
    const keys = await client.kv.count(prefix(`${name}/`));
    standbys.push(client.acquire(name, { holders: count }));
    await queued(name, keys + 1);
  }
  const command = startWaiter('mutex', 10);
  const token = await queued('mutex', 3);
  await client.request(MaintenanceService.alarm, {
    action: AlarmAction.ACTIVATE,
    alarm: AlarmType.NOSPACE,
  });
  await expect(client.kv.put('a', '')).rejects.toMatchObject({ code: 'resource-exhausted' });
  for (const holder of holders.slice(0, -1)) await holder.release();
  for (const lock of await Promise.all(standbys)) {
    expect(await client.kv.txn({ if: [lock.held] })).toMatchObject({ succeeded: true });
    await lock.release();
    expect(await client.kv.txn({ if: [lock.held] })).toMatchObject({ succeeded: false });
  }
  expect(await command.ended).toMatchObject({ code: 0 });
  expect(command.output).toBe(`${token}\n`);
});
