/**
 * Runs a Kubernetes control plane on Conclave: one API server connected to the members, one connected to
 * a gateway, the controller manager and `kubectl`.
 */
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { ApiServer } from '../testing/kubernetes/control-plane.js';
import { until } from '../testing/process.js';
import { SecureCluster, type SecureMember } from '../testing/tls/secure-cluster.js';

jest.setTimeout(600_000);

const withKubernetes = testWithPrograms('kube-apiserver', 'kube-controller-manager', 'kubectl');
const REPLICAS = 30;
/** Some control plane actions wait for leases to expire. */
const SETTLE_MS = 90_000;

let cluster: SecureCluster;
const servers: ApiServer[] = [];

beforeAll(async () => {
  if (withKubernetes === test.skip) return;
  cluster = await SecureCluster.start(['--client-cert-auth']);
  const members = cluster.members.map(({ clientUrl }) => clientUrl);
  // Start the servers sequentially, because the first one creates the initial objects.
  for (const [name, endpoints] of Object.entries({ a1: members, a2: [cluster.gatewayUrl] })) {
    await cluster.certify(name);
    servers.push(await ApiServer.start(cluster, name, endpoints));
  }
  servers[1]?.startControllers(cluster);
});

afterAll(() => cluster?.stop());

async function leader(): Promise<SecureMember> {
  const urls = cluster.members.map(({ clientUrl }) => clientUrl).join(',');
  const { stdout } = await cluster.etcdctl(urls, ['endpoint', 'status', '-w', 'json']);
  const all: { Endpoint: string; Status: { leader: number; header: { member_id: number } } }[] =
    JSON.parse(stdout);
  const leads = all.find(({ Status }) => Status.leader === Status.header.member_id);
  const found = cluster.members.find(({ clientUrl }) => clientUrl === leads?.Endpoint);
  if (found === undefined) throw new Error(`no leader: ${stdout}`);
  return found;
}

const podsOf = async (server: ApiServer): Promise<string[]> =>
  (await server.reported('get', 'pods', '-n', 'demo', '-o', 'name')).split('\n').filter(Boolean);

withKubernetes('a deployment is rolled out and scaled up while the leader is killed', async () => {
  const [straight, behind] = servers as [ApiServer, ApiServer];
  await straight.reported('create', 'namespace', 'demo');
  const watched = straight.watch(cluster, 'pods', '-n', 'demo');
  await behind.reported('create', 'deployment', 'web', '--image=web:1', '-n', 'demo');
  await until('there is a pod', async () => (await podsOf(straight)).length === 1, SETTLE_MS);
  const dead = await leader();
  await dead.process.stop('SIGKILL');
  await behind.reported('scale', 'deployment/web', `--replicas=${REPLICAS}`, '-n', 'demo');
  const isGrown = async (): Promise<boolean> => (await podsOf(behind)).length === REPLICAS;
  await until('all pods are there', isGrown, SETTLE_MS);
  cluster.startMember(dead);
  const pods = await podsOf(straight);
  expect(pods).toEqual(await podsOf(behind));
  const seen = (): Set<string> => new Set(watched.output.split('\n').filter(Boolean));
  await until('the watch has seen them', () => pods.every((pod) => seen().has(pod)));
});

withKubernetes('both API servers serve up-to-date lists from their caches', async () => {
  for (const server of servers) {
    const name = 'apiserver_watch_cache_consistent_read_total';
    expect(await server.metric(name, 'success="true"')).toBeGreaterThan(0);
    expect(await server.metric(name, 'success="false"')).toBe(0);
  }
});

withKubernetes('a deleted namespace leaves no keys in the store', async () => {
  const [straight] = servers as [ApiServer];
  await straight.reported('delete', 'namespace', 'demo', '--timeout=80s');
  const all = ['get', '/registry/', '--prefix', '--keys-only'];
  const { stdout } = await cluster.etcdctl(cluster.gatewayUrl, all);
  expect(stdout).toContain('/registry/namespaces/default');
  expect(stdout.split('\n').filter((key) => /\/demo(\/|$)/.test(key))).toEqual([]);
});
