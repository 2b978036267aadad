/**
 * Opens the clusters that `testing/release/save-cluster.ts` saved, and compares them with the state
 * that their release reported. `testdata/release/README.md` describes them.
 *
 * The members listen on the peer URLs in their data, so only one run of this file can be active on a
 * machine.
 */
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type MemberSlot, TestCluster } from '../testing/cluster/cluster.js';
import { archived } from '../testing/cluster/continuous-backup.js';
import { freePorts } from '../testing/ports.js';
import { httpGet, startApp, until } from '../testing/process.js';
import { CURRENT_FEATURE } from '../testing/release/features.js';
import { UserSession, base64, listKeys } from '../testing/release/observed-state.js';
import {
  TIMEOUT_MS,
  conclavectl,
  extractRelease,
  readExpected,
  waitUntilServing,
} from '../testing/release/releases.js';
import {
  DISCOVERY_FLAGS,
  type SavedCluster,
  type SavedState,
  archiveFlags,
  readRevocations,
} from '../testing/release/saved-cluster.js';
import { expectPermissions, expectUnchanged } from '../testing/release/stored-state.js';

jest.setTimeout(TIMEOUT_MS);

const root = mkdtempSync(join(tmpdir(), 'conclave-release-'));
const running: { stop(): Promise<unknown> }[] = [];

afterEach(() => Promise.all(running.splice(0).map((one) => one.stop())));
afterAll(() => rmSync(root, { recursive: true, force: true }));

const endpointOf = ({ clientUrl }: MemberSlot): string => new URL(clientUrl).host;

async function expectSaved(member: MemberSlot, saved: SavedState): Promise<void> {
  await expectUnchanged(endpointOf(member), saved);
  await expectPermissions(endpointOf(member), saved);
  if (saved.revocations === undefined) return;
  await until('the revocations are saved', () => readRevocations(member.dataDir) !== undefined);
  expect(readRevocations(member.dataDir)).toEqual(saved.revocations);
}

/** Restores a single member, which has a new identity, and compares the rest of its state. */
async function expectRestored(command: string[], saved: SavedState): Promise<MemberSlot> {
  const cluster = await TestCluster.start({
    members: 1,
    flags: ['--enable-v2'],
    before: async ({ members }) => {
      const { name, dataDir, peerUrl } = members[0] as MemberSlot;
      const peers = [
        `--initial-cluster=${name}=${peerUrl}`,
        `--initial-advertise-peer-urls=${peerUrl}`,
      ];
      await conclavectl(...command, `--name=${name}`, `--data-dir=${dataDir}`, ...peers);
    },
  });
  running.push(cluster);
  const member = cluster.members[0] as MemberSlot;
  const { clusterId: _id, members: _members, ...expected } = saved.expected;
  await expectSaved(member, { ...saved, expected });
  return member;
}

describe.each([
  '356e954',
  'e0f528a5',
  '5de4b072',
  'b285dfd5',
  '46d0a3e3-held',
  '0d69d47f-unfinalized',
  '2bc1efeb',
  '5b6f9508',
])('%s', (name) => {
  const directory = join(root, name);
  const at = (file: string): string => join(directory, file);
  let saved: SavedCluster;

  beforeEach(() => {
    rmSync(directory, { recursive: true, force: true });
    extractRelease(name, root);
    saved = readExpected(directory);
  });

  test('the killed cluster has its whole state, accepts a write and continues its backup', async () => {
    const cluster = await TestCluster.start({
      members: saved.members.length,
      failover: true,
      flags: [
        '--enable-v2',
        ...archiveFlags(directory, '--backup-url'),
        ...(saved.isHeld ? [`--finalize-upgrade=${CURRENT_FEATURE}`] : []),
      ],
      before: async ({ members }) => {
        for (const [i, member] of members.entries())
          Object.assign(member, saved.members[i], { dataDir: at(member.name) });
      },
    });
    running.push(cluster);
    for (const member of cluster.members) await expectSaved(member, saved.killed);

    const admin = await UserSession.open(
      endpointOf(cluster.members[0] as MemberSlot),
      saved.killed.admin,
    );
    const { header } = await admin.call('kv/put', { key: base64('later') });
    expect(Number(header.revision)).toBe(saved.killed.expected.revision + 1);
    await archived(cluster, Number(header.revision));
  });

  test('the continuous backup is restored completely', async () => {
    const command = [
      'backup',
      'restore',
      ...archiveFlags(directory, '--from'),
      `--to-revision=${saved.backup.expected.revision}`,
      '--revision-gap=off',
    ];
    await expectRestored(command, saved.backup);
  });

  test('the backup file is restored completely, and the exports reproduce it', async () => {
    const member = await expectRestored(['snapshot', 'restore', at('backup.db')], saved.backup);
    const connection = [
      `--endpoints=${member.clientUrl}`,
      '--user=root:r',
      '--command-timeout=30s',
    ];
    if (existsSync(at('export.yml'))) {
      const output = await conclavectl('apply', at('export.yml'), '--prune', ...connection);
      expect(output).toBe('nothing to change\n');
    }
    const admin = await UserSession.open(endpointOf(member), saved.backup.admin);
    const readValues = async () =>
      (await listKeys(admin)).map(({ key, value, lease }) => ({ key, value, lease }));
    const restored = (await readValues()).filter(({ lease }) => lease === undefined);
    await admin.call('kv/deleterange', { key: 'AA==', range_end: 'AA==' });
    await conclavectl('import', at('export.jsonl'), ...connection);
    expect(await readValues()).toEqual(restored);
  });

  test('the discovery registry has its tokens and the published membership', async () => {
    const endpoint = `127.0.0.1:${(await freePorts(1))[0]}`;
    const flags = [`--listen-client-urls=http://${endpoint}`, `--data-dir=${at('registry')}`];
    const service = startApp('discovery', [...flags, ...DISCOVERY_FLAGS]);
    running.push(service);
    await waitUntilServing(service, endpoint);
    for (const [path, response] of Object.entries(saved.registry)) {
      // Every token limits the size, so the field `fixed` of release 0.7.0 is gone.
      const expected = Object.entries(response).filter(([name]) => name !== 'fixed');
      const { body } = await httpGet(`http://${endpoint}${path}`);
      expect(JSON.parse(body)).toMatchObject(Object.fromEntries(expected));
    }
  });
});
