import { FlagReader, defineFlags } from '../flags/flag-table.js';
import type { Flag } from '../flags/flag-values.js';
import {
  CIPHER_FLAGS,
  CLIENT_TLS_FLAGS,
  LINK_TLS_FLAGS,
  PEER_TLS_FLAGS,
  checkListeners,
  readClientTls,
  readTlsFiles,
} from './tls-flags.js';

const LISTENERS = ['listen-client-urls', 'listen-metrics-urls', 'listen-peer-urls'].map(
  (name): Flag => {
    return { name, type: 'list', fallback: '', help: '' };
  },
);
const TLS = defineFlags([
  ...CLIENT_TLS_FLAGS,
  ...LINK_TLS_FLAGS,
  ...PEER_TLS_FLAGS,
  ...CIPHER_FLAGS,
]);
const ALL = [...LISTENERS, ...TLS];

function reader(settings: Record<string, string>, flags: readonly Flag[] = ALL): FlagReader {
  return new FlagReader(flags, new Map(Object.entries(settings)));
}

function errorsFor(settings: Record<string, string>): string[] {
  const errors: string[] = [];
  const read = reader(settings);
  readClientTls(read, { errors, warnings: [] });
  readTlsFiles(read, 'peer-', errors);
  return errors;
}

test('reads client and peer files separately, and shares the cipher settings', () => {
  const read = reader({
    'cert-file': 'c',
    'key-file': 'k',
    'client-crl-file': 'r',
    'peer-cert-file': 'pc',
    'peer-key-file': 'pk',
    'peer-trusted-ca-file': 'pt',
    'peer-client-cert-auth': 'true',
    'peer-cert-allowed-cn': 'a, b',
    'tls-min-version': 'TLS1.3',
    'client-cert-allowed-hostname': 'h',
  });
  const errors: string[] = [];
  expect(readTlsFiles(read, '', errors)).toMatchObject({
    certFile: 'c',
    keyFile: 'k',
    trustedCaFile: '',
    crlFile: 'r',
    clientCertAuth: false,
    allowedCommonNames: [],
    allowedHostnames: ['h'],
    minVersion: 'TLS1.3',
    maxVersion: '',
  });
  expect(readTlsFiles(read, 'peer-', errors)).toMatchObject({
    certFile: 'pc',
    keyFile: 'pk',
    trustedCaFile: 'pt',
    crlFile: '',
    clientCertAuth: true,
    allowedCommonNames: ['a', 'b'],
    allowedHostnames: [],
    minVersion: 'TLS1.3',
  });
  expect(errors).toEqual([]);
});

test('returns null without files, and treats undefined flags as empty', () => {
  expect(readTlsFiles(reader({ 'client-cert-auth': 'true' }), '', [])).toBeNull();
  const gateway = reader(
    { 'peer-trusted-ca-file': 't' },
    defineFlags([...LINK_TLS_FLAGS, ...CIPHER_FLAGS]),
  );
  expect(readTlsFiles(gateway, 'peer-', [])).toMatchObject({
    certFile: '',
    trustedCaFile: 't',
    allowedHostnames: [],
  });
});

test('uses the default certificate only if none is set', () => {
  const own = { certFile: 'own.crt', keyFile: 'own.key' };
  const read = reader({ 'trusted-ca-file': 't', 'peer-cert-file': 'c', 'peer-key-file': 'k' });
  expect(readTlsFiles(read, '', [], own)).toMatchObject({ ...own, trustedCaFile: 't' });
  expect(readTlsFiles(read, 'peer-', [], own)).toMatchObject({ certFile: 'c', keyFile: 'k' });
});

test.each([
  [{ 'cert-file': 'c' }, 'KeyFile and CertFile must both be present[key: , cert: c]'],
  [{ 'peer-key-file': 'k' }, 'KeyFile and CertFile must both be present[key: k, cert: ]'],
  [
    { 'peer-client-cert-file': 'c' },
    'ClientKeyFile and ClientCertFile must both be present or both absent: key: , cert: c',
  ],
  [
    { 'peer-cert-allowed-cn': 'c', 'peer-cert-allowed-hostname': 'h' },
    'AllowedCN and AllowedHostname are mutually exclusive (cn=c, hostname=h)',
  ],
  [{ 'tls-min-version': 'TLS1.1' }, 'unexpected TLS version "TLS1.1" (must be one of: TLS1.2'],
  [
    { 'tls-min-version': 'TLS1.3', 'tls-max-version': 'TLS1.2' },
    'min version (TLS1.3) is greater than max version (TLS1.2)',
  ],
  [{ 'cipher-suites': 'TLS_NONE' }, 'unexpected TLS cipher suite "TLS_NONE"'],
  [
    { 'cipher-suites': 'TLS_AES_128_GCM_SHA256', 'tls-min-version': 'TLS1.3' },
    'cipher suites cannot be configured when only TLS1.3 is enabled',
  ],
])('rejects %j with the message of etcd', (settings, text) => {
  expect(errorsFor(settings as Record<string, string>)).toEqual([expect.stringContaining(text)]);
});

