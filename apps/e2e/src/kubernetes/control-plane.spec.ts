/**
 * Runs a Kubernetes control plane on Conclave: one API server connected to the members, one connected to
 * a gateway, the controller manager and `kubectl`. The cluster has the quotas that the guide recommends.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { codeBlocks, consoleSteps, outputPattern } from '../testing/doc-blocks.js';
import { ApiServer } from '../testing/kubernetes/control-plane.js';
import { runApp, until } from '../testing/process.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';

jest.setTimeout(600_000);

const withKubernetes = testWithPrograms('kube-apiserver', 'kube-controller-manager', 'kubectl');
const GUIDE = 'docs/guides/operators/kubernetes.md';
const REPLICAS = 30;
/** The other controllers would be idle, because the tests create none of their objects. */
const CONTROLLERS = [
  'deployment',
  'replicaset',
  'namespace',
  'garbagecollector',
  'serviceaccount',
  'serviceaccount-token',
  'root-ca-cert-publisher',
];
/** Some control plane actions wait for leases to expire. */
const SETTLE_MS = 90_000;

let cluster: TestCluster;
const servers: ApiServer[] = [];

beforeAll(async () => {
  if (withKubernetes === test.skip) return;
  cluster = await TestCluster.start({
    members: 3,
    gateways: 1,
    tls: 'per-process',
    flags: ['--client-cert-auth'],
    gatewayFlags: () => ['--client-cert-auth'],
  });
  const members = cluster.members.map(({ clientUrl }) => clientUrl);
  // Start the servers sequentially, because the first one creates the initial objects.
  for (const [name, endpoints] of Object.entries({ a1: members, a2: [cluster.gatewayUrl] })) {
    await cluster.pki.certify(name);
    servers.push(await ApiServer.start(cluster, name, endpoints));
  }
  const guide = consoleSteps(GUIDE, 'Recommended quotas');
  for (const { command } of guide) await conclavectl(...command.split(' ').slice(1));
  servers[1]?.startControllers(cluster, `--controllers=${CONTROLLERS.join()}`);
});

afterAll(() => cluster?.stop());

async function conclavectl(...args: string[]): Promise<void> {
  const tls = cluster.pki.clientFlags('client');
  const connection = ['--endpoints', cluster.gatewayUrl, '--command-timeout', '30s', ...tls];
  const result = await runApp('cli', [...args, ...connection], { timeoutMs: 60_000 });
  expect(result).toMatchObject({ code: 0 });
}

/** Writes an object to a file for `kubectl create -f`, and returns the path. */
function manifest(apiVersion: string, kind: string, name: string, fields: object): string {
  const file = join(cluster.directory, `${kind}-${name}.json`);
  writeFileSync(file, JSON.stringify({ apiVersion, kind, metadata: { name }, ...fields }));
  return file;
}

async function leader(): Promise<MemberSlot> {
  const urls = cluster.members.map(({ clientUrl }) => clientUrl).join(',');
  const { stdout } = await cluster.etcdctlWithTls(urls, ['endpoint', 'status', '-w', 'json']);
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
  const { stdout } = await cluster.etcdctlWithTls(cluster.gatewayUrl, all);
  expect(stdout).toContain('/registry/namespaces/default');
  expect(stdout.split('\n').filter((key) => /\/demo(\/|$)/.test(key))).toEqual([]);
});

withKubernetes('with the events prefix full, node leases and a rollout continue', async () => {
  const [straight, behind] = servers as [ApiServer, ApiServer];
  const involvedObject = { kind: 'Pod', name: 'api', namespace: 'default' };
  const event = (name: string): string => manifest('v1', 'Event', name, { involvedObject });
  await straight.reported('create', '-f', event('accepted'));
  await conclavectl('quota', 'set', '/registry/events/', '--bytes', '100');
  const [documented = ''] = codeBlocks(GUIDE, 'text', 'Recommended quotas');
  for (const server of servers) {
    const { stderr } = await server.kubectl('create', '-f', event('rejected'));
    expect(stderr).toMatch(new RegExp(outputPattern(documented.trim())));
  }

  const lease = manifest('coordination.k8s.io/v1', 'Lease', 'node-1', { spec: {} });
  await straight.reported('create', '-n', 'kube-node-lease', '-f', lease);
  const renewal = JSON.stringify({ spec: { renewTime: '2030-01-01T00:00:00.000000Z' } });
  await behind.reported('patch', '-n', 'kube-node-lease', 'lease/node-1', '-p', renewal);

  const images = ['get', 'pods', '-o', 'jsonpath={.items[*].spec.containers[0].image}'];
  const rolledOut = (image: string): Promise<void> => {
    const isDone = async () => (await behind.reported(...images)) === `${image} ${image}`;
    return until(`all pods run ${image}`, isDone, SETTLE_MS);
  };
  await behind.reported('create', 'deployment', 'api', '--image=api:1', '--replicas=2');
  await rolledOut('api:1');
  // Without kubelets, no pod becomes ready, so the rollout must not wait for that.
  const strategy = { rollingUpdate: { maxUnavailable: '100%' } };
  const template = { spec: { containers: [{ name: 'api', image: 'api:2' }] } };
  const update = JSON.stringify({ spec: { strategy, template } });
  await behind.reported('patch', 'deployment/api', '-p', update);
  await rolledOut('api:2');
});
