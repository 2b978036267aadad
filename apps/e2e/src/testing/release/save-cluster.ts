/**
 * Runs the programs of a release, and saves their data and the state that they report as
 * `testdata/release/NAME.tar.xz`. The README in that folder describes the result.
 *
 *   node tools/run.cjs apps/e2e/src/testing/release/save-cluster.ts NAME COMMIT NETWORK
 *     [--encrypt] [--upgrade-to COMMIT [--hold]]
 */
import { execFileSync } from 'node:child_process';
import { createHash, randomBytes } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { Client } from '@conclave/sdk';
import { Feature } from '@conclave/statemachine';
import { CertificatesService, QuotaService } from '@conclave/wire';
import { RawClient } from '../clients/raw-client.js';
import { type MemberSlot, TestCluster, memberAddressFlags } from '../cluster/cluster.js';
import { archived, metric } from '../cluster/continuous-backup.js';
import { TESTDATA_DIR } from '../paths.js';
import { freePorts } from '../ports.js';
import { type Release, healthy, httpGet, runApp, startApp, until } from '../process.js';
import {
  type OptionalParts,
  UserSession,
  base64,
  currentRevision,
  readState,
} from './observed-state.js';
import {
  DISCOVERY_FLAGS,
  type SavedCluster,
  type SavedState,
  archiveFlags,
  readRevocations,
} from './saved-cluster.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    encrypt: { type: 'boolean', default: false },
    'upgrade-to': { type: 'string' },
    hold: { type: 'boolean', default: false },
  },
});
const [name = '', commit = '', network = ''] = positionals;

const ROOT = { name: 'root', password: 'r' };
const FLAGS = ['--enable-v2', '--bcrypt-cost=4', `--log-segment-bytes=${1 << 20}`];
/** YAML reads these texts as other types unless they are quoted. */
const AMBIGUOUS = ['8080', '010', 'null', '~', 'true', '', 'two\nlines\n', '#é"\\', '*a', '<<'];
/** Compressed, and large enough for a blob file. */
const LARGE = createHash('shake256', { outputLength: 1_000 }).digest('hex').repeat(20);

const directory = fs.mkdtempSync(join(tmpdir(), 'conclave-save-'));
/** Receives the files as the killed members left them. */
const copies = fs.mkdtempSync(join(tmpdir(), 'conclave-save-'));
const at = (file: string): string => join(directory, file);
const started: { stop(): Promise<unknown> }[] = [];
let release = commit as Release;
let feature = 0;
let endpoint = '';

async function offline(line: string, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await runApp(`cli-${release}`, [...line.split(' '), ...args]);
  if (code !== 0) throw new Error(`${line} exited with ${code}: ${stderr}`);
  return stdout;
}

const ctl = (line: string): Promise<string> =>
  offline(line, `--endpoints=${endpoint}`, '--user=root:r', '--command-timeout=30s');

/** Writes each kind of row, well within the 10 seconds after which a member flushes its state. */
async function writeEverything(prefix: string): Promise<void> {
  const root = await UserSession.open(endpoint, ROOT);
  const put = (key: string, value: string, lease = '0') =>
    root.call('kv/put', { key: base64(prefix + key), value: base64(value), lease });
  const { ID } = await root.call<{ ID: string }>('lease/grant', { TTL: 365 * 86_400 });
  await put('/large', LARGE, ID);
  for (const values of [AMBIGUOUS.toReversed(), AMBIGUOUS])
    await Promise.all(values.map((value, i) => put(`/${i}`, value)));
  await put('/deleted', '');
  await root.call('kv/put', { key: base64(`${prefix}\0`), value: '/wA=' });
  await root.v2(`/${prefix}/key`, 'value');
  await root.call('auth/user/add', { name: prefix, password: 'secret' });
  await root.call('auth/role/add', { name: prefix });
  for (const perm of [
    { permType: 'READWRITE', key: base64(`${prefix}/`), range_end: base64(`${prefix}0`) },
    { permType: 'READ', key: base64('z'), range_end: 'AA==' },
  ])
    await root.call('auth/role/grant', { name: prefix, perm });
  await root.call('auth/user/grant', { user: prefix, role: prefix });

  const client = new RawClient(endpoint);
  const metadata = { token: root.token as string };
  const quota = { prefix: Buffer.from(`${prefix}/`), maxKeys: 1_000, maxBytes: 1_000_000 };
  await client.call(QuotaService.set, quota, metadata);
  if (feature >= Feature.REVOCATIONS) {
    const serials = [Buffer.from(prefix).toString('hex')];
    const request = { serials, users: [`revoked-${prefix}`], nowMs: Date.now() };
    await client.call(CertificatesService.revoke, request, metadata);
  }
  client.close();
  // From feature number 12, the SDK adds a write ID, for which the cluster stores a session.
  const sdk = new Client({ endpoints: endpoint, user: ROOT, timeoutMs: 30_000 });
  await sdk.kv.delete(`${prefix}/deleted`).finally(() => sdk.close());
}

