/**
 * The table of extreme requests. In each shape, the requests, their effect and their responses grow
 * linearly with `n`, so the work must too.
 */
import { SessionMetadata, encodeUtf8 } from '@conclave/base';
import {
  AlarmAction,
  AlarmType,
  AuthService as Auth,
  CertificatesService,
  ChangesService,
  ClusterService as Cluster,
  DowngradeAction,
  ElectionService as Election,
  HealthService as Health,
  ImportService,
  ImportStep,
  InsightService as Insight,
  KeyValue,
  KvService as Kv,
  LeaseService as Lease,
  LockService as Lock,
  MaintenanceService as Maintenance,
  QuotaService as Quota,
  type RequestOp,
  SessionService,
  SortOrder,
  SortTarget,
  TokensService,
  UpgradeService,
  V2Service,
  WatchCreateRequest,
  WatchService,
} from '@conclave/wire';
import { HTTP } from './http-shapes.js';
import {
  ALL_KEYS,
  TTL,
  bytesOf,
  exists,
  fill,
  fillLease,
  grantLeases,
  importUsers,
  keyAt,
  logIn,
  nested,
  permission,
  put,
  range,
  remove,
  role,
  times,
  user,
  watch,
} from './shape-data.js';
import { type Shape, type Step, type Target, orRejected, shape } from './shape.js';

/** The error for a response that exceeds a member's budget. */
const TOO_LARGE = /response.*too large/;
const KIB = 1024;
const PEER_URLS_MAX = 128;
const name = bytesOf('queue');
const fillKib: Step = (t, n) => fill(t, n, () => ({ value: t.bytes(KIB) }));
const txn = (t: Target, success: RequestOp[]): Promise<unknown> => t.call(Kv.txn, { success });
/** The range from key `i` to the last key. */
const from = (i: number): typeof ALL_KEYS => ({ ...ALL_KEYS, key: keyAt(i) });
const versions: Step = (t, n) => t.each(n, () => t.call(Kv.put, { key: keyAt(0) }));

const KEYS: Shape[] = [
  shape('put-large-value', 2_000_000, null, async (t, n) => {
    for (const prevKv of [false, true]) {
      await t.call(Kv.put, { key: keyAt(0), value: t.bytes(n), prevKv });
    }
  }),
  shape('put-long-keys', 100_000, null, async (t, n) => {
    const prefix = Buffer.concat([ALL_KEYS.key, t.bytes(n)]);
    for (let i = 0; i < 10; i++) await t.call(Kv.put, { key: Buffer.concat([prefix, keyAt(i)]) });
    await t.call(Kv.range, ALL_KEYS);
  }),
  shape('put-many-medium-values', 500, null, (t, n) =>
    t.each(n, (i) => t.call(Kv.put, { key: keyAt(i), value: t.bytes(15 * KIB) })),
  ),
  shape('range-large-response', 5_000, fillKib, async (t) => {
    await t.call(Kv.range, ALL_KEYS);
    await t.call(Kv.rangeStream, ALL_KEYS);
  }),
  shape('range-sorted', 5_000, fillKib, async (t) => {
    for (const sortTarget of [SortTarget.MOD, SortTarget.VALUE]) {
      const request = { ...ALL_KEYS, sortTarget, sortOrder: SortOrder.DESCEND };
      await orRejected(/sorting this range needs more/, t.call(Kv.range, request));
    }
  }),
  shape('range-pages', 10_000, fill, (t, n) =>
    t.each(n / 10, (i) => t.call(Kv.range, { ...from(10 * i), limit: 10 })),
  ),
  shape('delete-with-prev-kv', 5_000, fillKib, (t) =>
    orRejected(TOO_LARGE, t.call(Kv.deleteRange, { ...ALL_KEYS, prevKv: true })),
  ),
  shape('txn-many-puts', 10_000, null, (t, n) =>
    txn(
      t,
      t.shuffled(n).map((i) => put({ key: keyAt(i) })),
    ),
  ),
  shape('txn-many-large-ranges', 1_000, fillKib, (t) =>
    orRejected(TOO_LARGE, txn(t, [put({ key: name }), ...times(127, () => range(ALL_KEYS))])),
  ),
  shape('txn-overlapping-deletes', 2_000, fill, (t, n) =>
    txn(
      t,
      t.shuffled(n).map((i) => remove(from(i))),
    ),
  ),
  shape('txn-puts-between-reads', 2_000, null, (t, n) =>
    txn(
      t,
      t.shuffled(n).flatMap((i) => [put({ key: keyAt(i) }), range({ key: keyAt(i) })]),
    ),
  ),
  shape('txn-guarded-deletes', 2_000, fill, (t, n) => {
    const guarded = (key: Buffer): RequestOp =>
      nested({ compare: [exists({ key })], success: [remove({ key })] });
    return txn(t, t.shuffled(n).map(keyAt).map(guarded));
  }),
  shape('txn-many-compares', 5_000, fill, (t, n) => {
    const compare = t.shuffled(n).map((i) => exists({ key: keyAt(i), rangeEnd: keyAt(i + 2) }));
    return t.call(Kv.txn, { compare, success: [put({ key: name })] });
  }),
  shape('txn-deep', 100, null, (t, n) => {
    const puts = (level: number): RequestOp[] =>
      times(20, (i) => put({ key: keyAt(20 * level + i) }));
    const wrap = (inner: RequestOp[], level: number): RequestOp[] => [
      ...puts(level),
      nested({ success: inner }),
    ];
    return txn(t, t.shuffled(n).reduce(wrap, []));
  }),
  shape('compact-many-versions', 5_000, versions, (t, n) =>
    t.call(Kv.compact, { revision: n + 1, physical: true }),
  ),
];

