/** Key history in the console: authors, changes, and restoring earlier values. */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ConsolePage } from '../testing/console/console-page.js';
import { freePorts } from '../testing/ports.js';
import { isReady, until } from '../testing/process.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';

const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;
let member: MemberSlot;
/** A gateway that does not require client certificates. */
let pageUrl = '';

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 1,
    gateways: 1,
    tls: 'per-process',
    flags: ['--bcrypt-cost=4'],
  });
  member = cluster.members[0] as MemberSlot;
  await as('', 'user add root:root');
  await as('', 'user grant-role root root');
  await as('', 'role add app');
  await as('', 'role grant-permission app --prefix=true readwrite app/');
  for (const name of ['ann', 'bob']) {
    await as('', `user add ${name}:${name}`);
    await as('', `user grant-role ${name} app`);
  }
  await as('', 'auth enable');
  pageUrl = `https://127.0.0.1:${(await freePorts(1))[0]}`;
  const gateway = cluster.spawnGateway('g2', pageUrl, cluster.pki.openServerFlags('g1'));
  await until('the gateway serves', () => isReady(gateway));
});

afterAll(() => cluster?.stop());

/** Runs etcdctl as `user`. */
async function as(user: string, command: string, url = member.clientUrl): Promise<string> {
  const who = user === '' ? [] : ['--user', `${user}:${user}`];
  const { code, stdout, stderr } = await cluster.etcdctlWithTls(url, [
    ...who,
    ...command.split(' '),
  ]);
  if (code !== 0) throw new Error(`${command}: ${stderr}`);
  return stdout;
}

withBrowser(
  'shows the author of each change after a restart, and restores a deleted key',
  async () => {
    await as('ann', 'put app/config {"port":80,"debug":true}');
    await as('bob', 'put app/config {"port":8080,"debug":true}', cluster.gatewayUrl);
    await member.process.stop('SIGTERM');
    cluster.startMember(member);
    await until('the member serves again', () => isReady(member.process));

    const page = await ConsolePage.open(pageUrl, 'history?key=app/config');
    await page.logIn('ann', 'ann');
    await page.waitForText(
      /changed\s+bob\s+127\.0\.0\.1 via gateway g1\s+(just now|.* ago)\s+revision 3/,
    );
    await page.waitForText(/created\s+ann\s+127\.0\.0\.1\s+(just now|.* ago)\s+revision 2/);
    await page.waitForText(/-  "port": 80,\s+\+  "port": 8080,/);
    expect(await page.violations()).toEqual([]);
    await page.saveScreenshots('time-key');

    await as('root', 'del app/config');
    await page.waitForText(/deleted\s+root\s+127\.0\.0\.1/);
    await page.click('deleted …');
    await page.click('Restore key');
    await page.waitForText('Restore deleted key');
    await page.saveScreenshots('time-back');
    // A concurrent write is not overwritten, and the page shows the updated diff.
    await as('bob', 'put app/config {"port":1}');
    await page.click('Restore');
    await page.waitForText('Another client modified the key');
    await page.waitForText(/-  "port": 1\s/);
    await page.click('Restore');
    await page.waitForText(/changed\s+ann\s+127\.0\.0\.1 via gateway g2/);
    expect(await as('ann', 'get app/config --print-value-only')).toBe(
      '{"port":8080,"debug":true}\n',
    );
    await page.close();
  },
);

withBrowser(
  'shows the changes under a prefix since a revision, and the keys at that revision',
  async () => {
    const revision = async (): Promise<string> => {
      const response = await as('root', 'get x -w json');
      return String(JSON.parse(response).header.revision);
    };
    for (const name of ['same', 'changed', 'gone']) await as('ann', `put app/b/${name} 1`);
    const from = await revision();
    await as('bob', 'put app/b/changed 2');
    await as('bob', 'del app/b/gone');
    await as('bob', 'put app/b/new <script>');
    const page = await ConsolePage.open(pageUrl, `history?at=app/b/&from=${from}`);
    await page.logIn('ann', 'ann');
    await page.waitForText('3 keys changed');
    await page.waitForText(
      /changed\s+app\/b\/changed\s+deleted\s+app\/b\/gone\s+created\s+app\/b\/new/,
    );
    await page.click('created app/b/new');
    await page.waitForText('+<script>');
    await page.waitForText(/Last changed by bob, 127\.0\.0\.1, /);
    expect(await page.violations()).toEqual([]);
    await page.saveScreenshots('time-changes');
    await page.fill('Point in time', '');
    await page.browser.press('Home');
    await page.waitForText('Back to latest');
    await page.waitForText(/Between revision 1 and .*: 3 keys changed/);
    await page.saveScreenshots('time-past');
    await page.click('Back to latest');
    await page.waitForText('and now: 3 keys changed');
    await page.close();
  },
);
