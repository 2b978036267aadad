/**
 * Migrates from etcd data directories, including those of a killed etcd. Every
 * acknowledged write must be present, and HashKV must match.
 */
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { testSeed } from '@conclave/testkit';
import { TestCluster, etcdctl, memberAddressFlags } from '../testing/cluster/cluster.js';
import { sendHttp as v2Ask } from '../testing/clients/json-client.js';
import {
  type CommandResult,
  type TestProcess,
  bundle,
  healthy,
  run,
  runApp,
  startApp,
} from '../testing/process.js';
import { type EtcdSlot, StockEtcd } from '../testing/etcd/stock-etcd.js';
import {
  ANN,
  ROOT,
  addUsers,
  observeState,
  writeSampleState,
} from '../testing/etcd/sample-state.js';
import { ETCD_3_4 } from '../testing/etcd/releases.js';

const seed = testSeed(process.env);
/** Makes etcd commit its database rarely, so that recent writes exist only in its WAL. */
const LAZY = ['--backend-batch-interval', '10m', '--backend-batch-limit', '200'];

const conclavectl = (...args: string[]): Promise<CommandResult> =>
  runApp('cli', args, { timeoutMs: 60_000 });

/** Returns a digest of the names and contents of all files under a directory. */
function sumOf(directory: string): string {
  const sha = createHash('sha256');
  const names = fs.readdirSync(directory, { recursive: true }) as string[];
  for (const name of names.sort()) {
    const file = join(directory, name);
    sha.update(`${name}\n`);
    if (fs.statSync(file).isFile()) sha.update(fs.readFileSync(file));
  }
  return sha.digest('hex');
}

/** Returns the flags that identify a new member to `migrate`. */
function memberFlags(cluster: TestCluster, member: TestCluster['members'][number]): string[] {
  const initial = cluster.members.map((m) => `${m.name}=${m.peerUrl}`).join();
  return [
    `--data-dir=${member.dataDir}`,
    `--name=${member.name}`,
    `--initial-cluster=${initial}`,
    `--initial-advertise-peer-urls=${member.peerUrl}`,
  ];
}

/** Starts a cluster whose members are all migrated from one data directory of etcd. */
function clusterOf(members: number, dataDir: string): Promise<TestCluster> {
  return TestCluster.start({
    members,
    flags: ['--enable-v2'],
    before: async (cluster) => {
      for (const member of cluster.members) {
        const made = await conclavectl(
          'migrate',
          '--from-data-dir',
          dataDir,
          ...memberFlags(cluster, member),
        );
        const stderr = made.stderr.replace(
          /^(skipped WAL requests|Warning: new writes) .*\n/gm,
          '',
        );
        expect({ ...made, stderr }).toMatchObject({ code: 0, stderr: '' });
      }
    },
  });
}

const addressOf = (cluster: TestCluster): string =>
  (cluster.members[0] as { clientUrl: string }).clientUrl.replace('http://', '');

let etcd: StockEtcd;

afterEach(() => etcd.remove());

test(`the data directory of a killed etcd is migrated with its users and without loss (SEED=${seed})`, async () => {
  etcd = await StockEtcd.start(1, [...LAZY, '--snapshot-count', '100']);
  const { dataDir } = etcd.members[0] as EtcdSlot;
  await writeSampleState(etcd.endpoints, 400, seed);
  await addUsers(etcd.endpoints);
  const running = await conclavectl(
    'migrate',
    '--from-data-dir',
    dataDir,
    '--data-dir',
    `${dataDir}x`,
  );
  expect(running.code).toBe(1);
  expect(running.stderr).toMatch(
    /snap\/db is in use by a running etcd \(process \d+\); stop it first/,
  );
  expect(fs.existsSync(`${dataDir}x`)).toBe(false);
  await etcd.stop('SIGKILL');
  const before = sumOf(dataDir);
  const conclave = await clusterOf(1, dataDir);
  try {
    expect(sumOf(dataDir)).toBe(before);
    await etcd.start();
    const here = addressOf(conclave);
    expect(await observeState(here, ROOT)).toEqual(await observeState(etcd.endpoints, ROOT));
    const last = await etcdctl(here, [...ROOT, 'get', 'last', '--print-value-only']);
    expect(last.stdout).toBe('acknowledged\n');
    expect(await etcdctl(here, [...ANN, 'put', 'key-1', 'new'])).toMatchObject({ code: 0 });
    expect(await etcdctl(here, [...ANN, 'put', 'other', 'no'])).toMatchObject({ code: 1 });
  } finally {
    await conclave.stop();
  }
});

