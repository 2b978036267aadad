/**
 * Sets each security setting of each server in each way. It either has its effect on a real request, or the
 * server exits. The flag tables list the settings, so a new one fails here until `EFFECTS` has it.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import * as http from 'node:http';
import * as https from 'node:https';
import { join } from 'node:path';
import { stringify } from 'yaml';
import {
  type Signed,
  TestAuthority,
} from '../../../../libs/core/transport/sockets/src/testing/authority.js';
import { DISCOVERY_FLAGS } from '../../../discovery/src/flag-table.js';
import { GATEWAY_FLAGS } from '../../../gateway/src/flag-table.js';
import { FLAG_GROUPS } from '../../../node/src/features.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, healthy, run, runApp, startApp, until } from '../testing/process.js';

jest.setTimeout(120_000);

type Program = 'node' | 'gateway' | 'discovery';
type Settings = Readonly<Record<string, string>>;
type Input = { args: string[]; env: Settings };
type Way = (settings: Settings, others: Settings) => Input;

const FLAGS = {
  node: FLAG_GROUPS.flatMap(([, flags]) => flags),
  gateway: GATEWAY_FLAGS,
  discovery: DISCOVERY_FLAGS,
};
const securityFlags = (program: Program) => [...FLAGS[program]].filter((flag) => flag.security);

const authority = new TestAuthority();
const own = authority.sign('server');
const [user, revoked] = [authority.sign('server'), authority.sign('server')];
const otherName = authority.sign('other');
const otherHost = authority.sign('server', { names: 'IP:127.0.0.1' });
const otherCa = new TestAuthority('other').sign('server');
const revocations = authority.revoke([revoked]);
let files = 0;

function file(text = ''): string {
  const path = authority.file(`file-${files++}`);
  writeFileSync(path, text);
  return path;
}

interface Server {
  readonly program: Program;
  readonly settings: Settings;
  readonly dataDir: string;
  readonly plainUrl: string;
  readonly clientUrl: string;
  readonly peerUrl: string;
  readonly process: TestProcess;
}

/** The status is 0 if the server refuses the handshake. */
function status(
  url: string,
  as: Signed | null,
  options: https.RequestOptions = {},
  body = '',
): Promise<number> {
  const pair = as && { cert: readFileSync(as.cert), key: readFileSync(as.key) };
  const all = { agent: false, ca: readFileSync(authority.cert), ...pair, ...options };
  return new Promise((resolve) => {
    (url.startsWith('https') ? https : http)
      .request(url, all, (response) => resolve(response.resume().statusCode ?? 0))
      .on('error', () => resolve(0))
      .end(body);
  });
}

type Effect = (server: Server) => Promise<void>;
type Port = 'clientUrl' | 'peerUrl';

const connects = async (
  server: Server,
  port: Port,
  as: Signed | null,
  options = {},
): Promise<boolean> => (await status(`${server[port]}/version`, as, options)) === 200;

/** `user` is admitted, and differs from the rejected client only in what the setting checks. */
const rejects =
  (port: Port, as: Signed | null, options: https.RequestOptions = {}): Effect =>
  async (server) => {
    expect(await connects(server, port, user)).toBe(true);
    expect(await connects(server, port, as, options)).toBe(false);
  };

const selfSigned =
  (port: Port): Effect =>
  async (server) =>
    expect(await connects(server, port, null, { rejectUnauthorized: false })).toBe(true);

/** A gateway's peer files are for its links, and its member requires a certificate. */
const onPeerPort =
  (effect: Effect): Effect =>
  async (server) =>
    server.program === 'gateway'
      ? expect(await status(`${server.plainUrl}/api/keys/a`, null)).toBe(404)
      : effect(server);

const logs =
  (text: string): Effect =>
  async ({ clientUrl, settings }) => {
    await status(`${clientUrl}/api/keys/logged`, user);
    await until(`the log has ${text}`, () =>
      readFileSync(settings['access-log-output']!, 'utf8').includes(text),
    );
  };

