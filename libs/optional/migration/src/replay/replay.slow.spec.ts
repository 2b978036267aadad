/**
 * The expected outcomes come from etcd's apply code at each release. `migration/wal-replay.spec.ts` runs
 * real etcd servers.
 */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type EngineRow, NO_PROBE, encodeUtf8 } from '@conclave/base';
import { StateMachine, restoredRows } from '@conclave/statemachine';
import { MemoryEngine } from '@conclave/testkit';
import * as wire from '@conclave/wire';
import { AlarmAction, AlarmType, RequestField as Field } from '@conclave/wire';
import { findInstalledEtcd, parseRelease } from '../etcd-files/etcd-release.js';
import { NO_PROGRESS } from '../progress-reporter.js';
import { EtcdDirectoryState } from '../restore/directory-state.js';
import { writeRows } from '../restore/state-rows.js';
import { WalWriter } from '../testing/wal-writer.js';
import { numberBytes, textRow, writeDatabase } from '../testing/write-database.js';

const SCHEDULER = { yieldTo: (task: () => void): void => void setImmediate(task) };
const AUTH_REVISION = 5;
const root = fs.mkdtempSync(join(tmpdir(), 'etcd-replay-'));

afterAll(() => fs.rmSync(root, { recursive: true }));

type Sender = readonly [username: string, authRevision: number];
const ROOT: Sender = ['root', AUTH_REVISION];
/** May read and write the prefix `app/`. */
const APP: Sender = ['app', AUTH_REVISION];
const ETCD: Sender = ['', 0];

function entry<T>(
  [username, authRevision]: Sender,
  field: number,
  codec: { create(fields: Partial<T>): T; encode(message: T): Uint8Array },
  fields: Partial<NoInfer<T>>,
): Uint8Array {
  const header = wire.RequestHeader.create({ ID: 1n, username, authRevision });
  return wire.encodeInternalRaftRequest(header, field, codec.encode(codec.create(fields)));
}

const put = (by: Sender, key: string, lease = 0n): Uint8Array =>
  entry(by, Field.PUT, wire.PutRequest, { key: encodeUtf8(key), lease });
const remove = (by: Sender, key: string): Uint8Array =>
  entry(by, Field.DELETE_RANGE, wire.DeleteRangeRequest, { key: encodeUtf8(key) });
const txn = (by: Sender, ...success: wire.RequestOp[]): Uint8Array =>
  entry(by, Field.TXN, wire.TxnRequest, { success });
const grant = (by: Sender, ID: bigint): Uint8Array =>
  entry(by, Field.LEASE_GRANT, wire.LeaseGrantRequest, { ID, TTL: 60 });
const revoke = (by: Sender, ID: bigint): Uint8Array =>
  entry(by, Field.LEASE_REVOKE, wire.LeaseRevokeRequest, { ID });
const compact = (by: Sender, revision: number): Uint8Array =>
  entry(by, Field.COMPACTION, wire.CompactionRequest, { revision });
const alarm = (type: AlarmType, action: AlarmAction = AlarmAction.ACTIVATE): Uint8Array =>
  entry(ETCD, Field.ALARM, wire.AlarmRequest, { action, alarm: type, memberID: 1n });
const permission = (permType: wire.PermissionType, key: string, end: string): wire.Permission => ({
  permType,
  key: encodeUtf8(key),
  rangeEnd: encodeUtf8(end),
});
const permit = (perm: wire.Permission): Uint8Array =>
  entry(ROOT, Field.AUTH_ROLE_GRANT_PERMISSION, wire.AuthRoleGrantPermissionRequest, {
    name: 'app',
    perm,
  });

function putOp(key: string, fields: Partial<wire.PutRequest> = {}): wire.RequestOp {
  const requestPut = wire.PutRequest.create({ key: encodeUtf8(key), ...fields });
  return { request: { $case: 'requestPut', requestPut } };
}

function rangeOp(key: string, fields: Partial<wire.RangeRequest> = {}): wire.RequestOp {
  const requestRange = wire.RangeRequest.create({ key: encodeUtf8(key), ...fields });
  return { request: { $case: 'requestRange', requestRange } };
}

function nested(...success: wire.RequestOp[]): wire.RequestOp {
  return { request: { $case: 'requestTxn', requestTxn: wire.TxnRequest.create({ success }) } };
}