const WATCHES: Shape[] = [
  shape('watch-one-key-many-watchers', 5_000, null, async (t, n) => {
    const events = await watch(
      t,
      times(n, () => ({ key: name })),
    );
    await t.call(Kv.put, { key: name });
    await events(n);
  }),
  shape('watch-many-ranges', 2_000, null, async (t, n) => {
    const ranges = t.shuffled(n).map((i) => ({ key: keyAt(i), rangeEnd: keyAt(i + 2) }));
    const events = await watch(t, ranges);
    await fill(t, n);
    await events(2 * n - 1);
  }),
  shape('watch-many-from-history', 1_000, fill, async (t, n) => {
    const events = await watch(
      t,
      t.shuffled(n).map((i) => ({ key: keyAt(i), startRevision: 1 })),
    );
    await events(n);
  }),
  shape('watch-large-delete', 5_000, fillKib, async (t, n) => {
    const events = await watch(t, [{ ...ALL_KEYS, prevKv: true, fragment: true }]);
    const { header } = await t.call(Kv.deleteRange, ALL_KEYS);
    await t.call(Kv.compact, { revision: header?.revision ?? 0 });
    await events(n);
  }),
  shape('watch-cancel-many', 5_000, null, async (t, n) => {
    let responses = 0;
    const stream = t.stream(WatchService.watch, () => responses++);
    for (const i of t.shuffled(n)) {
      const createRequest = WatchCreateRequest.create({ ...from(i), watchId: i + 1 });
      stream.send({ requestUnion: { $case: 'createRequest', createRequest } });
    }
    for (const i of t.shuffled(n)) {
      stream.send({ requestUnion: { $case: 'cancelRequest', cancelRequest: { watchId: i + 1 } } });
    }
    await stream.until(() => responses === 2 * n);
  }),
];