/** A string names the test of a setting whose effect needs another service, or time. */
const EFFECTS: Readonly<Record<string, Effect | string>> = {
  'cert-file': rejects('clientUrl', user, { ca: readFileSync(otherCa.cert) }),
  'key-file': rejects('clientUrl', user, { ca: readFileSync(otherCa.cert) }),
  'trusted-ca-file': rejects('clientUrl', otherCa),
  'client-cert-auth': (server) =>
    (server.program === 'discovery' ? rejects('clientUrl', null) : logs('"user":"server"'))(server),
  'client-crl-file': rejects('clientUrl', revoked),
  'client-cert-allowed-hostname': rejects('clientUrl', otherHost),
  'peer-cert-file': onPeerPort(rejects('peerUrl', user, { ca: readFileSync(otherCa.cert) })),
  'peer-key-file': onPeerPort(rejects('peerUrl', user, { ca: readFileSync(otherCa.cert) })),
  'peer-trusted-ca-file': onPeerPort(rejects('peerUrl', otherCa)),
  'peer-client-cert-auth': rejects('peerUrl', null),
  'peer-crl-file': rejects('peerUrl', revoked),
  'peer-cert-allowed-cn': rejects('peerUrl', otherName),
  'peer-cert-allowed-hostname': rejects('peerUrl', otherHost),
  'cipher-suites': rejects('clientUrl', user, {
    maxVersion: 'TLSv1.2',
    ciphers: 'ECDHE-ECDSA-AES128-GCM-SHA256',
  }),
  'tls-min-version': rejects('clientUrl', user, { maxVersion: 'TLSv1.2' }),
  'auto-tls': selfSigned('clientUrl'),
  'peer-auto-tls': selfSigned('peerUrl'),
  'access-log-output': logs('logged'),
  async 'host-whitelist'({ plainUrl }) {
    const as = (host: string) => status(`${plainUrl}/version`, null, { headers: { host } });
    expect({ listed: await as('listed.example'), other: await as('10.0.0.1') }).toEqual({
      listed: 200,
      other: 421,
    });
  },
  async 'root-password-file'({ plainUrl }) {
    const as = (auth?: string) =>
      status(`${plainUrl}/api/keys/a`, null, { auth, method: 'PUT' }, 'hunter2');
    expect({ anonymous: await as(), root: await as('root:secret') }).toEqual({
      anonymous: 401,
      root: 204,
    });
  },
  async 'bcrypt-cost'({ dataDir }) {
    const search = await run('grep', ['-rlE', '[$]2.[$]05[$]', dataDir]);
    expect(search).toMatchObject({ code: 0 });
  },
  async 'backup-key-file'({ settings }) {
    const verify = ['backup', 'verify', '--latest', `--from=${settings['backup-url']}`];
    await until('the backup needs its key', async () =>
      (await runApp('cli', verify)).stderr.includes('is encrypted'),
    );
  },
  'auth-token-ttl': 'auth/simple-tokens.spec.ts',
  'discovery-cacert': 'auth/security-settings.spec.ts',
  'backend-cacert': 'discovery/tls.spec.ts',
  'feed-key-prefix': 'feed/publishing.spec.ts',
  'feed-nats-ca-file': 'feed/state.spec.ts',
};

const PAIR = { 'cert-file': own.cert, 'key-file': own.key };
const PEERS = {
  'peer-cert-file': own.cert,
  'peer-key-file': own.key,
  'peer-trusted-ca-file': authority.cert,
};

/** Some settings exclude each other, so there are several servers. Each ignores what it has no flag for. */
const PROFILES: Readonly<Record<string, () => Settings>> = {
  certificates: () => ({
    ...PAIR,
    ...PEERS,
    'trusted-ca-file': authority.cert,
    'client-cert-auth': 'true',
    'client-crl-file': revocations,
    'client-cert-allowed-hostname': 'localhost',
    'peer-client-cert-auth': 'true',
    'peer-crl-file': revocations,
    'peer-cert-allowed-cn': 'server',
    'cipher-suites': 'TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384',
    'access-log-output': file(),
    'root-password-file': file('secret'),
    'bcrypt-cost': '5',
    'backup-url': `file://${file()}.backup`,
    'backup-key-file': file(Buffer.alloc(32, 7).toString('base64')),
  }),
  names: () => ({
    ...PAIR,
    ...PEERS,
    'peer-cert-allowed-hostname': 'localhost',
    'tls-min-version': 'TLS1.3',
    'host-whitelist': 'listed.example,127.0.0.1',
  }),
  'self-signed certificates': () => ({ 'auto-tls': 'true', 'peer-auto-tls': 'true' }),
};

