/** Runs a discovery service whose etcd backend requires TLS and client certificates. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Authority, type Certificate } from '../testing/tls/certificates.js';
import { placeFlags } from '../testing/cluster/cluster.js';
import { DiscoveryWorld, http } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, healthy, httpGet, run, startApp, until } from '../testing/process.js';

jest.setTimeout(60_000);

let world: DiscoveryWorld;
let authority: Authority;
let client: Certificate;
let otherKey: string;
let etcd: TestProcess;
let backend: string;

beforeAll(async () => {
  world = new DiscoveryWorld();
  authority = await Authority.make(world.directory, 'authority');
  const server = await authority.sign('server');
  client = await authority.sign('client');
  otherKey = server.key;
  const [clientPort, peerPort] = await freePorts(2);
  backend = `https://127.0.0.1:${clientPort}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  const dataDir = join(world.directory, 'secure');
  etcd = new TestProcess('etcd', [
    ...placeFlags({ name: 'secure', dataDir, clientUrl: backend, peerUrl: peer }),
    ...['--initial-cluster', `secure=${peer}`],
    ...['--cert-file', server.cert, '--key-file', server.key],
    ...['--client-cert-auth', '--trusted-ca-file', authority.cert],
  ]);
  await until('etcd serves', () => etcd.output.includes('ready to serve client requests'));
});

afterAll(async () => {
  await world.stop();
  await etcd.stop('SIGKILL');
});

function files(ca: string, own: Certificate | null): string[] {
  const flags = ['--backend', backend, '--backend-cacert', ca];
  return own === null ? flags : [...flags, '--backend-cert', own.cert, '--backend-key', own.key];
}

/** Starts a service that cannot connect to its backend, and returns the error that it reports. */
async function trouble(flags: readonly string[]): Promise<string> {
  const [port = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const service = startApp('discovery', ['--listen-client-urls', url, ...flags]);
  try {
    await until('it listens', () => service.output.includes('registry is unavailable'));
    expect(service.output).not.toContain('ready to serve client requests');
    expect((await http('GET', `${url}/healthz`)).status).toBe(503);
    expect((await httpGet(`${url}/new?size=1`)).body).toBe('unable to generate token\n');
    await until('it says why', () => service.output.includes('"error":'));
    return service.output;
  } finally {
    await service.stop('SIGKILL');
  }
}

test('with valid files, an etcd cluster forms through the service', async () => {
  const [port = 0] = await freePorts(1);
  await world.startDiscovery(port, files(authority.cert, client));
  const token = (await httpGet(`http://127.0.0.1:${port}/new?size=2`)).body;
  const first = await world.startMember('etcd', 'n1', ['--discovery', token]);
  const second = await world.startMember('etcd', 'n2', ['--discovery', token]);
  await healthy([first, second]);
});

test('a backend certificate from another CA is rejected', async () => {
  const other = await Authority.make(world.directory, 'other');
  expect(await trouble(files(other.cert, client))).toMatch(/certificate/);
});

test('the backend rejects a service without a client certificate', async () => {
  expect(await trouble(files(authority.cert, null))).toMatch(/certificate|closed|lost/);
});

test('the backend certificate is rejected if no CA is configured', async () => {
  expect(await trouble(['--backend', backend])).toMatch(/certificate/);
});

test.each([
  ['is not there', (dir: string) => ['--backend-cacert', join(dir, 'none')], 'cannot read /'],
  [
    'is not a valid certificate',
    (dir: string) => ['--backend-cacert', join(dir, 'text')],
    'text is not a valid cert',
  ],
  [
    'is the key of another certificate',
    () => ['--backend-cert', client.cert, '--backend-key', otherKey],
    '--backend-cert, --backend-key: ',
  ],
])('a file that %s fails start-up with one line', async (_what, flags, text) => {
  writeFileSync(join(world.directory, 'text'), '-----BEGIN CERTIFICATE-----\nno\n');
  const args = ['--backend', backend, ...flags(world.directory)];
  const ran = await run(process.execPath, [bundle('discovery'), ...args]);
  expect(ran.code).toBe(1);
  expect(ran.stderr).toContain(text);
  expect(ran.stderr.trim().split('\n')).toHaveLength(1);
});
