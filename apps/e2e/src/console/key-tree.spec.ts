/** The console's key tree: 100,000 keys, unusual names, old revisions and live changes. */
import { Client, put } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ConsolePage } from '../testing/console/console-page.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';

jest.setTimeout(600_000);
const withBrowser = testWithPrograms('chromium');
const KEYS = 100_000;
const TXN_KEYS = 2_000;
const ODD = ['<b>bold', '<img src=x onerror=alert(1)>', 'line\nend', 'ключ', '{{x}}'];

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, flags: [`--max-txn-ops=${TXN_KEYS}`] });
  client = new Client({ endpoints: [url()] });
  const many = Array.from({ length: KEYS }, (_, i) => `many/k${String(i).padStart(6, '0')}`);
  const some = Array.from({ length: 60 }, (_, i) => `app/${i % 6}/config-${i}`);
  await putAll([...many, ...some, ...ODD.map((name) => `odd/${name}`), 'plain']);
  await client.kv.put(Uint8Array.of(0x6f, 0x64, 0x64, 0x2f, 0xff, 0x00), 'bytes');
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

const url = (): string => cluster.members[0]?.clientUrl ?? '';

async function putAll(keys: readonly string[]): Promise<void> {
  for (let at = 0; at < keys.length; at += TXN_KEYS) {
    await client.kv.txn({ do: keys.slice(at, at + TXN_KEYS).map((key) => put(key, 'x')) });
  }
}

async function withPage(at: string, look: (page: ConsolePage) => Promise<void>): Promise<void> {
  const page = await ConsolePage.open(url(), at);
  try {
    await look(page);
  } catch (error) {
    await page.browser.close();
    throw error;
  }
  await page.close();
}

/** Returns the names of the visible rows, in order. */
const names = (page: ConsolePage): Promise<string[]> =>
  page.browser.evaluate(`(() => {
    const list = document.querySelector('[role=tree]').getBoundingClientRect();
    return [...document.querySelectorAll('[role=treeitem] a')]
      .map((one) => [one.textContent, one.getBoundingClientRect().top])
      .filter(([, top]) => top >= list.top - 1 && top < list.bottom - 10)
      .sort((a, b) => a[1] - b[1]).map(([name]) => name);
  })()`);

const focusList = (page: ConsolePage): Promise<void> =>
  page.browser.evaluate(`document.querySelector('[role=tree]').focus()`);

async function showsFirst(page: ConsolePage, name: string): Promise<void> {
  await until(`the first row is ${name}`, async () => (await names(page))[0] === name).catch(
    async (error: Error) => {
      throw new Error(`${error.message}, but ${JSON.stringify(await names(page))}`);
    },
  );
}

withBrowser(
  'a tree of 100,000 keys is navigable by keyboard, and each position has a URL',
  async () => {
    const page = await ConsolePage.open(url(), 'keys');
    await page.waitForText('100,067 keys');
    expect(await names(page)).toEqual(['app/', 'many/', 'odd/', 'plain']);
    expect(await page.violations()).toEqual([]);
    await focusList(page);
    await page.browser.press('ArrowRight');
    await page.waitForText('10 keys');
    await page.browser.press('ArrowDown', 'ArrowRight');
    await page.waitForText('config-54');
    await page.saveScreenshots('keys-tree');
    await page.browser.press('ArrowLeft', 'ArrowLeft', 'ArrowLeft', 'ArrowDown', 'Enter');
    await showsFirst(page, 'k000000');
    expect(await page.browser.evaluate('location.hash')).toBe('#/keys?at=many/');
    await page.waitForText('100,000 keys');
    await page.browser.press('End');
    await page.waitForText('k099999');
    await page.saveScreenshots('keys-end');
    await page.browser.evaluate(
      `void (document.querySelector('[role=tree]').scrollTop = 32 * 50_000)`,
    );
    await showsFirst(page, 'k050000');
    const rows = await page.browser.evaluate(`document.querySelectorAll('[role=treeitem]').length`);
    expect(rows).toBeLessThan(80);
    await page.browser.press('Backspace');
    await showsFirst(page, 'app/');
    await page.close();
  },
);

withBrowser('search matches prefixes, and patterns at any depth', () =>
  withPage('keys', async (page) => {
    await page.waitForText('100,067 keys');
    await page.browser.press('/');
    await page.browser.type('many/k0999');
    await showsFirst(page, 'many/k099900');
    await page.waitForText('100 keys');
    await page.fill('Search keys', 'app/*/config-*1');
    await showsFirst(page, 'app/1/config-1');
    await page.fill('Search keys', 'k099900');
    await page.click('Search anywhere in key names');
    await showsFirst(page, 'many/k099900');
  }),
);

withBrowser('key names are always rendered as text', () =>
  withPage('keys?at=odd/', async (page) => {
    await page.waitForText('6 keys');
    const shown = ['<b>bold', '<img src=x onerror=alert(1)>', 'line\\nend', 'ключ', '{{x}}'];
    expect((await names(page)).toSorted()).toEqual([...shown, '\\xff\\x00'].toSorted());
    await page.saveScreenshots('keys-odd');
  }),
);

withBrowser('a scroll immediately after the list appears is not undone', () =>
  withPage('overview', async (page) => {
    await page.waitForText('Overview');
    await page.browser.evaluate(`new Promise((done) => {
      const channel = new MessageChannel();
      channel.port1.onmessage = () => {
        const tree = document.querySelector('[role=tree]');
        if (tree === null) return channel.port2.postMessage(null);
        tree.scrollTop = 32 * 1_000;
        done();
      };
      location.hash = '#/keys?at=many/';
      channel.port2.postMessage(null);
    })`);
    await page.waitForText(/^100,000 keys/m);
    await showsFirst(page, 'k001000');
  }),
);

withBrowser('live changes do not move the visible rows', async () => {
  const page = await ConsolePage.open(url(), 'keys?at=many/');
  await page.waitForText('100,000 keys');
  await page.browser.evaluate(
    `void (document.querySelector('[role=tree]').scrollTop = 32 * 20_000)`,
  );
  await showsFirst(page, 'k020000');
  const { revision } = await client.kv.txn({
    do: [put('many/a-new-one', 'x'), put('many/k020003', 'again')],
  });
  await page.waitForText('100,001 keys');
  await showsFirst(page, 'k020000');
  await until('the change is marked', () =>
    page.browser.evaluate(`document.querySelectorAll('.key-row.new').length === 1`),
  );
  await page.saveScreenshots('keys-new');
  await page.goTo(`keys?at=many/&rev=${revision - 1}`);
  await page.waitForText('as of revision');
  await showsFirst(page, 'k000000');
  await page.saveScreenshots('keys-old');
  await page.click('Back to latest');
  await showsFirst(page, 'a-new-one');
  await page.close();
});
