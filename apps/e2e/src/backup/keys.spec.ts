/** `conclavectl backup check`, and the rotation of the encryption key as the guide describes it. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { encodeUtf8 } from '@conclave/base';
import { RawClient } from '../testing/clients/raw-client.js';
import { logged } from '../testing/cluster/auto-join.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { archived, metric } from '../testing/cluster/continuous-backup.js';
import { runApp, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-keys-'));
const url = `file://${directory}/archive`;
const keyFile = join(directory, 'key');
const [OLD, NEW] = ['o'.repeat(32), 'n'.repeat(32)];

let cluster: TestCluster;
afterAll(async () => {
  await cluster?.stop();
  rmSync(directory, { recursive: true });
});

function backup(command: string, ...keys: string[]) {
  const file = join(directory, 'given');
  writeFileSync(file, keys.join('\n'));
  return runApp('cli', ['backup', ...command.split(' '), '--from', url, '--backup-key-file', file]);
}

async function uploadChange({ clientUrl }: MemberSlot): Promise<number> {
  const client = new RawClient(clientUrl);
  const revision = (await client.put({ key: encodeUtf8('k') })).header?.revision ?? 0;
  client.close();
  await archived(cluster, revision);
  return revision;
}

test('a key that restores nothing fails, and the old key can be retired', async () => {
  const unused = await backup('check', OLD);
  expect(unused).toMatchObject({ code: 0, stdout: expect.stringContaining('skipped  latest') });
  writeFileSync(keyFile, OLD);
  const flags = ['--backup-url', url, '--backup-key-file', keyFile];
  cluster = await TestCluster.start({ members: 1, flags });
  const [member] = cluster.members as [MemberSlot];
  const restartWith = async (...keys: string[]): Promise<number> => {
    await member.process.stop('SIGTERM');
    writeFileSync(keyFile, keys.join('\n'));
    cluster.startMember(member);
    await cluster.ready();
    return uploadChange(member);
  };
  await uploadChange(member);
  await restartWith(NEW, OLD);
  for (const command of ['check', 'list']) {
    const { code, stdout, stderr } = await backup(command, OLD);
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining('a different key')]);
  }
  expect((await backup('check', NEW)).code).toBe(1);

  expect((await backup('rekey', NEW, OLD)).stdout).toContain('run the command again');
  expect((await backup('rekey', NEW, OLD)).stdout).toContain('no object needs another key');
  const revision = await restartWith(NEW);
  expect((await backup('check', NEW)).stdout).toContain(`latest point: revision ${revision} `);
  expect(await backup('verify', NEW)).toMatchObject({ code: 0 });
});

test('a wrong key file is reported when it is written and after a restart, until it is put back', async () => {
  const [member] = cluster.members as [MemberSlot];
  const expectReport = async (): Promise<void> => {
    await logged(member, 'the key file cannot open the backup');
    const { code, stdout } = await runApp('cli', ['doctor', '--endpoints', member.clientUrl]);
    expect([code, stdout]).toEqual([1, expect.stringContaining('warning backup-key')]);
  };
  writeFileSync(keyFile, OLD);
  await expectReport();
  await uploadChange(member);
  await member.process.stop('SIGTERM');
  cluster.startMember(member);
  await cluster.ready();
  await expectReport();

  writeFileSync(keyFile, NEW);
  await uploadChange(member);
  const series = 'conclave_archive_key_mismatch';
  await until('the report ends', async () => (await metric(cluster, series)) === 0);
  expect(await backup('verify', NEW)).toMatchObject({ code: 0 });
});
