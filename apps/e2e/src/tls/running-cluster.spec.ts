/**
 * Takes one cluster through the changes of docs/guides/operators/security.md while an application
 * writes. Each test starts from the previous one's result.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { AUTO_JOIN, PROMOTED, logged, wipe } from '../testing/cluster/auto-join.js';
import { type GatewaySlot, type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { SteadyClient, putOf } from '../testing/cluster/steady-client.js';
import { RawClient, type RawClientOptions } from '../testing/clients/raw-client.js';
import { type ClientTls, healthy, httpGet, runApp, until } from '../testing/process.js';

type Mode = 'plaintext' | 'both' | 'tls';

let cluster: TestCluster;
let [m1, m2, m3] = [] as unknown as [MemberSlot, MemberSlot, MemberSlot];
let gateway: GatewaySlot;
let gatewayFlags: string[] = [];
const acknowledged: string[] = [];
let next = 0;

/** Sends its writes to one endpoint, and counts those that fail. */
class Application extends SteadyClient {
  readonly errors: string[] = [];

  constructor(endpoint: string, options?: RawClientOptions) {
    super(endpoint, 25, options);
  }

  protected async once(): Promise<void> {
    const key = `app/${next++}`;
    await this.client.put(putOf(key, 'value'));
    acknowledged.push(key);
  }

  protected override failed(error: unknown): void {
    this.errors.push(String(error));
  }
}

const secure = (url: string): string => url.replace('http:', 'https:');
const plain = (url: string): string => url.replace('https:', 'http:');
const pki = (file = ''): string => join(cluster.directory, 'pki', file);
const urlsFor = (mode: Mode, url: string): string =>
  ({ plaintext: [plain(url)], both: [plain(url), secure(url)], tls: [secure(url)] })[mode].join();

function credentials(): ClientTls {
  const [ca, cert, key] = ['ca.crt', 'user-root.crt', 'user-root.key'].map((file) =>
    readFileSync(pki(file)),
  ) as [Buffer, Buffer, Buffer];
  return { ca, cert, key };
}

function certificateFlags(name: string): string[] {
  return ['', 'peer-'].flatMap((side) => [
    `--${side}cert-file=${pki(`${name}.crt`)}`,
    `--${side}key-file=${pki(`${name}.key`)}`,
    `--${side}trusted-ca-file=${pki('ca.crt')}`,
  ]);
}

function start(member: MemberSlot, mode: Mode, ...flags: string[]): void {
  const scheme = mode === 'plaintext' ? plain : secure;
  Object.assign(member, { clientUrl: scheme(member.clientUrl), peerUrl: scheme(member.peerUrl) });
  member.flags = [
    `--listen-client-urls=${urlsFor(mode, member.clientUrl)}`,
    `--listen-peer-urls=${urlsFor(mode, member.peerUrl)}`,
    ...(mode === 'plaintext' ? [] : certificateFlags('member')),
  ];
  cluster.startMember(member, flags);
}

/** `flags` are not given to the first member. */
async function restartAll(mode: Mode, ...flags: string[]): Promise<void> {
  await Promise.all(cluster.members.map(({ process }) => process.stop('SIGTERM')));
  for (const member of cluster.members) start(member, mode, ...(member === m1 ? [] : flags));
}

async function restartGateway(mode: Mode): Promise<void> {
  await gateway.process.stop('SIGKILL');
  gatewayFlags = [
    `--listen-client-urls=${urlsFor(mode, gateway.clientUrl)}`,
    `--endpoints=${cluster.members.map(({ peerUrl }) => urlsFor(mode, peerUrl)).join()}`,
    ...(mode === 'plaintext' ? [] : certificateFlags('gateway')),
  ];
  cluster.startGateway(gateway);
}

/** Restarts one member after another, and expects no write of the application to fail. */
async function roll(mode: Mode, application: Application): Promise<void> {
  await healthy(gateway);
  application.start();
  for (const member of cluster.members) {
    await member.process.stop('SIGTERM');
    start(member, mode);
    await healthy(member, undefined, credentials());
    const goal = acknowledged.length + 10;
    await until('more writes', () => acknowledged.length >= goal);
  }
  await application.stop();
  expect(application.errors).toEqual([]);
}

