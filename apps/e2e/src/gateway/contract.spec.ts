/**
 * The guarantees of the client port on real processes, with TLS and every kind of credential. The programs in
 * `examples/http` run throughout. `SEED` selects the history, and `ALL=1` adds simple tokens, Go and rounds.
 */
import { generateKeyPairSync } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { connect } from 'node:tls';
import type { Random } from '@conclave/base';
import { Client } from '@conclave/sdk';
import { testSeed } from '@conclave/testkit';
import { isExhaustive, sampledEach } from '@conclave/testkit/exhaustive';
import { AuthService, Permission, PermissionType, prefixRange } from '@conclave/wire';
import { History } from '../../../../libs/optional/http-api/src/testing/contract/history.js';
import { HttpConnections } from '../../../../libs/optional/http-api/src/testing/contract/http-connection.js';
import type { Job } from '../../../../libs/optional/http-api/src/testing/contract/jobs.js';
import {
  changesUpTo,
  runContract,
} from '../../../../libs/optional/http-api/src/testing/contract/run-contract.js';
import {
  type Headers,
  type Site,
  pause,
} from '../../../../libs/optional/http-api/src/testing/contract/site.js';
import { PYTHON_WITH_CLIENT } from '../testing/client-tools.js';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { buildGoProgram } from '../testing/go-program.js';
import { driverCommand } from '../testing/http-clients/driver-command.js';
import { REPO_ROOT } from '../testing/paths.js';
import { TestProcess, until } from '../testing/process.js';

jest.setTimeout(900_000);

const SEED = testSeed(process.env);
const example = (name: string): string => join(REPO_ROOT, 'examples/http', name);
const file = (name: string): string => join(cluster.directory, name);
const basic = (login: string): Headers => ({ authorization: `Basic ${btoa(login)}` });

let cluster: TestCluster;
const clients: Client[] = [];
const services: TestProcess[] = [];
/** They compete for one lock through the example clients. */
const holders: TestProcess[] = [];

afterEach(async () => {
  for (const client of clients.splice(0)) client.close();
  for (const one of services.splice(0)) one.kill('SIGTERM');
  for (const one of holders.splice(0)) one.kill('SIGKILL');
  await cluster?.stop();
});

/** The user of the certificate has the root role. */
function sdk(endpoints: string, timeoutMs: number): Client {
  const logger = { info() {}, warn() {} };
  clients.push(
    new Client({ endpoints: endpoints.split(','), tls: cluster.tls, timeoutMs, logger }),
  );
  return clients.at(-1) as Client;
}

async function addUser(admin: Client, name: string, role: string): Promise<void> {
  await admin.request(AuthService.userAdd, { name, password: 'secret' });
  await admin.request(AuthService.userGrantRole, { user: name, role });
}

async function startCluster(tokens: string): Promise<Client> {
  cluster = await TestCluster.start({
    members: 1,
    gateways: 2,
    tls: true,
    flags: ['--client-cert-auth', '--bcrypt-cost=4', '--enable-v2'],
    gatewayFlags: () => ['--client-cert-auth', '--shutdown-grace=500ms'],
    before({ directory, members }) {
      const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'prime256v1' });
      writeFileSync(join(directory, 'jwt.key'), privateKey.export({ type: 'sec1', format: 'pem' }));
      const jwt = `--auth-token=jwt,sign-method=ES256,priv-key=${directory}/jwt.key`;
      for (const member of members) member.flags = tokens === 'signed' ? [jwt] : [];
      return Promise.resolve();
    },
  });
  const admin = sdk(cluster.endpoints, 60_000);
  await admin.request(AuthService.roleAdd, { name: 'app' });
  for (const prefix of ['app/', 'config/', 'services/', 'jobs/', 'counter']) {
    const perm = Permission.create({ permType: PermissionType.READWRITE, ...prefixRange(prefix) });
    await admin.request(AuthService.roleGrantPermission, { name: 'app', perm });
  }
  for (const name of ['root', 'shared']) await addUser(admin, name, 'root');
  await addUser(admin, 'app', 'app');
  await admin.request(AuthService.authEnable, {});
  return admin;
}

/** With `stalled`, the requests that wait at the stop cannot be carried out. */
async function restartGateway(
  random: Random,
  signal: NodeJS.Signals,
  stalled?: MemberSlot,
): Promise<void> {
  const gateway = random.pick(cluster.gateways);
  stalled?.process.kill('SIGSTOP');
  await pause(random.below(600));
  await gateway.process.stop(signal);
  stalled?.process.kill('SIGCONT');
  cluster.startGateway(gateway);
  await cluster.ready();
}

function siteOf(admin: Client): Site {
  const member = cluster.members[0] as MemberSlot;
  const servers = [...cluster.gateways, member];
  let token = 'expired';
  async function bearer(isRejected: boolean): Promise<Headers> {
    const login = isRejected
      ? admin.request(AuthService.authenticate, { name: 'app', password: 'secret' })
      : null;
    token = (await login?.catch(() => null))?.token ?? token;
    return { authorization: `Bearer ${token}` };
  }
  const site: Site = {
    serverCount: servers.length,
    admin,
    rpcClients: [cluster.endpoints, cluster.endpoints.replaceAll('https', 'wss')].map((urls) =>
      sdk(urls, 5_000),
    ),
    logins: [() => Promise.resolve(basic('app:secret')), bearer, () => Promise.resolve({})],
    faults: [
      (random) => restartGateway(random, random.pick(['SIGTERM', 'SIGKILL'])),
      (random) => restartGateway(random, 'SIGTERM', member),
      async () => {
        await member.process.stop('SIGTERM');
        cluster.startMember(member);
        await cluster.ready();
      },
      (random) => changeUsers(site, random),
      async () => {
        for (const one of holders) one.kill('SIGSTOP');
        await pause(3_000);
        for (const one of holders) one.kill('SIGCONT');
      },
    ],
    connect(server, isHttp2) {
      const port = Number(new URL(servers[server]?.clientUrl ?? '').port);
      return connect({
        ...cluster.tls,
        host: '127.0.0.1',
        port,
        ALPNProtocols: [isHttp2 ? 'h2' : 'http/1.1'],
      });
    },
  };
  return site;
}

