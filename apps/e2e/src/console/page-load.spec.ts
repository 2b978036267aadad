/**
 * Checks the bytes that the console loads before it is usable. The load time on a slow network and
 * CPU is printed but not checked.
 */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { Browser } from '../testing/console/browser.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

const FIRST_LOAD_BYTES_MAX = 300_000;
const KBIT = 1_000 / 8;
/** Lighthouse's network profiles. */
const LINKS = [
  ['slow 4G: 1.6 Mbit/s, 150 ms', { latency: 150, downloadThroughput: 1_600 * KBIT }],
  ["a network of one's own: 10 Mbit/s, 40 ms", { latency: 40, downloadThroughput: 10_000 * KBIT }],
] as const;

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1 });
});

afterAll(async () => {
  await cluster?.stop();
});

withBrowser.each(LINKS)('%s: loads at most 300 kB before it is usable', async (name, link) => {
  const browser = await Browser.open(null);
  await browser.command('Network.enable');
  const slow = { offline: false, uploadThroughput: 750 * KBIT, ...link };
  await browser.command('Network.emulateNetworkConditions', slow);
  await browser.goTo(`${cluster.members[0]?.clientUrl}/console/#/members`);
  const isThere = `document.body.innerText.includes('Safe to restart?') &&
    performance.getEntriesByName('first-contentful-paint').length > 0`;
  await until('the cluster has responded', () => browser.evaluate(isThere));
  const [paintMs, bytes] = await browser.evaluate<[number, number]>(`[
    performance.getEntriesByName('first-contentful-paint')[0].startTime,
    performance.getEntriesByType('resource').concat(performance.getEntriesByType('navigation'))
      .reduce((sum, { transferSize }) => sum + transferSize, 0),
  ]`);
  const usedMs = await browser.evaluate<number>('performance.now()');
  console.log(
    `${name}: first text after ${Math.round(paintMs)} ms, cluster data after ` +
      `${Math.round(usedMs)} ms, ${Math.round(bytes / 1_000)} kB`,
  );
  expect(bytes).toBeGreaterThan(10_000);
  expect(bytes).toBeLessThan(FIRST_LOAD_BYTES_MAX);
  expect(browser.errors).toEqual([]);
  await browser.close();
});
