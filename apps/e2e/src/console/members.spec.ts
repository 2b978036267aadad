/** The console's Members and Backups pages: membership changes, leadership transfer and backup files. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { runInShell } from '../testing/console/shell.js';
import { type TestProcess, runApp, until } from '../testing/process.js';

const withBrowser = testWithPrograms('chromium');

let cluster: TestCluster;
let page: ConsolePage;
const started: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    flags: ['--bcrypt-cost=4'],
    before: ({ members, directory }) => {
      const flags = ['--backup-dir', join(directory, 'backups')];
      for (const member of members) Object.assign(member, { flags });
      return Promise.resolve();
    },
  });
  page = await ConsolePage.open(cluster.members[0]?.clientUrl ?? '', 'members');
});

afterAll(async () => {
  await page?.close();
  await Promise.all(started.map((process) => process.stop()));
  await cluster?.stop();
});

function typed(command: string, folder = cluster.directory): TestProcess {
  const run = runInShell(command, folder);
  started.push(run);
  return run;
}

/** Starts a new member with the command that the page shows, and waits until it is a voter. */
async function joins(name: string): Promise<TestProcess> {
  await page.waitForText('Start the member on its host');
  await page.saveScreenshots(`members-joining-${name}`);
  expect(await page.violations()).toEqual([]);
  const shown = `document.querySelector('.steps .command pre').textContent`;
  const process = typed(await page.browser.evaluate<string>(shown));
  await page.waitForText(`${name} is now a voting member`);
  await page.click('Close');
  return process;
}

withBrowser('a member is added, started as shown, votes, leads, and is removed', async () => {
  const { peerUrl, clientUrl } = await cluster.reserve('m4');
  await page.waitForText('Tolerates 1 member failure. 3 voting members; quorum requires 2.');
  await page.click('Add member');
  await page.fill('Name', 'm4');
  await page.fill('Peer URL …', peerUrl);
  await page.fill('Client URL …', clientUrl);
  await page.saveScreenshots('members-add');
  expect(await page.violations()).toEqual([]);
  await page.click('Add');
  const process = await joins('m4');
  await page.waitForText('Tolerates 1 member failure. 4 voting members; quorum requires 3.');
  await page.saveScreenshots('members');
  expect(await page.violations()).toEqual([]);
  await page.click('Make leader m4');
  await page.click('Transfer leadership');
  await page.waitForText('m4 is now the leader');
  await page.click('Remove m4');
  await page.waitForText('Removing m4 leaves 3 voting members (quorum: 2).');
  await page.waitForText('m4 is the leader, so writes will pause');
  await page.saveScreenshots('members-remove');
  await page.click('Remove');
  await page.waitForText('m4 was removed');
  expect((await process.ended).code).toBe(0);
});

withBrowser('a backup is taken, checked and downloaded, and conclavectl accepts it', async () => {
  // The list of backups must not depend on the removed member.
  await page.waitForText('3 voting members; quorum requires 2.');
  await page.goTo('backups');
  const downloads = join(cluster.directory, 'downloads');
  const settings = { behavior: 'allow', downloadPath: downloads };
  await page.browser.command('Page.setDownloadBehavior', settings);
  const downloaded = async (button: string): Promise<void> => {
    const before = fs.existsSync(downloads) ? fs.readdirSync(downloads) : [];
    await page.click(button);
    let file = '';
    await until('the file is there', () => {
      const all = fs.existsSync(downloads) ? fs.readdirSync(downloads) : [];
      file = all.find((name) => name.endsWith('.backup') && !before.includes(name)) ?? '';
      return file !== '';
    });
    const status = await runApp('cli', ['snapshot', 'status', join(downloads, file)]);
    expect(status).toMatchObject({ code: 0, stderr: '' });
    await page.click('OK');
  };
  // The restore command names the newest backup, so wait until the new one is listed.
  const countBackups = (): Promise<number> =>
    page.browser.evaluate(
      `document.querySelectorAll('[aria-label^="Download the backup from"]').length`,
    );
  let scheduled = 0;
  await until('the scheduled backup is listed', async () => (scheduled = await countBackups()) > 0);
  await page.click('Back up now');
  await until('the new backup is listed', async () => (await countBackups()) > scheduled);
  await page.click('Verify the backup from …');
  await page.waitForText('verified');
  await page.saveScreenshots('members-backups');
  await downloaded('Download the backup from …');
  await page.click('How to restore a backup');
  await page.browser.evaluate(`{
    const select = document.querySelector('.restoring select');
    select.value = 'Other';
    select.dispatchEvent(new Event('change'));
  }`);
  await page.waitForText('USUAL-FLAGS');
  const shown = await page.browser.evaluate<string>(
    `document.querySelector('.restoring code').textContent`,
  );
  // The cluster must keep running for the next test, so the restore is only prepared, and then canceled.
  const flags = cluster.memberArguments(cluster.members[0]!);
  const restored = typed(
    shown.replace('-- USUAL-FLAGS', `--accept=lost-writes,live-quorum -- ${flags.join(' ')}`),
    downloads,
  );
  const { code } = await restored.ended;
  expect([code, restored.output]).toEqual([0, expect.stringContaining('is prepared')]);
  expect(await runApp('cli', ['recover', 'cancel', '--', ...flags])).toMatchObject({ code: 0 });
  await downloaded('Download snapshot');
});

