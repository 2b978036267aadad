/** Start-up of the server programs: listeners, log format, and the shipped deployment defaults. */
import { once } from 'node:events';
import fs from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { memberAddressFlags } from '../testing/cluster/cluster.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, bundle, httpGet, run, runApp, startApp, until } from '../testing/process.js';

const DEPLOY = join(REPO_ROOT, 'deploy');
const READY = 'ready to serve client requests';

let folder: string;
const running: TestProcess[] = [];
beforeEach(() => {
  folder = fs.mkdtempSync(join(tmpdir(), 'conclave-startup-'));
});
afterEach(async () => {
  await Promise.all(running.splice(0).map((child) => child.stop('SIGKILL')));
  fs.rmSync(folder, { recursive: true });
});

async function logged(child: TestProcess, text: string): Promise<void> {
  if (!running.includes(child)) running.push(child);
  await until(text, () => child.output.includes(text) || child.exit !== null);
  expect(child.output).toContain(text);
}

/** Throws if a line is not JSON. */
function messages(output: string): string[] {
  const lines = output.trim().split('\n');
  return lines.map((line) => (JSON.parse(line) as { msg: string }).msg);
}

async function loopbackUrls(): Promise<[string, string, string]> {
  const ports = await freePorts(3);
  return ports.map((port) => `http://127.0.0.1:${port}`) as [string, string, string];
}

function memberFlags(clientUrl: string, peerUrl: string): string[] {
  return memberAddressFlags({ name: 'm', dataDir: join(folder, 'data'), clientUrl, peerUrl });
}

test('each program serves http and https on one port, and logs "ready" after binding', async () => {
  const [memberUrl, peerUrl, gatewayUrl] = await loopbackUrls();
  const [discoveryUrl] = await loopbackUrls();
  const [cert, key] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
  await run('openssl', [
    ...'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=test'.split(' '),
    '-addext',
    'subjectAltName=IP:127.0.0.1',
    '-out',
    cert,
    '-keyout',
    key,
  ]);
  const programs = [
    ['node', memberUrl, memberFlags(memberUrl, peerUrl)],
    ['gateway', gatewayUrl, ['--endpoints', peerUrl]],
    ['discovery', discoveryUrl, ['--data-dir', join(folder, 'registry')]],
  ] as const;
  for (const [program, http, flags] of programs) {
    const https = http.replace('http', 'https');
    const listen = ['--listen-client-urls', `${http},${https}`];
    const child = startApp(program, [...flags, ...listen, '--cert-file', cert, '--key-file', key]);
    await logged(child, READY);
    const beforeReady = child.output.slice(0, child.output.indexOf(READY));
    expect(beforeReady.match(/serving client traffic/g)).toHaveLength(2);
    expect((await httpGet(`${http}/health`)).status).toBe(200);
    const script = 'fetch(process.argv[1]).then((response) => console.log(response.status))';
    const env = { NODE_EXTRA_CA_CERTS: cert, FORCE_COLOR: '0' };
    const secure = await run(process.execPath, ['-e', script, `${https}/health`], { env });
    expect(secure.stdout).toBe('200\n');
  }
});

test('a gateway gives an open request all of --shutdown-grace', async () => {
  const [url, peerUrl] = await loopbackUrls();
  const flags = ['--endpoints', peerUrl, '--listen-client-urls', url, '--shutdown-grace', '5s'];
  const gateway = startApp('gateway', flags);
  await logged(gateway, 'serving client traffic');
  const headers = { expect: '100-continue' };
  const unfinished = request(`${url}/v3/kv/put`, { method: 'POST', headers });
  await once(
    unfinished.on('error', () => undefined),
    'continue',
  );
  await gateway.stop('SIGTERM');
  expect(gateway.output).not.toContain('graceful shutdown timed out');
  expect(gateway.exit).toMatchObject({ signal: 'SIGTERM' });
}, 60_000);