const variable = (name: string): string => name.toUpperCase().replaceAll('-', '_');
const flagsOf = (settings: Settings): string[] =>
  Object.entries(settings).map(([name, value]) => `--${name}=${value}`);
const renamed = (settings: Settings, rename: (name: string) => string): Settings =>
  Object.fromEntries(Object.entries(settings).map(([name, value]) => [rename(name), value]));
const inFile = (settings: Settings): string[] => ['--config-file', file(stringify(settings))];

const asFlags: Way = (settings, others) => ({ args: flagsOf({ ...others, ...settings }), env: {} });
const asVariables =
  (prefix: string, suffix = ''): Way =>
  (settings, others) => ({
    args: flagsOf(others),
    env: renamed(settings, (name) => prefix + variable(name) + suffix),
  });
const besideFile =
  (way: Way): Way =>
  (settings, others) => {
    const { args, env } = way(settings, {});
    return { args: [...inFile(others), ...args], env };
  };

const APPLIED: readonly [Program, string, Way][] = [
  ['node', 'flags', asFlags],
  ['node', 'CONCLAVE_ variables', asVariables('CONCLAVE_')],
  ['node', 'ETCD_ variables', asVariables('ETCD_')],
  [
    'node',
    'a config file',
    (settings, others) => ({ args: inFile({ ...others, ...settings }), env: {} }),
  ],
  ['gateway', 'flags', asFlags],
  ['gateway', 'its variables', asVariables('CONCLAVE_GATEWAY_')],
  ['discovery', 'flags', asFlags],
  ['discovery', 'its variables', asVariables('CONCLAVE_DISCOVERY_')],
];

const REFUSED: readonly [Program, string, Way][] = [
  ['node', 'flags beside a config file', besideFile(asFlags)],
  ['node', 'CONCLAVE_ variables beside a config file', besideFile(asVariables('CONCLAVE_'))],
  ['node', 'ETCD_ variables beside a config file', besideFile(asVariables('ETCD_'))],
  ['node', 'misspelled variables', asVariables('ETCD_', 'S')],
  [
    'node',
    'misspelled keys',
    (settings, others) => ({
      args: inFile({ ...others, ...renamed(settings, variable) }),
      env: {},
    }),
  ],
  ...(['gateway', 'discovery'] as const).flatMap((program): [Program, string, Way][] => [
    [program, "a member's CONCLAVE_ variables", asVariables('CONCLAVE_')],
    [program, "a member's ETCD_ variables", asVariables('ETCD_')],
    [program, 'misspelled variables', asVariables(`CONCLAVE_${variable(program)}_`, 'S')],
  ]),
];

const running: TestProcess[] = [];
let member: Server;

async function start(
  program: Program,
  way: Way,
  given: Settings,
  scheme = 'https',
): Promise<Server> {
  const [plain, client, peer] = await freePorts(3);
  const plainUrl = `http://127.0.0.1:${plain}`;
  const [clientUrl, peerUrl] = [`${scheme}://127.0.0.1:${client}`, `${scheme}://127.0.0.1:${peer}`];
  const known = (all: Settings): Settings =>
    Object.fromEntries(
      Object.entries(all).filter(([name]) => FLAGS[program].some((flag) => flag.name === name)),
    );
  const dataDir = `${file()}.data`;
  const others = known({
    'data-dir': dataDir,
    'log-segment-bytes': String(1 << 20),
    'listen-client-urls': `${plainUrl},${clientUrl}`,
    'advertise-client-urls': plainUrl,
    'listen-peer-urls': peerUrl,
    'initial-advertise-peer-urls': peerUrl,
    endpoints: member?.peerUrl,
  });
  const settings = known(given);
  const { args, env } = way(settings, others);
  const process = startApp(program, args, env);
  running.push(process);
  return { program, settings, dataDir, plainUrl, clientUrl, peerUrl, process };
}

const serving = ({ program, plainUrl, process }: Server): Promise<void> =>
  healthy({ name: program, clientUrl: plainUrl, process });

beforeAll(async () => {
  member = await start('node', asFlags, { ...PAIR, ...PEERS });
  await serving(member);
});
afterEach(() => Promise.all(running.splice(1).map((one) => one.stop())));
afterAll(() => member.process.stop());

