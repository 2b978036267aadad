import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { RawClient } from '../testing/clients/raw-client.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { until } from '../testing/process.js';

test('only a member with little memory uploads a backup in small parts', async () => {
  const cluster = await TestCluster.start({ members: 1 });
  const member = cluster.members[0] as MemberSlot;
  const client = new RawClient(member.clientUrl);
  const countParts = async (limit: string): Promise<number> => {
    const directory = join(cluster.directory, limit);
    mkdirSync(directory);
    await member.process.stop();
    cluster.startMember(member, [`--memory-limit=${limit}`, `--backup-url=file://${directory}`]);
    await until('a backup', () => member.process.output.includes('uploaded full backup'), 60_000);
    const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
    return names.filter((name) => name.includes('/parts/')).length;
  };
  try {
    for (let n = 1; n <= 24; n++)
      await client.put({ key: Uint8Array.of(n), value: randomBytes(2 ** 18) });
    expect(await countParts('256MiB')).toBeGreaterThanOrEqual(3);
    expect(await countParts('512MiB')).toBe(1);
  } finally {
    client.close();
    await cluster.stop();
  }
}, 180_000);
