/** Compares which client certificates etcd and Conclave accept, given the same files and flags. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { get } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  type Signed,
  TestAuthority,
} from '../../../../libs/core/transport/sockets/src/testing/authority.js';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, startApp, until } from '../testing/process.js';
import { PEER_ETCD } from '../testing/etcd/releases.js';

const authority = new TestAuthority();
const server = authority.sign('server');
const revoked = authority.sign('revoked');

/** Client certificates, keyed by their distinguishing property. */
const CLIENTS: Readonly<Record<string, Signed | null>> = {
  none: null,
  good: authority.sign('member'),
  'another common name': authority.sign('other'),
  'another authority': new TestAuthority('strange').sign('member'),
  expired: authority.sign('member', { days: -1 }),
  revoked,
  'for servers only': authority.sign('member', { usage: 'serverAuth' }),
  'for another address': authority.sign('member', { names: 'IP:10.0.0.1' }),
  'for a name that leads here': authority.sign('member', { names: 'DNS:localhost' }),
  'for a name that leads nowhere': authority.sign('member', { names: 'DNS:x.invalid' }),
  'with a common name alone': authority.sign('member', { names: '' }),
};

const directory = mkdtempSync(join(tmpdir(), 'conclave-tls-'));
let started: TestProcess[] = [];

afterEach(async () => {
  await Promise.all(started.map((process) => process.stop('SIGKILL')));
  started = [];
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

/** Starts a member with the flags, and returns its client and peer ports. */
async function start(kind: 'etcd' | 'node', flags: readonly string[]): Promise<readonly number[]> {
  const ports = await freePorts(2);
  const [clientUrl = '', peerUrl = ''] = ports.map((port) => `https://127.0.0.1:${port}`);
  const dataDir = mkdtempSync(join(directory, kind));
  const args = [
    ...memberAddressFlags({ name: 'm', dataDir, clientUrl, peerUrl }),
    `--initial-cluster=m=${peerUrl}`,
    `--cert-file=${server.cert}`,
    `--key-file=${server.key}`,
    '--peer-cert-file',
    server.cert,
    '--peer-key-file',
    server.key,
    ...flags,
  ];
  const process = kind === 'etcd' ? new TestProcess(PEER_ETCD.etcd, args) : startApp('node', args);
  started.push(process);
  await until(`${kind} serves`, () => /ready to serve client requests/.test(process.output));
  return ports;
}

function isServed(port: number, shown: Signed | null): Promise<boolean> {
  return new Promise((resolve) => {
    const own = shown && { cert: readFileSync(shown.cert), key: readFileSync(shown.key) };
    const ca = readFileSync(authority.cert);
    const at = { host: '127.0.0.1', port, path: '/version', agent: false, timeout: 5_000 };
    const request = get({ ...at, ca, ...own }, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    request.on('timeout', () => request.destroy());
    request.on('error', () => resolve(false));
  });
}

/** Returns the names of the accepted clients, for the client port and for the peer port. */
async function served(kind: 'etcd' | 'node', flags: readonly string[]): Promise<string[][]> {
  const ports = await start(kind, flags);
  return Promise.all(
    ports.map(async (port) => {
      const all = Object.entries(CLIENTS);
      const answers = await Promise.all(all.map(([, shown]) => isServed(port, shown)));
      return all.filter((_, i) => answers[i]).map(([name]) => name);
    }),
  );
}

const CA = ['--trusted-ca-file', authority.cert, '--peer-trusted-ca-file', authority.cert];
// etcd 3.7 rejects every client unless the list has version 2 and is in DER format.
const list = authority.revoke([revoked], 'DER');

test.each([
  ['without a CA', []],
  ['with a CA', CA],
  ['with --client-cert-auth', [...CA, '--client-cert-auth', '--peer-client-cert-auth']],
  [
    'with lists of revoked certificates',
    [...CA, '--client-cert-auth', '--client-crl-file', list, '--peer-crl-file', list],
  ],
  ['with a common name for peers', [...CA, '--peer-cert-allowed-cn', 'member']],
  ['with a host name for clients', [...CA, '--client-cert-allowed-hostname', 'localhost']],
])('%s, the same clients are accepted', async (_name, flags) => {
  const [theirs, ours] = await Promise.all([served('etcd', flags), served('node', flags)]);
  expect(ours).toEqual(theirs);
  expect(ours.flat()).toContain('good');
});
