/** etcd must not start on a member's data directory, where it would serve an empty or stale store. */
import * as fs from 'node:fs';
import { join } from 'node:path';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { TestCluster, memberAddressFlags } from '../testing/cluster/cluster.js';
import { TestProcess, healthy } from '../testing/process.js';
import { NEWEST_ETCD, OLDER_ETCDS } from '../testing/etcd/releases.js';

let cluster: TestCluster;
afterEach(() => cluster.stop());

const withEach = sampledEach(test, [NEWEST_ETCD], OLDER_ETCDS);

withEach("etcd ($name) exits on a member's data directory", async ({ etcd }) => {
  cluster = await TestCluster.start({ members: 1 });
  const member = cluster.members[0]!;
  const startEtcd = async (...more: string[]): Promise<void> => {
    await member.process.stop();
    const flags = [...memberAddressFlags(member), `--initial-cluster=m1=${member.peerUrl}`];
    const process = new TestProcess(etcd, [...flags, ...more]);
    try {
      await healthy({ ...member, process });
    } finally {
      await process.stop();
    }
  };
  const refusal = 'member/snap/.touch: is a directory';
  await cluster.etcdctl(['put', 'greeting', 'hello']);
  await expect(startEtcd()).rejects.toThrow(refusal);
  await expect(startEtcd(`--wal-dir=${cluster.directory}/wal`)).rejects.toThrow(refusal);

  // Earlier releases have no guard, so their directories can contain the files of an etcd.
  fs.rmSync(join(member.dataDir, 'member/snap/.touch'), { recursive: true });
  await startEtcd();
  cluster.startMember(member);
  await cluster.ready();
  expect((await cluster.etcdctl(['get', 'greeting'])).stdout).toBe('greeting\nhello\n');
  await expect(startEtcd()).rejects.toThrow(refusal);
});
