import { until } from '@conclave/testkit/until';
import { FakeAuth } from '../../../../core/server/api/src/testing/fake-auth.js';
import { Client, type ClientOptions, prefix, put } from '../index.js';
import { MemoryMember } from '../testing/memory-member.js';

let member: MemoryMember;
let root: Client;
const clients: Client[] = [];
const warnings: string[] = [];

function connect(user: ClientOptions['user']): Client {
  const logger = { info() {}, warn: (text: string) => void warnings.push(text) };
  clients.push(new Client({ channel: member.channel, user, logger }));
  return clients.at(-1) as Client;
}

beforeEach(async () => {
  const passwords = new FakeAuth({ yieldTo: (task) => void setImmediate(task) });
  member = await MemoryMember.start(undefined, { auth: passwords });
  const { auth } = connect(null);
  for (const name of ['root', 'app']) {
    await auth.addUser(name, 'old');
    await auth.grantRole(name, 'root');
  }
  await auth.enable();
  root = connect({ name: 'root', password: 'old' });
});
afterEach(() => {
  for (const client of clients.splice(0)) client.close();
  return member.stop();
});

test('the leader and a waiting candidate outlast a password that comes late', async () => {
  let password = 'old';
  const runs = ['a', 'b'].map((name) =>
    connect(() => ({ name: 'app', password }))
      .election('office', { ttl: 2 })
      .runAsLeader(name, async ({ signal }) => {
        if (password === 'old') await until(() => signal.aborted);
        return name;
      }),
  );
  while ((await root.kv.count(prefix('office/'))) < 2);
  await root.auth.setPassword('app', 'new');
  const areWaiting = (): boolean =>
    warnings.filter((text) => text.includes('a new one')).length >= 2;
  await Promise.race([until(areWaiting), ...runs]);
  password = 'new';
  expect(await Promise.all(runs)).toEqual(['a', 'b']);
});

test('an error that escapes from the work of a leader is reported, also for a late password', async () => {
  const client = connect(() => ({ name: 'app', password: 'old' }));
  const run = client.election('office').runAsLeader('a', async () => {
    await root.auth.setPassword('app', 'new');
    await client.kv.put('k', '');
  });
  await expect(run).rejects.toMatchObject({ code: 'unauthenticated' });
});

test('a lock and a watch survive the change to another user', async () => {
  let name = 'app';
  const client = connect(() => ({ name, password: 'old' }));
  const lock = await client.acquire('job');
  const batches = client.watch('k', { revision: lock.token }).batches();
  const write = () => client.kv.txn({ if: [lock.held], do: [put('k', name)] });
  await Promise.all([write(), batches.next()]);
  name = 'root';
  await root.auth.deleteUser('app');
  expect(await Promise.all([write(), batches.next()])).toMatchObject([
    { succeeded: true },
    { done: false },
  ]);
});

test('a campaign fails if the password is fixed, or has never been accepted', async () => {
  const user = { name: 'app', password: 'old' };
  const fixed = connect(user);
  await fixed.kv.get('a');
  await root.auth.setPassword('app', 'new');
  for (const client of [fixed, connect(() => user)]) {
    const campaign = client.election('office').campaign('a', { timeoutMs: Infinity });
    await expect(campaign).rejects.toMatchObject({ code: 'unauthenticated' });
  }
});
