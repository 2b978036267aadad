/** Scheduled backups, which the leader writes to a shared directory. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { Writer } from '../testing/cluster/load.js';
import { httpGet, runApp, until } from '../testing/process.js';

test('the leader takes backups and retains the configured number, and the next leader continues', async () => {
  const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-backups-'));
  const flags = ['--backup-dir', directory, '--backup-interval', '1s', '--backup-retention', '2'];
  // The test expects one leader until the kill, even if that leader stalls.
  flags.push('--election-timeout', '4000');
  const cluster = await TestCluster.start({ members: 3, flags });
  const files = (): string[] =>
    fs
      .readdirSync(directory)
      .filter((n) => n.endsWith('.backup'))
      .sort();
  const tookOf = (): number[] =>
    cluster.members.map((m) => m.process.output.match(/saved scheduled backup/g)?.length ?? 0);
  const writer = new Writer('a', cluster.members[0]?.clientUrl ?? '', 250).start();
  try {
    await until('the first is there', () => files().length > 0);
    await until('older backups are deleted', () => tookOf().some((took) => took >= 4));
    await writer.stop();
    expect(files().length).toBeLessThanOrEqual(3);
    expect(tookOf().filter((took) => took > 0)).toHaveLength(1);
    // Copy the file, because retention deletes it after two more backups.
    const newest = join(cluster.directory, 'newest.backup');
    fs.copyFileSync(join(directory, files().at(-1) ?? ''), newest);
    const status = await runApp('cli', ['snapshot', 'status', newest]);
    expect(status).toMatchObject({ code: 0, stderr: '' });
    const leader = cluster.members[tookOf().findIndex((took) => took > 0)];
    const metrics = await httpGet(`${leader?.clientUrl}/metrics`);
    expect(metrics.body).toMatch(/conclave_backups_total\{result="success"\} [1-9]/);
    expect(metrics.body).toMatch(/conclave_backup_last_success_seconds [1-9]/);
    await leader?.process.stop('SIGKILL');
    await until('another member takes them', () => tookOf().filter((n) => n > 0).length === 2);
  } finally {
    await writer.stop();
    await cluster.stop();
  }
});

test('an unwritable directory is reported in the log and a metric, and writes continue', async () => {
  const flags = ['--backup-dir', '/proc/no/such', '--backup-interval', '1s'];
  const cluster = await TestCluster.start({ members: 1, flags });
  try {
    const [member] = cluster.members;
    await until('the error is logged', () =>
      /scheduled backup failed/.test(member?.process.output ?? ''),
    );
    expect((await etcdctl(cluster.endpoints, ['put', 'a', 'b'])).code).toBe(0);
    const metrics = await httpGet(`${member?.clientUrl}/metrics`);
    expect(metrics.body).toMatch(/conclave_backups_total\{result="failure"\} [1-9]/);
  } finally {
    await cluster.stop();
  }
});