test('members and gateways log the budget for --memory-limit', async () => {
  const [clientUrl, peerUrl, gatewayUrl] = await loopbackUrls();
  const programs = [
    ['node', memberFlags(clientUrl, peerUrl), { 'store-cache-bytes': 16 * 2 ** 20 }],
    [
      'gateway',
      ['--endpoints', peerUrl, '--listen-client-urls', gatewayUrl],
      { 'read-cache-bytes': 32 * 2 ** 20 },
    ],
  ] as const;
  for (const [program, flags, sizes] of programs) {
    const child = startApp(program, [...flags, '--memory-limit', '256MiB']);
    await logged(child, READY);
    const line = child.output.split('\n').find((text) => text.includes('"memory budget"'));
    const limit = { 'limit-bytes': 256 * 2 ** 20, 'limit-source': 'flag' };
    expect(JSON.parse(line ?? '{}')).toMatchObject({ ...limit, ...sizes });
  }
});

test('a member uses linked directories, and logs Node.js warnings as JSON', async () => {
  const [clientUrl, peerUrl] = await loopbackUrls();
  for (const name of ['data', 'wal', 'backups']) {
    fs.mkdirSync(join(folder, `${name}-disk`), { mode: 0o700 });
    fs.symlinkSync(`${name}-disk`, join(folder, name));
  }
  const preload = join(folder, 'warn.cjs');
  fs.writeFileSync(preload, "process.on('SIGUSR2', () => process.emitWarning('test warning'));");
  const directories = ['--wal-dir', join(folder, 'wal'), '--backup-dir', join(folder, 'backups')];
  const flags = [...memberFlags(clientUrl, peerUrl), ...directories, '--backup-interval=1s'];
  const member = startApp('node', flags, { NODE_OPTIONS: `--require ${preload}` });
  await logged(member, READY);
  const holds = (name: string, suffix: string): boolean =>
    fs.readdirSync(join(folder, name)).some((file) => file.endsWith(suffix));
  await until('a backup', () => holds('backups-disk', '.backup'));
  expect([holds('data-disk', 'member'), holds('wal-disk', 'mark')]).toEqual([true, true]);
  member.child.kill('SIGUSR2');
  await logged(member, 'test warning');
  await member.stop('SIGTERM');
  expect(messages(member.output)).toContain('Node.js Warning: test warning');
});

test.each(['node', 'gateway', 'discovery'] as const)(
  '%s reports errors as JSON before its log is open',
  async (program) => {
    const badFlag = await runApp(program, ['--bogus', '--log-format', 'json']);
    expect(badFlag.code).toBe(2);
    expect(messages(badFlag.stderr)).toEqual([expect.stringContaining('not defined: -bogus')]);
    const badOutput = await runApp(program, ['--log-outputs', join(folder, 'missing', 'log')]);
    expect(badOutput.code).toBe(1);
    expect(messages(badOutput.stderr)).toEqual([expect.stringContaining('cannot open log output')]);
  },
);

test.each(['ETCD', 'CONCLAVE'])("%s_ variables override the image's defaults", async (prefix) => {
  const [clientUrl, peerUrl] = await loopbackUrls();
  fs.symlinkSync(bundle('node'), join(folder, 'conclave-node'));
  const member = new TestProcess('sh', [join(DEPLOY, 'start-node.sh')], {
    PATH: `${folder}${delimiter}${process.env['PATH']}`,
    [`${prefix}_DATA_DIR`]: join(folder, 'data'),
    [`${prefix}_LISTEN_CLIENT_URLS`]: clientUrl,
    [`${prefix}_ADVERTISE_CLIENT_URLS`]: 'http://member.example:2379',
    [`${prefix}_LISTEN_PEER_URLS`]: peerUrl,
    [`${prefix}_INITIAL_ADVERTISE_PEER_URLS`]: peerUrl,
  });
  await logged(member, READY);
  const list = await runApp('cli', ['--endpoints', clientUrl, 'member', 'list']);
  expect(list.stdout).toContain('http://member.example:2379');
  expect(fs.existsSync(join(folder, 'data', 'member'))).toBe(true);
});
