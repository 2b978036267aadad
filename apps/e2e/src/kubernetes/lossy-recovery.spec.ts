/** Recovers from an old copy of the data directory, under a kube-apiserver that keeps running. */
import { cpSync, renameSync, rmSync } from 'node:fs';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { ApiServer, type Workspace } from '../testing/kubernetes/control-plane.js';
import { until } from '../testing/process.js';

jest.setTimeout(400_000);

const CONFIG_MAPS = '/api/v1/namespaces/shop/configmaps';

interface ObjectList {
  readonly metadata: { readonly resourceVersion: string };
  readonly items: readonly { readonly metadata: { readonly name: string } }[];
}

let cluster: TestCluster | undefined;
const started: Workspace['started'] = [];

afterAll(async () => {
  await Promise.all(started.map((process) => process.stop('SIGKILL')));
  await cluster?.stop();
});

testWithPrograms('kube-apiserver', 'kubectl')(
  'the watch cache forgets the lost writes, and makes its own clients list again',
  async () => {
    const store = (cluster = await TestCluster.start({ members: 1 }));
    const member = store.members[0] as MemberSlot;
    const server = await ApiServer.startWith({ directory: store.directory, started }, 'api', [
      `--etcd-servers=${member.clientUrl}`,
    ]);
    const kubectl = (words: string) => server.reported(...words.split(' '), '--namespace=shop');
    const get = (query: string) => server.kubectl('get', '--raw', `${CONFIG_MAPS}?${query}`);
    const cached = async (names: string): Promise<number> => {
      let version = 0;
      const isCached = async (): Promise<boolean> => {
        const { code, stdout } = await get('resourceVersion=0');
        const list = code === 0 ? (JSON.parse(stdout) as ObjectList) : null;
        version = Number(list?.metadata.resourceVersion);
        return list?.items.map(({ metadata }) => metadata.name).join() === names;
      };
      await until(`the cache has ${names}`, isCached, 120_000);
      return version;
    };
    await kubectl('create namespace shop');
    for (const name of ['deleted', 'kept']) await kubectl(`create configmap ${name}`);

    const copy = `${member.dataDir}.copy`;
    await member.process.stop('SIGTERM');
    cpSync(member.dataDir, copy, { recursive: true });
    store.startMember(member);
    await store.ready();
    await kubectl('create configmap lost');
    await kubectl('delete configmap deleted');
    const lostVersion = await cached('kept,lost');

    await member.process.stop('SIGKILL');
    rmSync(member.dataDir, { recursive: true });
    renameSync(copy, member.dataDir);
    store.startMember(member, ['--force-new-cluster']);
    await store.ready();

    expect(await cached('deleted,kept')).toBeGreaterThan(lostVersion);
    const resumed = await get(`watch=true&timeoutSeconds=5&resourceVersion=${lostVersion}`);
    expect(resumed.stdout + resumed.stderr).toContain('too old resource version');
    await kubectl('create configmap new');
    await cached('deleted,kept,new');
    expect(server.process.exit).toBeNull();
  },
);
