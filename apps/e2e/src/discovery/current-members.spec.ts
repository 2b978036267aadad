/**
 * A token leads to the current members after all initial members were replaced, and after a restore.
 * Each case covers one combination of discovery protocol and registry store.
 */
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import { sampledEach } from '@conclave/testkit/exhaustive';
import { logged } from '../testing/cluster/auto-join.js';
import { conclavectl } from '../testing/cluster/membership.js';
import {
  DiscoveryEnvironment,
  type JoiningMember,
  http,
} from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, healthy, httpGet, runApp, startApp, until } from '../testing/process.js';

const WAIT_MS = 60_000;
const TOKEN = 'my-cluster';

let environment: DiscoveryEnvironment;
let serviceUrl: string;
let service: TestProcess;

beforeEach(() => {
  environment = new DiscoveryEnvironment();
});

afterEach(() => environment.stop());

/** Starts the service with a token for one member, and returns the discovery flags. */
async function createToken(protocol: 'v2' | 'v3', store: 'local' | 'cluster'): Promise<string[]> {
  const backend =
    store === 'cluster' ? await environment.startMember('conclave', 'backend', []) : null;
  if (backend !== null) await healthy(backend, WAIT_MS);
  const [port = 0] = await freePorts(1);
  serviceUrl = `http://127.0.0.1:${port}`;
  const backendFlags = backend === null ? [] : ['--backend', backend.clientUrl];
  service = await environment.startDiscovery(port, [
    '--initial-tokens',
    `${TOKEN}=1`,
    ...backendFlags,
  ]);
  await until(
    'the token exists',
    async () => (await httpGet(`${serviceUrl}/${TOKEN}`)).status === 200,
    WAIT_MS,
  );
  if (protocol === 'v2') return ['--discovery', `${serviceUrl}/${TOKEN}`];
  return ['--discovery-token', TOKEN, '--discovery-endpoints', backend?.clientUrl ?? ''];
}

async function publishedNames(): Promise<string> {
  const { status, body } = await httpGet(`${serviceUrl}/v1/clusters/${TOKEN}`);
  if (status !== 200) return '';
  const { current } = JSON.parse(body) as { current: { members: { name: string }[] } | null };
  return current?.members.map(({ name }) => name).join() ?? '';
}

async function resetToken(): Promise<void> {
  expect((await http('DELETE', `${serviceUrl}/${TOKEN}/_config/cluster`)).status).toBe(200);
}

function waitUntilPublished(name: string): Promise<void> {
  return until(`the token lists ${name}`, async () => (await publishedNames()) === name, WAIT_MS);
}

async function startGateway(flags: readonly string[]): Promise<string> {
  const [port] = await freePorts(1);
  const clientUrl = `http://127.0.0.1:${port}`;
  const gateway = startApp('gateway', ['--listen-client-urls', clientUrl, ...flags]);
  environment.keep(gateway);
  await healthy({ name: 'the gateway', clientUrl, process: gateway }, WAIT_MS);
  return clientUrl;
}

async function withClient<T>(endpoints: string, use: (client: Client) => Promise<T>): Promise<T> {
  const client = new Client({ endpoints, timeoutMs: WAIT_MS });
  return use(client).finally(() => client.close());
}

const valueAt = (url: string): Promise<string | undefined> =>
  withClient(url, async ({ kv }) => (await kv.get('key'))?.text());

/** Restores a backup of `source` into a new cluster at new addresses, and stops `source`. */
async function restore(source: JoiningMember, flags: readonly string[]): Promise<JoiningMember> {
  const file = join(environment.directory, 'backup.db');
  expect(await conclavectl(source.clientUrl, ['snapshot', 'save', file])).toMatchObject({
    code: 0,
  });
  await source.process.stop('SIGTERM');
  const restored = await environment.reserve('restored');
  const result = await runApp('cli', [
    'snapshot',
    'restore',
    file,
    '--name',
    restored.name,
    `--data-dir=${join(environment.directory, restored.name)}`,
    `--initial-cluster=${restored.name}=${restored.peerUrl}`,
    `--initial-advertise-peer-urls=${restored.peerUrl}`,
  ]);
  expect(result).toMatchObject({ code: 0 });
  environment.restartMember('conclave', restored, flags);
  return restored;
}

