/** `conclavectl apply` enables authentication without a password only if root's certificate can log in. */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { type Server, type TLSSocket, connect, createServer } from 'node:tls';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { runApp } from '../testing/process.js';

let cluster: TestCluster;
let proxy: Server | undefined;

afterEach(async () => {
  proxy?.close();
  await cluster.stop();
});

/** Returns the member's URL. */
async function start(flags: string[]): Promise<string> {
  cluster = await TestCluster.start({ members: 1, tls: 'per-process', flags });
  await cluster.pki.certify('root');
  writeFileSync(join(cluster.directory, 'access.yml'), 'authentication: true\n');
  return (cluster.members[0] as MemberSlot).clientUrl;
}

function ctl(url: string, ...args: string[]) {
  const flags = [`--endpoints=${url}`, '--command-timeout=30s', ...cluster.pki.clientFlags('root')];
  return runApp('cli', [...flags, ...args]);
}

function apply(url: string) {
  return ctl(url, 'apply', join(cluster.directory, 'access.yml'));
}

async function isEnabled(url: string): Promise<boolean> {
  return JSON.parse((await ctl(url, 'auth', 'status', '-w', 'json')).stdout).enabled === true;
}

function credentials(name: string) {
  const { certFile, keyFile } = cluster.pki.files(name);
  const [ca, cert, key] = [cluster.pki.caFile, certFile, keyFile].map((file) => readFileSync(file));
  return { ca, cert, key };
}

/** Returns the URL of a proxy that forwards only gRPC, and passes other connections to `other`. */
async function startProxy(url: string, other: (socket: TLSSocket) => void): Promise<string> {
  const { hostname: host, port } = new URL(url);
  const ALPNProtocols = ['h2', 'http/1.1'];
  proxy = createServer({ ...credentials('m1'), ALPNProtocols }, (socket) => {
    socket.on('error', () => socket.destroy());
    if (socket.alpnProtocol !== 'h2') return void socket.once('data', () => other(socket));
    const member = connect({ ...credentials('root'), host, port: Number(port), ALPNProtocols });
    pipeline(socket, member, socket, () => member.destroy());
  }).listen(0, host);
  await once(proxy, 'listening');
  return `https://${host}:${(proxy.address() as AddressInfo).port}`;
}

test('it refuses if the server ignores certificates', async () => {
  const url = await start([]);
  const stderr = expect.stringContaining('root could not log in afterwards');
  expect(await apply(url)).toMatchObject({ code: 3, stderr });
  expect(await isEnabled(url)).toBe(false);
});

test.each<[string, (socket: TLSSocket) => void]>([
  ['did not respond', (socket) => socket.destroy()],
  ['returned HTTP 404', (socket) => socket.end('HTTP/1.1 404 Not Found\r\n\r\n')],
])('it reports that the metrics page %s, and succeeds where it responds', async (cause, other) => {
  const url = await start(['--client-cert-auth']);
  const proxyUrl = await startProxy(url, other);
  const stderr = expect.stringContaining(`because ${proxyUrl}/metrics ${cause};`);
  expect(await apply(proxyUrl)).toMatchObject({ code: 3, stderr });
  expect(await isEnabled(url)).toBe(false);
  expect(await apply(url)).toMatchObject({ code: 0 });
  expect(await isEnabled(url)).toBe(true);
});
