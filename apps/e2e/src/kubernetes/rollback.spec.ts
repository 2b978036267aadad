/** Rolls back deleted Kubernetes objects from a continuous backup, under a running kube-apiserver. */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ArchivedCluster } from '../testing/archived-cluster.js';
import { ApiServer, type Workspace } from '../testing/kubernetes/control-plane.js';
import { until } from '../testing/process.js';

jest.setTimeout(400_000);

const withKubernetes = testWithPrograms('kube-apiserver', 'kubectl');
const RESOURCES = ['configmaps', 'deployments', 'secrets'];
const PASSWORD = 'correct-horse-battery';

let system: ArchivedCluster | undefined;
const started: Workspace['started'] = [];

afterAll(async () => {
  await Promise.all(started.map((process) => process.stop('SIGKILL')));
  await system?.stop();
});

withKubernetes(
  'deleted Deployments, ConfigMaps and Secrets return after a compaction',
  async () => {
    const store = (system = await ArchivedCluster.start());
    const workspace = { directory: store.cluster.directory, started };
    const server = await ApiServer.startWith(workspace, 'api', [
      `--etcd-servers=${store.clientUrl}`,
    ]);
    const kubectl = (words: string) => server.reported(...words.split(' '), '--namespace=shop');
    await kubectl('create namespace shop');
    for (const name of ['web', 'cart']) {
      await kubectl(`create deployment ${name} --image=${name}:1`);
      await kubectl(`create configmap ${name} --from-literal=color=blue`);
    }
    await kubectl(`create secret generic db --from-literal=password=${PASSWORD}`);
    const columns = 'KIND:.kind,NAME:.metadata.name,UID:.metadata.uid,DATA:.data,SPEC:.spec';
    const objects = () =>
      kubectl(`get ${RESOURCES.join()} --no-headers -o custom-columns=${columns}`);
    const [before, revision] = [await objects(), await store.revision()];
    expect(before.trim().split('\n')).toHaveLength(5);

    await kubectl(`delete ${RESOURCES.join()} --all`);
    await until('the objects are deleted', async () => (await objects()) === '', 90_000);
    await store.compact();

    const rollback = async (resource: string, ...more: string[]): Promise<string> => {
      const args = ['rollback', `/registry/${resource}/shop/`, '--to-revision', String(revision)];
      const { code, stdout, stderr } = await store.conclavectl([
        ...args,
        '--from',
        store.url,
        ...more,
      ]);
      expect([code, stderr]).toEqual([0, expect.stringContaining('from the backup')]);
      return stdout;
    };
    expect(await rollback('configmaps', '--yes')).toMatch(/^\+ +color: blue$/m);
    expect(await rollback('deployments', '--yes')).toMatch(/^\+[ -]+image: web:1$/m);
    const json = await rollback('secrets', '--dry-run', '-w', 'json');
    expect(json).toContain('/registry/secrets/shop/db');
    expect(json).not.toContain('"value');
    const text = await rollback('secrets', '--yes');
    expect(text).toContain('kind: Secret');
    expect(text).not.toMatch(new RegExp(`${PASSWORD}|${btoa(PASSWORD)}`));

    await until('kubectl shows the same objects', async () => (await objects()) === before, 90_000);
    await kubectl('scale deployment web --replicas=3');
    expect(await kubectl('get deployment web -o jsonpath={.spec.replicas}')).toBe('3');
  },
);
