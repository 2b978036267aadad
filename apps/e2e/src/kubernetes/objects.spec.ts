/** Compares how `conclavectl` shows the objects that a real kube-apiserver stored with kubectl's output. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { TestCluster } from '../testing/cluster/cluster.js';
import { ApiServer } from '../testing/kubernetes/control-plane.js';
import { TESTDATA_DIR } from '../testing/paths.js';
import { type TestProcess, runApp, until } from '../testing/process.js';

const withKubernetes = testWithPrograms('kube-apiserver', 'kubectl');
const OBJECTS = join(TESTDATA_DIR, 'kubernetes/objects.yaml');
const SETTLE_MS = 60_000;

interface KubernetesObject {
  readonly metadata: { readonly uid: string; resourceVersion?: string };
}

const started: TestProcess[] = [];
let cluster: TestCluster;
let server: ApiServer;

beforeAll(async () => {
  if (withKubernetes === test.skip) return;
  cluster = await TestCluster.start({ members: 1 });
  const keys = [{ name: 'key1', secret: Buffer.alloc(32, 1).toString('base64') }];
  const encryption = writeJson('encryption', {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'EncryptionConfiguration',
    resources: [{ resources: ['podtemplates'], providers: [{ aescbc: { keys } }] }],
  });
  server = await ApiServer.startWith({ directory: cluster.directory, started }, 'api', [
    `--etcd-servers=${cluster.members[0]?.clientUrl}`,
    `--encryption-provider-config=${encryption}`,
  ]);
  // The API server creates the default namespace in the background, and admits a pod only after it
  // has seen the pod's service account.
  const isApplied = async () => (await server.kubectl('apply', '-f', OBJECTS)).code === 0;
  await until('the objects are created', isApplied, SETTLE_MS).catch(() =>
    server.reported('apply', '-f', OBJECTS),
  );
});

afterAll(async () => {
  await Promise.all(started.map((process) => process.stop('SIGKILL')));
  await cluster?.stop();
});

function writeJson(name: string, object: object): string {
  const file = join(cluster.directory, `${name}.json`);
  writeFileSync(file, JSON.stringify(object));
  return file;
}

async function conclavectl(...args: string[]): Promise<string> {
  const connection = [`--endpoints=${cluster.members[0]?.clientUrl}`, '--command-timeout=30s'];
  const result = await runApp('cli', [...args, ...connection], { timeoutMs: 60_000 });
  expect(result).toMatchObject({ code: 0 });
  return result.stdout;
}

/** Returns the number of objects that `kubectl get SELECTION` lists. */
async function expectSameAsKubectl(prefix: string, ...selection: string[]): Promise<number> {
  let expected: KubernetesObject[] = [];
  let actual: unknown[] = [];
  // The API server's own controllers may update an object between the two reads.
  const isSame = async (): Promise<boolean> => {
    const list = await server.reported('get', ...selection, '-o', 'yaml', '--show-managed-fields');
    expected = parse(list).items;
    // The resource version is the key's revision, and is not part of the value.
    for (const { metadata } of expected) delete metadata.resourceVersion;
    const flags = ['--decode', '--show-secrets', '--print-value-only'];
    const documents = parseAllDocuments(await conclavectl('get', '--prefix', prefix, ...flags));
    const objects: (KubernetesObject | null)[] = documents.map((document) => document.toJS());
    actual = expected.map(({ metadata }) =>
      objects.find((one) => one?.metadata.uid === metadata.uid),
    );
    return isDeepStrictEqual(actual, expected);
  };
  await until('the objects are equal', isSame, SETTLE_MS).catch(() => isSame());
  expect(actual).toEqual(expected);
  return expected.length;
}

withKubernetes('get --decode shows built-in objects as kubectl does', async () => {
  // A new claim is stored without a phase, and the API server adds one when it reads the claim.
  const status = '{"status":{"phase":"Lost"}}';
  await server.reported('patch', 'pvc/data', '--subresource=status', '-p', status);
  expect(await expectSameAsKubectl('/registry/', '-f', OBJECTS)).toBeGreaterThan(30);
});

withKubernetes('get --decode shows custom resources as kubectl does', async () => {
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  };
  const definition = writeJson('definition', {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: 'widgets.example.org' },
    spec: {
      group: 'example.org',
      scope: 'Cluster',
      names: { kind: 'Widget', plural: 'widgets' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await server.reported('create', '-f', definition);
  const widget = writeJson('widget', {
    apiVersion: 'example.org/v1',
    kind: 'Widget',
    metadata: { name: 'one' },
    spec: { sizes: [1, 2.5], note: 'a: b\nc' },
  });
  const path = '/apis/example.org/v1/widgets';
  const isCreated = async () =>
    (await server.kubectl('create', '--raw', path, '-f', widget)).code === 0;
  await until('the custom resource is created', isCreated, SETTLE_MS);
  const isListed = async () => (await server.kubectl('get', 'widgets')).code === 0;
  await until('kubectl knows the resource', isListed, SETTLE_MS);
  expect(await expectSameAsKubectl('/registry/example.org/', 'widgets')).toBe(1);
});

withKubernetes('history and diff compare objects by line, and hide secret values', async () => {
  const { header } = JSON.parse(await conclavectl('get', 'none', '-w', 'json'));
  await server.reported('set', 'image', 'deployment/web', 'web=web:2');
  await server.reported('patch', 'secret/db', '-p', '{"stringData":{"password":"hunter2"}}');
  const diff = await conclavectl(
    'diff',
    '--rev',
    String(header.revision),
    '/registry/',
    '--prefix',
  );
  expect(diff).toMatch(/^- +image: web:1\n\+ +image: web:2$/m);
  expect(diff).toContain('-  password: (hidden)\n+  password: (hidden, changed)\n');

  const key = '/registry/secrets/default/db';
  const hidden = [
    diff,
    await conclavectl('history', key),
    await conclavectl('get', '--decode', key),
  ];
  expect(hidden.join()).not.toMatch(/hunter|aHVudGVy/);
  expect(await conclavectl('history', key, '--show-secrets')).toContain(btoa('hunter2'));
  expect(await conclavectl('get', key, '--print-value-only')).toMatch(/^k8s.*hunter2/s);
});

withKubernetes('get --decode labels an encrypted object', async () => {
  const template = writeJson('template', {
    apiVersion: 'v1',
    kind: 'PodTemplate',
    metadata: { name: 'web' },
    template: { spec: { containers: [{ name: 'web', image: 'web:1' }] } },
  });
  await server.reported('create', '-f', template);
  expect(await conclavectl('get', '--decode', '/registry/podtemplates/default/web')).toMatch(
    /^# Encrypted by the Kubernetes API server \(aescbc, key1\), \d+ bytes$/m,
  );
});
