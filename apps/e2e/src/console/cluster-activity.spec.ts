/** The gateways and the timeline on the console's Members page. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { address, conclavectl } from '../testing/cluster/membership.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');
const WAIT_MS = 60_000;

let cluster: TestCluster;
let page: ConsolePage;

afterEach(async () => {
  await page?.close();
  await cluster?.stop();
});

withBrowser('shows gateways, and events from before the page was opened', async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 2 });
  const [m1, m2, m3] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  // The second start is unclean only if the first one had been saved.
  await until(
    'the start is saved',
    () => existsSync(join(m3.dataDir, 'member/peers/events')),
    WAIT_MS,
  );
  await m3.process.stop('SIGKILL');
  cluster.startMember(m3);
  await cluster.ready();
  const { peerUrl } = await cluster.reserve('m4');
  const add = ['member', 'add', 'm4', '--learner', '--peer-urls', peerUrl];
  await until(
    'a learner is added',
    async () => {
      const { code, stderr } = await conclavectl(address(m1), add);
      return code === 0 || stderr.includes('Peer URLs already exists');
    },
    WAIT_MS,
  );

  page = await ConsolePage.open(m1.clientUrl, 'members?events=all');
  await page.waitForText(/m\d was elected leader in term \d+/);
  await page.waitForText(/m3 restarted after an unclean shutdown/);
  await page.waitForText(new RegExp(`was added as a learner at ${peerUrl}`));
  await page.waitForText(/g1\s+127\.0\.0\.1 · connected for [^]*?Connected to m1, m2, m3\s+g2/);

  await cluster.gateways[1]?.process.stop();
  await m2.process.stop();
  await page.waitForText(/g1\s+127[^\n]*\s+Connected to m1, m3\s+No response from m2\./);
  await page.waitForText(/Events may be missing\. No response from m2\./);
  await page.saveScreenshots('members-activity');
  expect(await page.violations()).toEqual([]);
});
