/** How the console is served, including its security headers. */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ConsolePage } from '../testing/console/console-page.js';
import { TestCluster } from '../testing/cluster/cluster.js';
import { httpGet } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, gateways: 1 });
});

afterAll(async () => {
  await cluster?.stop();
});

const memberUrl = (): string => cluster.members[0]?.clientUrl ?? '';
const gatewayUrl = (): string => cluster.gateways[0]?.clientUrl ?? '';

withBrowser.each([
  ['a member', memberUrl],
  ['a gateway', gatewayUrl],
])('%s serves the console, which works under its Content Security Policy', async (_name, url) => {
  const page = await ConsolePage.open(url());
  await page.waitForText('Overview');
  await page.browser.press('g', 'm');
  await page.waitForText('Safe to restart?');
  expect(await page.browser.evaluate('location.hash')).toBe('#/members');
  await page.click('Locks');
  await page.waitForText('No active locks');
  await page.click('Keyboard shortcuts');
  await page.waitForText('g c');
  await page.browser.press('Escape');
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('frame');
  await page.close();
});

test('the page references no other server, and cannot be framed', async () => {
  const response = await fetch(`${memberUrl()}/console/`);
  const policy = response.headers.get('content-security-policy');
  expect(policy).toContain("default-src 'none'; script-src 'self'");
  expect(policy).toContain("frame-ancestors 'none'");
  expect(await response.text()).not.toMatch(/https?:/);
  expect((await httpGet(`${memberUrl()}/console/nothing.js`)).status).toBe(404);
});