/** The result changes with each flush. */
function newestTable({ dataDir }: MemberSlot): string | undefined {
  const files = fs.readdirSync(join(dataDir, 'member', 'state-1'));
  return files
    .filter((file) => file.endsWith('.sst'))
    .sort()
    .at(-1);
}

async function record(
  member: MemberSlot,
  also: OptionalParts,
  users: string[],
): Promise<SavedState> {
  const root = await UserSession.open(endpoint, ROOT);
  const expected = await readState(root, await currentRevision(root), also);
  const isSaved = () =>
    JSON.stringify(readRevocations(member.dataDir) ?? {}).includes(`revoked-${users.at(-1)}`);
  if (feature >= Feature.REVOCATIONS) await until('the revocations are saved', isSaved);
  const logins = users.map((user) => ({ name: user, password: 'secret', code: 0 }));
  const rights: NonNullable<SavedState['rights']>[number][] = [];
  for (const login of logins) {
    const session = await UserSession.open(endpoint, login);
    for (const key of [...users.map((user) => `${user}/0`), 'zz'])
      rights.push([
        login.name,
        'range',
        key,
        await session.statusOf('kv/range', { key: base64(key) }),
      ]);
  }
  return {
    expected,
    also,
    admin: ROOT,
    logins,
    rights,
    revocations: readRevocations(member.dataDir),
  };
}

/** Bootstraps one member through the discovery service, and saves its data as `seed.db`. */
async function seed(): Promise<SavedCluster['registry']> {
  const [url = '', clientUrl = '', peerUrl = ''] = (await freePorts(3)).map(
    (port) => `http://127.0.0.1:${port}`,
  );
  const flags = [`--listen-client-urls=${url}`, `--data-dir=${at('registry')}`, ...DISCOVERY_FLAGS];
  const service = startApp(`discovery-${release}`, flags);
  started.push(service);
  await healthy({ name: 'discovery', clientUrl: url, process: service });
  const create = async (query: string) =>
    new URL((await httpGet(`${url}/new?${query}`)).body).pathname;
  const [used, open] = [await create('size=1'), await create('size=3')];
  await fetch(`${url}${open}/a1?value=a=http://127.0.0.1:1`, { method: 'PUT' });

  const addresses = memberAddressFlags({ name: 'seed', dataDir: at('seed'), clientUrl, peerUrl });
  const member = startApp(`node-${release}`, [...addresses, ...FLAGS, `--discovery=${url}${used}`]);
  started.push(member);
  await healthy({ name: 'seed', clientUrl, process: member });
  endpoint = clientUrl.replace('http://', '');
  await until('the member uses its highest feature number', async () => {
    const { body } = await httpGet(`${clientUrl}/metrics`);
    feature = Number(/^conclave_supported_feature_number (\d+)$/m.exec(body)?.[1]);
    return body.includes(`\nconclave_cluster_feature_number ${feature}\n`);
  });
  const anonymous = new UserSession(endpoint);
  await anonymous.call('auth/user/add', ROOT);
  await anonymous.call('auth/user/add', { name: 'certificate', options: { no_password: true } });
  await anonymous.call('auth/role/add', { name: 'root' });
  await anonymous.call('auth/user/grant', { user: 'root', role: 'root' });
  await anonymous.call('auth/enable');
  await writeEverything('seed');
  await ctl(`snapshot save ${at('seed.db')}`);
  const publication = `${used}/_config/cluster`;
  await until(
    'the membership is published',
    async () => (await httpGet(url + publication)).status === 200,
  );
  await member.stop();
  const registry: Record<string, object> = {};
  for (const path of [used, open, publication, `/v1/clusters${used}`, `/v1/clusters${open}`])
    registry[path] = JSON.parse((await httpGet(url + path)).body);
  await service.stop();
  return registry;
}