test('each security setting has a check of its effect', () => {
  const programs = ['node', 'gateway', 'discovery'] as const;
  const names = new Set(programs.flatMap(securityFlags).map(({ name }) => name));
  expect([...names].sort()).toEqual(Object.keys(EFFECTS).sort());
  const set = Object.values(PROFILES).flatMap((profile) => Object.keys(profile()));
  for (const [name, effect] of Object.entries(EFFECTS)) {
    if (typeof effect !== 'string') expect(set).toContain(name);
    else
      expect(readFileSync(join(REPO_ROOT, 'apps/e2e/src', effect), 'utf8')).toContain(`--${name}`);
  }
});

describe.each(APPLIED)('conclave-%s with %s', (program, _name, way) => {
  const profiles = Object.keys(PROFILES).slice(0, program === 'node' ? undefined : -1);

  test.each(profiles)('applies the settings for %s', async (profile) => {
    const server = await start(program, way, PROFILES[profile]!());
    await serving(server);
    for (const name of Object.keys(server.settings)) {
      const effect = EFFECTS[name];
      if (typeof effect !== 'function') continue;
      await effect(server).catch((error: Error) => {
        throw new Error(`--${name}: ${error.message}`);
      });
    }
  });
});

test.each(REFUSED)('conclave-%s refuses %s', async (program, _name, way) => {
  const flags = securityFlags(program);
  const numbers: Settings = { 'auth-token-ttl': '1', 'bcrypt-cost': '12' };
  const settings = Object.fromEntries(flags.map(({ name }) => [name, numbers[name] ?? 'true']));
  const dryRun: Way = (...all) => ({ ...way(...all), args: [...way(...all).args, '--dry-run'] });
  for (const form of program === 'discovery' ? [way] : [way, dryRun]) {
    const { process } = await start(program, form, settings, 'http');
    expect(await process.ended).toMatchObject({ code: 1 });
    expect(process.output.match(/would (not )?protect/g)).toHaveLength(flags.length);
  }
});

test.each(APPLIED.filter(([program]) => program !== 'discovery'))(
  'conclave-%s with %s trusts the CA in --discovery-cacert',
  async (program, _name, way) => {
    const mock = createSecureServer({ cert: readFileSync(own.cert), key: readFileSync(own.key) });
    await once(mock.listen(0, '127.0.0.1'), 'listening');
    const requested = once(mock, 'stream');
    const settings = {
      'discovery-token': 'token',
      'discovery-endpoints': `https://127.0.0.1:${(mock.address() as AddressInfo).port}`,
      'discovery-cacert': authority.cert,
    };
    const { process } = await start(program, way, settings, 'http');
    const [stream] = await requested;
    stream.on('error', () => undefined);
    mock.on('sessionError', () => undefined).close();
    expect(process.exit).toBeNull();
  },
);

test("a gateway's dry run exits with code 0 only if it can use its TLS files", async () => {
  const dryRun = async (more: Settings) =>
    (await start('gateway', asFlags, { ...PAIR, ...PEERS, ...more, 'dry-run': 'true' })).process
      .ended;
  expect(await dryRun({})).toMatchObject({ code: 0 });
  expect(await dryRun({ 'key-file': user.key })).toMatchObject({ code: 1 });
});

test.each([{}, { 'auto-join': 'true' }])(
  'a member with data and %j refuses an ignored root password only while authentication is off',
  async (mode) => {
    let input: Input = { args: [], env: {} };
    const first = await start('node', (...all) => (input = asFlags(...all)), mode, 'http');
    await serving(first);
    await first.process.stop();
    const restart = (args: string[], env: Settings): Server => {
      running.push(startApp('node', [...input.args, ...args], env));
      return { ...first, process: running.at(-1)! };
    };
    const ignored = { CONCLAVE_ROOT_PASSWORD: 'secret' };

    for (const args of [['--dry-run'], []]) {
      const { process } = restart(args, ignored);
      expect(await process.ended).toMatchObject({ code: 1 });
      expect(process.output).toMatch(/authentication is off: .*set CONCLAVE_ROOT_PASSWORD_FILE/);
      expect(process.output).not.toContain('ready to serve');
    }

    const advised = restart([], { CONCLAVE_ROOT_PASSWORD_FILE: file('secret') });
    await serving(advised);
    expect(
      await restart(['--dry-run', '--peer-network-trusted'], ignored).process.ended,
    ).toMatchObject({ code: 0 });
    await advised.process.stop();
    await serving(restart([], ignored));
  },
);
