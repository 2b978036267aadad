/** The certificates of three hosts through years of generated events, with a virtual clock. */
import { X509Certificate, createPrivateKey } from 'node:crypto';
import * as fs from 'node:fs';
import * as os from 'node:os';
import * as path from 'node:path';
import { PassThrough } from 'node:stream';
import { NO_TLS_FILES, Random } from '@conclave/base';
import { createCertificate, readRevocationList, writePair } from '@conclave/certs';
import { Tls, parseAnchors, verifyIssuers, verifyLeaf } from '@conclave/sockets';
import { testSeed } from '@conclave/testkit';
import {
  createAuthority,
  filesOf,
  renewCertificates,
  revokeCertificates,
  userSpec,
} from '../certs/certificate-directory.js';
import { inputsOf } from './renewal-service.js';
import { writeStatus } from './host-state.js';
import { initDeployment, readInit } from './init.js';
import { DEPLOY, INIT_FLAGS, TestHost } from './testing/test-host.js';

const DAY_MS = 86_400_000;
const SEED = testSeed(process.env);
const SERVICE = 'services/app';

let [directory, original, nowMs] = ['', '', 0];
/** Enforces the cluster's revocations. */
let cluster: Tls['revokedPeers'];

beforeEach(async () => {
  [nowMs, cluster] = [Date.now(), new Tls(NO_TLS_FILES).revokedPeers];
  jest.spyOn(Date, 'now').mockImplementation(() => nowMs);
  directory = fs.mkdtempSync(path.join(os.tmpdir(), 'conclave-renewal-'));
  original = path.join(directory, 'original');
  await initDeployment(readInit([original, ...INIT_FLAGS]), DEPLOY);
});
afterEach(() => {
  jest.restoreAllMocks();
  fs.rmSync(directory, { recursive: true });
});

function copyTo(host: TestHost, hasKey = true): void {
  fs.rmSync(host.at('project'), { recursive: true, force: true });
  fs.cpSync(original, host.at('project'), { recursive: true });
  if (!hasKey) fs.rmSync(host.at('project/pki/ca.key'));
}

async function createHost(hasKey = true): Promise<TestHost> {
  const host = new TestHost(fs.mkdtempSync(path.join(directory, 'host-')));
  fs.mkdirSync(host.at(SERVICE), { recursive: true });
  copyTo(host, hasKey);
  await host.setUp('10.0.0.1');
  return host;
}

async function settle(hosts: readonly TestHost[]): Promise<void> {
  for (const host of hosts) expect(await host.renew()).toEqual([]);
}

/** Applies the checks of a server that has the files in `volume`. */
async function accepts(host: TestHost, certificate: string, volume = 'gateway'): Promise<boolean> {
  const [leaf] = parseAnchors([certificate]);
  try {
    verifyLeaf(leaf!, 'client', nowMs);
    cluster.admit(new PassThrough().destroy(), leaf!);
    verifyIssuers(
      leaf!,
      [],
      parseAnchors([host.read('volumes', volume, 'ca.crt')]),
      'client',
      nowMs,
    );
  } catch {
    return false;
  }
  const revoked = await readRevocationList(host.read('volumes', volume, 'revoked.crl'));
  return !revoked.some(({ serial }) => BigInt(`0x${serial}`) === leaf?.serial);
}

async function expectUsable(host: TestHost, stems: readonly string[]): Promise<void> {
  for (const stem of stems) {
    const certificate = host.read(`${stem}.crt`);
    const hasKey = new X509Certificate(certificate).checkPrivateKey(
      createPrivateKey(host.read(`${stem}.key`)),
    );
    expect([stem, hasKey, await accepts(host, certificate)]).toEqual([stem, true, true]);
  }
}

const OWN = [
  ...['member', 'gateway', 'discovery', 'nats'].map((name) => `volumes/${name}/own`),
  ...['volumes/member/access/pki/user-root', 'project/pki/user-root', 'project/pki/member'],
];
const revoke = (pki: string, name: string) =>
  revokeCertificates({ directory: pki, names: [name], days: 365 });
const renewOriginal = () =>
  renewCertificates({ directory: `${original}/pki`, hosts: null, users: ['app'], days: 365 });