async function conclavectl(endpoint: string, ...args: string[]): Promise<string> {
  const files = { cacert: 'ca.crt', cert: 'user-root.crt', key: 'user-root.key' };
  const tls = Object.entries(files).map(([flag, file]) => `--${flag}=${pki(file)}`);
  const flags = [`--endpoints=${endpoint}`, ...(endpoint.startsWith('https') ? tls : [])];
  const { stdout, stderr } = await runApp('cli', [...flags, ...args]);
  return stdout + stderr;
}

async function expectTlsOnly(): Promise<void> {
  await healthy(cluster.members, undefined, credentials());
  await until('every peer URL is registered with TLS', async () => {
    const list = await conclavectl(m1.clientUrl, 'member', 'list');
    return cluster.members.every(({ peerUrl }) => list.includes(peerUrl)) && !/http:/.test(list);
  });
  expect((await httpGet(`${plain(m1.peerUrl)}/members`)).status).toBe(400);
  const keys = await conclavectl(m3.clientUrl, 'get', '--prefix', 'app/', '--keys-only');
  expect(keys.split('\n')).toEqual(expect.arrayContaining(acknowledged));
}

/** Returns the report of a doctor that is given only the first member. */
async function diagnosis(): Promise<string> {
  for (const member of cluster.members) await logged(member, 'after a change of its TLS settings');
  const peer = [`--peer-cert=${pki('member.crt')}`, `--peer-key=${pki('member.key')}`];
  return conclavectl(secure(m1.clientUrl), 'doctor', `--peer-urls=${m1.peerUrl}`, ...peer);
}

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    gateways: 1,
    failover: true,
    flags: AUTO_JOIN,
    gatewayFlags: () => gatewayFlags,
  });
  [m1, m2, m3] = cluster.members as [MemberSlot, MemberSlot, MemberSlot];
  gateway = cluster.gateways[0] as GatewaySlot;
  await runApp('cli', ['certs', 'init', pki(), '--hosts=127.0.0.1']);
}, 240_000);
afterAll(() => cluster.stop());

test('two rolling restarts turn on TLS, without an error', async () => {
  await roll('both', new Application(gateway.clientUrl));
  expect(await conclavectl(m1.clientUrl, 'member', 'list')).toContain(plain(m1.peerUrl));
  await restartGateway('both');
  await roll('tls', new Application(secure(gateway.clientUrl), { tls: credentials() }));
  await expectTlsOnly();
});

test('members that restart without TLS serve nothing, and doctor names the cause', async () => {
  await restartAll('plaintext');
  await restartGateway('plaintext');
  const report = await diagnosis();
  expect(report.match(/tls-changed: m\d/g)).toHaveLength(3);
  expect(report).toContain('restart it with its TLS settings');
  expect(report).not.toContain('--force-new-cluster');
  const client = new RawClient(gateway.clientUrl, { deadlineMs: 1_000 });
  await expect(client.range({ key: Uint8Array.of(1), serializable: true })).rejects.toThrow(
    /timed out|deadline/i,
  );
  client.close();
  for (const { process } of cluster.members) expect(process.output).not.toContain('local state');
  await restartAll('tls');
  await expectTlsOnly();
});

test('a running member does not undo a `member update` that turns TLS off', async () => {
  for (const { name, peerUrl } of cluster.members) {
    const update = ['member', 'update', name, `--peer-urls=${plain(peerUrl)}`];
    expect(await conclavectl(m1.clientUrl, ...update)).toContain('updated in cluster');
  }
  await healthy(cluster.members, undefined, credentials());
  await restartAll('plaintext');
  await healthy(cluster.members);
});

test('members that restart at once with different CAs name the cause, and doctor does not advise a forced start', async () => {
  await runApp('cli', ['certs', 'init', pki('other'), '--hosts=127.0.0.1']);
  await restartAll('tls', `--peer-trusted-ca-file=${pki('other/ca.crt')}`);
  const report = await diagnosis();
  expect(report).toMatch(/tls-changed: m1[^]*the same --peer-trusted-ca-file/);
  expect(report).not.toContain('--force-new-cluster');
});

test('members that restart at once with TLS recover, even if one has lost its data', async () => {
  await wipe(m2);
  await restartAll('tls');
  await logged(m2, PROMOTED);
  await expectTlsOnly();
});
