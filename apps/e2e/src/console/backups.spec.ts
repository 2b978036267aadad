/** The Backups page with a corrupt file, a member that is down, a restored cluster, and S3. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { archived } from '../testing/cluster/continuous-backup.js';
import { cleanupsAfterEach } from '../testing/console/cleanups.js';
import { ConsolePage } from '../testing/console/console-page.js';
import { runApp, until } from '../testing/process.js';
import { S3Server } from '../testing/s3-server.js';

jest.setTimeout(300_000);
const withBrowser = testWithPrograms('chromium');

const cleanups = cleanupsAfterEach();

function backupDirectory({ dataDir }: MemberSlot): string {
  return `${dataDir}-backups`;
}

/** Returns a cluster with a directory for each member, and the first scheduled backup. */
async function startWithFile(
  members: number,
): Promise<{ cluster: TestCluster; holder: MemberSlot; name: string }> {
  const cluster = await TestCluster.start({
    members,
    before: async (starting) => {
      for (const one of starting.members) one.flags = ['--backup-dir', backupDirectory(one)];
    },
  });
  cleanups.push(() => cluster.stop());
  const filesOf = (one: MemberSlot): string[] =>
    fs.existsSync(backupDirectory(one))
      ? fs.readdirSync(backupDirectory(one)).filter((name) => name.endsWith('.backup'))
      : [];
  await until('a backup exists', () => cluster.members.flatMap(filesOf).length > 0);
  const holder = cluster.members.find((one) => filesOf(one).length > 0) as MemberSlot;
  return { cluster, holder, name: filesOf(holder)[0] ?? '' };
}

async function open({ clientUrl }: MemberSlot, at: string): Promise<ConsolePage> {
  const page = await ConsolePage.open(clientUrl, at);
  cleanups.push(() => page.close());
  return page;
}

withBrowser(
  'a corrupt backup is not offered, and those of a stopped member are unknown',
  async () => {
    const { cluster, holder, name } = await startWithFile(3);
    const page = await open(
      cluster.members.find((one) => one !== holder) as MemberSlot,
      'overview',
    );
    await page.waitForText(/Last backup\s+(just now|.* ago), \d/);
    await page.goTo('backups');
    expect(await page.command('recover restore')).toContain(name);

    fs.appendFileSync(join(backupDirectory(holder), name), 'damage');
    await page.click('Verify the backup from …');
    await page.waitForText('corrupt:');
    expect(await page.command('recover restore')).toContain('recover restore FILE');
    await page.goTo('overview');
    await page.waitForText(/Last backup\s+all are corrupt/);

    await holder.process.stop();
    await page.waitForText(new RegExp(`Last backup\\s+.*; no listing from ${holder.name}`));
    await page.goTo('backups');
    await page.waitForText(`The backups on ${holder.name} are unknown`);
    expect(await page.text()).not.toMatch(/No backups yet|not configured/);
  },
);

withBrowser(
  'a user without the root role sees that the integrity of a backup is unknown',
  async () => {
    const { cluster, holder, name } = await startWithFile(1);
    const page = await open(holder, 'backups');
    fs.appendFileSync(join(backupDirectory(holder), name), 'damage');
    await page.click('Verify the backup from …');
    await page.waitForText('corrupt:');
    for (const words of ['user add root:root', 'user grant-role root root', 'user add ann:ann']) {
      expect(await cluster.etcdctl(words.split(' '))).toMatchObject({ code: 0 });
    }
    expect(await cluster.etcdctl(['auth', 'enable'])).toMatchObject({ code: 0 });
    await page.logIn('ann', 'ann');
    await page.goTo('overview');
    await page.waitForText(/Last backup\s+(just now|.* ago), \d/);
    expect(await page.text()).toMatch(/Last backup\s+.*; integrity unknown without the root role/);
  },
);

withBrowser('the backups from before a restore are listed', async () => {
  const { cluster, holder, name } = await startWithFile(1);
  await holder.process.stop();
  fs.rmSync(holder.dataDir, { recursive: true });
  const restored = await runApp('cli', [
    ...['snapshot', 'restore', join(backupDirectory(holder), name), '--data-dir', holder.dataDir],
    ...['--name', holder.name, '--initial-cluster', `${holder.name}=${holder.peerUrl}`],
    ...['--initial-advertise-peer-urls', holder.peerUrl, '--initial-cluster-token', 'restore-1'],
  ]);
  expect(restored).toMatchObject({ code: 0 });
  cluster.startMember(holder);
  await cluster.ready();
  const page = await open(holder, 'backups');
  await page.click('1 backup from before a restore, or of another cluster');
  await page.waitForText(name);
  expect(await page.violations()).toEqual([]);
});

withBrowser(
  'a backup in S3 is listed, restores a compacted value, and reports an outage',
  async () => {
    const s3 = await S3Server.start();
    cleanups.push(() => s3.stop());
    const flags = ['--backup-url', s3.url('console')];
    const cluster = await TestCluster.start({ members: 1, flags, env: s3.env });
    cleanups.push(() => cluster.stop());
    const client = new Client({ endpoints: cluster.endpoints, timeoutMs: 60_000 });
    cleanups.push(() => client.close());
    await archived(cluster, 1);
    const good = await client.kv.put('app/a', 'good');
    const bad = await client.kv.put('app/a', 'bad');
    await archived(cluster, bad.revision);
    await client.kv.compact(bad.revision);

    const page = await open(cluster.members[0] as MemberSlot, 'backups');
    await page.waitForText(/State\s+running/);
    await page.waitForText(`Timeline 1 (this cluster): revisions 1 to ${bad.revision}`);
    await page.fill('Key prefix', 'app/');
    await page.fill('Revision …', String(good.revision));
    await page.click('Roll back to revision …');
    await page.click('Read the backup');
    await page.click('Roll back 1 key');
    await page.waitForText('Rolled back: 1 key restored');
    expect((await client.kv.get('app/a'))?.text()).toBe('good');

    s3.setAvailable(false);
    await client.kv.put('app/a', 'not uploaded');
    await page.waitForText(/State\s+failing/);
    s3.setAvailable(true);
    await page.waitForText(/State\s+running/);
  },
);
