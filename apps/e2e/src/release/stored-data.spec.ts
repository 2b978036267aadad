/**
 * Opens the data that the first two releases stored, and compares it with the `expected.json` of each case.
 * `testdata/release/README.md` describes the cases.
 *
 * A data directory records its members' URLs, so those members listen on the loopback addresses that
 * were stored with the data. Only one run of this file can be active on a machine.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Status } from '@conclave/base';
import { exhaustiveOnly } from '@conclave/testkit/exhaustive';
import {
  type JsonRangeResponse,
  UserSession,
  base64,
  currentRevision,
  hashKeys,
  listKeys,
  sha256,
} from '../testing/release/observed-state.js';
import { sendHttp } from '../testing/clients/json-client.js';
import { SEGMENT_FLAGS } from '../testing/cluster/cluster.js';
import { freePorts } from '../testing/ports.js';
import { type TestProcess, httpGet, startApp, until } from '../testing/process.js';
import {
  TIMEOUT_MS,
  conclavectl,
  extractRelease,
  identityFlags,
  memberFlags,
  readExpected,
  waitUntilServing,
} from '../testing/release/releases.js';
import {
  type StoredState,
  expectPermissions,
  expectState,
  expectUnchanged,
} from '../testing/release/stored-state.js';

interface StoredMember {
  readonly dir: string;
  readonly ip: string;
  readonly args: readonly string[];
  readonly learner?: boolean;
}

interface StoredCluster extends StoredState {
  readonly members: readonly StoredMember[];
  /** `recorded` is the `--wal-dir` that the release used; `dir` is where the log is in the case. */
  readonly wal?: { readonly dir: string; readonly recorded: string };
  readonly alarms?: readonly string[];
  /** The cluster is the target of an unfinished live migration. */
  readonly following?: boolean;
}

jest.setTimeout(TIMEOUT_MS);

const NEW_ENTRY = { key: base64('written-by-a-later-build'), value: base64('x') };

const directory = mkdtempSync(join(tmpdir(), 'conclave-release-'));
const running: TestProcess[] = [];

beforeAll(() => {
  for (const release of ['e6a71f5', '8a0dfd4']) extractRelease(release, directory);
});

afterAll(() => rmSync(directory, { recursive: true, force: true }));

function start(...parameters: Parameters<typeof startApp>): TestProcess {
  const server = startApp(...parameters);
  running.push(server);
  return server;
}

async function stopAll(signal: NodeJS.Signals): Promise<void> {
  await Promise.all(running.splice(0).map((server) => server.stop(signal)));
}

/** Starts a single member on free ports, optionally from a backup, and returns its endpoint. */
async function startNewMember(backup?: string): Promise<string> {
  const [client = '', peer = ''] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
  const dataDir = join(mkdtempSync(join(directory, 'member-')), 'data');
  if (backup !== undefined) {
    // A gap would end the v2 event history, which is compared too.
    const flags = [...identityFlags(dataDir, peer), '--revision-gap=off'];
    await conclavectl('snapshot', 'restore', backup, ...flags);
  }
  const member = start('node', [
    ...memberFlags(dataDir, client, peer),
    ...SEGMENT_FLAGS,
    '--enable-v2',
  ]);
  await waitUntilServing(member, client);
  return client;
}

/** Also converts the older layout of e6a71f5's `expected.json`. */
function readCluster(name: string): StoredCluster {
  type File = StoredCluster & { learner?: string; expected: { acknowledgedBeforeKill?: number } };
  const stored = readExpected<File>(join(directory, name));
  const { acknowledgedBeforeKill: _, ...expected } = stored.expected;
  const members = stored.members.map((member) => {
    const ip = new URL(member.args[member.args.indexOf('--listen-client-urls') + 1] ?? '').hostname;
    return { ...member, ip, learner: member.learner ?? ip === stored.learner };
  });
  return { ...stored, expected, members };
}

const endpointOf = ({ ip }: StoredMember): string => `${ip}:2379`;

function startMember(name: string, member: StoredMember, flags: string[] = []): TestProcess {
  return start('node', ['--data-dir', join(directory, name, member.dir), ...member.args, ...flags]);
}

async function startCluster(name: string, stored: StoredCluster, flags?: string[]): Promise<void> {
  const started = stored.members.map((member) => {
    const path = member.learner ? '/health?serializable=true' : '/health?exclude=NOSPACE';
    return waitUntilServing(startMember(name, member, flags), endpointOf(member), path);
  });
  await Promise.all(started);
}

