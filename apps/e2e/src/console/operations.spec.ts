/** Quotas, prefix sizes, navigation on a phone, and the pages of a cluster without a quorum. */
import { Client } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { runApp } from '../testing/process.js';

jest.setTimeout(300_000);
const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;
let client: Client;
let url: string;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1 });
  url = cluster.members[0]?.clientUrl ?? '';
  client = new Client({ endpoints: url });
  for (const value of ['old', 'new']) await client.kv.put('app/config', `${value}-setting`);
  for (const kib of [1, 1, 90, 10])
    await client.kv.put(`app/files/${kib}`, 'x'.repeat(kib * 1_024));
  await client.acquire('jobs/nightly', { value: 'worker-1', ttl: 600 });
  await ctl('role add deployers');
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

async function ctl(line: string): Promise<string> {
  return (await runApp('cli', [...line.split(' '), '--endpoints', url])).stdout;
}

withBrowser('a quota is created, edited and removed, and a prefix has one size', async () => {
  const page = await ConsolePage.open(url);
  await page.click('Add quota');
  await page.fill('Prefix', 'app/');
  await page.fill('Size limit …', '4 M');
  await page.click('Save quota');
  await page.waitForText('The size limit must be a size such as');
  expect(await page.violations()).toEqual([]);
  await page.fill('Size limit …', '4 MiB');
  await page.fill('Key limit', '50');
  await page.click('Save quota');
  await page.waitForText(/Size without history[^]*app\/\s+ok\s+101\.1 KiB of 4 MiB/i);
  const [, history] =
    /app\/ +101\.1 KiB of 4 MiB .* (\S+ KiB) +ok/.exec(await ctl('quota list')) ?? [];
  await page.waitForText(new RegExp(`app/\\s+101.1 KiB in 4 keys, plus ${history} of history`));
  expect(await ctl('top --interval 500ms')).toMatch(/NO HISTORY[^]*^app\/ .* 4 +101\.1 KiB$/m);
  await page.saveScreenshots('quotas');

  await page.click('Edit the quota of app/');
  await ctl('quota set app/ --priority low');
  await page.fill('Key limit', '');
  await page.fill('Writes per second', '200');
  await page.click('Save quota');
  await page.waitForText('200/s');
  expect(await ctl('quota list -w json')).toContain(
    '"max_bytes":4194304,"max_keys":null,"writes_per_second":200,"priority":"low"',
  );

  await page.click('Add quota');
  await page.fill('Prefix', 'app/');
  await page.waitForText('already has a quota');
  await page.click('Cancel');
  await page.click('Remove the quota of app/');
  await page.click('Remove quota');
  await page.waitForText('No quotas are set');
  await page.close();
});

withBrowser(
  'on a phone, every link of the navigation can be tapped without scrolling',
  async () => {
    const page = await ConsolePage.open(url);
    await page.waitForText('Tolerates');
    for (const width of [320, 390, 760]) {
      await page.browser.setView({ width, isDark: false });
      const reachable = await page.browser.evaluate(`[...document.querySelectorAll('nav li a')]
      .filter((link) => {
        const { left, right, top, height } = link.getBoundingClientRect();
        return [left + 2, right - 2].every((x) => link.contains(document.elementFromPoint(x, top + height / 2)));
      })
      .map((link) => link.innerText).join(' ')`);
      expect(reachable).toBe('Overview Keys History Live Locks Members Backups Access Performance');
    }
    await page.close();
  },
);

/** Each route, and a text that depends on the cluster's state. */
const PAGES = [
  ['overview', /1 of 3 voting members available[^]*101\.1 KiB/],
  ['keys?at=app/&key=app/config', /files\/[^]*Version\s+2/],
  ['history?at=app/&span=all', '4 keys changed'],
  ['history?key=app/config', 'created'],
  ['live', 'Waiting for a leader'],
  ['live?view=locks', 'worker-1'],
  ['live?view=leases', 'jobs/nightly'],
  ['members', /m2 down/],
  ['backups', 'The backups on m2 are unknown'],
  ['access', 'deployers'],
  ['slow', 'No data from some members'],
] as const;

/** Runs in the page. Saves its text if any render shows both "No leader" and "Healthy". */
const RECORD_CONTRADICTION = `new MutationObserver(() => {
  const text = document.body.textContent;
  if (text.includes('No leader') && text.includes('Healthy')) globalThis.contradiction = text;
}).observe(document.body, { subtree: true, childList: true, characterData: true })`;

withBrowser(
  'without a quorum, pages show the last known state, also through a gateway',
  async () => {
    const opened = await ConsolePage.open(url, 'live');
    await opened.waitForText('Watching');
    const overview = await ConsolePage.open(url);
    await overview.waitForText('Healthy');
    await overview.browser.evaluate(RECORD_CONTRADICTION);
    const stopped = cluster.members.slice(1);
    for (const member of stopped) await member.process.stop();
    // This request is sent before the member notices the loss.
    await opened.goTo('access');
    await opened.waitForText(/No leader: showing the last known state[^]*deployers/);
    await overview.waitForText(/No leader: showing[^]*Critical/);
    expect(await overview.browser.evaluate('globalThis.contradiction')).toBeUndefined();
    await overview.close();
    const fresh = await ConsolePage.open(cluster.gateways[0]?.clientUrl ?? '', 'keys');
    for (const page of [opened, fresh]) {
      for (const [at, text] of PAGES) {
        await page.goTo(at);
        await page.waitForText(text);
        if (at.startsWith('keys')) await page.waitForValue('new-setting');
        expect(await page.text()).toContain('No leader: showing the last known state');
        expect(await page.text()).not.toContain('No response from the cluster');
      }
    }
    await fresh.close();
    await opened.goTo('overview');
    for (const member of stopped) cluster.startMember(member);
    await opened.waitForText('Tolerates 1 member failure');
    await opened.waitForText(/^(?![^]*last known state)/);
    await opened.close();
  },
);