/** Unrelated changes must not disturb the workload, and a withdrawn password fails on every API. */
async function changeUsers(site: Site, random: Random): Promise<void> {
  const { admin } = site;
  for (let i = 0; i < 30; i++)
    await admin.request(AuthService.roleAdd, { name: `r${random.uint32()}` });
  const [name, server] = [`u${random.uint32()}`, random.below(site.serverCount)];
  const statuses = (password: string): Promise<number[]> =>
    Promise.all(
      ['GET /api/list?prefix=x', 'POST /v3/auth/user/list', 'GET /v2/keys'].map(async (line) => {
        const [method = '', path = ''] = line.split(' ');
        const request = { method, path, headers: basic(`${name}:${password}`) };
        return (await new HttpConnections(site, false).send(server, request)).status;
      }),
    );
  await addUser(admin, name, 'root');
  expect(await statuses('secret')).toEqual([200, 200, 200]);
  await admin.request(AuthService.userChangePassword, { name, password: 'new' });
  expect([await statuses('secret'), await statuses('new')]).toEqual([
    [401, 401, 401],
    [200, 200, 200],
  ]);
  await admin.request(AuthService.userDelete, { name });
  expect(await statuses('new')).toEqual([401, 401, 401]);
}

/** The v2 API reports an outage as 500, so this job does not use the retry rule. */
function putV2(site: Site, acknowledged: string[]): Job {
  return async ({ random }) => {
    const [connections, key] = [
      new HttpConnections(site, random.chance(0.5)),
      `/k${random.uint32()}`,
    ];
    const request = { method: 'PUT', path: `/v2/keys${key}?value=1` };
    const { status } = await connections.send(random.below(site.serverCount), request);
    if (status > 0 && status < 400) acknowledged.push(key);
    connections.close();
  };
}

async function startServices(): Promise<void> {
  const ahead = 'import time; now = time.time_ns; time.time_ns = lambda: now() + 10**12';
  const python = [
    ...PYTHON_WITH_CLIENT,
    '-c',
    `${ahead}\n${readFileSync(example('service.py'), 'utf8')}`,
  ];
  const commands = [python, ['sh', example('service.sh')]];
  if (isExhaustive) commands.push([await buildGoProgram(example('service.go'), cluster.directory)]);
  const tls = {
    CA_FILE: file('ca.crt'),
    CERT_FILE: file('shared.crt'),
    KEY_FILE: file('shared.key'),
  };
  const env = {
    ...tls,
    ENDPOINTS: cluster.endpoints,
    LOGIN: 'app:secret',
    no_proxy: '127.0.0.1',
  };
  services.push(
    ...commands.map(
      ([command = '', ...args], i) => new TestProcess(command, [...args, `s${i}`], env),
    ),
  );
  for (const language of ['python', isExhaustive ? 'go' : 'python']) {
    const [command, ...args] = await driverCommand(language, cluster.directory);
    holders.push(new TestProcess(command, [...args, 'compete'], env));
  }
}

async function checkHolders(site: Site): Promise<void> {
  for (const one of holders) {
    const { length } = one.output;
    await until('each client gets the lock again', () => one.output.includes('wrote', length));
  }
  const { revision } = await site.admin.kv.put('jobs/last', '');
  const history = new History();
  history.checkFencing(await changesUpTo(site, revision, 'jobs/'));
  expect(history.violations).toEqual([]);
}

async function checkServices(admin: Client): Promise<void> {
  const counts = ({ output }: TestProcess): number[] =>
    [...output.matchAll(/count (\d+)\n/g)].map(([, n]) => Number(n));
  await admin.kv.put('config/color', 'grün');
  await until('the services work', () =>
    services.every((one) => one.output.includes('color=grün') && counts(one).length > 0),
  );
  const last = Number((await admin.kv.get('counter'))?.text());
  const reported = (): number[] => services.flatMap(counts).filter((count) => count <= last);
  await until('every increment is reported', () => reported().length >= last);
  expect(reported().sort((a, b) => a - b)).toEqual(Array.from({ length: last }, (_, i) => i + 1));
  for (const [i, { child }] of services.entries()) {
    await until('the service is registered', async () =>
      Boolean(await admin.kv.get(`services/s${i}`)),
    );
    await new Promise((resolve) => child.once('exit', resolve).kill('SIGTERM'));
    expect(await admin.kv.get(`services/s${i}`)).toBeFalsy();
  }
}

sampledEach<string>(
  test,
  ['signed'],
  ['simple'],
)(`every response is true, with %s tokens and seed ${SEED}`, async (tokens) => {
  const site = siteOf(await startCluster(tokens));
  await startServices();
  const v2Keys: string[] = [];
  const { violations } = await runContract(site, SEED, {
    rounds: isExhaustive ? 3 : 1,
    extraJobs: [putV2(site, v2Keys)],
  });
  expect(violations.slice(0, 20)).toEqual([]);
  const { text } = await new HttpConnections(site, false).send(0, {
    method: 'GET',
    path: '/v2/keys',
  });
  expect(v2Keys.filter((key) => !text.includes(`"${key}"`))).toEqual([]);
  await checkHolders(site);
  await checkServices(site.admin);
});
