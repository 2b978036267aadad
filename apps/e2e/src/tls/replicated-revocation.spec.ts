/** `certs revoke` with a cluster, judged by new connections to a member and a gateway without CRL files. */
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import {
  type Bundle,
  type ClientTls,
  type TestProcess,
  httpGet,
  isReady,
  runApp,
  startApp,
  until,
} from '../testing/process.js';

const [ACCEPTED, REVOKED] = [
  ['404', '404'],
  ['revoked', 'revoked'],
];

let [directory, memberUrl, peerUrl, gatewayUrl] = ['', '', '', ''];
let running: TestProcess[] = [];
const at = (...names: string[]): string => join(directory, ...names);
const pki = (name = ''): string => at('pki', name);

beforeEach(async () => {
  directory = fs.mkdtempSync(join(tmpdir(), 'conclave-revoked-'));
  [memberUrl = '', peerUrl = '', gatewayUrl = ''] = (await freePorts(3)).map(
    (port) => `https://127.0.0.1:${port}`,
  );
  await ok('certs', 'init', pki(), '--hosts', 'localhost', '--users', 'root,ann,bob');
});
afterEach(async () => {
  await stopAll();
  fs.rmSync(directory, { recursive: true });
});

async function stopAll(): Promise<void> {
  await Promise.all(running.map((one) => one.stop()));
  running = [];
}

function ctl(...args: string[]) {
  const env = {
    ETCDCTL_ENDPOINTS: memberUrl,
    ETCDCTL_CACERT: pki('ca.crt'),
    ETCDCTL_CERT: pki('user-root.crt'),
    ETCDCTL_KEY: pki('user-root.key'),
    ETCDCTL_COMMAND_TIMEOUT: '30s',
    ETCDCTL_DIAL_TIMEOUT: '30s',
  };
  return runApp('cli', args, { env });
}

async function ok(...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await ctl(...args);
  if (code !== 0) throw new Error(`${args.join(' ')}: ${stderr}`);
  return stdout;
}

const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });

function start(app: Bundle, name: string, flags: string[], env = {}, from = 'pki'): TestProcess {
  const tls = ['', 'peer-'].flatMap((kind) => [
    `--${kind}cert-file=${at(from, `${name}.crt`)}`,
    `--${kind}key-file=${at(from, `${name}.key`)}`,
    `--${kind}trusted-ca-file=${pki('ca.crt')}`,
  ]);
  const server = startApp(app, [...flags, ...tls, '--client-cert-auth'], env);
  running.push(server);
  return server;
}

function startMember(env = {}): TestProcess {
  const flags = memberAddressFlags({ name: 'a', dataDir: at('a'), clientUrl: memberUrl, peerUrl });
  return start('node', 'member', [...flags, `--initial-cluster=a=${peerUrl}`], env);
}

function startGateway(): TestProcess {
  return start('gateway', 'gateway', [
    `--endpoints=${peerUrl}`,
    `--listen-client-urls=${gatewayUrl}`,
  ]);
}

const ready = (...servers: TestProcess[]) =>
  until('the servers are ready', () => servers.every(isReady));

function certificateOf(name: string, from = 'pki'): ClientTls {
  const read = (file: string): Buffer => fs.readFileSync(at(from, file));
  return { ca: read('ca.crt'), cert: read(`${name}.crt`), key: read(`${name}.key`) };
}

async function results(tls: ClientTls, urls = [memberUrl, gatewayUrl]): Promise<string[]> {
  const options = { ...tls, agent: false, timeout: 30_000 };
  const pages = await Promise.all(urls.map((url) => httpGet(`${url}/api/keys/k`, options)));
  return pages.map(({ status, body }) =>
    /serial \w+ revoked/.test(body) ? 'revoked' : `${status}`,
  );
}

const rejected = (tls: ClientTls) =>
  until('both servers reject the certificate', async () =>
    (await results(tls)).every((one) => one === 'revoked'),
  );

async function send(url: string, tls: ClientTls, request: string) {
  const socket = connect({ ...tls, host: '127.0.0.1', port: Number(new URL(url).port) });
  await once(socket, 'secureConnect');
  socket
    .on('error', () => undefined)
    .resume()
    .write(request);
  return socket;
}

