/** Runs a discovery service whose etcd backend requires TLS and client certificates. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { TestCa, type Certificate } from '../testing/tls/certificates.js';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { DiscoveryEnvironment, http } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, healthy, httpGet, run, startApp, until } from '../testing/process.js';

let environment: DiscoveryEnvironment;
let authority: TestCa;
let client: Certificate;
let otherKey: string;
let etcd: TestProcess;
let backend: string;

beforeAll(async () => {
  environment = new DiscoveryEnvironment();
  authority = await TestCa.make(environment.directory, 'authority');
  const server = await authority.sign('server');
  client = await authority.sign('client');
  otherKey = server.key;
  const [clientPort, peerPort] = await freePorts(2);
  backend = `https://127.0.0.1:${clientPort}`;
  const peer = `http://127.0.0.1:${peerPort}`;
  const dataDir = join(environment.directory, 'secure');
  etcd = new TestProcess('etcd', [
    ...memberAddressFlags({ name: 'secure', dataDir, clientUrl: backend, peerUrl: peer }),
    `--initial-cluster=secure=${peer}`,
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    '--client-cert-auth',
    '--trusted-ca-file',
    authority.cert,
  ]);
  await until('etcd serves', () => etcd.output.includes('ready to serve client requests'));
});

afterAll(async () => {
  await environment.stop();
  await etcd.stop('SIGKILL');
});

function files(ca: string, own: Certificate | null): string[] {
  const flags = ['--backend', backend, '--backend-cacert', ca];
  return own === null ? flags : [...flags, '--backend-cert', own.cert, '--backend-key', own.key];
}

/** Starts a service that cannot connect to its backend, and returns the error that it reports. */
async function backendError(flags: readonly string[]): Promise<string> {
  const [port = 0] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const service = startApp('discovery', ['--listen-client-urls', url, ...flags]);
  try {
    await until('it listens', () => service.output.includes('registry is unavailable'));
    expect(service.output).not.toContain('ready to serve client requests');
    expect((await http('GET', `${url}/healthz`)).status).toBe(503);
    expect((await httpGet(`${url}/new?size=1`)).body).toBe('unable to generate token\n');
    await until('the service reports the error', () => service.output.includes('"error":'));
    return service.output;
  } finally {
    await service.stop('SIGKILL');
  }
}

test('with valid files, an etcd cluster forms through the service', async () => {
  const [port = 0] = await freePorts(1);
  await environment.startDiscovery(port, files(authority.cert, client));
  const token = (await httpGet(`http://127.0.0.1:${port}/new?size=2`)).body;
  const first = await environment.startMember('etcd', 'n1', ['--discovery', token]);
  const second = await environment.startMember('etcd', 'n2', ['--discovery', token]);
  await healthy([first, second]);
});

test('a backend certificate from another CA is rejected', async () => {
  const other = await TestCa.make(environment.directory, 'other');
  expect(await backendError(files(other.cert, client))).toMatch(/certificate/);
});

test('the backend rejects a service without a client certificate', async () => {
  expect(await backendError(files(authority.cert, null))).toMatch(/certificate|closed|lost/);
});

test('the backend certificate is rejected if no CA is configured', async () => {
  expect(await backendError(['--backend', backend])).toMatch(/certificate/);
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
  writeFileSync(join(environment.directory, 'text'), '-----BEGIN CERTIFICATE-----\nno\n');
  const args = ['--backend', backend, ...flags(environment.directory)];
  const result = await run(process.execPath, [bundle('discovery'), ...args]);
  expect(result.code).toBe(1);
  expect(result.stderr).toContain(text);
  expect(result.stderr.trim().split('\n')).toHaveLength(1);
});
