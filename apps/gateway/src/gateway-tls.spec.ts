import { PassThrough } from 'node:stream';
import { NO_PROBE, NO_TLS_FILES } from '@conclave/base';
import type { Tls } from '@conclave/sockets';
import { NO_REVOCATIONS } from '@conclave/wire';
import type { GatewayConfig } from './config.js';
import { GatewayTls } from './gateway-tls.js';

function accepts(tls: Tls | null, serial: bigint, commonName: string): boolean {
  const certificate = { serial, commonName, subject: '', notBeforeMs: 4 };
  try {
    tls?.revokedPeers.admit(
      new PassThrough(),
      certificate as Parameters<Tls['revokedPeers']['admit']>[1],
    );
    return true;
  } catch (error) {
    expect(error).toMatchObject({ code: 'CERT_REVOKED' });
    return false;
  }
}

test.each([
  ['none', NO_REVOCATIONS],
  ['fewer', { serials: ['b'], users: [] }],
  ['an earlier time', { serials: [], users: [{ name: 'ann', untilMs: 3 }] }],
  ['only others', { serials: ['c'], users: [] }],
])('revocations remain in effect if a lagging member reports %s', (_, reported) => {
  const config = { clientTls: NO_TLS_FILES, peerTls: NO_TLS_FILES } as GatewayConfig;
  const tls = new GatewayTls(config, NO_PROBE);
  tls.add({ serials: ['a', 'b'], users: [{ name: 'ann', untilMs: 5 }] });
  tls.add(reported);
  const results = (port: Tls | null): boolean[] => [
    accepts(port, 0xan, 'bob'),
    accepts(port, 1n, 'ann'),
    accepts(port, 1n, 'bob'),
  ];
  expect(results(tls.clients)).toEqual([false, false, true]);
  expect(results(tls.peers)).toEqual([false, true, true]);
});