withBrowser(
  'with a member down, the page warns of risky actions and replaces the member',
  async () => {
    await page.goTo('members');
    await cluster.members[1]?.process.stop();
    await page.waitForText(/m2 down/);
    await page.waitForText(/Safe to restart\? No, .*m2 is unreachable/);
    await page.saveScreenshots('members-down');
    await page.click('Remove m3');
    await page.waitForText(
      'With m2 unreachable, removing m3 leaves 1 of 2 voting members available',
    );
    const isOff = `document.querySelector('dialog button.risky').disabled`;
    expect(await page.browser.evaluate(isOff)).toBe(true);
    await page.click('I understand that the cluster will become unavailable');
    expect(await page.browser.evaluate(isOff)).toBe(false);
    await page.saveScreenshots('members-quorum');
    await page.click('Cancel');
    const { peerUrl, clientUrl } = await cluster.reserve('m5');
    await page.click('Replace m2');
    await page.fill('Name', 'm5');
    await page.fill('Peer URL …', peerUrl);
    await page.fill('Client URL …', clientUrl);
    await page.saveScreenshots('members-replace');
    await page.click('Replace');
    await joins('m5');
    await page.waitForText('Tolerates 1 member failure. 3 voting members; quorum requires 2.');
    const [members] = (await page.text()).split('Timeline');
    expect(members).not.toContain('m2');
  },
);

withBrowser(
  'a user without the root role sees the members, and which actions are unavailable',
  async () => {
    for (const words of ['user add root:root', 'user grant-role root root', 'user add ann:ann']) {
      expect((await cluster.etcdctl(words.split(' '))).code).toBe(0);
    }
    expect((await cluster.etcdctl(['auth', 'enable'])).code).toBe(0);
    await page.waitForText('This cluster requires authentication');
    await page.logIn('ann', 'ann');
    await page.waitForText('Safe to restart?');
    await page.waitForText('Membership changes require the root role.');
    expect(await page.text()).not.toMatch(/Add member|Make leader|Remove/);
    await page.saveScreenshots('members-ann');
    await page.goTo('backups');
    await page.waitForText('User ann does not have the required role');
    expect(await page.text()).not.toContain('Download');
  },
);

withBrowser('without a quorum, membership changes are disabled', async () => {
  const pair = await TestCluster.start({ members: 2 });
  const own = await ConsolePage.open(pair.members[0]?.clientUrl ?? '', 'members');
  try {
    await own.waitForText('Add member');
    await pair.members[1]?.process.stop('SIGKILL');
    await own.waitForText('Membership changes are disabled');
    await own.waitForText('lag unknown');
    expect(await own.text()).not.toMatch(/up to date|replace this member|rolling restart/);
    const buttons = `[...document.querySelectorAll('.safety-rows .actions button, button.main')]`;
    const enabled = `${buttons}.filter((one) => !one.disabled).map((one) => one.textContent)`;
    expect(await own.browser.evaluate<string[]>(enabled)).not.toContainEqual(
      expect.stringMatching(/Add member|Replace|Remove|Make leader/),
    );
  } finally {
    await own.close();
    await pair.stop();
  }
});