/** Restores three members from the seed, so that they have the rows of a recovery. */
function startCluster(): Promise<TestCluster> {
  fs.mkdirSync(at('archive'));
  if (options.encrypt)
    fs.writeFileSync(at('backup.key'), `${randomBytes(32).toString('base64')}\n`);
  return TestCluster.start({
    members: 3,
    build: `node-${release}`,
    flags: [...FLAGS, ...archiveFlags(directory, '--backup-url')],
    before: async ({ members }) => {
      for (const [i, member] of members.entries())
        Object.assign(member, {
          dataDir: at(member.name),
          peerUrl: `http://${network}.${i + 1}:2380`,
        });
      const initial = members.map((member) => `${member.name}=${member.peerUrl}`).join();
      const gap = feature >= Feature.REVISION_GAP ? ['--revision-gap=on'] : [];
      for (const member of members) {
        const identity = [`--name=${member.name}`, `--data-dir=${member.dataDir}`];
        const peers = [
          `--initial-cluster=${initial}`,
          `--initial-advertise-peer-urls=${member.peerUrl}`,
        ];
        await offline('snapshot restore', at('seed.db'), ...identity, ...peers, ...gap);
      }
    },
  });
}

/** A member flushes its state when it stops. */
async function restart(cluster: TestCluster): Promise<void> {
  await Promise.all(cluster.members.map((member) => member.process.stop('SIGTERM')));
  for (const member of cluster.members)
    cluster.startMember(Object.assign(member, { build: `node-${release}` }));
  await cluster.ready();
}

async function main(): Promise<void> {
  const registry = await seed();
  const cluster = await startCluster();
  started.push(cluster);
  const first = cluster.members[0] as MemberSlot;
  endpoint = first.clientUrl.replace('http://', '');
  const revision = async () => currentRevision(await UserSession.open(endpoint, ROOT));
  const before = await revision();
  await (await UserSession.open(endpoint, ROOT)).call('kv/put', { key: base64('<<') });
  const after = await revision();
  const also = { quotas: true, v2: [], ...(after > before + 1 && { gap: { before, after } }) };
  await archived(cluster, after);
  await writeEverything('flushed');
  const backup = await record(first, also, ['seed', 'flushed']);
  await archived(cluster, backup.expected.revision);
  await ctl(`snapshot save ${at('backup.db')}`);
  fs.writeFileSync(at('export.jsonl'), await ctl('export'));
  if ((await offline('export --help')).includes('-w yaml'))
    fs.writeFileSync(at('export.yml'), await ctl('export -w yaml'));

  await ctl(`compaction --physical ${before - 5}`);

  release = (options['upgrade-to'] ?? release) as Release;
  await restart(cluster);
  if (options.hold) {
    await ctl('upgrade hold');
    await restart(cluster);
  }
  const tables = () => cluster.members.map(newestTable).join();
  const flushed = tables();
  await writeEverything('logged');
  await Promise.all(cluster.members.map((member) => member.process.stop('SIGKILL')));
  if (tables() !== flushed) throw new Error('the last writes were flushed; use a quieter machine');
  fs.cpSync(directory, join(copies, name), { recursive: true });

  await restart(cluster);
  const killed = await record(first, also, ['seed', 'flushed', 'logged']);
  if ((await metric(cluster, 'conclave_cluster_feature_number')) !== feature)
    throw new Error(`the cluster has left feature number ${feature}`);
  const members = cluster.members.map(({ name, peerUrl }) => ({ name, peerUrl }));
  const saved: SavedCluster = { feature, isHeld: options.hold, members, killed, backup, registry };
  fs.writeFileSync(join(copies, name, 'expected.json'), JSON.stringify(saved, null, 2));
  const omitted = ['seed', 'seed.db', 'LOG', 'LOG.old.*'].map((file) => `--exclude=${file}`);
  const target = join(TESTDATA_DIR, 'release', `${name}.tar.xz`);
  execFileSync('tar', ['-cSJf', target, ...omitted, '-C', copies, name]);
}

void main().finally(async () => {
  await Promise.all(started.map((one) => one.stop()));
  for (const one of [directory, copies]) fs.rmSync(one, { recursive: true });
});
