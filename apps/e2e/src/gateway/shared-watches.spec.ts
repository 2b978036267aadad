/** Standard clients watch the same keys through one gateway while members are killed. */
import { Etcd3 } from 'etcd3';
import { TestCluster } from '../testing/cluster/cluster.js';
import { TestProcess, httpGet, until } from '../testing/process.js';

const EACH = 4;
const WRITES = 90;

let cluster: TestCluster;
let client: Etcd3;
const watching: TestProcess[] = [];

beforeAll(async () => {
  cluster = await TestCluster.start({ members: 3, failover: true, gateways: 1 });
  client = new Etcd3({ hosts: cluster.endpoints });
});

afterAll(async () => {
  client?.close();
  await Promise.all(watching.map((one) => one.stop()));
  await cluster?.stop();
});

/** Returns the total number of watchers on all members. */
async function watchersOfMembers(): Promise<number> {
  const pages = await Promise.all(
    cluster.members.map(({ clientUrl }) => httpGet(`${clientUrl}/metrics`)),
  );
  const counts = pages.map(({ body }) => /^etcd_debugging_mvcc_watcher_total (\d+)$/m.exec(body));
  return counts.reduce((sum, count) => sum + Number(count?.[1]), 0);
}

function etcdctlWatch(...flags: string[]): TestProcess {
  const args = ['--endpoints', cluster.endpoints, 'watch', '--prefix', 'shared/', ...flags];
  const process = new TestProcess('etcdctl', args, { ETCDCTL_API: '3' });
  watching.push(process);
  return process;
}

test('every client sees each change once and in order, and members serve one watch of each kind', async () => {
  const plain = Array.from({ length: EACH }, () => etcdctlWatch());
  const full = Array.from({ length: EACH }, () => etcdctlWatch('--prev-kv'));
  const byNpm: string[][] = [];
  for (let i = 0; i < EACH; i++) {
    const seen: string[] = [];
    const watcher = await client.watch().prefix('shared/').create();
    watcher.on('put', (kv) => seen.push(kv.value.toString()));
    byNpm.push(seen);
  }
  const isShared = async (): Promise<boolean> => {
    await client.put('shared/before').value('before');
    return (await watchersOfMembers()) <= 3;
  };
  await until('all are there', async () => {
    await client.put('shared/before').value('before');
    return [...plain, ...full].every(({ output }) => output.includes('before'));
  });
  await until('the watches are shared', isShared);

  const written: string[] = [];
  for (let i = 0; i < WRITES; i++) {
    const member = cluster.members[(i / 30) | 0];
    if (member !== undefined && i % 30 === 10) await member.process.stop('SIGKILL');
    if (member !== undefined && i % 30 === 20) {
      cluster.startMember(member);
      await cluster.ready();
    }
    await client.put('shared/key').value(`v${i}`);
    written.push(`v${i}`);
  }
  const last = written.at(-1) as string;
  await until('all have the last change', () =>
    [...plain, ...full].every(({ output }) => output.endsWith(`shared/key\n${last}\n`)),
  );
  await until('so have those of npm', () => byNpm.every((seen) => seen.at(-1) === last));
  for (const seen of byNpm) expect(seen.filter((value) => value !== 'before')).toEqual(written);
  for (const { output } of plain) {
    const values = [...output.matchAll(/^PUT\nshared\/key\n(v\d+)$/gm)].map(([, value]) => value);
    expect(values).toEqual(written);
  }
  for (const { output } of full) {
    // Every event except the first carries the previous value.
    const pairs = [...output.matchAll(/^PUT\nshared\/key\n(v\d+)\nshared\/key\n(v\d+)$/gm)];
    const before = written.slice(0, -1).map((value, i) => [value, written[i + 1]]);
    expect(pairs.map(([, old, value]) => [old, value])).toEqual(before);
  }
  await until('the watches are shared again', isShared);
});
