import type { IncomingMessage } from 'node:http';
import { hostname } from 'node:os';
import { HostCheck, type HostCheckOptions } from './host-check.js';

const LOOPBACK = { localAddress: '127.0.0.1', localPort: 1 };
const WILDCARD = { localAddress: '::ffff:127.0.0.1', localPort: 2 };
const NETWORK = { localAddress: '10.0.0.1', localPort: 1 };
const OWN = { name: 'm1', advertiseClientURLs: ['http://etcd.example:2379'] };
const ALIASES = { hostAliases: ['conclave'] };
const PAGE = 'news.example:2379';

function check(
  host: string,
  socket: object,
  options: HostCheckOptions & { url?: string; hasAuth?: true },
) {
  const hosts = new HostCheck({ ...OWN, ...options }, () => options.hasAuth === true);
  hosts.listening({ url: 'http://127.0.0.1:1', port: 1 });
  hosts.listening({ url: 'http://10.0.0.1:1', port: 1 });
  hosts.listening({ url: 'http://0.0.0.0:2', port: 2 });
  const url = options.url ?? '/v3/kv/range';
  return hosts.check({ headers: { host }, socket, url } as IncomingMessage);
}

test.each([
  ...[
    '127.0.0.1:2379',
    '[::1]:2379',
    '192.0.2.1',
    'localhost',
    'LOCALHOST.:1',
    'app.localhost',
    '',
  ],
  ...['m1:2379', 'etcd.example', hostname()],
])('a loopback listener admits the host "%s"', (host) => {
  expect(check(host, LOOPBACK, {})).toBeNull();
});

test.each([PAGE, 'localhost.example', '127.0.0.1.example', 'evil-localhost', 'm1.example'])(
  'a loopback listener rejects the host %s',
  (host) => {
    expect(check(host, LOOPBACK, {})).toMatch(/is not a name of this server.*--host-aliases/);
  },
);

test.each([
  ['with authentication', LOOPBACK, { hasAuth: true }, true],
  ['with TLS', { ...LOOPBACK, encrypted: true }, {}, true],
  ['over HTTP/2 or a Unix socket', {}, ALIASES, true],
  ['on a listener for all addresses', WILDCARD, {}, true],
  ['on a network address', NETWORK, {}, true],
  ['for a health check', LOOPBACK, { url: '/readyz/etcd_ready?verbose' }, true],
  ['for a path that only starts like one', LOOPBACK, { url: '/health/../v2/keys' }, false],
  ['on any listener, if there are aliases', WILDCARD, ALIASES, false],
  ['with aliases and authentication', WILDCARD, { ...ALIASES, hasAuth: true }, true],
  ['if it is an alias', LOOPBACK, { hostAliases: ['News.Example'] }, true],
  ['with --host-whitelist=*', LOOPBACK, { hostWhitelist: ['*'] }, true],
  [
    'with another whitelist, despite authentication',
    NETWORK,
    { hostWhitelist: ['a'], hasAuth: true },
    false,
  ],
] as const)('any other name %s', (_case, socket, options, isAdmitted) => {
  expect(check(PAGE, socket, options) === null).toBe(isAdmitted);
});
