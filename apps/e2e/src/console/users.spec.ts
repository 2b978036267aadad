/** The console's Access page: enabling authentication, managing users, and disabling it again. */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 1, flags: ['--bcrypt-cost=4'] });
});
afterAll(() => cluster?.stop());

withBrowser(
  'users and roles are created, tested and deleted without locking out the administrator',
  async () => {
    const page = await ConsolePage.open(cluster.members[0]?.clientUrl ?? '', 'access');
    await page.waitForText('Authentication is disabled');
    await page.click('Add role');
    await page.fill('Role name', 'app');
    await page.fill('Prefix', 'app/');
    await page.click('Add');
    await page.waitForText('read and write keys with prefix app/');
    await page.click('Add user');
    await page.fill('Username', 'ann');
    await page.fill('Password', 'secret');
    await page.fill('Confirm password', 'secret');
    await page.browser.evaluate(`{
    const role = document.querySelector('dialog label:last-of-type select');
    role.value = 'app';
    role.dispatchEvent(new Event('change', { bubbles: true }));
  }`);
    await page.click('Add');
    await page.waitForText(/ann\s+app\s+read and write/);
    await page.fill('User', 'ann');
    await page.fill('Key', 'app/x');
    await page.waitForText('Allowed: role app allows reading keys with prefix app/');
    await page.waitForText('Permissions are not enforced while authentication is disabled');

    await page.click('Enable authentication');
    await page.fill('Root password', 'top');
    await page.fill('Confirm password', 'tip');
    await page.waitForText('The passwords do not match');
    await page.saveScreenshots('access-switch-on');
    await page.fill('Confirm password', 'top');
    await page.click('Enable');
    await page.waitForText('Authentication enabled');
    expect(await page.browser.evaluate(`document.querySelector('.who .user').textContent`)).toBe(
      'root',
    );
    expect(await cluster.etcdctl(['get', 'app/x'])).toMatchObject({ code: 1 });

    await page.goTo('access?user=ann&who=ann&key=web&may=write');
    await page.waitForText('Denied: role app does not allow writing web');
    expect(await page.violations()).toEqual([]);
    await page.saveScreenshots('access');
    await page.goTo('access?role=app');
    await page.click('Delete');
    await page.waitForText('ann will no longer be able to read or write keys with prefix app/');
    await page.saveScreenshots('access-delete-role');
    expect(await page.violations()).toEqual([]);
    await page.click('Delete');
    await page.waitForText('no roles');

    await page.goTo('access?user=root');
    await page.click('Delete');
    await page.waitForText('The root user and its root role cannot be removed');
    expect(
      await page.browser.evaluate(`document.querySelector('dialog .risky, dialog .main').disabled`),
    ).toBe(true);
    await page.click('Cancel');

    await page.click('Change password');
    await page.fill('New password', 'new');
    await page.fill('Confirm password', 'now');
    await page.waitForText('The passwords do not match');
    expect(await page.isEnabled('Change')).toBe(false);
    await page.fill('Confirm password', 'new');
    await page.click('Change');
    const get = ['--user', 'root:new', 'get', 'app/x'];
    await until('the new password holds', async () => (await cluster.etcdctl(get)).code === 0);
    await page.waitForText('Authentication enabled');

    await page.click('Disable authentication');
    await page.click('Disable');
    await page.waitForText('Authentication is disabled');
    expect(await cluster.etcdctl(['get', 'app/x'])).toMatchObject({ code: 0 });
    await page.close();
  },
);