function userRow(name: string): EngineRow {
  return textRow(
    name,
    wire.User.encode(wire.User.create({ name: encodeUtf8(name), roles: [name] })),
  );
}

interface Setup {
  readonly members?: number;
  /** Active in the database. */
  readonly alarms?: readonly AlarmType[];
  readonly searchPath?: string;
}

/** `version` is a release, given as with --etcd-version, or only the cluster version (`3.5`). */
async function migrate(
  version: string,
  entries: readonly Uint8Array[],
  { members = 1, alarms = [], searchPath = '' }: Setup = {},
): Promise<{ machine: StateMachine; revision: number; notices: readonly string[] }> {
  const dataDir = fs.mkdtempSync(join(root, 'data-'));
  fs.mkdirSync(join(dataDir, 'member', 'snap'), { recursive: true });
  const keyPermission = [permission(wire.PermissionType.READWRITE, 'app/', 'app0')];
  writeDatabase(join(dataDir, 'member', 'snap', 'db'), {
    meta: [textRow('consistent_index', numberBytes(1))],
    cluster: [textRow('clusterVersion', encodeUtf8(`${version.slice(0, 3)}.0`))],
    members: Array.from({ length: members }, (_, i) => textRow(`${i + 1}`, encodeUtf8('{}'))),
    alarm: alarms.map((type) => ({
      key: wire.AlarmMember.encode({ memberID: 1n, alarm: type }),
      value: new Uint8Array(0),
    })),
    auth: [
      textRow('authEnabled', Uint8Array.of(1)),
      textRow('authRevision', numberBytes(AUTH_REVISION)),
    ],
    authUsers: [userRow('root'), userRow('app')],
    authRoles: [textRow('app', wire.Role.encode({ name: encodeUtf8('app'), keyPermission }))],
  });
  const wal = new WalWriter(join(dataDir, 'member', 'wal'));
  entries.forEach((data, i) => wal.entry(i + 2, 1, data));
  wal.state(1, entries.length + 1).write();
  const source = { dataDir, walDir: null, release: parseRelease(version), searchPath };
  const state = await EtcdDirectoryState.open(source, NO_PROGRESS);
  const engine = new MemoryEngine(SCHEDULER);
  const { revision } = await state.fill(engine, NO_PROGRESS).finally(() => state.close());
  const confState = {
    voters: [],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  await writeRows(
    engine,
    restoredRows({ index: 1, term: 1, confState, feature: state.feature, members: [] }),
  );
  const machine = new StateMachine(
    { store: {} },
    { engine, scheduler: SCHEDULER, probe: NO_PROBE },
  );
  expect(await new Promise((resolve) => machine.load(resolve))).toBeNull();
  return { machine, revision, notices: state.notices };
}

const FOREIGN_LEASE = [grant(ROOT, 7n), put(ROOT, 'other', 7n)];
const TXN_ON_FOREIGN_LEASE = [...FOREIGN_LEASE, txn(APP, putOp('app/k', { lease: 7n }))];

/** Entries, the releases that apply the last one, and the releases that reject it. */
const PATCH_DEPENDENT: readonly (readonly [string, readonly Uint8Array[], string, string])[] = [
  [
    "a txn put on a lease with another user's keys",
    TXN_ON_FOREIGN_LEASE,
    '3.4.43 3.5.29 3.6.10',
    '3.4.44 3.5.30 3.6.11 3.7.0',
  ],
  [
    'a nested txn without permission',
    [txn(APP, nested(putOp('other')))],
    '3.4.41 3.5.27 3.6.8',
    '3.4.42 3.5.28 3.6.9 3.8.0',
  ],
  [
    'a lease expiry with an outdated auth revision',
    [...FOREIGN_LEASE, revoke(['root', 1], 7n)],
    '3.4.27 3.5.10 3.6.0',
    '3.4.26 3.5.9',
  ],
  [
    'a nested put under NOSPACE',
    [alarm(AlarmType.NOSPACE), txn(ROOT, nested(putOp('k')))],
    '3.4.45 3.5.32 3.6.13 3.7.0',
    '3.5.33 3.6.14 3.7.1',
  ],
  [
    'a delete without permission under NOSPACE',
    [put(ROOT, 'other'), alarm(AlarmType.NOSPACE), remove(APP, 'other')],
    '3.4.45 3.5.35',
    '3.5.36 3.6.0',
  ],
  [
    'a permission for an empty range',
    [permit(permission(wire.PermissionType.READ, 'z', 'a'))],
    '3.4.24 3.5.7',
    '3.4.25 3.5.8 3.6.0',
  ],
  [
    'a put under NOSPACE after CORRUPT was disarmed',
    [
      alarm(AlarmType.NOSPACE),
      alarm(AlarmType.CORRUPT),
      alarm(AlarmType.CORRUPT, AlarmAction.DEACTIVATE),
      put(ROOT, 'k'),
    ],
    '3.4.45 3.5.37',
    '3.6.0',
  ],
];

test.each(PATCH_DEPENDENT)(
  '%s has the outcome of each release',
  async (_, entries, apply, reject) => {
    const outcomes: Record<string, string> = {};
    const changes = async (
      version: string,
      log: readonly Uint8Array[],
    ): Promise<[number, number]> => {
      const { machine, revision, notices } = await migrate(version, log);
      return [revision + machine.auth.revision, notices.length];
    };
    const [before] = await changes('3.7.1', entries.slice(0, -1));
    for (const version of `${apply} ${reject}`.split(' ')) {
      const [after, notices] = await changes(version, entries);
      outcomes[version] = `${after - before} changes, ${notices} notices`;
    }
    expect(outcomes).toEqual({
      ...Object.fromEntries(apply.split(' ').map((version) => [version, '1 changes, 0 notices'])),
      ...Object.fromEntries(reject.split(' ').map((version) => [version, '0 changes, 1 notices'])),
    });
  },
);

test.each(['3.4', '3.5', '3.6', '3.7', '3.8'])(
  'etcd %s: compactions, alarms and leases without a user take effect, and rejections are reported',
  async (version) => {
    const checkpoints = [{ ID: 7n, remainingTTL: 12 }];
    const { machine, revision, notices } = await migrate(version, [
      grant(ETCD, 7n),
      grant(APP, 8n),
      revoke(ETCD, 8n),
      entry(ETCD, Field.LEASE_CHECKPOINT, wire.LeaseCheckpointRequest, { checkpoints }),
      put(APP, 'app/a'),
      put(APP, 'app/a'),
      compact(ETCD, 2),
      compact(APP, 3),
      put(APP, 'other'),
      put(APP, 'other'),
      put(APP, 'app/a', 8n),
      alarm(AlarmType.NOSPACE),
      put(ROOT, 'full'),
      alarm(AlarmType.NOSPACE, AlarmAction.DEACTIVATE),
      put(APP, 'app/b'),
    ]);
    expect([revision, machine.store.compactRevision]).toEqual([4, 3]);
    expect([...machine.leases.ids()]).toEqual([7n]);
    expect(machine.leases.view(7n, 0)?.checkpointed).toBe(12);
    expect(notices.map((line) => line.split(': ')[1])).toEqual([
      'Put, permission denied (2 entries, from entry 10)',
      'Put, lease not found (entry 12)',
      'Put, no space (entry 14)',
    ]);
  },
);

test('a permission that shares its key with an earlier one is added, not replaced', async () => {
  const { READ, WRITE } = wire.PermissionType;
  const grants = [permit(permission(WRITE, 'app/', 'b')), permit(permission(READ, 'app/', 'b'))];
  const { revision } = await migrate('3.7', [...grants, put(['app', AUTH_REVISION + 2], 'apple')]);
  expect(revision).toBe(2);
});

test('an empty password is hashed by etcd 3.4, and disables password login from 3.5 on', async () => {
  const change = entry(ROOT, Field.AUTH_USER_CHANGE_PASSWORD, wire.AuthUserChangePasswordRequest, {
    name: 'app',
  });
  expect((await migrate('3.4', [change])).machine.auth.user('app')?.password).toHaveLength(60);
  expect((await migrate('3.5', [change])).machine.auth.user('app')?.password).toHaveLength(0);
});

test('the rules follow a change of the cluster version in the WAL', async () => {
  const upgrade = entry(ETCD, Field.CLUSTER_VERSION_SET, wire.ClusterVersionSetRequest, {
    ver: '3.7.0',
  });
  expect((await migrate('3.6', [upgrade, ...TXN_ON_FOREIGN_LEASE])).revision).toBe(2);
  await expect(migrate('3.6.1', [upgrade])).rejects.toThrow(
    '--etcd-version is 3.6.1, but the WAL was written by an etcd 3.7 cluster',
  );
});

describe('an uncertain outcome stops the migration', () => {
  test('if it depends on the patch release', async () => {
    await expect(migrate('3.5', TXN_ON_FOREIGN_LEASE)).rejects.toThrow(
      /WAL entry 4 \(Txn by user "app"\): etcd 3.5.0 applies it, but etcd 3.5.30 rejects it .*--etcd-version X.Y.Z, or start etcd/,
    );
  });

  test('if it depends on whether etcd was restarted under an alarm', async () => {
    const setup = { alarms: [AlarmType.NOSPACE] };
    await expect(migrate('3.5.35', [remove(APP, 'other')], setup)).rejects.toThrow(
      /only if it was restarted .* Start etcd on the directory/,
    );
    expect((await migrate('3.5.36', [remove(APP, 'other')], setup)).notices).toHaveLength(1);
  });

  test.each([
    ['denied', rangeOp('other')],
    ['in the future', rangeOp('app/a', { revision: 99 })],
  ])('if members disagree on a txn whose range is %s', async (_, range) => {
    const entries = [txn(APP, range, putOp('app/a'))];
    await expect(migrate('3.6.14', entries, { members: 3 })).rejects.toThrow(
      'only the member that proposed',
    );
    expect((await migrate('3.6.14', entries)).revision).toBe(1);
    expect((await migrate('3.7', entries, { members: 3 })).revision).toBe(1);
  });

  test('if a change to roles may have been replayed twice', async () => {
    const entries = [permit(permission(wire.PermissionType.READ, 'a', '')), put(APP, 'app/a')];
    await expect(migrate('3.4.7', entries)).rejects.toThrow('auth revision at this entry');
    expect((await migrate('3.4.8', entries)).revision).toBe(1);
  });

  test('if the version, the request type or the rejection is not known', async () => {
    await expect(migrate('3.9', [put(APP, 'other')])).rejects.toThrow(
      'rules of etcd 3.9 are not known',
    );
    const future = entry(ROOT, 12, wire.PutRequest, {});
    await expect(migrate('3.8', [future])).rejects.toThrow('request type (field 12) is not known');
    await expect(migrate('3.8', [Uint8Array.of(0x22, 9)])).rejects.toThrow(
      'entry 2: it cannot be decoded',
    );
    const unsorted = txn(
      ROOT,
      rangeOp('a', { sortOrder: 9 as wire.RangeRequest['sortOrder'] }),
      putOp('a'),
    );
    await expect(migrate('3.4', [unsorted])).rejects.toThrow(
      'Conclave rejects it (invalid sort option)',
    );
  });
});

describe('the etcd on PATH', () => {
  function install(output: string): string {
    const directory = fs.mkdtempSync(join(root, 'bin-'));
    fs.writeFileSync(join(directory, 'etcd'), `#!/bin/sh\nprintf '${output}'\n`, { mode: 0o755 });
    return directory;
  }

  test('supplies the patch release, and the assumption is reported', async () => {
    const searchPath = install('etcd Version: 3.5.21\\nGo Version: go1.23\\n');
    const { revision, notices } = await migrate('3.5', TXN_ON_FOREIGN_LEASE, { searchPath });
    expect(revision).toBe(3);
    expect(notices).toEqual([
      expect.stringContaining(`assumed 3.5.21, the version of ${searchPath}/etcd`),
    ]);
  });

  test('is ignored if it is another minor version, not etcd, or newer than the WAL', async () => {
    for (const output of [
      'etcd Version: 3.4.23\\nGo Version: go1.19\\n',
      'etcd Version: 3.5.21\\n',
    ]) {
      const setup = { searchPath: install(output) };
      await expect(migrate('3.5', TXN_ON_FOREIGN_LEASE, setup)).rejects.toThrow('--etcd-version');
    }
    const searchPath = install('etcd Version: 3.5.21\\nGo Version: go1.23\\n');
    expect(findInstalledEtcd(searchPath, Date.now() - 60_000)).toBeNull();
  });
});
