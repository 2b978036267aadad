/** The console rolls back a prefix, and shows the state of the continuous backup. */
import { prefix } from '@conclave/sdk';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ArchivedCluster } from '../testing/archived-cluster.js';
import { ConsolePage } from '../testing/console/console-page.js';

const withBrowser = testWithPrograms('chromium');

let system: ArchivedCluster | undefined;
afterAll(() => system?.stop());

withBrowser('rolls back a prefix, except for a key that changes after the preview', async () => {
  system = await ArchivedCluster.start();
  const { kv } = system.client;
  for (const name of ['changed', 'deleted', 'raced']) await kv.put(`app/${name}`, '<good>');
  const revision = await system.revision();
  await kv.delete(prefix('app/'));
  for (const name of ['changed', 'new']) await kv.put(`app/${name}`, 'bad');
  await kv.put('app/lock', '', { lease: await system.client.lease({ ttl: 600 }) });

  const page = await ConsolePage.open(system.clientUrl, `history?at=app/&from=${revision}`);
  try {
    await page.click(`Roll back to revision ${revision}…`);
    await page.waitForText(/4 keys will change:\s+revert\s+app\/changed\s+restore\s+app\/deleted/);
    await page.waitForText(/skip\s+app\/lock\s+it was attached to a lease later/);
    await page.click('revert app/changed');
    await page.waitForText(/-bad\s+\+<good>/);
    expect(await page.violations()).toEqual([]);
    await page.saveScreenshots('rollback-preview');
    await kv.put('app/raced', 'theirs');
    await page.click('Roll back 4 keys');
    await page.waitForText('Rolled back: 2 keys restored, 1 deleted');
    await page.waitForText(/Skipped 1 key that changed after the preview:\s+app\/raced/);
    await page.saveScreenshots('rollback-result');
    const { entries } = await kv.list(prefix('app/'));
    expect(entries.map((entry) => entry.text())).toEqual(['<good>', '<good>', '', 'theirs']);

    await system.compact();
    await page.click(`Roll back to revision ${revision}…`);
    await page.waitForText(`conclavectl rollback app/ --to-revision ${revision} --from BACKUP_URL`);
    await page.click('Cancel');

    await page.goTo('backups');
    await page.waitForText(/Continuous backup\s+State\s+running, less than a second behind/);
    await page.waitForText('there are no local backup files');
    await page.waitForText(/Timeline 1 \(this cluster\): revisions 1 to \d+/);
    await page.fill('Key prefix', 'app/');
    await page.fill('Revision …', String(revision));
    expect(await page.violations()).toEqual([]);
    await page.saveScreenshots('continuous-backup');
    await page.click(`Roll back to revision ${revision}…`);
    await page.click('Read the backup');
    await page.waitForText(/1 key will change:\s+revert\s+app\/raced/);
    await page.click('Roll back 1 key');
    await page.waitForText('Rolled back: 1 key restored, 0 deleted');
    expect((await kv.get('app/raced'))?.text()).toBe('<good>');

    await kv.put('app/changed', 'bad again');
    await system.compact();
    await page.goTo('history?key=app/changed');
    await page.waitForText('The previous value has been compacted');
    await page.click('Read the backup');
    await page.waitForText(/Written at revision \d+:\s+\+<good>/);
    await page.click('Restore this value');
    await page.click('Restore');
    await page.waitForNoDialog();
    expect((await kv.get('app/changed'))?.text()).toBe('<good>');
    await page.goTo('overview');
    await page.waitForText(/Continuous backup\s+running/);
  } finally {
    await page.close();
  }
});
