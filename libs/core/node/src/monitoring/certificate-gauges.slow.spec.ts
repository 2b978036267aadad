import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { NO_TLS_FILES } from '@conclave/base';
import { certificatesNotice } from '@conclave/peer-links';
import { Tls } from '@conclave/sockets';
import { NODE_CATALOGUE, Telemetry } from '@conclave/telemetry';
import {
  TRUE,
  type Template,
  ecKey,
  issue,
  revocationList,
  sequence,
} from '../../../transport/sockets/src/testing/certificate-builder.js';
import { CertificateGauges } from './certificate-gauges.js';

const LEAF_SERIAL = 7;

function template(name: string, days: number, serial = 1): Template {
  const extensions = new Map([['551d13', { value: sequence(TRUE), isCritical: true }]]);
  return {
    name,
    key: ecKey(),
    serial,
    version: 3,
    validity: [-1, days],
    hash: 'sha256',
    extensions,
  };
}

const [OLD, NEW, OTHER] = [template('ca', 100), template('ca', 900), template('other', 900)];
const DEFAULTS = { issuer: OLD, cas: [OLD], days: 5, revoked: [2] };

let root = '';
let telemetry: Telemetry;
let gauges: CertificateGauges;
let member: Tls;
let gateway: Tls;

function install(server: string, changes: Partial<typeof DEFAULTS> = {}) {
  const { issuer, cas, days, revoked } = { ...DEFAULTS, ...changes };
  const leaf = template(server, days, LEAF_SERIAL);
  const write = (suffix: string, content: string | Buffer): string => {
    const file = join(root, `${server}.${suffix}`);
    fs.writeFileSync(`${file}.new`, content);
    fs.renameSync(`${file}.new`, file);
    return file;
  };
  return {
    ...NO_TLS_FILES,
    certFile: write('crt', issue(leaf, issuer)),
    keyFile: write('key', leaf.key.privateKey.export({ type: 'pkcs8', format: 'pem' })),
    trustedCaFile: write('ca', cas.map((ca) => issue(ca, ca)).join('')),
    crlFile: write('crl', revocationList(revoked)),
  };
}

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'conclave-gauges-'));
  const log = { level: 'fatal', format: 'json', outputs: [] } as const;
  telemetry = new Telemetry({ strict: true, log, catalogue: NODE_CATALOGUE });
  member = new Tls(install('member'), { probe: telemetry, label: 'peers' });
  gateway = new Tls(install('gateway'));
  gauges = new CertificateGauges(
    { telemetry, clientTls: member, peerTls: member },
    {
      gatewayCertificates: () => [{ gateway: 'g', notice: certificatesNotice(gateway, gateway)! }],
    },
  );
});
afterEach(() => fs.rmSync(root, { recursive: true }));

function samples(name: Parameters<Telemetry['samples']>[0]) {
  gauges.collect();
  return telemetry.samples(name);
}

const causes = (): string =>
  samples('conclave_server_gateway_tls_error')
    .map(({ labels }) => labels['cause'])
    .join();

test.each([
  ['a renewal', { days: 50 }, 50],
  ['an issuer that expires first', { days: 365, cas: [OLD, NEW] }, 100],
  ['a replaced CA', { days: 365, issuer: NEW, cas: [OLD, NEW] }, 365],
  ['a reissued CA', { days: 365, cas: [OLD, { ...OLD, validity: NEW.validity }] }, 365],
  ['a separate CA for clients', { days: 365, issuer: OTHER }, 100],
])('the expiry accounts for %s, without a handshake', (_, changes, days) => {
  for (const server of ['member', 'gateway']) install(server, changes);
  const all = [
    ...samples('conclave_tls_certificate_expiry_seconds'),
    ...samples('conclave_server_gateway_certificate_expiry_seconds'),
  ];
  expect(all.map(({ value }) => Math.round((value - Date.now() / 1e3) / 86_400))).toEqual([
    days,
    days,
  ]);
});

test.each([
  ['ca-missing', { cas: [OLD, NEW] }],
  ['untrusted', { cas: [NEW], issuer: NEW }],
  ['revocations-missing', { revoked: [2, 3] }],
  ['', { cas: [OLD, OTHER] }],
])(
  'a gateway that a change has skipped has the error "%s" until it is updated',
  (cause, changes) => {
    install('member', changes);
    expect(causes()).toBe(cause);
    install('gateway', changes);
    expect(causes()).toBe('');
  },
);

test.each([
  [[2, 26], [2], ''],
  [[2, 3, 26], [2], 'revocations-missing'],
  [[2, 3], [2, 26], 'revocations-missing'],
])(
  'if the cluster has revoked 26, a member lists %j and a gateway %j, the error is "%s"',
  (ofMember, ofGateway, cause) => {
    install('member', { revoked: ofMember });
    install('gateway', { revoked: ofGateway });
    for (const tls of [member, gateway]) tls.revokedPeers.set({ serials: ['1a'], users: [] });
    expect(causes()).toBe(cause);
  },
);

test('a gateway with a revoked or missing certificate has an error', () => {
  install('member', { revoked: [LEAF_SERIAL] });
  expect(causes()).toBe('untrusted');
  fs.rmSync(join(root, 'gateway.crt'));
  expect(causes()).toBe('unusable');
});
