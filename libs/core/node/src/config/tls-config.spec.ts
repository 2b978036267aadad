import type { NodeConfig } from './node-config.js';
import { loadConfig } from '../../../../../apps/node/src/features.js';

function run(args: readonly string[]): { config: NodeConfig; warnings: readonly string[] } {
  const loaded = loadConfig(args, {});
  if (loaded.type !== 'run') throw new Error(JSON.stringify(loaded));
  return loaded;
}

const SECURE = [
  '--listen-client-urls=https://127.0.0.1:1',
  '--advertise-client-urls=https://m:1',
  '--listen-peer-urls=https://127.0.0.1:2',
];

test('self-signed certificates are stored in the data directory', () => {
  const { config, warnings } = run([
    ...SECURE,
    '--auto-tls',
    '--peer-auto-tls',
    '--data-dir=/d',
    '--self-signed-cert-validity=2',
  ]);
  expect(warnings).toEqual([]);
  const client = { certFile: '/d/fixtures/client/cert.pem', keyFile: '/d/fixtures/client/key.pem' };
  const peer = { certFile: '/d/fixtures/peer/cert.pem', keyFile: '/d/fixtures/peer/key.pem' };
  expect(config).toMatchObject({ clientTls: client, peerTls: peer, peerTlsAnyServer: true });
  expect(config.selfSigned).toEqual([
    { ...client, urls: ['https://127.0.0.1:1'], years: 2 },
    { ...peer, urls: ['https://127.0.0.1:2'], years: 2 },
  ]);
});

test('explicit certificates take precedence over auto TLS and keep peer verification on', () => {
  const given = ['--peer-cert-file=c', '--peer-key-file=k', '--peer-auto-tls'];
  const { config, warnings } = run([...given, '--listen-peer-urls=https://127.0.0.1:2']);
  expect(warnings).toEqual(['ignoring peer auto TLS since certs given']);
  expect(config).toMatchObject({
    clientTls: null,
    peerTls: { certFile: 'c' },
    peerTlsAnyServer: false,
    selfSigned: [],
  });
});

test.each([
  [SECURE, 'must be provided for client url https://127.0.0.1:1 with HTTPS scheme'],
  [SECURE, '(--peer-cert-file, --peer-key-file) must be provided for peer url https://127.0.0.1:2'],
  [['--listen-metrics-urls=https://127.0.0.1:3'], 'client url https://127.0.0.1:3'],
  [['--auto-tls', '--self-signed-cert-validity=0'], 'selfSignedCertValidity is invalid'],
])('rejects %j: %s', (args, text) => {
  expect(loadConfig(args, {})).toMatchObject({
    type: 'error',
    exitCode: 1,
    text: expect.stringContaining(text),
  });
});
