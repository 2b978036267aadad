/** `doctor` reports the settings that the previous release ignores, before this release refuses them. */
import { writeFileSync } from 'node:fs';
import { TestAuthority } from '../../../../libs/core/transport/sockets/src/testing/authority.js';
import { freePorts } from '../testing/ports.js';
import {
  type Bundle,
  PREVIOUS_RELEASE,
  type TestProcess,
  bundleRelease,
  isReady,
  runApp,
  startApp,
  until,
} from '../testing/process.js';

jest.setTimeout(240_000);

const authority = new TestAuthority();
const { cert, key } = authority.sign('server');
const PAIR = [`--cert-file=${cert}`, `--key-file=${key}`];
const secret = authority.file('secret');
const started: TestProcess[] = [];

beforeAll(() => {
  writeFileSync(secret, Buffer.alloc(32, 7).toString('base64'));
  return bundleRelease(PREVIOUS_RELEASE);
});
afterEach(() => Promise.all(started.splice(0).map((one) => one.stop())));

async function serve(app: Bundle, args: readonly string[]): Promise<void> {
  const server = startApp(app, args);
  started.push(server);
  await until(`${app} serves`, () => isReady(server), 60_000);
}

/** Returns the flags of a member on new ports. With `config`, they are in a file. */
async function newMember({ tls = false, config = false }) {
  const [plain, secure, peer] = await freePorts(3);
  const [url, peerUrl] = [`http://127.0.0.1:${plain}`, `http://127.0.0.1:${peer}`];
  const settings = {
    'data-dir': authority.file(`data-${plain}`),
    'log-segment-bytes': 1 << 20,
    'listen-client-urls': tls ? `${url},https://127.0.0.1:${secure}` : url,
    'advertise-client-urls': tls ? `${url},https://127.0.0.1:${secure}` : url,
    'listen-peer-urls': peerUrl,
    'initial-advertise-peer-urls': peerUrl,
  };
  const file = authority.file(`config-${plain}`);
  writeFileSync(file, JSON.stringify(settings));
  const flags = Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
  return { url, peerUrl, args: config ? [`--config-file=${file}`] : flags };
}

async function reported(url: string): Promise<string[]> {
  const { stdout } = await runApp('cli', [`--endpoints=${url}`, 'doctor', '--write-out=json']);
  const { findings } = JSON.parse(stdout) as { findings: { code: string; what: string }[] };
  return findings.filter(({ code }) => code === 'setting-ignored').map(({ what }) => what);
}

test.each([
  { tls: true, flags: [...PAIR, '--client-cert-auth'], what: 'certificates of any CA' },
  { flags: ['--client-cert-auth'], what: 'no https client URL' },
  {
    config: true,
    flags: [`--trusted-ca-file=${authority.cert}`],
    what: 'ignores --trusted-ca-file',
  },
  {
    flags: [`--backup-key-file=${secret}`, `--backup-dir=${authority.file('backups')}`],
    what: 'not encrypted',
  },
])(
  'doctor reports "$what", and a dry run of this release fails',
  async ({ flags, what, ...form }) => {
    const { url, args } = await newMember(form);
    await serve(`node-${PREVIOUS_RELEASE}`, [...args, ...flags]);
    expect(await reported(url)).toEqual([expect.stringContaining(what)]);
    const dryRun = await runApp('node', [...args, ...flags, '--dry-run']);
    expect(dryRun).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('error verifying flags'),
    });
  },
);

test('doctor accepts a member with a CA, and reports a gateway without one', async () => {
  const { url, peerUrl, args } = await newMember({ tls: true });
  const flags = [...PAIR, '--client-cert-auth'];
  await serve(`node-${PREVIOUS_RELEASE}`, [
    ...args,
    ...flags,
    `--trusted-ca-file=${authority.cert}`,
  ]);
  expect(await reported(url)).toEqual([]);

  const [plain, secure] = await freePorts(2);
  const listen = `--listen-client-urls=http://127.0.0.1:${plain},https://127.0.0.1:${secure}`;
  await serve(`gateway-${PREVIOUS_RELEASE}`, [`--endpoints=${peerUrl}`, listen, ...flags]);
  expect(await reported(`http://127.0.0.1:${plain}`)).toEqual([
    expect.stringContaining('the gateway at'),
  ]);
});
