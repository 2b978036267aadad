/** Recovery from an exhausted space quota: delete, compact, disarm the alarm, and write again. */
import { encodeUtf8 } from '@conclave/base';
import { TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import type { MemberSlot } from '../testing/cluster/cluster.js';
import { httpGet, until } from '../testing/process.js';
import { RawClient } from '../testing/clients/raw-client.js';

const MIB = 1024 * 1024;
const QUOTA = 6 * MIB;
const VALUE = new Uint8Array(MIB / 4).fill(7);

/** Writes until a put is rejected, and returns the number of accepted puts. */
async function fill(
  client: RawClient,
  member: MemberSlot,
  prefix: string,
  max: number,
): Promise<number> {
  for (let i = 0; i < max; i++) {
    // The size includes a put once its batch is written to RocksDB.
    const bytes = i * VALUE.length;
    if (bytes > QUOTA - MIB) await until(async () => (await inUse(member)) >= bytes);
    try {
      await client.put({ key: encodeUtf8(`${prefix}${i}`), value: VALUE });
    } catch (error) {
      expect(String(error)).toContain('database space exceeded');
      return i;
    }
  }
  return max;
}

async function inUse(member: MemberSlot): Promise<number> {
  const { body } = await httpGet(`${member.clientUrl}/metrics`);
  return Number(/^etcd_mvcc_db_total_size_in_use_in_bytes (\S+)$/m.exec(body)?.[1]);
}

test('deletes and a compaction free space on every member, with or without a restart', async () => {
  const flags = ['--quota-backend-bytes', String(QUOTA)];
  const cluster = await TestCluster.start({ members: 3, flags });
  const [first, second] = cluster.members as [MemberSlot, MemberSlot];
  const client = new RawClient(first.clientUrl);
  const ctl = async (...args: string[]): Promise<string> => {
    const result = await etcdctl(first.clientUrl, ['--command-timeout', '30s', ...args]);
    expect(result).toMatchObject({ code: 0 });
    return result.stdout;
  };
  try {
    const taken = await fill(client, first, 'big/', 40);
    expect(taken * VALUE.length).toBeGreaterThan(QUOTA / 2);
    expect(taken * VALUE.length).toBeLessThanOrEqual(QUOTA);
    await until('the alarm', async () => (await ctl('alarm', 'list')).includes('NOSPACE'));
    // Deletes are allowed during the alarm, because they free space.
    await ctl('del', 'big/', '--prefix');
    const { revision } = (await client.range({ key: encodeUtf8('k') })).header ?? { revision: 0 };
    await second.process.stop('SIGKILL');
    // If the killed member was the leader, the first attempt fails with a leader change.
    await until('compacted', async () => {
      const { code, stderr } = await etcdctl(first.clientUrl, ['compact', String(revision)]);
      return code === 0 || stderr.includes('has been compacted');
    });
    cluster.startMember(second);
    for (const member of cluster.members) {
      await until(
        `${member.name} gave the space back`,
        async () => (await inUse(member)) < VALUE.length,
      );
    }
    await ctl('alarm', 'disarm');
    expect(await fill(client, first, 'more/', taken - 1)).toBe(taken - 1);
    expect(await ctl('alarm', 'list')).toBe('');
  } finally {
    client.close();
    await cluster.stop();
  }
});
