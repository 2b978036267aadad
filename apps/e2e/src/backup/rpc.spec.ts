/**
 * The backup RPCs, which the console and tools use to reach any member's backups through a gateway.
 */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { Status } from '@conclave/base';
import { ClusterService, InsightService } from '@conclave/wire';
import { TestCluster } from '../testing/cluster/cluster.js';
import { runApp, until } from '../testing/process.js';
import { type RawCallError, RawClient } from '../testing/clients/raw-client.js';

let cluster: TestCluster;
let client: RawClient;
let memberID = 0n;

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 2,
    gateways: 1,
    before: ({ members: [, second], directory }) => {
      const flags = ['--backup-dir', join(directory, 'backups'), '--backup-interval', '10h'];
      Object.assign(second ?? {}, { flags });
      return Promise.resolve();
    },
  });
  client = new RawClient(cluster.gateways[0]?.clientUrl ?? '');
  const { members } = await client.call(ClusterService.memberList, {});
  memberID = members.find(({ name }) => name === 'm2')?.ID ?? 0n;
  // If m2 leads, its first scheduled backup could coincide with a test's. Any backup postpones it.
  await until('m2 has a backup', async () => {
    const { taking, backups } = await client.call(InsightService.backups, { memberID });
    if (taking !== null) return false;
    if (backups.length > 0) return true;
    await client.call(InsightService.takeBackup, { memberID }).catch((error: RawCallError) => {
      if (!error.text.includes('already in progress')) throw error;
    });
    return false;
  });
  const value = new Uint8Array(1_000_000).fill(7);
  for (let i = 0; i < 3; i++) await client.put({ key: new Uint8Array([i]), value });
  // A backup contains what its member has applied, and a linearizable read waits for that.
  const direct = new RawClient(cluster.members[1]?.clientUrl ?? '');
  await direct.range({ key: Uint8Array.of(9) }).finally(() => direct.close());
});

afterAll(async () => {
  client.close();
  await cluster.stop();
});

test('a backup is taken, verified and downloaded in chunks, and conclavectl accepts it', async () => {
  const listed = () => client.call(InsightService.backups, { memberID });
  const before = (await listed()).backups.length;
  await client.call(InsightService.takeBackup, { memberID });
  await until('it is there', async () => {
    const { taking, backups } = await listed();
    return taking === null && backups.length > before;
  });
  const name = (await listed()).backups[0]?.name ?? '';
  await client.call(InsightService.checkBackup, { memberID, name });
  await until('the backup is verified', async () => (await listed()).checking === null);
  expect((await listed()).backups[0]).toMatchObject({
    revision: 4,
    check: { fault: '', versions: 3 },
  });
  const file = join(cluster.directory, 'downloaded.backup');
  let offset = 0;
  for (;;) {
    const chunk = await client.call(InsightService.readBackup, { memberID, name, offset });
    if (chunk.bytes.length === 0) break;
    expect(chunk.bytes.length).toBeLessThanOrEqual(1024 * 1024);
    fs.appendFileSync(file, chunk.bytes);
    offset += chunk.bytes.length;
  }
  const status = await runApp('cli', ['snapshot', 'status', file, '-w', 'json']);
  expect(JSON.parse(status.stdout)).toMatchObject({ revision: 4, totalKey: 3, totalSize: offset });

  fs.appendFileSync(join(cluster.directory, 'backups', name), 'damage');
  await client.call(InsightService.checkBackup, { memberID, name });
  await until('the second verification', async () => (await listed()).checking === null);
  expect((await listed()).backups[0]?.check?.fault).toContain('SHA-256');
});

test('a member without a backup directory lists no backups and names the flag', async () => {
  const { members } = await client.call(ClusterService.memberList, {});
  const first = { memberID: members.find(({ name }) => name === 'm1')?.ID ?? 0n };
  const list = await client.call(InsightService.backups, first);
  expect(list).toMatchObject({ directory: '', backups: [] });
  await expect(client.call(InsightService.takeBackup, first)).rejects.toMatchObject({
    code: Status.FAILED_PRECONDITION,
    text: 'conclave: backups are not enabled on this member; start it with --backup-dir DIR',
  });
});