async function expectLearnerCatchesUp(endpoint: string, { expected }: StoredState): Promise<void> {
  const { revision, keys, sha256OfKeys } = expected;
  const read = () => hashKeys(new UserSession(endpoint), revision, true).catch(() => null);
  await until(`the learner has revision ${revision}`, async () => !!(await read()), TIMEOUT_MS);
  expect(await read()).toEqual({ keys, sha256OfKeys });
}

/** A member must not start with an empty log when its WAL directory is missing. */
async function expectMissingWalError(name: string, member: StoredMember, walDir: string) {
  if (existsSync(walDir)) throw new Error(`this test requires that ${walDir} does not exist`);
  const server = startMember(name, member);
  await until('the member exits', () => server.exit !== null, TIMEOUT_MS);
  expect(server.exit?.code).toBeGreaterThan(0);
  expect(server.output).toContain(walDir);
}

/** A stored alarm or migration still rejects writes, until the operator ends it. */
async function enableWrites(admin: UserSession, stored: StoredCluster): Promise<void> {
  type Alarms = { alarms?: { alarm: string }[] };
  const { alarms = [] } = await admin.call<Alarms>('maintenance/alarm', { action: 'GET' });
  expect(alarms.map(({ alarm }) => alarm)).toEqual(stored.alarms ?? []);
  if (alarms.length === 0 && !stored.following) return;
  expect(await admin.statusOf('kv/put', NEW_ENTRY)).not.toBe(Status.OK);
  for (const alarm of alarms) {
    await admin.call('maintenance/alarm', { ...alarm, action: 'DEACTIVATE' });
  }
  if (stored.following) {
    await conclavectl('migrate', 'switch', '--source-lost', '--to', admin.endpoint);
  }
}

/** These cases cover both releases, log replay and a moved log. The others restart only with ALL=1. */
const ALWAYS_RESTARTED = ['e6a71f5/b-killed', '8a0dfd4/b-killed', '8a0dfd4/e-wal-dir'];

describe.each([
  ['e6a71f5/a-clean-stop', 'a member that was stopped'],
  ['e6a71f5/b-killed', 'a member that was killed during writes'],
  ['e6a71f5/c-cluster', 'a cluster with a replaced member and a learner'],
  ['8a0dfd4/a-clean-stop', 'a member that was stopped'],
  ['8a0dfd4/b-killed', 'a member that was killed during writes'],
  ['8a0dfd4/c-users', 'a member with authentication'],
  ['8a0dfd4/d-v2', 'a member with v2 keys'],
  ['8a0dfd4/e-wal-dir', 'a member with a moved WAL directory and an alarm'],
  ['8a0dfd4/f-from-etcd', 'a member that was restored from an etcd snapshot'],
  ['8a0dfd4/g-following', 'the target of an unfinished migration'],
  ['8a0dfd4/h-cluster', 'a cluster with a replaced member and a learner'],
])('%s: %s', (name) => {
  let stored: StoredCluster;
  let endpoint: string;
  let written: number;

  afterAll(() => stopAll('SIGKILL'));

  test('opens with its whole state, and accepts a write', async () => {
    stored = readCluster(name);
    const { members, wal, expected } = stored;
    const voter = members.find(({ learner }) => !learner) as StoredMember;
    endpoint = endpointOf(voter);

    if (wal !== undefined) await expectMissingWalError(name, voter, wal.recorded);
    await startCluster(name, stored, wal && ['--wal-dir', join(directory, name, wal.dir)]);
    for (const member of members) {
      await (member.learner ? expectLearnerCatchesUp : expectUnchanged)(endpointOf(member), stored);
    }

    const admin = await UserSession.open(endpoint, stored.admin);
    await enableWrites(admin, stored);
    await expectPermissions(endpoint, stored);
    written = (await currentRevision(admin)) + 1;
    expect((await admin.call('kv/put', NEW_ENTRY)).header.revision).toBe(String(written));
    if (expected.v2) await admin.v2('/later', 'x');
  });

  const testRestart = ALWAYS_RESTARTED.includes(name) ? test : exhaustiveOnly(test);

  testRestart('keeps its state through a restart', async () => {
    const { expected } = stored;
    await stopAll('SIGTERM');
    // No `--wal-dir` this time: the member has recorded the new location.
    await startCluster(name, stored);
    const admin = await UserSession.open(endpoint, stored.admin);
    await expectState(admin, stored);
    expect(await admin.call<JsonRangeResponse>('kv/range', { key: NEW_ENTRY.key })).toMatchObject({
      header: { revision: String(written) },
      kvs: [NEW_ENTRY],
    });
    if (expected.v2) expect((await admin.v2('/later?quorum=true')).node?.value).toBe('x');
    await expectPermissions(endpoint, stored);

    // Keys are still attached to their lease.
    const [lease] = expected.leases;
    const keysBefore = (await listKeys(admin)).length;
    await admin.call('lease/revoke', { ID: lease?.id });
    expect(keysBefore - (await listKeys(admin)).length).toBe(lease?.keys);
  });
});

