import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { deriveIdentity, restoreIdentity, storeIdentity } from './derived-identity.js';
import { type HostNetwork, resolveHosts, selectAddress } from './host-address.js';

/** A public interface with the default route, and a private one in 10.0.0.0/24. */
function host(privateAddress: string): HostNetwork {
  return {
    addresses: [
      { device: 'eth0', address: '2001:db8::1', prefix: 64 },
      { device: 'eth0', address: '198.51.100.7', prefix: 32 },
      { device: 'eth0', address: '192.0.2.10', prefix: 24 },
      { device: 'eth1', address: privateAddress, prefix: 24 },
    ],
    routes: [
      'Iface\tDestination\tGateway\tFlags\tRefCnt\tUse\tMetric\tMask',
      'eth1\t00000000\tFE00000A\t0003\t0\t0\t200\t00000000',
      'eth0\t00000000\t010200C0\t0003\t0\t0\t100\t00000000',
      'eth1\t0000000A\t00000000\t0001\t0\t0\t0\t00FFFFFF',
    ].join('\n'),
  };
}

const WILDCARD = { 'listen-peer-urls': 'https://0.0.0.0:2380' };
const IDENTICAL = {
  ...WILDCARD,
  'listen-client-urls': 'https://0.0.0.0:2378',
  'auto-join': 'true',
  discovery: 'https://10.0.0.1:8087/t,https://10.0.0.2:8087/t',
};

let dataDir = '';
beforeEach(() => (dataDir = fs.mkdtempSync(join(tmpdir(), 'conclave-identity-'))));
afterEach(() => fs.rmSync(dataDir, { recursive: true }));

function createMember(): void {
  fs.mkdirSync(join(dataDir, 'member'));
  fs.writeFileSync(join(dataDir, 'member', 'identity'), '');
}

/** Returns the errors, or else the added settings. */
function start(flags: Record<string, string>, network: HostNetwork, later = network): object {
  const errors: string[] = [];
  const given = new Map(Object.entries(flags));
  let sleptMs = 0;
  const warnedAtMs: number[] = [];
  const { settings, identity } = deriveIdentity(given, dataDir, errors, {
    network: () => (sleptMs < 5_000 ? network : later),
    resolve: (hosts) => hosts.map((name) => name.replace(/^host(\d)$/, '10.0.0.$1')),
    sleep: (ms) => (sleptMs += ms),
    warn: () => warnedAtMs.push(sleptMs),
  });
  // Every wait is logged once, before it begins.
  expect(warnedAtMs).toEqual(sleptMs > 0 ? [0] : []);
  if (errors.length > 0) return errors;
  if (identity !== null) storeIdentity(dataDir, identity);
  return Object.fromEntries([...settings].filter(([name]) => !given.has(name)));
}

const at = (address: string, name = `member-${address.replaceAll('.', '-')}`) => ({
  name,
  'initial-advertise-peer-urls': `https://${address}:2380`,
  'advertise-client-urls': `https://${address}:2378`,
});

test.each([
  [[], '192.0.2.10'],
  [['discovery.example.org', '127.0.0.1'], '192.0.2.10'],
  [['10.0.0.1'], '10.0.0.4'],
  [['203.0.113.1'], '192.0.2.10'],
  [['203.0.113.1', '10.0.0.4'], '10.0.0.4'],
])('with the discovery hosts %j, the address is %s', (peers, address) => {
  expect(selectAddress(host('10.0.0.4'), peers)).toBe(address);
});

test('a wildcard listener advertises the address of the default route, and keeps it', () => {
  const expected = { 'initial-advertise-peer-urls': 'https://192.0.2.10:2380' };
  expect(start(WILDCARD, host('10.0.0.4'))).toEqual(expected);
  createMember();
  expect(start(WILDCARD, { addresses: [], routes: '' })).toEqual(expected);
});

test('a configuration or a member that relies on localhost keeps it', () => {
  const listed = { ...WILDCARD, 'initial-cluster': 'default=http://127.0.0.1:2380' };
  expect(start(listed, host('10.0.0.4'))).toEqual({});
  expect(start(WILDCARD, { addresses: [], routes: '' })).toEqual({});
  createMember();
  expect(start(WILDCARD, host('10.0.0.4'))).toEqual({});
});

