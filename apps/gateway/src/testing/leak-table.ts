/**
 * What each RPC and HTTP route lets a client create. `leaks.spec.ts` checks that no row is missing, and
 * the end-to-end test `chaos/leaks.spec.ts` does not compile unless it has a case for each leak.
 */

/** Replicated data, which counts against a member's memory for stored data. */
export type StoredLeak =
  | 'versions'
  | 'keys'
  | 'leases'
  | 'leases-with-keys'
  | 'v2-keys'
  | 'users'
  | 'roles';

/** Objects that a client holds open, which count against a server's memory for clients. */
export type HeldLeak =
  | 'watches'
  | 'watch-streams'
  | 'keepalive-streams'
  | 'lock-waiters'
  | 'candidates'
  | 'observers'
  | 'health-watches'
  | 'http-subscribers'
  | 'json-streams'
  | 'v2-waits'
  | 'connections';

/** A fixed limit, by its name in a source file below `libs`. */
export interface Bound {
  readonly name: string;
  readonly file: string;
}

/** Growth that no limit covers, with the reason why it is tolerated. */
export interface Uncounted {
  readonly reason: string;
}

export type Creation = StoredLeak | HeldLeak | Bound | Uncounted;

const bound = (name: string, file: string): Bound => ({ name, file });

const STATE = 'core/state/statemachine/src';
const API = 'core/server/api/src';
const INSIGHT = 'optional/console/insight/src';
const HTTP = 'optional/http-api/src';

const ALARMS = bound('ALARMS_MAX', `${STATE}/alarms.ts`);
const QUOTAS = bound('QUOTAS_MAX', `${STATE}/quotas/quotas.ts`);
const TOKENS = bound('TOKENS_MAX', `${STATE}/components.ts`);
const SESSIONS = bound('sessionsMax', `${STATE}/sessions.ts`);
const WRITE_IDS = bound('sessionsMax', `${STATE}/client-sessions.ts`);
const CACHED_PERMISSIONS = bound('READERS_MAX', `${API}/gateway/changes-since.ts`);
const PEER_URLS = bound('URLS_MAX', 'core/base/src/text/peer-urls.ts');
const REVOCATIONS = bound('REVOCATIONS_BYTES_MAX', 'core/protocol/wire/src/revocations.ts');
const UNREAD_RESPONSES = bound('stalledMs', 'core/transport/grpc/src/limits.ts');
const BACKUPS = bound('backupsMax', 'core/server/member/src/snapshots/backup-service.ts');
const BACKUP_FILES = bound('retention', 'optional/backups/backup/src/backup-directory.ts');
const BACKUP_READS = bound('READS_MAX', 'optional/backups/backup/src/backup-directory.ts');
const AUTHORS = bound('AUTHORS_MAX', `${INSIGHT}/revision-metadata/author-table.ts`);
const OUTLINES = bound('CACHED_MAX', `${INSIGHT}/methods/outlines.ts`);
const LOGINS = bound('LOGINS_MAX', `${HTTP}/password-logins.ts`);
const RETAINED_LEASES = bound('cleanupsMax', `${HTTP}/plain/key-leases.ts`);
const TOP_WAITERS = bound('WAITERS_MAX', 'optional/console/console-server/src/node/top.ts');
const PROFILES = bound('SECONDS_MAX', 'optional/pprof/src/pprof-page.ts');

const MEMBERS: Uncounted = {
  reason: 'The IDs of removed members are retained forever. Only root can add and remove members.',
};

/** A write of keys also records its author, and its write ID if it has one. */
const WRITE = [AUTHORS, WRITE_IDS];
const PUT: readonly Creation[] = ['versions', 'keys', 'leases-with-keys', ...WRITE];
/** A deletion adds one version to a key that exists, so it cannot be repeated without a put. */
const DELETE = WRITE;
const NOTHING: readonly Creation[] = [];

type Rows = Readonly<Record<string, readonly Creation[]>>;

function nothing(...names: string[]): Rows {
  return Object.fromEntries(names.map((name) => [name, NOTHING]));
}

