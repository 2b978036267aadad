/** Corruption checks on a three-member cluster in which one member's data has diverged. */
import { encodeUtf8 } from '@conclave/base';
import { type MemberSlot, type TestCluster, etcdctl } from '../testing/cluster/cluster.js';
import { startCorruptedCluster } from '../testing/cluster/corrupted-cluster.js';
import { until } from '../testing/process.js';

const MISMATCH = 'Detected compaction hash mismatch';

const wrote = (cluster: TestCluster, message: string): boolean =>
  cluster.members.some(({ process }) => process.output.includes(message));

test('a corrupted member fails the initial corruption check and does not start', async () => {
  const [cluster, last, client] = await startCorruptedCluster([
    '--feature-gates',
    'InitialCorruptCheck=true',
  ]);
  try {
    cluster.startMember(last);
    expect(await last.process.ended).toEqual({ code: 1, signal: null });
    expect(last.process.output).toContain('found data inconsistency with peers');
    // An intact member starts, and logs the members with which it was compared.
    const [first] = cluster.members as [MemberSlot];
    await first.process.stop('SIGTERM');
    cluster.startMember(first);
    const passed = 'initial corruption checking passed; no corruption';
    await until('it starts', () => first.process.output.includes(passed));
  } finally {
    client.close();
    await cluster.stop();
  }
});

test('an altered value fails the initial check, and the scrub raises the alarm', async () => {
  const [cluster, last, client] = await startCorruptedCluster([], 'altered');
  try {
    cluster.startMember(last, ['--feature-gates', 'InitialCorruptCheck=true']);
    expect(await last.process.ended).toEqual({ code: 1, signal: null });
    expect(last.process.output).toContain('the value of revision 2 is missing or altered');
    cluster.startMember(last, ['--scrub-interval', '1s']);
    const alarms = async (): Promise<string> =>
      (await etcdctl(cluster.endpoints, ['alarm', 'list'])).stdout;
    await until('the alarm is raised', async () => (await alarms()) !== '');
    const members = await etcdctl(cluster.endpoints, ['member', 'list']);
    const id = /^([0-9a-f]+), started, m3,/m.exec(members.stdout)?.[1] ?? '0';
    expect(await alarms()).toBe(`memberID:${BigInt(`0x${id}`)} alarm:CORRUPT \n`);
    expect(last.process.output).toContain('scrub found a missing or altered value');
  } finally {
    client.close();
    await cluster.stop();
  }
});

test.each([
  ['state', ['--corrupt-check-time', '1s']],
  ['compactions', ['--experimental-compact-hash-check-enabled', '--compact-hash-check-time', '1s']],
])(
  'comparing %s, the leader reports the corrupted member and writes are rejected',
  async (what, flags) => {
    const [cluster, last, client] = await startCorruptedCluster(flags);
    const key = encodeUtf8('k');
    try {
      cluster.startMember(last);
      if (what === 'compactions') {
        expect(wrote(cluster, MISMATCH)).toBe(false);
        const { header } = await client.put({ key: encodeUtf8('l') });
        await etcdctl(cluster.endpoints, ['compact', String(header?.revision)]);
      }
      await until('the mismatch is found', () => wrote(cluster, MISMATCH));
      await until('nothing is written', async () => {
        const text = await client.put({ key }).then(() => '', String);
        return text.includes('etcdserver: corrupt cluster');
      });
      const members = await etcdctl(cluster.endpoints, ['member', 'list']);
      const id = /^([0-9a-f]+), started, m3,/m.exec(members.stdout)?.[1] ?? '0';
      const alarms = await etcdctl(cluster.endpoints, ['alarm', 'list']);
      expect(alarms.stdout).toBe(`memberID:${BigInt(`0x${id}`)} alarm:CORRUPT \n`);
      expect((await client.range({ key })).kvs).toHaveLength(1);
    } finally {
      client.close();
      await cluster.stop();
    }
  },
);
