/** The console through a failover over TLS, during an outage, and on a member with little memory. */
import { Client, KvService } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { cleanupsAfterEach } from '../testing/console/cleanups.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { Outbox } from '../testing/console/outbox.js';
import { LimitedCluster } from '../testing/leaks/limited-cluster.js';
import { newKeys } from '../testing/leaks/stored-leaks.js';
import { freePorts } from '../testing/ports.js';
import { httpGet, isReady, until } from '../testing/process.js';

jest.setTimeout(300_000);
const withBrowser = testWithPrograms('chromium');

const cleanups = cleanupsAfterEach();

async function open(url: string, at: string): Promise<ConsolePage> {
  const page = await ConsolePage.open(url, at);
  cleanups.push(() => page.close());
  return page;
}

withBrowser('over TLS, the live pages and an edit continue through a failover', async () => {
  const cluster = await TestCluster.start({ members: 3, gateways: 1, tls: 'per-process' });
  cleanups.push(() => cluster.stop());
  // The browser has no client certificate.
  const url = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const gateway = cluster.spawnGateway('g2', url, cluster.pki.openServerFlags('g1'));
  await until('the gateway serves', () => isReady(gateway));
  const client = new Client({ endpoints: cluster.gatewayUrl, tls: cluster.tls, timeoutMs: 60_000 });
  cleanups.push(() => client.close());
  await client.kv.put('config', 'before');
  const holder = await client.acquire('job', { value: 'first', ttl: 600 });
  const waiter = client.acquire('job', { value: 'second', ttl: 600 });

  const changes = await open(url, 'live?at=app/');
  const locks = await open(url, 'live?view=locks');
  const leases = await open(url, 'live?view=leases');
  const editor = await open(url, 'keys?key=config');
  await changes.waitForText('Watching');
  await locks.waitForText(/holding\s+first[^]*waiting\s+second/);
  await leases.waitForText('job/');
  await editor.click('Edit');
  await editor.typeValue('after');

  const expected = Array.from({ length: 20 }, (_, i) => `app/${i}`);
  for (const key of expected) {
    if (key === 'app/10') await (await cluster.leader())?.process.stop('SIGKILL');
    await client.kv.put(key, '');
  }
  await changes.waitForText('app/19');
  const listed = `[...document.querySelectorAll('.feed .key')].map((one) => one.textContent)`;
  expect(await changes.browser.evaluate(listed)).toEqual(expected.toReversed());
  await holder.release();
  await waiter;
  await locks.waitForText(/no waiters\s+holding\s+second/);
  await client.kv.put('later', '', { lease: await client.lease({ ttl: 600 }) });
  await leases.waitForText('later');
  await editor.click('Save');
  await editor.waitForText('Saved at revision');
  expect((await client.kv.get('config'))?.text()).toBe('after');
});

withBrowser('a member with little memory is reported before it rejects writes', async () => {
  const site = await LimitedCluster.start({ members: 1, gateways: 0 }, 'container');
  cleanups.push(() => site.stop());
  const client = site.closeAtEnd(new Client({ endpoints: site.url, timeoutMs: 60_000 }));
  const page = await open(site.url, 'overview');
  await page.waitForText('Healthy');
  expect(await page.text()).not.toContain('of its memory');
  const usage = async (): Promise<number> => {
    const { body } = await httpGet(`${site.url}/metrics`);
    return Number(/^conclave_memory_usage_ratio{.*budget="state".*} (.+)$/m.exec(body)?.[1]);
  };
  for (let i = 0; (await usage()) < 0.78;) {
    for (const end = i + 10; i < end; i++) await client.request(KvService.txn, newKeys(i, 2_000));
  }
  await page.waitForText('Healthy, with warnings');
  await page.waitForText(/m1 uses \d\d% of its memory for stored data, mostly for keys/);
});

withBrowser('the Reclaim dialog outlasts the button that opened it', async () => {
  const cluster = await TestCluster.start({ members: 1 });
  cleanups.push(() => cluster.stop());
  const client = new Client({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
  cleanups.push(() => client.close());
  for (let i = 0; i < 20; i++) await client.kv.put('large', 'x'.repeat(100_000));
  const outbox = await Outbox.open(cluster.members[0]?.clientUrl ?? '', 'overview');
  const { page } = outbox;
  cleanups.push(() => page.close());
  await page.click('Reclaim space');
  await client.kv.compact((await client.kv.put('small', '')).revision, { physical: true });
  await page.waitForText(/^(?![^]*Reclaim space)/);
  await page.click('Compact and defragment');
  await page.waitForNoDialog();
  expect(await outbox.count('Defragment')).toBe(1);
});

withBrowser('invalid JSON gets its syntax error while the cluster is unreachable', async () => {
  const cluster = await TestCluster.start({ members: 1 });
  cleanups.push(() => cluster.stop());
  expect(await cluster.etcdctl(['put', 'config', '{"port":80}'])).toMatchObject({ code: 0 });
  const outbox = await Outbox.open(cluster.members[0]?.clientUrl ?? '', 'keys?key=config');
  const { page } = outbox;
  cleanups.push(() => page.close());
  await page.click('Edit');
  await page.typeValue('{"port":');
  await outbox.holdFrom('');
  await page.click('Save');
  await page.waitForText(/Value not saved|The request was not sent/);
  expect(await page.text()).toContain('Invalid JSON');
});
