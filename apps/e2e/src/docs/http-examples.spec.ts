/**
 * Runs the programs in `examples/http` with TLS and passwords, at two gateways and behind nginx with its
 * default settings, through the loss of a gateway and of the leader, a compaction and a restore.
 */
import { rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { isExhaustive, sampledEach } from '@conclave/testkit/exhaustive';
import { PYTHON_WITH_CLIENT } from '../testing/client-tools.js';
import { type GatewaySlot, TestCluster } from '../testing/cluster/cluster.js';
import { buildGoProgram } from '../testing/go-program.js';
import { REPO_ROOT } from '../testing/paths.js';
import { freePorts } from '../testing/ports.js';
import { TestProcess, healthy, httpGet, run, runApp, until } from '../testing/process.js';

jest.setTimeout(900_000);

const EXAMPLES = join(REPO_ROOT, 'examples/http');
const TIMEOUT_MS = 120_000;
/** Clients need no certificate. */
const PASSWORDS_ONLY = '--trusted-ca-file=';
/** The counter is set to this after the backup, which separates the values of the two timelines. */
const LOST_COUNT = 1_000_000;
const LOST_RACES_MAX = 30;

let cluster: TestCluster;
let nginx: TestProcess | undefined;
const services = new Map<string, TestProcess>();

afterEach(async () => {
  const processes = [...services.values(), ...(nginx ? [nginx] : [])];
  for (const one of processes) one.kill('SIGTERM');
  // A curl that waits for a change keeps the output of the shell open until its server is gone.
  await cluster?.stop();
  await Promise.all(processes.map(({ ended }) => ended));
  services.clear();
});

const file = (name: string): string => join(cluster.directory, name);
const memberUrl = (): string => cluster.members.find((m) => m.process.exit === null)!.clientUrl;

async function cli(...args: string[]): Promise<void> {
  const result = await runApp('cli', args, { timeoutMs: TIMEOUT_MS });
  expect(result).toMatchObject({ code: 0 });
}

const admin = (line: string, ...flags: string[]): Promise<void> =>
  cli(`--endpoints=${memberUrl()}`, `--cacert=${file('ca.crt')}`, ...flags, ...line.split(' '));
const asRoot = (line: string): Promise<void> => admin(line, '--user=root:root');

/** Calls a member as root, and returns the revision in the ETag, or 0, and the body. */
function api(method: string, key: string, body?: string): Promise<[revision: number, string]> {
  return new Promise((resolve, reject) => {
    const options = { method, auth: 'root:root', ca: cluster.tls?.ca };
    const sent = request(`${memberUrl()}/api/keys/${key}`, options, (response) => {
      const revision = Number(response.headers.etag?.slice(1, -1) ?? 0);
      response.toArray().then((chunks) => resolve([revision, chunks.join('')]), reject);
    });
    sent.on('error', reject).end(body);
  });
}

async function put(key: string, value: string): Promise<number> {
  let revision = 0;
  await until(`${key} is written`, async () => ([revision] = await api('PUT', key, value))[0] > 0);
  return revision;
}

async function metric(url: string, name: string): Promise<number> {
  const { body } = await httpGet(`${url}/metrics`, cluster.tls);
  return Number(new RegExp(`^${name} (.*)`, 'm').exec(body)?.[1]);
}

async function startNginx(): Promise<string> {
  const [port] = await freePorts(1);
  const servers = cluster.gateways.map(({ clientUrl }) => `server ${new URL(clientUrl).host};`);
  const config = `daemon off; master_process off; pid nginx.pid; error_log stderr; events {}
    http { access_log off; client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3;
      uwsgi_temp_path t4; scgi_temp_path t5; upstream gateways { ${servers.join(' ')} }
      server { listen 127.0.0.1:${port} ssl; ssl_certificate shared.crt; ssl_certificate_key shared.key;
        location / { proxy_pass https://gateways; } } }`;
  writeFileSync(file('nginx.conf'), config);
  nginx = new TestProcess('nginx', ['-p', cluster.directory, '-c', file('nginx.conf')]);
  return `https://127.0.0.1:${port}`;
}

async function startServices(): Promise<void> {
  const commands: Record<string, string[]> = {
    python: [...PYTHON_WITH_CLIENT, join(EXAMPLES, 'service.py')],
    shell: ['sh', join(EXAMPLES, 'service.sh')],
  };
  // Compiling Go's HTTP client takes longer than the rest of this test.
  if (isExhaustive)
    commands['go'] = [await buildGoProgram(join(EXAMPLES, 'service.go'), cluster.directory)];
  const routes = { direct: cluster.endpoints, nginx: await startNginx() };
  for (const [language, [command = '', ...args]] of Object.entries(commands)) {
    for (const [route, ENDPOINTS] of Object.entries(routes)) {
      const ca = { SSL_CERT_FILE: file('ca.crt'), CURL_CA_BUNDLE: file('ca.crt') };
      const env = { ENDPOINTS, LOGIN: 'app:secret', no_proxy: '127.0.0.1', ...ca };
      const name = `${language}-${route}`;
      services.set(name, new TestProcess(command, [...args, name], env));
    }
  }
}

const printed = ({ output }: TestProcess, word: string): string[] =>
  output.split('\n').flatMap((line) => (line.split(' ')[0] === word ? line : []));
const counts = (service: TestProcess): number[] =>
  printed(service, 'count').map((line) => Number(line.split(' ')[1]));

async function eventually(what: string, check: () => boolean | Promise<boolean>): Promise<void> {
  await until(what, check, TIMEOUT_MS).catch((error: Error) => {
    const outputs = [...services].map(([name, { output }]) => `${name}:\n${output.slice(-600)}`);
    throw new Error([error.message, ...outputs].join('\n'));
  });
}

/**
 * Compare-and-swap is not fair, so a slow client can lose every race. After many lost races, its faster
 * rivals are paused. A signal would not reach the subshell in which a shell counts.
 */
async function expectCount(name: string, hasCounted: () => boolean): Promise<void> {
  const total = (): number => [...services.values()].flatMap(counts).length;
  const limit = total() + LOST_RACES_MAX;
  await eventually(`${name} or its rivals count`, () => hasCounted() || total() > limit);
  if (hasCounted()) return;
  const rivals = [...services].filter(([other]) => other !== name && !other.startsWith('shell'));
  for (const [, rival] of rivals) rival.kill('SIGSTOP');
  await eventually(`${name} counts`, hasCounted).finally(() => {
    for (const [, rival] of rivals) rival.kill('SIGCONT');
  });
}

/** `others` are the keys besides the color, which the shell does not follow. */
async function expectCorrect(color: string, others: string, firstCount: number): Promise<void> {
  const onTimeline = (service: TestProcess): number[] =>
    counts(service).filter((count) => count > firstCount && count < firstCount + LOST_COUNT);
  const before = new Map([...services.values()].map((one) => [one, onTimeline(one).length]));
  for (const [name, service] of services) {
    const config = `config config/color=${color}${name.startsWith('shell') ? '' : others}`;
    await eventually(`${name}: ${config}`, () => printed(service, 'config').at(-1) === config);
    const isRegistered = async () => (await api('GET', `services/${name}`))[0] > 0;
    await eventually(`${name} is registered`, isRegistered);
    await expectCount(name, () => onTimeline(service).length > before.get(service)!);
  }
  // Every increment is reported exactly once: none is lost, and none is applied without its writer knowing.
  const all = (): number[] => [...services.values()].flatMap(onTimeline);
  const last = Math.max(...all());
  const upToLast = (): number[] => all().filter((count) => count <= last);
  await eventually('all counts are reported', () => upToLast().length >= last - firstCount);
  expect(upToLast().sort((a, b) => a - b)).toEqual(
    Array.from({ length: last - firstCount }, (_, i) => firstCount + 1 + i),
  );
  expect(Number((await api('GET', 'counter'))[1])).toBeGreaterThanOrEqual(last);
}

async function restore(gap: string): Promise<void> {
  await Promise.all(cluster.members.map(({ process }) => process.stop()));
  const initial = cluster.members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
  for (const { name, dataDir, peerUrl } of cluster.members) {
    rmSync(dataDir, { recursive: true });
    const member = [`--name=${name}`, `--data-dir=${dataDir}`, `--revision-gap=${gap}`];
    const peers = [`--initial-cluster=${initial}`, `--initial-advertise-peer-urls=${peerUrl}`];
    await cli('snapshot', 'restore', file('backup'), ...member, ...peers);
  }
  for (const member of cluster.members) cluster.startMember(member);
  await healthy(cluster.members, TIMEOUT_MS, cluster.tls);
}

sampledEach<string>(
  test,
  ['off'],
  ['on'],
)(
  'the examples stay correct through failures and a restore with --revision-gap=%s',
  async (gap) => {
    const flags = [PASSWORDS_ONLY, '--bcrypt-cost=4'];
    const gatewayFlags = (): string[] => [PASSWORDS_ONLY];
    cluster = await TestCluster.start({ members: 3, gateways: 2, tls: true, flags, gatewayFlags });
    const [first, second] = cluster.gateways as [GatewaySlot, GatewaySlot];
    const feature = (): Promise<number> => metric(memberUrl(), 'conclave_cluster_feature_number');
    await until('the cluster is finalized', async () => (await feature()) >= 13);
    const access = [
      ...['user add root:root', 'user grant-role root root', 'user add app:secret', 'role add app'],
      ...['config/', 'services/', 'counter'].map(
        (prefix) => `role grant-permission app --prefix readwrite ${prefix}`,
      ),
      ...['user grant-role app app', 'auth enable'],
    ];
    for (const line of access) await admin(line);
    await put('config/color', 'red');
    await asRoot(`snapshot save ${file('backup')}`);
    await put('counter', String(LOST_COUNT));
    await put('config/old', '1');
    await startServices();
    await expectCorrect('red', ' config/old=1', LOST_COUNT);

    await first.process.stop();
    await put('config/color', 'green');
    await expectCorrect('green', ' config/old=1', LOST_COUNT);

    for (const { clientUrl, process } of cluster.members) {
      if ((await metric(clientUrl, 'etcd_server_is_leader')) !== 1) continue;
      await process.stop();
      break;
    }
    expect(cluster.members.filter(({ process }) => process.exit !== null)).toHaveLength(1);
    await put('config/color', 'blue');
    await expectCorrect('blue', ' config/old=1', LOST_COUNT);

    // No subscriber receives these changes before they are compacted.
    await second.process.stop();
    await api('DELETE', 'config/old');
    await put('config/lost', '1');
    await put('config/color', 'black');
    await asRoot(`compaction ${await put('other', '')}`);
    cluster.startGateway(first);
    await expectCorrect('black', ' config/lost=1', LOST_COUNT);

    // The restored cluster passes the subscribers' revisions before the gateway follows it.
    const lost = await put('other', '');
    await restore(gap);
    while ((await put('other', '')) <= lost);
    await expectCorrect('red', '', 0);
  },
);

test('curl authenticates with a client certificate at a member and a gateway', async () => {
  const flags = ['--client-cert-auth'];
  const options = { members: 1, gateways: 1, tls: true, flags, gatewayFlags: () => flags };
  cluster = await TestCluster.start(options);
  const certificate = ['--cert', file('shared.crt'), '--key', file('shared.key')];
  const access = [
    ...['root', 'shared'].map((user) => `user add ${user} --no-password`),
    ...['role add app', 'role grant-permission app --prefix readwrite app/'],
    ...['user grant-role root root', 'user grant-role shared app', 'auth enable'],
  ];
  for (const line of access) await admin(line, ...certificate);
  for (const { clientUrl } of [...cluster.members, ...cluster.gateways]) {
    const curl = async (route: string, ...args: string[]): Promise<string> => {
      const tls = ['--cacert', file('ca.crt'), ...certificate, '--noproxy', '127.0.0.1'];
      const output = ['-s', '-w', '%{http_code} HTTP/%{http_version}'];
      return (await run('curl', [...tls, ...output, ...args, `${clientUrl}/api/${route}`])).stdout;
    };
    expect(await curl('keys/app/k', '-X', 'PUT', '-d', 'value ')).toBe('204 HTTP/2');
    expect(await curl('keys/app/k', '--http1.1')).toBe('value 200 HTTP/1.1');
    expect(await curl('keys/other')).toMatch(/"permission-denied".*403/s);
    const origin = ['-H', 'Origin: https://other.example'];
    expect(await curl('keys/app/k', ...origin)).toMatch(/"origin-not-allowed".*403/s);
  }
});