test('the v2 keys of a killed etcd are migrated with their indexes and history', async () => {
  etcd = await StockEtcd.start(1, ['--enable-v2', '--snapshot-count', '20'], ETCD_3_4);
  const ask = async (endpoint: string, path: string, body = ''): Promise<unknown> => {
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    const method = body === '' ? 'GET' : 'PUT';
    const response = await v2Ask(endpoint, { path: `/v2/keys${path}`, method, headers, body });
    return [response.headers['x-etcd-index'], response.body.replace(/"ttl":\d+/g, '"ttl":0')];
  };
  for (let i = 0; i < 50; i++) {
    await ask(etcd.endpoints, `/app/key-${i % 7}`, `value=${i}${i % 5 === 0 ? '&ttl=10000' : ''}`);
  }
  const paths = ['/?recursive=true&sorted=true', '/app?recursive=true&wait=true&waitIndex=30'];
  const asked = (endpoint: string): Promise<unknown[]> =>
    Promise.all(paths.map((path) => ask(endpoint, path)));
  const there = await asked(etcd.endpoints);
  expect(JSON.stringify(there)).toContain('/app/key-6');
  await etcd.stop('SIGKILL');
  const { dataDir } = etcd.members[0] as EtcdSlot;
  const conclave = await clusterOf(1, dataDir);
  try {
    expect(await asked(addressOf(conclave))).toEqual(there);
  } finally {
    await conclave.stop();
  }
});

test(`three members start from the directory of one member of a three-member etcd (SEED=${seed})`, async () => {
  etcd = await StockEtcd.start(3, ['--snapshot-count', '100']);
  await writeSampleState(etcd.endpoints.split(',')[0] as string, 300, seed);
  const there = (await observeState(etcd.endpoints.split(',')[0] as string)) as object;
  const { dataDir, clientUrl } = etcd.members[1] as EtcdSlot;
  // A linearizable read waits until this member has every write.
  expect(await etcdctl(clientUrl, ['get', 'last'])).toMatchObject({ code: 0 });
  await etcd.stop();
  const conclave = await clusterOf(3, dataDir);
  try {
    expect(await observeState(addressOf(conclave))).toEqual(there);
    expect(await conclave.etcdctl(['put', 'new', 'life'])).toMatchObject({ code: 0 });
  } finally {
    await conclave.stop();
  }
});

test('a member started on etcd data prints the migration command', async () => {
  etcd = await StockEtcd.start();
  const slot = etcd.members[0] as EtcdSlot;
  await writeSampleState(etcd.endpoints, 50, seed);
  const there = await observeState(etcd.endpoints);
  await etcd.stop();
  const flags = [...memberAddressFlags(slot), '--initial-cluster', `${slot.name}=${slot.peerUrl}`];
  const refused = startApp('node', flags);
  expect(await refused.ended).toMatchObject({ code: 1 });
  const [, command, next] =
    /run `(conclavectl [^`]+)`.* start with --data-dir ([^" ]+)/.exec(refused.output) ?? [];
  const script = `conclavectl() { '${process.execPath}' '${bundle('cli')}' "$@"; }; ${command}`;
  expect(await run('sh', ['-c', script])).toMatchObject({ code: 0, stderr: '' });
  const member: TestProcess = startApp('node', [...flags, '--data-dir', next as string]);
  try {
    await healthy({ ...slot, process: member });
    expect(await observeState(etcd.endpoints)).toEqual(there);
  } finally {
    await member.stop();
  }
});