test('a member keeps its name and address if the discovery URL changes', () => {
  expect(start(IDENTICAL, host('10.0.0.4'))).toEqual(at('10.0.0.4'));
  createMember();
  const renamed = { ...IDENTICAL, discovery: 'https://discovery.example.org/t' };
  expect(start(renamed, host('10.0.0.4'))).toEqual(at('10.0.0.4'));
});

test.each([[{}], [{ 'initial-advertise-peer-urls': 'https://10.0.0.4:2380' }]])(
  'a copy of the data does not start on another host, with %j',
  (flags) => {
    start({ ...IDENTICAL, ...flags }, host('10.0.0.4'));
    createMember();
    expect(start({ ...IDENTICAL, ...flags }, host('10.0.0.5'))).toEqual([
      expect.stringContaining(
        '"member-10-0-0-4" at 10.0.0.4, which is not an address of this host',
      ),
    ]);
    fs.rmSync(join(dataDir, 'member'), { recursive: true });
    expect(start(IDENTICAL, host('10.0.0.5'))).toEqual(at('10.0.0.5'));
  },
);

test('an address from the operator replaces the derived one, but does not rename the member', () => {
  start(IDENTICAL, host('10.0.0.4'));
  createMember();
  const behindNat = { ...IDENTICAL, 'initial-advertise-peer-urls': 'https://[2001:db8::9]:2380' };
  for (const network of [host('10.0.0.5'), host('10.0.0.6')]) {
    expect(start(behindNat, network)).toEqual({
      name: 'member-10-0-0-4',
      'advertise-client-urls': 'https://[2001:db8::9]:2378',
    });
  }
});

test('reports a host without a route, and a file of another version', () => {
  expect(start(IDENTICAL, { addresses: [], routes: '' })).toEqual([
    expect.stringContaining("cannot determine this host's address"),
  ]);
  fs.writeFileSync(join(dataDir, 'identity.json'), '{"version":2}');
  expect(start(IDENTICAL, host('10.0.0.4'))).toEqual([expect.stringContaining('version is 2')]);
});

const PUBLIC_ONLY: HostNetwork = {
  addresses: host('').addresses.slice(0, 3),
  routes: host('').routes.replaceAll(/\neth1.*/g, ''),
};

test('a listed host name selects its address', () => {
  expect(resolveHosts(['10.0.0.1', 'localhost']).slice(0, 2)).toEqual(['10.0.0.1', '127.0.0.1']);
  const named = { ...IDENTICAL, discovery: 'https://host1:8087/t,https://host2:8087/t' };
  expect(start(named, host('10.0.0.2'))).toEqual(at('10.0.0.2'));
});

test('a listed address corrects the choice of a member without data', () => {
  expect(start(IDENTICAL, PUBLIC_ONLY)).toEqual(at('192.0.2.10'));
  expect(start(IDENTICAL, host('10.0.0.2'))).toEqual(at('10.0.0.2'));
});

test('a member waits for its interface, and does not move to another', () => {
  expect(start(IDENTICAL, PUBLIC_ONLY, host('10.0.0.2'))).toEqual(at('10.0.0.2'));
  expect(start(IDENTICAL, PUBLIC_ONLY)).toEqual([expect.stringContaining('interface is down')]);
  createMember();
  expect(start(IDENTICAL, PUBLIC_ONLY, host('10.0.0.2'))).toEqual(at('10.0.0.2'));
});

test('a member that relies on localhost keeps it while its data is moved aside', () => {
  fs.mkdirSync(join(dataDir, 'member.saved-20260301T093000000Z'));
  expect(start(WILDCARD, host('10.0.0.4'))).toEqual({});
});

test('an unlisted address is not corrected during a recovery', () => {
  start(IDENTICAL, PUBLIC_ONLY);
  fs.mkdirSync(join(dataDir, 'member.saved-20260301T093000000Z'));
  expect(start(IDENTICAL, host('10.0.0.2'))).toEqual(at('192.0.2.10'));
});

test('a running member writes a deleted or emptied file again', async () => {
  const identity = { name: 'a', address: '10.0.0.1', isLocal: true };
  const file = join(dataDir, 'identity.json');
  expect(await restoreIdentity(dataDir, null)).toEqual([]);
  expect(await restoreIdentity(dataDir, identity)).toEqual([file]);
  fs.writeFileSync(file, '');
  expect(await restoreIdentity(dataDir, identity)).toEqual([file]);
  storeIdentity(dataDir, identity);
  expect(await restoreIdentity(dataDir, identity)).toEqual([]);
});