async function restore(file: string): Promise<void> {
  await stopAll();
  fs.rmSync(at('a/member'), { recursive: true });
  const flags = [
    '--name=a',
    `--initial-cluster=a=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  await ok('snapshot', 'restore', file, `--data-dir=${at('a')}`, ...flags);
}

test('a full store without authentication revokes what any copy has issued, but no replacement', async () => {
  await ready(startMember({ CONCLAVE_QUOTA_BACKEND_BYTES: '1' }), startGateway());
  expect((await ctl('put', 'full', 'v')).stderr).toContain('space exceeded');
  fs.cpSync(pki(), at('copy'), { recursive: true });
  await ok('certs', 'renew', at('copy'));
  const [ann, root] = [certificateOf('user-ann', 'copy'), certificateOf('user-root')];
  expect(await results(ann)).toEqual(ACCEPTED);
  const watch =
    'POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: 33\r\n\r\n{"create_request":{"key":"aw=="}}';
  const watchAs = (tls: ClientTls) =>
    Promise.all([memberUrl, gatewayUrl].map((url) => send(url, tls, watch)));
  const [ofBob, ofAnn] = [await watchAs(certificateOf('user-bob')), await watchAs(ann)];

  expect((await ctl('certs', 'revoke', pki(), 'an')).stderr).toMatch(
    /an has no certificate.*another host/,
  );
  await ok('certs', 'revoke', pki(), 'ann', at('copy/gateway.crt'));
  await rejected(ann);
  expect(await results(certificateOf('gateway', 'copy'), [peerUrl])).toEqual(['revoked']);
  await until('the watches end', () => ofAnn.every(({ closed }) => closed));
  expect(ofBob.map(({ closed }) => closed)).toEqual([false, false]);

  const args = [
    'certs',
    'revoke',
    pki(),
    'ann',
    'root',
    `--endpoints=${gatewayUrl}`,
    '--dial-timeout=30s',
  ];
  expect(await runApp('cli', args)).toMatchObject({ code: 0, stderr: '' });
  await ok('certs', 'renew', pki(), '--users', 'root,ann');
  await rejected(root);
  for (const user of ['root', 'ann'])
    expect(await results(certificateOf(`user-${user}`))).toEqual(ACCEPTED);
});

test('a revocation survives the restore of an older backup, and is part of later ones', async () => {
  const ann = certificateOf('user-ann');
  await ready(startMember());
  await ok('snapshot', 'save', at('before'));
  await ok('certs', 'revoke', pki(), 'ann');
  await until('the member has saved it', () => fs.existsSync(at('a/revocations.json')));
  await restore(at('before'));
  await ready(startMember(), startGateway());
  expect(await results(ann)).toEqual(REVOKED);
  await until('the state has it again', async () => {
    await ok('snapshot', 'save', at('after'));
    return fs.readFileSync(at('after')).includes('\n\x03ann\x10');
  });
  await restore(at('after'));
  fs.writeFileSync(at('a/revocations.json'), 'damaged');

  // This gateway accepts a write before any member has sent it the revocations.
  const gateway = startGateway();
  await until(
    'the gateway listens',
    async () => (await httpGet(`${gatewayUrl}/livez`, ann)).status > 0,
  );
  const early = await send(
    gatewayUrl,
    ann,
    'PUT /api/keys/k HTTP/1.1\r\nHost: localhost\r\nContent-Length: 1\r\n\r\nv',
  );
  await ready(startMember(), gateway);
  await until('its connection is closed', () => early.closed);
  expect(await results(ann)).toEqual(REVOKED);
  expect(await results(certificateOf('user-bob'))).toEqual(ACCEPTED);
});

test("a server's certificate is revoked only once all members report that it is unused", async () => {
  const [clientUrl = '', otherPeer = ''] = (await freePorts(2)).map(
    (port) => `https://127.0.0.1:${port}`,
  );
  const cluster = `--initial-cluster=a=${peerUrl},b=${otherPeer}`;
  const members = [
    { name: 'a', dataDir: at('a'), clientUrl: memberUrl, peerUrl },
    { name: 'b', dataDir: at('b'), clientUrl, peerUrl: otherPeer },
  ];
  await ready(
    ...members.map((one) => start('node', 'member', [...memberAddressFlags(one), cluster])),
    startGateway(),
  );
  fs.cpSync(pki(), at('copy'), { recursive: true });
  await ok('certs', 'renew', at('copy'));
  for (const file of ['member.crt', 'gateway.crt'])
    expect(await ctl('certs', 'revoke', at('copy'), pki(file))).toMatchObject(
      failure('still uses'),
    );
  expect(fs.existsSync(at('copy/revoked.crl'))).toBe(false);
  const revoke = (name: string) => ctl('certs', 'revoke', pki(), name, `--endpoints=${memberUrl}`);
  expect(await revoke(at('copy/member.crt'))).toMatchObject({ code: 0, stderr: '' });
  const [unused] = await freePorts(1);
  await until(
    'the cluster accepts a learner',
    async () =>
      (await ctl('member', 'add', 'c', '--learner', `--peer-urls=https://127.0.0.1:${unused}`))
        .code === 0,
  );
  expect(await revoke(at('copy/gateway.crt'))).toMatchObject(failure('all members'));
  expect(await revoke('ann')).toMatchObject({ code: 0, stderr: '' });
  expect(await results(certificateOf('user-bob'))).toEqual(ACCEPTED);
});