const LEASES_AND_LOCKS: Shape[] = [
  shape('lease-many', 3_000, null, async (t, n) => {
    await grantLeases(t, n);
    let renewed = 0;
    const stream = t.stream(Lease.leaseKeepAlive, () => renewed++);
    for (const i of t.shuffled(n)) stream.send({ ID: BigInt(i + 1) });
    await stream.until(() => renewed === n);
    await t.call(Lease.leaseLeases);
    await t.each(n, (i) => t.call(Lease.leaseRevoke, { ID: BigInt(i + 1) }));
  }),
  shape('lease-list-many-keys', 10_000, fillLease, async (t) => {
    await t.call(Lease.leaseTimeToLive, { ID: 1n, keys: true });
    await t.call(Insight.leases, { find: name });
  }),
  shape('lease-revoke-many-keys', 10_000, fillLease, (t) => t.call(Lease.leaseRevoke, { ID: 1n })),
  shape('lock-many-waiters', 200, grantLeases, (t, n) => {
    const take = async (i: number): Promise<unknown> => {
      const { key } = await t.call(Lock.lock, { name, lease: BigInt(i + 1) });
      return t.call(Lock.unlock, { key });
    };
    return Promise.all(t.shuffled(n).map(take));
  }),
  shape('lock-many-names', 1_000, grantLeases, async (t, n) => {
    await t.each(n, (i) => t.call(Lock.lock, { name: keyAt(i), lease: BigInt(i + 1) }));
    await t.call(Insight.locks, { limit: n });
  }),
  shape('election-many-candidates', 200, grantLeases, (t, n) => {
    const lead = async (i: number): Promise<unknown> => {
      const { leader } = await t.call(Election.campaign, { name, lease: BigInt(i + 1) });
      return t.call(Election.resign, { leader });
    };
    return Promise.all(t.shuffled(n).map(lead));
  }),
  shape('election-many-observers', 500, null, async (t, n) => {
    const { leader } = await t.call(Election.campaign, { name });
    const observe = async (): Promise<() => Promise<void>> => {
      let values = 0;
      const stream = t.stream(Election.observe, () => values++);
      stream.send({ name });
      await stream.until(() => values === 1);
      return () => stream.until(() => values === 2);
    };
    const observers = await Promise.all(times(n, observe));
    await t.call(Election.proclaim, { leader, value: t.bytes(KIB) });
    await t.call(Election.leader, { name });
    for (const notified of observers) await notified();
  }),
];

/** Creates the user `u`, who may access the keys below `n`, and logs in. */
const restricted: Step = async (t, n) => {
  const permissions = times(n, (i) => permission({ key: keyAt(i) }));
  await importUsers(t, [user('u', ['r'])], [role('r', permissions)]);
  await logIn(t, 'u');
};

const AUTH: Shape[] = [
  shape('auth-many-users', 1_000, null, async (t, n) => {
    await t.call(Auth.roleAdd, { name: 'r' });
    await t.each(n, async (i) => {
      await t.call(Auth.userAdd, { name: `u${i}`, options: { noPassword: true } });
      await t.call(Auth.userGrantRole, { user: `u${i}`, role: 'r' });
    });
    await t.call(Auth.userList);
    await t.call(Auth.roleDelete, { role: 'r' });
    await t.each(n, (i) => t.call(Auth.userDelete, { name: `u${i}` }));
  }),
  // Each change rewrites the user or the role, so the number of changes is fixed.
  shape(
    'auth-user-with-many-roles',
    2_000,
    (t, n) => {
      const names = t.shuffled(n).map((i) => `r${i}`);
      const roles = names.map((one, i) => role(one, [permission(from(i))]));
      return importUsers(t, [user('u', names)], roles);
    },
    async (t) => {
      for (let i = 0; i < 10; i++) {
        await t.call(Auth.userRevokeRole, { name: 'u', role: `r${i}` });
        await t.call(Auth.userGrantRole, { user: 'u', role: `r${i}` });
      }
      await t.call(Auth.roleList);
      await logIn(t, 'u');
      await t.call(Auth.userGet, { name: 'u' });
      await t.call(Kv.put, { key: keyAt(0) });
    },
  ),
  shape(
    'auth-role-with-many-permissions',
    5_000,
    (t, n) =>
      importUsers(
        t,
        [],
        [
          role(
            'r',
            times(n, (i) => permission(from(i))),
          ),
        ],
      ),
    async (t) => {
      for (let i = 0; i < 10; i++) {
        await t.call(Auth.roleRevokePermission, { role: 'r', ...from(i) });
        await t.call(Auth.roleGrantPermission, { name: 'r', perm: permission(from(i)) });
      }
      await t.call(Auth.roleGet, { role: 'r' });
    },
  ),
  shape('auth-txn-with-many-permissions', 2_000, restricted, async (t, n) => {
    await txn(
      t,
      t.shuffled(n).map((i) => put({ key: keyAt(i) })),
    );
    await t.call(Insight.tree, { prefix: ALL_KEYS.key, delimiter: '/', limit: n });
    await t.call(Insight.changes, { prefix: ALL_KEYS.key, fromRevision: 1, limit: n });
  }),
  shape(
    'auth-txn-on-large-lease',
    2_000,
    async (t, n) => {
      await importUsers(t, [user('u', ['r'])], [role('r', [permission(ALL_KEYS)])]);
      await fillLease(t, n);
      await logIn(t, 'u');
    },
    (t, n) =>
      txn(
        t,
        t.shuffled(n).map((i) => put({ key: keyAt(i), lease: 1n })),
      ),
  ),
  shape(
    'auth-many-tokens',
    200,
    (t) => logIn(t, 'root'),
    async (t, n) => {
      for (let i = 0; i < n; i++)
        await t.call(Auth.authenticate, { name: 'root', password: 'secret' });
      await t.call(Auth.authStatus);
      await t.call(Auth.authDisable);
    },
  ),
  shape('auth-long-names', 200_000, null, async (t, n) => {
    const long = t.bytes(n / 2).toString('hex');
    await t.call(Auth.roleAdd, { name: long });
    await t.call(Auth.userAdd, { name: long, password: 'secret' });
    await t.call(Auth.userGrantRole, { user: long, role: long });
    await t.call(Auth.userList);
  }),
];