describe('backups, exports and discovery registries', () => {
  afterEach(() => stopAll('SIGKILL'));

  test.each([
    ['e6a71f5/d-backups', 'conclavectl.backup'],
    ['e6a71f5/d-backups', 'etcdctl.backup'],
    ['8a0dfd4/i-backups', 'conclavectl.backup'],
    ['8a0dfd4/i-backups', 'etcdctl.backup'],
    ['8a0dfd4/i-backups', 'scheduled.backup'],
  ])('%s: %s is restored completely', async (name, file) => {
    type Backup = StoredState & { status?: object };
    // e6a71f5 recorded one state for all of its backups.
    const all = readExpected<Backup & { files?: Record<string, Backup> }>(join(directory, name));
    const stored = all.files?.[file] ?? all;
    const backup = join(directory, name, file);
    if (stored.status !== undefined) {
      const status = await conclavectl('snapshot', 'status', backup, '-w', 'json');
      expect(JSON.parse(status)).toMatchObject(stored.status);
    }
    const endpoint = await startNewMember(backup);
    await expectUnchanged(endpoint, stored);
    await expectPermissions(endpoint, stored);
  });

  test.each(['all.jsonl', 'prefix.jsonl'])('8a0dfd4/j-export: %s is imported', async (file) => {
    const exports = join(directory, '8a0dfd4/j-export');
    const endpoint = await startNewMember();
    const connection = ['--endpoints', endpoint, '--command-timeout', '30s'];
    const text = readFileSync(join(exports, file), 'utf8');
    const leases = /,"lease":"\w+"/g;
    const output = await conclavectl('import', join(exports, file), '-w', 'json', ...connection);
    expect(JSON.parse(output)).toMatchObject({ leased: text.match(leases)?.length ?? 0 });
    // The recorded hash includes the keys with a lease.
    const unleased = join(exports, `unleased-${file}`);
    writeFileSync(unleased, text.replace(leases, ''));
    const rest = await conclavectl('import', unleased, '-w', 'json', ...connection);
    expect(JSON.parse(rest).written).toBe(JSON.parse(output).leased);
    const kvs = await listKeys(new UserSession(endpoint));
    expect({
      keys: kvs.length,
      sha256OfKeysAndValues: sha256(kvs.map(({ key, value = '' }) => [key, value])),
    }).toEqual(readExpected<{ files: Record<string, object> }>(exports).files[file]);
  });

  test.each(['e6a71f5/e-discovery', '8a0dfd4/k-discovery'])(
    '%s: tokens are unchanged, and an incomplete one accepts its remaining members',
    async (name) => {
      type Token = { url: string; index: number; size: number; registered: number };
      type Registry = { told: Record<string, Token>; half: string; removed?: string };
      const { told: tokens, half, removed } = readExpected<Registry>(join(directory, name));
      const endpoint = `127.0.0.1:${(await freePorts(1))[0]}`;
      const flags = [`--listen-client-urls=http://${endpoint}`, '--token-ttl=0'];
      const service = start('discovery', [...flags, '--data-dir', join(directory, name, 'data')]);
      await waitUntilServing(service, endpoint);
      const get = (token: string) => httpGet(`http://${endpoint}/v1/clusters/${token}`);

      for (const [token, { index, ...expected }] of Object.entries(tokens)) {
        const actual = JSON.parse((await get(token)).body) as Token;
        expect(actual).toMatchObject({ ...expected, url: `http://${endpoint}/${token}` });
        // `index` counts changes to the whole registry. Only 8a0dfd4 recorded its final value.
        if (name.startsWith('8a0dfd4')) expect(actual.index).toBe(index);
      }
      if (removed !== undefined) expect((await get(removed)).status).toBe(404);

      const { registered, size } = tokens[half] as Token;
      for (let i = registered + 1; i <= size; i++) {
        const { status } = await sendHttp(endpoint, {
          path: `/${half}/def00${i}?prevExist=false`,
          method: 'PUT',
          headers: { 'content-type': 'application/x-www-form-urlencoded' },
          body: String(new URLSearchParams({ value: `late${i}=http://127.72.11.${100 + i}:2380` })),
        });
        expect(status).toBe(201);
      }
      const completed = JSON.parse((await get(half)).body);
      expect(completed).toMatchObject({ isComplete: true, registered: size });
    },
  );
});