test('a gateway that stays connected cannot prevent its revocation', async () => {
  fs.cpSync(pki(), at('stolen'), { recursive: true });
  const flags = [`--endpoints=${peerUrl}`, `--listen-client-urls=${gatewayUrl}`];
  await ready(startMember(), start('gateway', 'gateway', flags, {}, 'stolen'));
  await ok('certs', 'renew', pki());
  fs.cpSync(pki(), at('copy'), { recursive: true });
  await ok('certs', 'renew', at('copy'));
  expect(await ctl('certs', 'revoke', at('copy'), pki('member.crt'), '--force')).toMatchObject(
    failure('remove it'),
  );
  const args = ['certs', 'revoke', pki(), at('stolen/gateway.crt')];
  expect(await ctl(...args)).toMatchObject(failure('with --force'));
  expect(await results(certificateOf('user-bob'))).toEqual(ACCEPTED);
  await ok(...args, '--force');
  const isUnready = async () =>
    (await httpGet(`${gatewayUrl}/readyz`, certificateOf('user-bob'))).status === 503;
  await until('the gateway is disconnected', isUnready);
  expect(await results(certificateOf('gateway', 'stolen'), [peerUrl])).toEqual(['revoked']);
  expect(await results(certificateOf('user-bob'), [memberUrl])).toEqual(['404']);
});

test('a running command exits when its certificate is revoked, and warns of an outage', async () => {
  const member = startMember();
  await ready(member);
  await ok('put', 'k', 'first');
  const run = (user: string, ...args: string[]): TestProcess => {
    const files = [`--cert=${pki(`user-${user}.crt`)}`, `--key=${pki(`user-${user}.key`)}`];
    const connection = [
      `--endpoints=${memberUrl}`,
      `--cacert=${pki('ca.crt')}`,
      '--dial-timeout=30s',
    ];
    const command = startApp('cli', [...args, ...connection, ...files]);
    running.push(command);
    return command;
  };
  const ofAnn = [run('ann', 'watch', 'k', '--rev=1'), run('ann', 'elect', '--listen', 'e')];
  const ofBob = run('bob', 'watch', 'k', '--rev=1');
  const leader = run('bob', 'elect', 'e', 'v');
  await until('all are served', () =>
    [...ofAnn, ofBob, leader].every(({ output }) => output !== ''),
  );
  for (const type of ['crt', 'key'])
    fs.copyFileSync(pki(`user-ann.${type}`), pki(`user-old.${type}`));
  await ok('certs', 'revoke', pki(), 'ann');
  await until('the commands exit', () => ofAnn.every(({ exit }) => exit !== null));
  for (const { exit, output } of ofAnn) {
    expect(output).toMatch(/Error: .*certificate serial \w+ revoked/);
    expect(exit).not.toMatchObject({ code: 0 });
  }
  const doctor = run('old', 'doctor');
  await until('doctor exits', () => doctor.exit !== null);
  expect(doctor.output).toContain('issue a new certificate');
  expect(ofBob.output).not.toContain('Warning');
  await member.stop();
  await until('the watch warns', () => ofBob.output.includes('cannot reconnect'));
  await ready(startMember());
  await ok('put', 'k', 'second');
  await until('the watch continues', () => ofBob.output.includes('second'));
});

