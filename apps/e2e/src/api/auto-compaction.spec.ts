/** Auto-compaction: the leader proposes a compaction, and every member applies it. */
import { encodeUtf8 } from '@conclave/base';
import { TestCluster } from '../testing/cluster/cluster.js';
import { httpGet, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

test('every member compacts history older than the retention period, and keeps the keys', async () => {
  const flags = ['--auto-compaction-mode', 'periodic', '--auto-compaction-retention', '2s'];
  const cluster = await TestCluster.start({ members: 3, flags });
  const client = new RawClient(cluster.members[0]?.clientUrl as string);
  const key = encodeUtf8('k');
  try {
    for (let i = 1; i <= 5; i++) await client.put({ key, value: encodeUtf8(`${i}`) });
    const { revision } = (await client.range({ key })).header ?? { revision: 0 };
    for (const member of cluster.members) {
      await until(`${member.name} is compacted`, async () => {
        const { body } = await httpGet(`${member.clientUrl}/metrics`);
        const text = /^etcd_debugging_mvcc_compact_revision (\d+)$/m.exec(body)?.[1];
        return Number(text) === revision;
      });
    }
    await expect(client.range({ key, revision: revision - 1 })).rejects.toThrow('compacted');
    expect((await client.range({ key })).kvs.length).toBe(1);
    const completed = (): number =>
      cluster.members.filter((m) => m.process.output.includes('completed auto periodic compaction'))
        .length;
    await until('the compaction is logged', () => completed() > 0);
    expect(completed()).toBe(1);
  } finally {
    client.close();
    await cluster.stop();
  }
});