sampledEach<['v2' | 'v3', 'local' | 'cluster']>(
  test,
  [
    ['v2', 'local'],
    ['v3', 'cluster'],
  ],
  [['v2', 'cluster']],
)('%s discovery with the %s store follows a restore', async (protocol, store) => {
  const flags = await createToken(protocol, store);
  const first = await environment.startMember('conclave', 'first', flags);
  await waitUntilPublished('first');
  await withClient(first.clientUrl, ({ kv }) => kv.put('key', 'value'));
  const restored = await restore(first, flags);
  // At other peer URLs, the restored cluster could run beside the first one.
  await logged(restored, 'another cluster uses the token');
  expect(await publishedNames()).toBe('first');
  await resetToken();
  await waitUntilPublished('restored');
  expect(await valueAt(await startGateway(flags))).toBe('value');

  // A member that lost its data does not bootstrap again.
  const wiped = { ...first, name: 'wiped' };
  environment.restartMember('conclave', wiped, ['--name', 'first', ...flags]);
  expect(await wiped.process.ended).toMatchObject({ code: 1 });
  expect(wiped.process.output).toContain('discovery: found duplicate id');

  // The old cluster still runs, but does not take the token back.
  environment.restartMember('conclave', first, flags);
  const isSuperseded = (): boolean =>
    first.process.output.includes('a newer cluster uses the token');
  await until('the old cluster is superseded', isSuperseded, WAIT_MS);
  expect(await publishedNames()).toBe('restored');
});

test('a new gateway finds the cluster after its only initial member was replaced', async () => {
  const flags = [...(await createToken('v2', 'local')), '--auto-join'];
  const first = await environment.startMember('conclave', 'first', flags);
  await waitUntilPublished('first');
  await withClient(first.clientUrl, ({ kv }) => kv.put('key', 'value'));
  const grown = [...flags, '--grow-to=2'];
  const second = await environment.startMember('conclave', 'second', grown);
  const isVoter = async (): Promise<boolean> =>
    /, second, .*, false$/m.test((await conclavectl(first.clientUrl, ['member', 'list'])).stdout);
  await until('the new member is promoted', isVoter, WAIT_MS);
  await healthy(second, WAIT_MS);
  const removal = ['member', 'remove', '--ignore-missing', 'first', 'unknown'];
  expect(await conclavectl(second.clientUrl, removal, 2 * WAIT_MS)).toMatchObject({ code: 0 });
  await first.process.stop();
  await waitUntilPublished('second');
  expect(await valueAt(await startGateway(flags.slice(0, -1)))).toBe('value');
  // A further member can only find the cluster through the publication.
  await healthy(await environment.startMember('conclave', 'third', grown), WAIT_MS);
});

test('a cluster repairs a token that the service has lost, and reports a second cluster in it', async () => {
  const flags = [...(await createToken('v2', 'local')), '--auto-join'];
  const loseData = async (folder: string): Promise<void> => {
    await service.stop('SIGKILL');
    const port = Number(new URL(serviceUrl).port);
    service = await environment.startDiscovery(port, ['--initial-tokens', `${TOKEN}=1`], folder);
  };
  const first = await environment.startMember('conclave', 'first', flags);
  await waitUntilPublished('first');
  await loseData('empty');
  await waitUntilPublished('first');

  // While no member of the first cluster runs, nothing shows that it exists.
  await first.process.stop('SIGKILL');
  await loseData('empty-again');
  await environment.startMember('conclave', 'second', flags);
  await waitUntilPublished('second');
  environment.restartMember('conclave', first, flags);
  await logged(first, 'another cluster uses the token');
  expect((await conclavectl(first.clientUrl, ['doctor'])).stdout).toContain('discovery token');
  expect(await publishedNames()).toBe('second');
});

test('etcd reads a token that has a publication like any other', async () => {
  const flags = await createToken('v2', 'local');
  await environment.startMember('conclave', 'first', flags);
  await waitUntilPublished('first');
  // The proxy fallback would keep etcd running.
  const late = await environment.startMember('etcd', 'late', [
    ...flags,
    '--discovery-fallback',
    'exit',
  ]);
  await late.process.ended;
  expect(late.process.output).toContain('discovery: cluster is full');
});