/** By service and method. JSON and WebSocket requests call the same methods. */
export const RPC_CREATIONS: Readonly<Record<string, Rows>> = {
  'etcdserverpb.KV': {
    Range: [UNREAD_RESPONSES],
    RangeStream: [UNREAD_RESPONSES],
    Put: PUT,
    Txn: PUT,
    DeleteRange: DELETE,
    Compact: NOTHING,
  },
  'etcdserverpb.Watch': { Watch: ['watches', 'watch-streams'] },
  'etcdserverpb.Lease': {
    LeaseGrant: ['leases', WRITE_IDS],
    LeaseRevoke: DELETE,
    LeaseKeepAlive: ['keepalive-streams'],
    ...nothing('LeaseTimeToLive', 'LeaseLeases'),
  },
  'etcdserverpb.Cluster': {
    MemberAdd: [MEMBERS],
    MemberRemove: [MEMBERS],
    MemberUpdate: [PEER_URLS],
    ...nothing('MemberPromote', 'MemberList'),
  },
  'etcdserverpb.Maintenance': {
    Alarm: [ALARMS],
    Snapshot: [BACKUPS],
    ...nothing('Status', 'Defragment', 'Hash', 'HashKV', 'MoveLeader', 'Downgrade'),
  },
  'etcdserverpb.Auth': {
    Authenticate: [TOKENS],
    UserAdd: ['users'],
    UserGrantRole: ['users'],
    UserChangePassword: ['users'],
    RoleAdd: ['roles'],
    RoleGrantPermission: ['roles'],
    ...nothing('AuthEnable', 'AuthDisable', 'AuthStatus'),
    ...nothing('UserGet', 'UserList', 'UserDelete', 'UserRevokeRole'),
    ...nothing('RoleGet', 'RoleList', 'RoleDelete', 'RoleRevokePermission'),
  },
  'v3lockpb.Lock': { Lock: ['lock-waiters', 'leases-with-keys'], Unlock: DELETE },
  'v3electionpb.Election': {
    Campaign: ['candidates', 'leases-with-keys'],
    Proclaim: ['versions'],
    Observe: ['observers'],
    Resign: DELETE,
    Leader: NOTHING,
  },
  'grpc.health.v1.Health': { Watch: ['health-watches'], ...nothing('Check', 'List') },
  'conclave.V2': { Do: ['v2-keys'], Wait: ['v2-waits'], Stats: NOTHING },
  'conclave.Import': { Step: ['versions', 'keys', 'leases', 'users', 'roles'], State: NOTHING },
  'conclave.Quota': { Set: [QUOTAS], ...nothing('Remove', 'List') },
  'conclave.Certificates': { Revoke: [REVOCATIONS] },
  'conclave.Upgrade': nothing('Finalize', 'Hold'),
  'conclave.Insight': {
    Tree: [OUTLINES],
    TakeBackup: [BACKUP_FILES],
    CheckBackup: [BACKUP_READS],
    ReadBackup: [BACKUP_READS],
    ...nothing('Authors', 'Changes', 'Moments', 'Report', 'Top', 'Slow', 'Leases', 'Locks'),
    ...nothing('Backups', 'ArchiveRanges', 'ReadArchive', 'Events', 'Gateways', 'MoveLeader'),
  },
  'conclave.Changes': { Since: [CACHED_PERMISSIONS] },
  'conclave.Session': { Open: [SESSIONS], Close: NOTHING },
  'conclave.Tokens': { Renew: NOTHING, Fetch: [TOKENS] },
};

/** A read with `wait` is a subscriber. */
const PLAIN_READ: readonly Creation[] = ['http-subscribers', LOGINS];

/** By method and path for the plain API, and by path for the other endpoints. */
export const ROUTE_CREATIONS: Rows = {
  'GET /api/keys': PLAIN_READ,
  'HEAD /api/keys': PLAIN_READ,
  'GET /api/list': PLAIN_READ,
  'GET /api/events': PLAIN_READ,
  'PUT /api/keys': [...PUT, RETAINED_LEASES, LOGINS],
  'DELETE /api/keys': [...DELETE, LOGINS],
  'POST /api/txn': [...PUT, LOGINS],
  'GET /api/locks': PLAIN_READ,
  'PUT /api/locks': [...PUT, ...PLAIN_READ, RETAINED_LEASES],
  'POST /api/locks': [LOGINS],
  'DELETE /api/locks': [...DELETE, LOGINS],
  'POST /api/renew': [LOGINS],
  'GET /api/openapi.json': NOTHING,
  '/v3': ['json-streams', 'connections'],
  '/v3beta': ['json-streams', 'connections'],
  '/conclave/calls': ['connections'],
  '/v2/keys': ['v2-keys', 'v2-waits', LOGINS],
  '/v2/members': [MEMBERS, LOGINS],
  '/v2/machines': [LOGINS],
  '/v2/stats': [LOGINS],
  '/debug/top': [TOP_WAITERS],
  '/debug/pprof': [PROFILES],
  ...nothing('/api', '/console', '/debug/recovery', '/debug/vars', '/metrics', '/version'),
  ...nothing('/health', '/livez', '/readyz'),
};
