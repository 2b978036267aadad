/** The console's Live page: changes, locks and leases. */
import { Client, prefix, put } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { PYTHON_WITH_CLIENT } from '../testing/client-tools.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { TestProcess, startApp, until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;
let client: Client;
const processes: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1, flags: ['--bcrypt-cost=4'] });
  client = new Client(memberUrl());
});

afterAll(async () => {
  client?.close();
  await Promise.all(processes.map((one) => one.stop('SIGKILL')));
  await cluster?.stop();
});

const memberUrl = (): string => cluster.members[0]?.clientUrl ?? '';
const gatewayUrl = (): string => cluster.gateways[0]?.clientUrl ?? '';

/** Returns the keys of the listed changes, newest first. */
function keysOn(page: ConsolePage): Promise<string[]> {
  const script = `[...document.querySelectorAll('.feed .key')].map((one) => one.textContent)`;
  return page.browser.evaluate(script);
}

withBrowser('no change is missed or duplicated when the gateway restarts', async () => {
  const page = await ConsolePage.open(gatewayUrl(), 'live?view=changes&at=app/');
  await page.waitForText('Watching');
  const [gateway] = cluster.gateways;
  if (gateway === undefined) throw new Error('no gateway');
  const expected: string[] = [];
  for (let i = 0; i < 90; i++) {
    if (i === 20) await gateway.process.stop('SIGKILL');
    if (i === 60) cluster.startGateway(gateway);
    await client.kv.put(`app/${i}`, `${i}`);
    await client.kv.put(`other/${i}`, `${i}`);
    expected.unshift(`app/${i}`);
    if (i === 10) await until('some are seen', async () => (await keysOn(page)).length === 11);
  }
  await until('all are seen', async () => (await keysOn(page)).length >= 90);
  expect(await keysOn(page)).toEqual(expected);
  // The browser logs an error for each failed connection attempt.
  const { errors } = page.browser;
  const outages = errors.filter((text) => text.includes('WebSocket connection'));
  expect(errors.splice(0)).toEqual(outages);
  await page.close();
});

withBrowser('a change expands to its diff, and pausing loses nothing', async () => {
  await client.kv.put('web/config', JSON.stringify({ replicas: 2, image: 'web:1.4' }));
  await client.kv.put('web/motd', 'Welcome');
  const page = await ConsolePage.open(memberUrl(), 'live?at=web/');
  await page.waitForText('Watching');
  await client.kv.put('web/config', JSON.stringify({ replicas: 3, image: 'web:1.4' }));
  await client.kv.put('web/motd', 'Welcome <b>back</b>');
  await client.kv.put('web/new', 'a new key');
  await client.kv.delete('web/new');
  await page.waitForText(/replicas\s+2 → 3/);
  await until('all changes are listed', async () => (await keysOn(page)).length === 4);
  await page.saveScreenshots('live-changes');
  await page.browser.evaluate(`document.querySelector('.feed li:last-child summary').click()`);
  await page.waitForText('-  "replicas": 2');
  await page.waitForText('Paused');
  await client.kv.put('web/later', '1');
  await client.kv.put('web/later', '2');
  await page.waitForText('2 new changes');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('live-change-open');
  expect(await keysOn(page)).toHaveLength(4);
  await page.click('Resume');
  await until('they are there', async () => (await keysOn(page)).length === 6);
  await page.close();
});

withBrowser(
  'filters by pattern, event type and start revision, and reports a compacted revision',
  async () => {
    const { revision } = await client.kv.put('svc/a/config', '1');
    await client.kv.put('svc/a/state', '1');
    await client.kv.put('svc/b/config', '1');
    await client.kv.delete('svc/b/config');
    const page = await ConsolePage.open(gatewayUrl(), `live?rev=${revision}`);
    await page.fill('Prefix or glob', 'svc/*/config');
    await page.browser.press('Enter');
    await until('those that match are there', async () => (await keysOn(page)).length === 3);
    expect(await page.browser.evaluate('location.hash')).toContain('find=svc/*/config');
    await page.goTo(`live?rev=${revision}&at=svc/&only=delete`);
    await until('deletions alone', async () => (await keysOn(page)).join() === 'svc/b/config');
    await client.kv.compact(revision + 2);
    await page.goTo(`live?rev=${revision}&at=svc/`);
    await page.waitForText('The start revision has been compacted');
    await page.saveScreenshots('live-compacted');
    await page.click('Watch from revision …');
    await until('the rest is there', async () => (await keysOn(page)).length === 2);
    await page.close();
  },
);