test('a cipher suite that Node lacks is a warning if another one remains, and otherwise an error', () => {
  const legacy = 'TLS_RSA_WITH_3DES_EDE_CBC_SHA';
  const problems = { errors: [] as string[], warnings: [] as string[] };
  readClientTls(reader({ 'cipher-suites': `${legacy},TLS_RSA_WITH_AES_128_GCM_SHA256` }), problems);
  expect(problems).toEqual({ errors: [], warnings: [expect.stringContaining(legacy)] });
  expect(errorsFor({ 'cipher-suites': legacy })).toEqual([
    expect.stringContaining(`supports none of ${legacy}`),
  ]);
});

function listenerProblems(kind: 'client' | 'peer', urls: string, settings: Record<string, string>) {
  const problems = { errors: [] as string[], warnings: [] as string[] };
  const read = reader({ [`listen-${kind}-urls`]: urls, ...settings });
  checkListeners(read, readTlsFiles(read, kind === 'peer' ? 'peer-' : '', []), kind, problems);
  return problems;
}

const PAIR = { 'cert-file': 'c', 'key-file': 'k' };
const PEER_PAIR = { 'peer-cert-file': 'c', 'peer-key-file': 'k' };

test('an https listener requires a certificate, and an http listener beside it warns about one', () => {
  const urls = 'https://127.0.0.1:1,unixs://s,http://127.0.0.1:2';
  expect(listenerProblems('client', urls, {})).toEqual({
    errors: ['https://127.0.0.1:1', 'unixs://s'].map(
      (url) =>
        `TLS key/cert (--cert-file, --key-file) must be provided for client url ${url} with HTTPS scheme`,
    ),
    warnings: [],
  });
  const settings = { ...PEER_PAIR, 'peer-client-cert-auth': 'true', 'peer-trusted-ca-file': 't' };
  expect(listenerProblems('peer', urls, settings)).toEqual({
    errors: [],
    warnings: [
      expect.stringMatching(/ignoring key and cert files \(peer url http:\/\/127\.0\.0\.1:2\)$/),
      expect.stringContaining('--peer-client-cert-auth is enabled'),
    ],
  });
});

describe.each([
  { kind: 'client', pair: PAIR, ca: 'trusted-ca-file', flag: 'client-cert-auth' },
  { kind: 'client', pair: PAIR, ca: 'trusted-ca-file', flag: 'client-crl-file' },
  { kind: 'client', pair: PAIR, ca: 'trusted-ca-file', flag: 'client-cert-allowed-hostname' },
  { kind: 'peer', pair: PEER_PAIR, ca: 'peer-trusted-ca-file', flag: 'peer-client-cert-auth' },
  { kind: 'peer', pair: PEER_PAIR, ca: 'peer-trusted-ca-file', flag: 'peer-crl-file' },
  { kind: 'peer', pair: PEER_PAIR, ca: 'peer-trusted-ca-file', flag: 'peer-cert-allowed-cn' },
  { kind: 'peer', pair: PEER_PAIR, ca: 'peer-trusted-ca-file', flag: 'peer-cert-allowed-hostname' },
] as const)('--$flag', ({ kind, pair, ca, flag }) => {
  const errors = (scheme: string, settings: Record<string, string>): string[] =>
    listenerProblems(kind, `${scheme}://127.0.0.1:1`, settings).errors;

  test('requires an https listener, as its CA does', () => {
    for (const name of [flag, ca]) {
      expect(errors('http', { [name]: 'true' })).toEqual([
        expect.stringContaining(`despite --${name}; add an https URL`),
      ]);
    }
  });

  test('requires a CA', () => {
    expect(errors('https', { ...pair, [flag]: 'true' })).toEqual([
      expect.stringContaining(`set --${ca} to`),
    ]);
    expect(errors('https', { ...pair, [flag]: 'true', [ca]: 't' })).toEqual([]);
  });
});

test('a certificate requires an https listener, unless no traffic leaves the host', () => {
  expect(listenerProblems('client', 'http://0.0.0.0:1', PAIR).errors).toHaveLength(1);
  expect(listenerProblems('peer', 'http://10.0.0.1:1', PEER_PAIR).errors).toHaveLength(1);
  expect(listenerProblems('peer', 'http://localhost:1', PEER_PAIR).errors).toEqual([]);
  const forMetrics = { ...PAIR, 'listen-metrics-urls': 'https://0.0.0.0:2' };
  expect(listenerProblems('client', 'http://0.0.0.0:1', forMetrics).errors).toEqual([]);
});
