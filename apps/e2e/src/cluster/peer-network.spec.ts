/** Members behind a silent DNS server, and behind an HTTP proxy. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { testWithPrograms } from '@conclave/testkit/prerequisites';
import { logged } from '../testing/cluster/auto-join.js';
import { DiscoveryEnvironment, type JoiningMember } from '../testing/discovery/environment.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, healthy } from '../testing/process.js';
import { TestCa } from '../testing/tls/certificates.js';

/** Makes a process resolve only localhost. Other lookups never end. */
const SILENT_DNS = `const dns = require('node:dns/promises');
const { lookup } = dns;
dns.lookup = (name, options) => (name === 'localhost' ? lookup(name, options) : new Promise(() => {}));
dns.lookupService = dns.Resolver.prototype.reverse = () => new Promise(() => {});
`;

let environment: DiscoveryEnvironment;
let members: [JoiningMember, JoiningMember];

beforeEach(async () => {
  environment = new DiscoveryEnvironment();
  members = await Promise.all([environment.reserve('a'), environment.reserve('b')]);
});

afterEach(() => environment.stop());

function startMembers(urls: readonly string[], flags: string[] = [], env = {}): void {
  const cluster = members.map(({ name }, i) => `${name}=${urls[i]}`).join();
  for (const [i, member] of members.entries()) {
    const own = [`--initial-advertise-peer-urls=${urls[i]}`, `--initial-cluster=${cluster}`];
    environment.restartMember('conclave', member, [...own, ...flags], env);
  }
}

test('a cluster with peer TLS forms while outside DNS is silent', async () => {
  const ca = await TestCa.make(environment.directory, 'ca');
  const { cert, key } = await ca.sign('peer', 'DNS:db.example,DNS:localhost,DNS:peer.conclave');
  const preload = join(environment.directory, 'silent-dns.cjs');
  writeFileSync(preload, SILENT_DNS);
  for (const one of members) Object.assign(one, { peerUrl: one.peerUrl.replace('http', 'https') });
  startMembers(
    members.map(({ peerUrl }) => peerUrl.replace('127.0.0.1', 'localhost')),
    [`--peer-cert-file=${cert}`, `--peer-key-file=${key}`, `--peer-trusted-ca-file=${ca.cert}`],
    { NODE_OPTIONS: `--require ${preload}` },
  );
  await healthy(members);
});

testWithPrograms('nginx')(
  'names a proxy that drops upgrades, and works with the documented settings',
  async () => {
    const { directory } = environment;
    const fronts = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const startProxy = (settings: string): TestProcess => {
      const servers = members.map(
        ({ peerUrl }, i) => `server { listen ${fronts[i]}; location / { proxy_pass ${peerUrl}; } }`,
      );
      const file = join(directory, 'nginx.conf');
      const main = `daemon off; master_process off; pid ${directory}/pid; events {}`;
      writeFileSync(file, `${main} http { access_log off; ${settings} ${servers.join(' ')} }`);
      const proxy = new TestProcess('nginx', ['-p', directory, '-e', 'stderr', '-c', file]);
      environment.keep(proxy);
      return proxy;
    };
    const proxy = startProxy('');
    startMembers(fronts.map((front) => `http://${front}`));
    await logged(members[0], 'a proxy removed the WebSocket upgrade from the request');
    await proxy.stop();
    const page = readFileSync(
      join(__dirname, '../../../../docs/guides/operators/troubleshooting.md'),
      'utf8',
    );
    startProxy(/```nginx\n([^`]+)```/.exec(page)?.[1] ?? '');
    await healthy(members);
  },
);