withBrowser(
  'a key and the list of changes continue after their watches are compacted',
  async () => {
    await client.kv.put('gap/a', 'first value');
    const key = await ConsolePage.open(gatewayUrl(), 'keys?key=gap/a');
    await key.waitForText('11 B');
    const live = await ConsolePage.open(gatewayUrl(), 'live?at=gap/');
    await live.waitForText('Watching');
    const [gateway] = cluster.gateways;
    if (gateway === undefined) throw new Error('no gateway');
    await gateway.process.stop('SIGKILL');
    await client.kv.put('gap/a', 'compacted value');
    await client.kv.compact((await client.kv.put('gap/a', 'second value')).revision);
    cluster.startGateway(gateway);
    await key.waitForText('12 B');
    await live.waitForText('The watch has ended');
    await live.click('Watch from latest');
    await live.waitForText('No changes yet. Watching');
    await client.kv.put('gap/a', 'the third, last value');
    await key.waitForText('21 B');
    await until('the change is there', async () => (await keysOn(live)).length === 1);
    for (const page of [key, live]) {
      // The browser logs an error for each failed connection attempt.
      const { errors } = page.browser;
      errors.splice(
        0,
        Infinity,
        ...errors.filter((text) => !text.includes('WebSocket connection')),
      );
      await page.close();
    }
  },
);

withBrowser('typed text stays in its field while changes arrive', async () => {
  const page = await ConsolePage.open(memberUrl(), 'live?at=typed/');
  await page.waitForText('Watching');
  await page.fill('Prefix or glob', 'typed/%2F');
  await client.kv.put('typed/%2F', '1');
  await until('the change is there', async () => (await keysOn(page)).length === 1);
  await page.browser.press('Enter');
  await page.waitForText('No changes yet. Watching keys with prefix typed/%2F.');
  await page.close();
});

withBrowser('thousands of changes per second neither freeze the page nor grow it', async () => {
  const page = await ConsolePage.open(memberUrl(), 'live?at=flood/');
  await page.waitForText('Watching');
  await page.browser.command('Performance.enable');
  const many = 40_000;
  const write = async (from: number): Promise<void> => {
    for (let i = from; i < many; i += 800) {
      const keys = Array.from({ length: 100 }, (_, k) => `flood/${(i + k) % 5_000}`);
      await client.kv.txn({ do: keys.map((key) => put(key, `{"at":${i}}`)) });
    }
  };
  await Promise.all(Array.from({ length: 8 }, (_, i) => write(i * 100)));
  await page.waitForText('40,000 total');
  const texts = `[...document.querySelectorAll('.feed .short')].map((one) => one.innerText)`;
  expect(await page.browser.evaluate<string[]>(texts)).not.toContain('');
  expect(await keysOn(page)).toHaveLength(100);
  const measured = await page.browser.command('Performance.getMetrics');
  const metrics = measured['metrics'] as readonly { readonly name: string; value: number }[];
  const metric = (name: string): number => metrics.find((one) => one.name === name)?.value ?? NaN;
  expect(metric('JSHeapUsedSize')).toBeLessThan(100e6);
  await page.waitForText('39,900 older changes not shown');
  await page.saveScreenshots('live-flood');
  await page.close();
});

withBrowser(
  'locks of the HTTP API show their own holders, beside data under the name',
  async () => {
    const [inner, outer] = ['tenant/7', 'tenant'].map(
      (name) => `${gatewayUrl()}/api/locks/${name}?id=${crypto.randomUUID()}`,
    ) as [string, string];
    const data = `${gatewayUrl()}/api/keys/tenant/status`;
    await fetch(`${data}?ttl=600`, { method: 'PUT', body: 'busy' });
    await fetch(`${inner}&ttl=600`, { method: 'PUT', body: 'inner-host' });
    await fetch(`${outer}&ttl=600`, { method: 'PUT', body: 'outer-host' });
    const waiter = startApp('cli', ['--endpoints', memberUrl(), 'lock', 'tenant']);
    processes.push(waiter);
    const page = await ConsolePage.open(gatewayUrl(), 'live?view=locks&find=tenant');
    await page.waitForText(/tenant\s+1 waiting\s+holding\s+outer-host[^]*waiting\s+127.0.0.1/);
    await page.waitForText(/tenant\/7\s+no waiters\s+holding\s+inner-host/);
    await page.waitForText(/Keys with a TTL in tenant\/[^]*tenant\/status\s+busy/);
    await page.close();
    await waiter.stop('SIGTERM');
    for (const url of [inner, outer, data]) await fetch(url, { method: 'DELETE' });
  },
);

withBrowser('a lock of the Python client shows its holder and its waiter', async () => {
  const program = `import conclave, signal
with conclave.Client(endpoints="${gatewayUrl()}").lock("python/job"): signal.pause()`;
  const [command, ...args] = PYTHON_WITH_CLIENT;
  const workers = [1, 2].map(() => new TestProcess(command, [...args, '-c', program]));
  processes.push(...workers);
  const page = await ConsolePage.open(gatewayUrl(), 'live?view=locks&find=python');
  await page.waitForText(/python\/job\s+1 waiting\s+holding[^]*waiting/);
  await page.close();
  for (const worker of workers) await worker.stop();
  await client.kv.delete(prefix('python/'));
});