test(`in two years of events, granted certificates work and revoked ones do not (SEED=${SEED})`, async () => {
  const random = new Random(SEED);
  const hosts = [await createHost(), await createHost(), await createHost()];
  const granted = new Set<TestHost>();
  const [used, withdrawn] = [new Set<string>(), new Set<string>()];
  const events: Record<string, (host: TestHost) => unknown> = {
    grant: (host) => host.credentials(SERVICE, 'app').then(() => granted.add(host)),
    async revoke(host) {
      await revoke(host.paths.pki, 'app');
      cluster.set({ serials: [], users: [{ name: 'app', untilMs: nowMs }] });
      nowMs += 1_000;
      for (const certificate of used) withdrawn.add(certificate);
      granted.clear();
    },
    wait: () => (nowMs += 250 * DAY_MS),
    replaceHost: async (host) => (hosts[hosts.indexOf(host)] = await createHost()),
    copyOldDirectory(host) {
      for (const one of hosts) copyTo(one);
      return host.setUp('10.0.0.1');
    },
  };
  const history: string[] = [];
  for (let round = 0; round < 3; round++) {
    for (const left = Object.keys(events); left.length > 0;) {
      const [name = ''] = left.splice(random.uint32() % left.length, 1);
      history.push(name);
      await events[name]?.(hosts[random.uint32() % hosts.length] as TestHost);
      await settle(hosts);
      for (const host of hosts) {
        await expectUsable(host, granted.has(host) ? [...OWN, `${SERVICE}/user`] : OWN);
        if (fs.existsSync(host.at(SERVICE, 'user.crt')))
          (granted.has(host) ? used : withdrawn).add(host.read(SERVICE, 'user.crt'));
        for (const one of withdrawn) {
          expect([history, await accepts(host, one), await accepts(host, one, 'member')]).toEqual([
            history,
            false,
            false,
          ]);
        }
      }
    }
  }
  expect(withdrawn.size).toBeGreaterThan(0);
}, 120_000);

test("a host that lacks the list does not undo the cluster's revocation by a renewal", async () => {
  const host = await createHost();
  await host.credentials(SERVICE, 'app');
  cluster.set({ serials: [], users: [{ name: 'app', untilMs: nowMs }] });
  nowMs += 40 * DAY_MS;
  await settle([host]);
  expect(await accepts(host, host.read(SERVICE, 'user.crt'))).toBe(false);
  await host.credentials(SERVICE, 'app');
  await expectUsable(host, [`${SERVICE}/user`]);
});

test("a list covers another host's credentials, which skip the numbers that its member rejects", async () => {
  const [issuer, revoker] = [await createHost(), await createHost()];
  fs.mkdirSync(issuer.at('data/member'), { recursive: true });
  for (let generation = 0; generation < 2; generation++) {
    await issuer.credentials(SERVICE, 'app');
    expect(await accepts(revoker, issuer.read(SERVICE, 'user.crt'))).toBe(true);
    await revoke(revoker.paths.pki, 'app');
    await settle([revoker]);
    expect(await accepts(revoker, issuer.read(SERVICE, 'user.crt'))).toBe(false);
    const entries = await readRevocationList(revoker.read('project/pki/revoked.crl'));
    const serials = entries.map(({ serial }) => serial);
    fs.writeFileSync(issuer.at('data/revocations.json'), JSON.stringify({ serials }));
  }
});

test('credentials from a clock that was ahead are repaired', async () => {
  const host = await createHost();
  nowMs += 30 * DAY_MS;
  await host.credentials(SERVICE, 'app');
  nowMs -= 30 * DAY_MS;
  await settle([host]);
  await expectUsable(host, [`${SERVICE}/user`]);
});

test('a copy with another list adds its entries, and removes none', async () => {
  const host = await createHost();
  await host.credentials(SERVICE, 'app');
  const certificates = [host.read(SERVICE, 'user.crt'), host.read('project/pki/user-root.crt')];
  await revoke(host.paths.pki, 'app');
  await host.renew();
  await revoke(`${original}/pki`, 'root');
  copyTo(host);
  await host.setUp('10.0.0.1');
  for (const one of certificates) expect(await accepts(host, one)).toBe(false);
});