test('only root revokes, and a saved copy revokes neither a server nor the users of another CA', async () => {
  await ok('certs', 'init', at('other'), '--hosts', 'localhost', '--users', 'root,ann');
  const serial = new X509Certificate(fs.readFileSync(pki('member.crt'))).serialNumber;
  const saved = at('a/revocations.json');
  fs.mkdirSync(at('a'));
  fs.writeFileSync(
    saved,
    JSON.stringify({ format: 1, serials: [BigInt(`0x${serial}`).toString(16)], users: [] }),
  );
  await ready(startMember(), startGateway());
  for (const user of ['root', 'bob']) await ok('user', 'add', user, '--no-password');
  await ok('auth', 'enable');
  const ann = certificateOf('user-ann');
  const asBob = [`--cert=${pki('user-bob.crt')}`, `--key=${pki('user-bob.key')}`];
  expect(await ctl('certs', 'revoke', pki(), 'ann', ...asBob)).toMatchObject(
    failure('permission denied'),
  );
  await ok('certs', 'revoke', pki(), 'ann');
  await rejected(ann);
  await until('the member has saved it', () => fs.readFileSync(saved).includes('ann'));
  await stopAll();
  for (const path of [at('a/member'), pki()]) fs.rmSync(path, { recursive: true });
  fs.renameSync(at('other'), pki());
  await ready(startMember());
  expect(await results(certificateOf('user-ann'), [memberUrl])).toEqual(['404']);
});

test('the command fails if a flag or a variable selects a cluster that does not commit', async () => {
  const env = {
    ETCDCTL_ENDPOINTS: memberUrl,
    ETCDCTL_CERT: pki('user-bob.crt'),
    ETCDCTL_KEY: pki('user-bob.key'),
  };
  expect(await runApp('cli', ['certs', 'revoke', pki(), 'ann'], { env })).toMatchObject({
    ...failure('has not confirmed'),
    stdout: expect.stringContaining('lists 1 revoked certificate'),
  });
  const down = await ctl(
    'certs',
    'revoke',
    pki(),
    'root',
    '--dial-timeout=1s',
    '--command-timeout=1s',
  );
  expect(down).toMatchObject(failure('has not confirmed'));
  expect(down.stdout).toContain('To regain access');
  expect(fs.readdirSync(pki()).join()).not.toMatch(/ann|root/);
  await ok('certs', 'renew', pki(), '--users', 'root');
  await ok('certs', 'init', at('other'), '--hosts', 'localhost', '--users', 'ann');
  const args = ['certs', 'revoke', at('other'), 'ann'];
  expect(await runApp('cli', args, { env })).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('no cluster is selected'),
  });
  expect((await ctl('certs', 'revoke', at('other'))).code).toBe(2);
});

test('a Compose member imports the revocation list that release 0.5.0 stored in a key', async () => {
  const [ann, bob] = [certificateOf('user-ann'), certificateOf('user-bob')];
  expect(await runApp('cli', ['certs', 'revoke', pki(), 'ann', '--list-only'])).toMatchObject({
    code: 0,
  });
  await ready(startMember());
  const list = fs.readFileSync(pki('revoked.crl'), 'utf8');
  await ok('put', '--', '_conclave/revoked-certificates', list);
  expect(await results(ann, [memberUrl])).toEqual(['404']);
  await stopAll();
  await ready(startMember({ CONCLAVECTL_DEPLOYMENT: 'compose' }), startGateway());
  await rejected(ann);
  expect(await results(bob)).toEqual(ACCEPTED);
});

test.each([
  [[], 'requires a user name'],
  [['ann', '--users', 'bob'], 'unknown flag --users'],
])('certs revoke DIR %j is a usage error', async (args, text) => {
  const result = await ctl('certs', 'revoke', pki(), ...args);
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(text) });
});