withBrowser('a lock shows its holder and waiters, and passes on when the holder dies', async () => {
  const endpoint = memberUrl().replace('http://', '');
  // The page polls every 2 seconds, and shows a lease as overdue only in the second half of its TTL.
  const args = ['--endpoints', endpoint, 'lock', 'jobs/nightly', '--ttl', '16'];
  const holder = new TestProcess('etcdctl', args, { ETCDCTL_API: '3' });
  processes.push(holder);
  await until('etcdctl has it', () => holder.output.includes('jobs/nightly/'));
  const second = client.acquire('jobs/nightly', { value: 'worker-2', ttl: 60 });
  await until('worker-2 waits', async () => (await client.kv.count(prefix('jobs/'))) === 2);
  const third = client.acquire('jobs/nightly', { value: 'worker-3', ttl: 60 });
  const leader = await client.election('leader/scheduler').campaign('10.0.0.7:8080');
  const httpLock = `${gatewayUrl()}/api/keys/http/report`;
  await fetch(`${httpLock}?ttl=600`, { method: 'PUT', body: '<b>worker-9' });
  const page = await ConsolePage.open(gatewayUrl(), 'live?view=locks');
  await page.waitForText(/Keys with a TTL in http\/[^]*http\/report\s+<b>worker-9\s+\d/);
  await page.waitForText(
    /jobs\/nightly\s+2 waiting\s+holding\s+127.0.0.1[^]*waiting\s+worker-2[^]*waiting\s+worker-3/,
  );
  await page.waitForText(/leader\/scheduler\s+no waiters\s+holding\s+10.0.0.7:8080/);
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('live-locks');
  await fetch(httpLock, { method: 'DELETE' });
  await holder.stop('SIGKILL');
  await page.waitForText(/lease not renewed, expires/);
  await page.waitForText(/1 waiting\s+holding\s+worker-2/);
  await second;
  // Releasing the next holder lists the keys that will be deleted.
  await page.click('Release worker-2');
  await page.waitForText(/1 key will be deleted:\s+jobs\/nightly\//);
  await page.saveScreenshots('live-locks-end');
  await page.click('Revoke lease');
  await page.waitForText(/no waiters\s+holding\s+worker-3/);
  const permit = (value: string) => client.acquire('pool', { holders: 2, value, ttl: 60 });
  const permits = [await permit('first'), await permit('second')];
  const queued = permit('queued');
  await page.waitForText(
    /pool\s+2 of 2 permits held, 1 waiting\s+holding\s+first[^]*holding\s+second[^]*waiting\s+queued/,
  );
  for (const held of permits) await held.release();
  await (await queued).release();
  await page.fill('Search by lock name', 'sched');
  await until('one is found', async () => !(await page.text()).includes('jobs/nightly'));
  await (await third).release();
  await leader.resign();
  await page.close();
});

withBrowser(
  'leases are found by key, count down, and are revoked after a preview of their keys',
  async () => {
    const lease = await client.lease({ ttl: 300 });
    for (const name of ['a', 'b', 'c', 'd', 'e']) await client.kv.put(`on/${name}`, '', { lease });
    const page = await ConsolePage.open(memberUrl(), 'live?view=leases');
    await page.waitForText(/on\/a\s+on\/b\s+on\/c\s+2 more keys/);
    expect(await page.violations()).toEqual([]);
    await page.saveScreenshots('live-leases');
    await page.fill('Search by lease ID or key', 'on/d');
    await page.waitForText(/4 min \d+ s of 5 min\s+on\/d/);
    await page.click(`Revoke ${lease.id.toString(16)}`);
    await page.waitForText('5 keys will be deleted');
    await page.click('Revoke lease');
    await page.waitForText('No leases match “on/d”');
    expect(await client.kv.count(prefix('on/'))).toBe(0);
    await page.close();
  },
);

withBrowser(
  'a user with partial read permission sees the permitted keys and a notice about the rest',
  async () => {
    const { auth } = client;
    for (const name of ['root', 'ann']) await auth.addUser(name, 'secret');
    for (const role of ['root', 'app']) await auth.addRole(role);
    await auth.grantPermission('app', 'readwrite', prefix('app/'));
    await auth.grantRole('root', 'root');
    await auth.grantRole('ann', 'app');
    await auth.enable();
    const root = new Client({ endpoints: memberUrl(), user: { name: 'root', password: 'secret' } });
    const locks = [];
    for (const name of ['app/lock', 'secret/lock']) locks.push(await root.acquire(name));
    const page = await ConsolePage.open(gatewayUrl(), 'live');
    await page.logIn('ann', 'secret');
    await page.waitForText('Permission denied for some of these keys');
    await page.saveScreenshots('live-refused');
    await page.fill('Prefix or glob', 'app/');
    await page.browser.press('Enter');
    await page.waitForText('Watching');
    await root.kv.put('app/config', 'seen');
    await page.waitForText(/created\s+app\/config\s+seen/);
    await page.goTo('live?view=locks');
    await page.waitForText(/app\/lock\s+no waiters\s+holding\s+root at 127.0.0.1/);
    await page.waitForText('Some locks are hidden');
    expect(await page.text()).not.toContain('secret');
    await page.goTo('live?view=leases');
    await page.waitForText('Leases are hidden if you do not have permission');
    expect(await page.text()).not.toContain('secret');
    for (const lock of locks) await lock.release();
    root.close();
    await page.close();
  },
);