test('a round is due every hour, and changes nothing while the certificates are new', async () => {
  const host = await createHost();
  const inputs = inputsOf(host.paths);
  await host.renew();
  expect(inputsOf(host.paths)).toBe(inputs);
  nowMs += DAY_MS / 24;
  expect(inputsOf(host.paths)).not.toBe(inputs);
});

test("without the CA's key, doctor warns early, a copy renews everything, and a name revokes both", async () => {
  await renewOriginal();
  const host = await createHost(false);
  await host.credentials(SERVICE, 'app');
  const first = host.read(SERVICE, 'user.crt');
  nowMs += 280 * DAY_MS;
  await settle([host]);
  expect((await host.findings('certificate-ends')).join()).toMatch(
    /member.crt expires in 85 days.*of app/,
  );
  await renewOriginal();
  copyTo(host, false);
  await settle([host]);
  expect(await host.findings('certificate-ends')).toEqual([]);
  await revoke(`${original}/pki`, 'app');
  copyTo(host, false);
  await settle([host]);
  for (const one of [first, host.read(SERVICE, 'user.crt')])
    expect(await accepts(host, one)).toBe(false);
  nowMs += 200 * DAY_MS;
  await expectUsable(host, OWN);
});

test('doctor reports credentials that are not renewed, a silent service and the end of the CA', async () => {
  const host = await createHost();
  fs.mkdirSync(host.at('elsewhere'));
  expect(await host.credentials('elsewhere', 'app')).toContain('renewed only if');
  writeStatus(host.at('state'), '');
  expect(await host.findings('host-service-failing')).toEqual([]);
  nowMs += 300 * DAY_MS;
  expect(await host.findings('host-service-failing')).toEqual([
    expect.stringContaining('not running'),
  ]);
  expect(await host.findings('certificate-ends')).toEqual([
    expect.stringContaining('elsewhere expires in 65 days'),
  ]);
  nowMs += 3_000 * DAY_MS;
  expect(await host.findings('certificate-ends')).toEqual(['the CA expires in 350 days']);
});

test.each<[string, (host: TestHost) => unknown]>([
  [
    'a certificate of another CA',
    async (host) =>
      writePair(
        filesOf(host.at(SERVICE), 'user'),
        await createCertificate(userSpec('root', 1), await createAuthority()),
      ),
  ],
  [
    "root's certificate without its key",
    (host) => fs.copyFileSync(`${original}/pki/user-root.crt`, host.at(SERVICE, 'user.crt')),
  ],
  [
    "links to root's files",
    (host) => {
      for (const kind of ['crt', 'key']) {
        fs.rmSync(host.at(SERVICE, `user.${kind}`));
        fs.symlinkSync(`${original}/pki/user-root.${kind}`, host.at(SERVICE, `user.${kind}`));
      }
    },
  ],
])("a service's volume with %s is reported and not renewed", async (_, change) => {
  const host = await createHost();
  await host.credentials(SERVICE, 'app');
  await change(host);
  const before = host.read(SERVICE, 'user.crt');
  nowMs += 400 * DAY_MS;
  expect(await host.renew()).toEqual([expect.stringContaining(SERVICE)]);
  expect(host.read(SERVICE, 'user.crt')).toBe(before);
  await expectUsable(host, OWN);
});

test("a mistyped name, a damaged list and another cluster's pki change nothing", async () => {
  const host = await createHost();
  await expect(revoke(host.paths.pki, 'ap')).rejects.toThrow('ap has no certificate');
  fs.writeFileSync(host.at('project/pki/revoked.crl'), '-----BEGIN X509 CRL-----\nMII');
  expect(await host.renew()).toEqual([expect.stringContaining('revoked.crl is damaged')]);
  writePair(filesOf(host.paths.pki, 'ca'), await createAuthority());
  nowMs += 100 * DAY_MS;
  expect(await host.renew()).toEqual([
    expect.stringContaining('is not the file that the servers use'),
  ]);
  await expectUsable(host, OWN);
});
