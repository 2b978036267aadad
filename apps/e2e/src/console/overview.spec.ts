/** The console's Overview page, during cluster failures. */
import { Client } from '@conclave/sdk';
import {
  AlarmAction,
  AlarmType,
  ClusterService,
  ImportService,
  ImportStep,
  InsightService,
  MaintenanceService,
} from '@conclave/wire';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, gateways: 1, flags: ['--bcrypt-cost=4'] });
  client = new Client({ endpoints: [gatewayUrl()], timeoutMs: 60_000 });
  const value = 'x'.repeat(2_000);
  const puts = Array.from({ length: 600 }, (_, i) => client.kv.put(`shop/carts/${i}`, value));
  for (let i = 0; i < 50; i++) puts.push(client.kv.put(`shop/users/${i}`, 'ann'));
  await Promise.all(puts);
});

afterAll(async () => {
  client?.close();
  await cluster?.stop();
});

const HEALTHY = /Healthy(, with warnings)?\. Tolerates 1 member failure\./;
const gatewayUrl = (): string => cluster.gateways[0]?.clientUrl ?? '';

/** The writes in the load history of all members, requested through the gateway. */
async function recordedWrites(): Promise<number> {
  let total = 0;
  for (const { ID } of (await client.request(ClusterService.memberList, {})).members) {
    const { load } = await client.request(InsightService.report, { memberID: ID, loadSinceMs: 1 });
    for (const count of load?.samples.flatMap(({ writes }) => writes) ?? []) total += count;
  }
  return total;
}

withBrowser(
  'shows the fault tolerance, the members that are safe to restart, and the quota usage',
  async () => {
    await until(
      'the members have recorded the writes',
      async () => (await recordedWrites()) >= 650,
    );
    const page = await ConsolePage.open(gatewayUrl());
    // Nothing was written since the page opened, so this latency comes from the members' history.
    await page.waitForText(/Request latency \(p99\)\s+reads \S+( m?s)?\s+writes \d/);
    await page.waitForText(HEALTHY);
    await page.waitForText('3 of 3 voting members available; quorum requires 2');
    await page.waitForText(/Version\s+\d+\.\d+\.\d+ \([\da-f]{8}/);
    await page.waitForText('Safe to restart? Yes, it transfers leadership first');
    await page.waitForText('Safe to restart? Yes, the other members keep quorum');
    await page.waitForText(/Storage usage[^]*shop\/carts\/\s+1\.\d MiB in 600 keys/);
    await page.waitForText(/reads \d\S*\/s/);
    expect(await page.violations()).toEqual([]);
    await page.saveScreenshots('overview');
    await page.click('shop/carts/');
    expect(await page.browser.evaluate('location.hash')).toBe('#/keys?at=shop/carts/');
    await page.close();
  },
);

withBrowser('an alarm is shown with a button that disarms it', async () => {
  const { header } = await client.request(InsightService.report, {});
  await client.request(MaintenanceService.alarm, {
    action: AlarmAction.ACTIVATE,
    memberID: header?.memberId ?? 0n,
    alarm: AlarmType.NOSPACE,
  });
  await expect(client.kv.put('a', '1')).rejects.toThrow('space exceeded');
  const page = await ConsolePage.open(gatewayUrl());
  await page.waitForText('Critical: the cluster rejects writes.');
  await page.waitForText('The NOSPACE alarm is active');
  await page.saveScreenshots('overview-alarm');
  await page.click('Disarm alarm');
  await page.waitForText('Storage usage is below the quota');
  await page.click('Disarm alarm');
  await page.waitForText(HEALTHY);
  await client.kv.put('a', '1');
  await page.close();
});

withBrowser('shows a member failing and recovering', async () => {
  const page = await ConsolePage.open(gatewayUrl());
  await page.waitForText('Tolerates 1 member failure');
  const [, , three] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  three.process.kill('SIGKILL');
  await page.waitForText('Critical. Tolerates no more member failures.');
  await page.waitForText(`${three.name} is unreachable`);
  await page.waitForText(
    `Safe to restart? No, the cluster would have no quorum (${three.name} is unreachable)`,
  );
  expect(await page.violations()).toEqual([]);
  await page.saveScreenshots('overview-down');
  cluster.startMember(three);
  await page.waitForText('Tolerates 1 member failure');
  await page.close();
});

withBrowser('no restart is safe while a member is frozen or the status is stale', async () => {
  const page = await ConsolePage.open(gatewayUrl());
  const safeRestarts = (text: string): number => text.split('Safe to restart? Yes').length - 1;
  const allAreSafe = (): Promise<void> =>
    until('every restart is safe', async () => safeRestarts(await page.text()) === 3);
  await allAreSafe();
  const leader = await cluster.leader();
  const follower = cluster.members.find((one) => one !== leader) as MemberSlot;
  follower.process.kill('SIGSTOP');
  try {
    let text = '';
    await until('the member is shown as unreachable', async () => {
      text = await page.text();
      return new RegExp(`^${follower.name}\\s+(unreachable|down)$`, 'm').test(text);
    });
    // Restarting the frozen member itself is harmless.
    expect(safeRestarts(text)).toBeLessThanOrEqual(1);
  } finally {
    follower.process.kill('SIGCONT');
  }
  await allAreSafe();
  const gateway = cluster.gateways[0]?.process;
  gateway?.kill('SIGSTOP');
  try {
    await page.waitForText('Last updated');
    expect(safeRestarts(await page.text())).toBe(0);
  } finally {
    gateway?.kill('SIGCONT');
  }
  await allAreSafe();
  await page.close();
});

withBrowser('a migration target is shown as rejecting writes', async () => {
  const target = await TestCluster.start({ members: 1 });
  const url = target.members[0]?.clientUrl ?? '';
  const admin = new Client(url);
  try {
    const begin = { step: ImportStep.BEGIN, id: 'test' };
    await until('the migration has begun', () =>
      admin.request(ImportService.step, begin).then(Boolean, () => false),
    );
    const page = await ConsolePage.open(url);
    await page.waitForText('Critical: the cluster rejects writes.');
    await page.waitForText('This cluster is the target of an unfinished migration');
    await page.goTo('members');
    await page.waitForText('Critical: the cluster rejects writes. 1 voting member');
    await page.close();
  } finally {
    admin.close();
    await target.stop();
  }
});

withBrowser(
  'a user with limited permissions sees a notice in each restricted section, and the rest',
  async () => {
    const { auth } = client;
    for (const name of ['root', 'ann']) await auth.addUser(name, `${name}-pw`);
    await auth.grantRole('root', 'root');
    await auth.enable();
    const page = await ConsolePage.open(gatewayUrl());
    await page.logIn('ann', 'ann-pw');
    await page.waitForText('Tolerates 1 member failure');
    await page.waitForText(/Storage usage[^]*User ann does not have the required role/);
    await page.waitForText('Safe to restart? Yes');
    await page.saveScreenshots('overview-ann');
    await page.close();
  },
);