const OPERATIONS: Shape[] = [
  shape('maintenance-large-state', 5_000, fillKib, async (t) => {
    await t.call(Maintenance.hash);
    await t.call(Maintenance.hashKV);
    await t.call(Maintenance.snapshot);
    await t.call(Maintenance.defragment);
  }),
  shape('maintenance-many-alarms', 100, null, async (t, n) => {
    const alarm = (action: AlarmAction, i: number): Promise<unknown> =>
      t.call(Maintenance.alarm, { action, memberID: BigInt(i + 100), alarm: AlarmType.NOSPACE });
    await t.each(n, (i) => alarm(AlarmAction.ACTIVATE, i));
    await t.call(Maintenance.status);
    await t.each(n, (i) => alarm(AlarmAction.DEACTIVATE, i));
  }),
  {
    ...shape('move-leader-with-many-leases', 3_000, grantLeases, async (t) => {
      t.movesLeader = true;
      const { members } = await t.call(Cluster.memberList);
      const { leader, header } = await t.call(Maintenance.status);
      await t.call(Insight.moveLeader, { targetID: header?.memberId ?? 0n });
      const other = members.find(({ ID }) => ID !== leader && ID !== header?.memberId);
      await t.call(Maintenance.moveLeader, { targetID: other?.ID ?? 0n });
    }),
    needsFollowers: true,
  },
  shape('member-many-urls', 100, null, async (t, n) => {
    const peerURLs = times(Math.min(n, PEER_URLS_MAX), () => t.unusedUrl);
    const { member } = await t.call(Cluster.memberAdd, { peerURLs, isLearner: true });
    const ID = member?.ID ?? 0n;
    await t.call(Cluster.memberUpdate, { ID, peerURLs });
    await t.call(Cluster.memberList);
    await orRejected(/in sync with leader/, t.call(Cluster.memberPromote, { ID }));
    await t.call(Cluster.memberRemove, { ID });
    await t.call(Insight.events);
  }),
  shape('quota-over-many-keys', 10_000, fill, async (t, n) => {
    const prefixes = times(9, (i) => keyAt(0).subarray(0, i + 1));
    for (const prefix of prefixes) await t.call(Quota.set, { prefix, maxKeys: 2 * n });
    await t.call(Quota.list);
    await t.call(Kv.deleteRange, ALL_KEYS);
    for (const prefix of prefixes) await t.call(Quota.remove, { prefix });
  }),
  shape('import-large-step', 5_000, null, async (t, n) => {
    const leases = times(n, (i) => ({ ID: BigInt(i + 1), TTL, remainingTTL: 0, freshIndex: 0 }));
    const rows = t.shuffled(n).map((key, i) => {
      const revisions = { createRevision: i + 2, modRevision: i + 2, version: 1 };
      const kv = KeyValue.create({ key: keyAt(key), lease: BigInt(i + 1), ...revisions });
      return { kv, sub: 0 };
    });
    const [id, half] = ['a', Math.floor(n / 2)];
    const step = ImportService.step;
    await t.call(step, { id, step: ImportStep.BEGIN });
    await t.call(step, { id, step: ImportStep.COPY, leases, versions: rows.slice(0, half) });
    await t.call(step, { id, step: ImportStep.OPEN });
    await t.call(step, { id, step: ImportStep.FOLLOW, versions: rows.slice(half) });
    await t.call(ImportService.state);
    await t.call(step, { id, step: ImportStep.END, revision: n + 1 });
  }),
  shape('insight-many-keys', 10_000, fill, async (t, n) => {
    const prefix = ALL_KEYS.key;
    await t.call(Insight.tree, { prefix, delimiter: '/', offset: n / 2, limit: n });
    await t.call(Insight.tree, { prefix, delimiter: '0', glob: bytesOf('*0*0*1'), limit: n });
    await t.call(Insight.changes, { prefix, fromRevision: 1, limit: n });
  }),
  shape('insight-many-versions', 2_000, versions, async (t, n) => {
    await t.call(Insight.authors, { key: keyAt(0), limit: n });
    await t.call(Insight.authors, { key: keyAt(0), revisions: t.shuffled(n).slice(0, n / 20) });
    await t.call(Insight.moments, { limit: n });
    await t.call(Insight.slow, { limit: n });
  }),
  shape('long-arguments', 200_000, null, async (t, n) => {
    const long = '1'.repeat(n);
    // In-process members have no backup directory and no process statistics.
    const rejected = (call: Promise<unknown>): Promise<unknown> =>
      orRejected(/unknown|not enabled|backup "1|downgrade|version/i, call);
    await rejected(
      t.call(Maintenance.downgrade, { action: DowngradeAction.ENABLE, version: long }),
    );
    await rejected(t.call(Insight.report, { metrics: times(100, () => long.slice(0, n / 100)) }));
    await rejected(t.call(Insight.top, { depth: 8, limit: 1_000 }));
    await rejected(t.call(Insight.takeBackup));
    await rejected(t.call(Insight.checkBackup, { name: long }));
    await rejected(t.call(Insight.readBackup, { name: long }));
    await rejected(t.call(Insight.archiveRanges));
    await rejected(t.call(Insight.readArchive, { prefix: encodeUtf8(long), revision: 1 }));
    await rejected(t.call(Health.check, { service: long }));
    await rejected(t.call(V2Service.stats, { name: long }));
  }),
  shape('many-small-calls', 500, null, (t, n) =>
    t.each(n, async () => {
      await t.call(Insight.backups);
      await t.call(Insight.gateways);
      await t.call(UpgradeService.finalize);
      await t.call(CertificatesService.revoke, { serials: ['a'] });
      await orRejected(/no upgrade to hold/, t.call(UpgradeService.hold));
      await t.call(Health.list);
      let isServing = false;
      const stream = t.stream(Health.watch, () => (isServing = true));
      stream.send({});
      await stream.until(() => isServing);
    }),
  ),
];

const INTERNAL: Shape[] = [
  shape('gateway-many-sessions', 1_000, null, async (t, n) => {
    for (const method of [SessionService.open, SessionService.close]) {
      await t.each(n, (i) => {
        t.metadata = new Map([[SessionMetadata.SESSION, String(i + 1).padStart(16, '0')]]);
        return t.call(method);
      });
    }
  }),
  shape('gateway-many-readers', 1_000, restricted, async (t, n) => {
    const tokens = times(n, () => t.metadata.get('token') ?? '');
    const readers = tokens.map((token) => ({ metadata: ['token', token], authVersion: 0 }));
    await t.call(ChangesService.since, { revision: 1, readers });
    await t.call(TokensService.renew, { tokens });
    await t.call(TokensService.fetch, { tokens });
  }),
].map((one) => ({ ...one, isInternal: true }));

export const SHAPES: readonly Shape[] = [
  ...KEYS,
  ...WATCHES,
  ...LEASES_AND_LOCKS,
  ...AUTH,
  ...OPERATIONS,
  ...INTERNAL,
  ...HTTP,
];
