/** A company PKI: every program trusts only an intermediate CA, next to an older CA with the same name. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@conclave/sdk';
import {
  buildChain,
  LOOPBACK,
  MUTATIONS,
} from '../../../../libs/core/transport/sockets/src/testing/chain-cases.js';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, runApp, startApp, until } from '../testing/process.js';

const directory = mkdtempSync(join(tmpdir(), 'conclave-intermediate-'));
const started: TestProcess[] = [];
afterAll(async () => {
  await Promise.all(started.map((process) => process.stop()));
  rmSync(directory, { recursive: true, force: true });
});

function file(name: string, content: string): string {
  writeFileSync(join(directory, name), content);
  return join(directory, name);
}

test('members, a gateway, the CLI and the SDK connect to each other', async () => {
  const issuingCa = MUTATIONS.filter(({ name }) => name === 'only the issuing CA is trusted');
  const older = buildChain('a', 'server', issuingCa);
  const { cert, key, trusted } = buildChain('a', 'server', [...issuingCa, LOOPBACK]);
  const ca = older.trusted + trusted;
  const [certFile, keyFile, caFile] = [file('crt', cert), file('key', key), file('ca', ca)];
  const tlsFlags = ['', 'peer-'].flatMap((prefix) => [
    `--${prefix}cert-file`,
    certFile,
    `--${prefix}key-file`,
    keyFile,
    `--${prefix}trusted-ca-file`,
    caFile,
  ]);
  const [gatewayUrl = '', ...urls] = (await freePorts(5)).map(
    (port) => `https://127.0.0.1:${port}`,
  );
  const members = ['m1', 'm2'].map((name, i) => {
    const [clientUrl = '', peerUrl = ''] = urls.slice(2 * i);
    return { name, dataDir: join(directory, name), clientUrl, peerUrl };
  });
  const cluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const member of members) {
    started.push(
      startApp('node', [...memberAddressFlags(member), '--initial-cluster', cluster, ...tlsFlags]),
    );
  }
  const peerUrls = members.map(({ peerUrl }) => peerUrl).join();
  started.push(
    startApp('gateway', ['--listen-client-urls', gatewayUrl, '--endpoints', peerUrls, ...tlsFlags]),
  );

  const cliFlags = [
    '--endpoints',
    gatewayUrl,
    '--cacert',
    caFile,
    '--cert',
    certFile,
    '--key',
    keyFile,
  ];
  const put = async (): Promise<boolean> =>
    (await runApp('cli', [...cliFlags, 'put', 'k', 'v'])).code === 0;
  await until('a put through the gateway succeeds', put);

  for (const endpoint of [gatewayUrl, gatewayUrl.replace('https', 'wss')]) {
    const trusting = new Client({ endpoints: [endpoint], tls: { ca, cert, key } });
    const distrusting = new Client({
      endpoints: [endpoint],
      tls: { ca: older.trusted, cert, key },
    });
    try {
      expect(Buffer.from((await trusting.kv.get('k'))?.value ?? []).toString()).toBe('v');
      // On a busy machine, a call can time out before the handshake completes.
      await until('the error names the unknown authority', async () => {
        const get = distrusting.kv.get('k', { timeoutMs: 2_000 });
        await expect(get).rejects.toBeInstanceOf(Error);
        return (await get.then(() => '', String)).includes('unknown authority');
      });
    } finally {
      trusting.close();
      distrusting.close();
    }
  }
});
