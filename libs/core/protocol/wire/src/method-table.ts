/**
 * Declares how each RPC is routed, retried and authorized. This file imports no codecs, so that
 * browser bundles can use it without including every message. `METHOD_ROWS` combines it with the
 * method descriptors.
 */
import type {
  AuthService,
  CertificatesService,
  ChangesService,
  ClusterService,
  ElectionService,
  HealthService,
  ImportService,
  InsightService,
  KvService,
  LeaseService,
  LockService,
  MaintenanceService,
  QuotaService,
  SessionService,
  TokensService,
  UpgradeService,
  V2Service,
  WatchService,
} from './generated/services.js';
import type { MethodDescriptor } from './protobuf/codec.js';

/** The message pattern of an RPC. The two bidirectional streams are resumed differently. */
export type MethodShape = 'unary' | 'server-stream' | 'watch' | 'keepalive';

/** A `stream` stays open until the client closes it, and is neither timed nor traced. */
export type MethodKind = 'read' | 'write' | 'stream';

/**
 * When a call that received no response may be retried.
 * - `always`: the call is read-only or idempotent.
 * - `session`: the write is deduplicated by its session and sequence number.
 * - `unsent`: the write is not deduplicated, so it may be retried only if it was never sent.
 */
export type MethodRetry = 'always' | 'session' | 'unsent';

/**
 * Which member may serve the call.
 * - `leader`: the leader, or else a member that has a leader.
 * - `voter`: a voting member that has a leader, preferably the leader itself.
 * - `member`: the leader, or else any reachable member. For calls that are about the member itself.
 * - `any`: any reachable member.
 * - `seen`: any reachable member that has the newest revision returned to clients.
 * - `here`: the process that received the call.
 */
export type MethodTarget = 'leader' | 'voter' | 'member' | 'any' | 'seen' | 'here';

/**
 * The permission that a caller needs while authentication is enabled.
 * - `open`: none, and a token is ignored.
 * - `optional`: none, but a token that is sent must be valid.
 * - `user`: any valid user.
 * - `keys`: a user with permission for every key that the request reads or writes, including
 *   through a lease, a nested transaction or a previous value.
 * - `admin`: the `root` role.
 * - `self-or-admin`: a user for their own account or roles, and otherwise `admin`.
 * - `user-or-admin`: any user to read, and `admin` to make changes (Alarm).
 * - `internal`: no client. Only members and gateways may call it, over their links.
 */
export type MethodPermission =
  | 'open'
  | 'optional'
  | 'user'
  | 'keys'
  | 'admin'
  | 'self-or-admin'
  | 'user-or-admin'
  | 'internal';

/** How a call is routed and retried. Methods share the instances in `MethodRules`. */
export interface MethodRule {
  readonly shape: MethodShape;
  readonly kind: MethodKind;
  readonly repeat: MethodRetry;
  readonly target: MethodTarget;
}

function rule(
  shape: MethodShape,
  kind: MethodKind,
  repeat: MethodRetry,
  target: MethodTarget,
): MethodRule {
  return Object.freeze({ shape, kind, repeat, target });
}

export const MethodRules = {
  READ: rule('unary', 'read', 'always', 'leader'),
  READ_KEYS: rule('unary', 'read', 'always', 'voter'),
  READ_ANY: rule('unary', 'read', 'always', 'any'),
  READ_MEMBER: rule('unary', 'read', 'always', 'member'),
  READ_SEEN: rule('unary', 'read', 'always', 'seen'),
  READ_HERE: rule('unary', 'read', 'always', 'here'),
  WRITE: rule('unary', 'write', 'session', 'leader'),
  WRITE_AGAIN: rule('unary', 'write', 'always', 'leader'),
  ONCE: rule('unary', 'write', 'unsent', 'leader'),
  ONCE_MEMBER: rule('unary', 'write', 'unsent', 'member'),
  ONCE_ANY: rule('unary', 'write', 'unsent', 'any'),
  MANY_KEYS: rule('server-stream', 'read', 'always', 'voter'),
  MANY_SEEN: rule('server-stream', 'read', 'always', 'seen'),
  OBSERVE: rule('server-stream', 'stream', 'always', 'leader'),
  OBSERVE_HERE: rule('server-stream', 'stream', 'always', 'here'),
  WATCH: rule('watch', 'stream', 'always', 'any'),
  KEEP_ALIVE: rule('keepalive', 'stream', 'always', 'leader'),
} as const;

const {
  READ,
  READ_KEYS,
  READ_ANY,
  READ_MEMBER,
  READ_SEEN,
  READ_HERE,
  WRITE,
  WRITE_AGAIN,
  ONCE,
  ONCE_MEMBER,
  ONCE_ANY,
  MANY_KEYS,
  MANY_SEEN,
  OBSERVE,
  OBSERVE_HERE,
  WATCH,
  KEEP_ALIVE,
} = MethodRules;

export type MethodSpec = readonly [
  rule: MethodRule,
  permission: MethodPermission,
  onLearner?: 'on learner',
];

/** Makes a missing or unknown method a compile error. */
function serviceSpec<Service>(
  table: Readonly<Record<keyof Service, MethodSpec>>,
): Readonly<Record<string, MethodSpec>> {
  return table;
}

/** Keyed by the full service name. */
export const METHOD_TABLE: Readonly<Record<string, Readonly<Record<string, MethodSpec>>>> = {
  'etcdserverpb.KV': serviceSpec<typeof KvService>({
    range: [READ_KEYS, 'keys', 'on learner'],
    rangeStream: [MANY_KEYS, 'keys'],
    put: [WRITE, 'keys'],
    deleteRange: [WRITE, 'keys'],
    txn: [WRITE, 'keys'],
    compact: [WRITE, 'admin'],
  }),
  'etcdserverpb.Watch': serviceSpec<typeof WatchService>({ watch: [WATCH, 'keys'] }),
  'etcdserverpb.Lease': serviceSpec<typeof LeaseService>({
    leaseGrant: [WRITE, 'user'],
    leaseRevoke: [WRITE, 'keys'],
    leaseKeepAlive: [KEEP_ALIVE, 'keys'],
    leaseTimeToLive: [READ, 'keys'],
    leaseLeases: [READ, 'keys'],
  }),
  'etcdserverpb.Cluster': serviceSpec<typeof ClusterService>({
    memberAdd: [ONCE, 'admin'],
    memberRemove: [ONCE, 'admin'],
    memberUpdate: [ONCE, 'admin'],
    memberPromote: [ONCE, 'admin'],
    memberList: [READ_ANY, 'user'],
  }),
  'etcdserverpb.Maintenance': serviceSpec<typeof MaintenanceService>({
    alarm: [WRITE, 'user-or-admin'],
    status: [READ_MEMBER, 'user', 'on learner'],
    defragment: [ONCE_MEMBER, 'admin'],
    hash: [READ_MEMBER, 'admin'],
    hashKV: [READ_SEEN, 'admin'],
    snapshot: [MANY_SEEN, 'admin', 'on learner'],
    moveLeader: [ONCE, 'admin'],
    downgrade: [ONCE, 'admin'],
  }),
  'etcdserverpb.Auth': serviceSpec<typeof AuthService>({
    authEnable: [WRITE, 'admin'],
    authDisable: [WRITE, 'admin'],
    authStatus: [READ, 'optional'],
    authenticate: [READ, 'open'],
    userAdd: [WRITE, 'admin'],
    userGet: [READ, 'self-or-admin'],
    userList: [READ, 'admin'],
    userDelete: [WRITE, 'admin'],
    userChangePassword: [WRITE, 'admin'],
    userGrantRole: [WRITE, 'admin'],
    userRevokeRole: [WRITE, 'admin'],
    roleAdd: [WRITE, 'admin'],
    roleGet: [READ, 'self-or-admin'],
    roleList: [READ, 'admin'],
    roleDelete: [WRITE, 'admin'],
    roleGrantPermission: [WRITE, 'admin'],
    roleRevokePermission: [WRITE, 'admin'],
  }),
  'v3lockpb.Lock': serviceSpec<typeof LockService>({
    lock: [ONCE, 'keys'],
    unlock: [ONCE, 'keys'],
  }),
  'v3electionpb.Election': serviceSpec<typeof ElectionService>({
    campaign: [ONCE, 'keys'],
    proclaim: [ONCE, 'keys'],
    leader: [READ, 'keys'],
    observe: [OBSERVE, 'keys'],
    resign: [ONCE, 'keys'],
  }),
  'grpc.health.v1.Health': serviceSpec<typeof HealthService>({
    check: [READ_HERE, 'open'],
    list: [READ_HERE, 'open'],
    watch: [OBSERVE_HERE, 'open'],
  }),
  'conclave.V2': serviceSpec<typeof V2Service>({
    do: [WRITE, 'admin'],
    wait: [OBSERVE, 'admin'],
    stats: [READ, 'admin', 'on learner'],
  }),
  'conclave.Import': serviceSpec<typeof ImportService>({
    step: [WRITE_AGAIN, 'admin'],
    state: [READ, 'admin'],
  }),
  'conclave.Quota': serviceSpec<typeof QuotaService>({
    set: [WRITE, 'admin'],
    remove: [WRITE, 'admin'],
    list: [READ, 'admin'],
  }),
  'conclave.Certificates': serviceSpec<typeof CertificatesService>({
    revoke: [WRITE_AGAIN, 'admin'],
  }),
  'conclave.Upgrade': serviceSpec<typeof UpgradeService>({
    finalize: [WRITE_AGAIN, 'admin'],
    hold: [WRITE_AGAIN, 'admin'],
  }),
  'conclave.Insight': serviceSpec<typeof InsightService>({
    tree: [READ, 'keys'],
    authors: [READ_ANY, 'keys'],
    changes: [READ, 'keys'],
    moments: [READ_ANY, 'user'],
    report: [READ_ANY, 'user', 'on learner'],
    top: [READ_ANY, 'admin', 'on learner'],
    slow: [READ_ANY, 'admin', 'on learner'],
    backups: [READ_ANY, 'admin', 'on learner'],
    takeBackup: [ONCE_ANY, 'admin', 'on learner'],
    checkBackup: [READ_ANY, 'admin', 'on learner'],
    readBackup: [READ_ANY, 'admin', 'on learner'],
    archiveRanges: [READ_ANY, 'admin', 'on learner'],
    readArchive: [READ_ANY, 'admin', 'on learner'],
    leases: [READ, 'user'],
    locks: [READ, 'user'],
    events: [READ_ANY, 'user', 'on learner'],
    gateways: [READ_ANY, 'admin', 'on learner'],
    moveLeader: [ONCE, 'admin'],
  }),
  'conclave.Changes': serviceSpec<typeof ChangesService>({ since: [READ, 'internal'] }),
  'conclave.Session': serviceSpec<typeof SessionService>({
    open: [WRITE_AGAIN, 'internal'],
    close: [WRITE_AGAIN, 'internal'],
  }),
  'conclave.Tokens': serviceSpec<typeof TokensService>({
    renew: [READ_ANY, 'internal', 'on learner'],
    fetch: [READ_ANY, 'internal', 'on learner'],
  }),
};

/** Returns undefined for a method that Conclave does not have. */
export function retryOf(
  method: Pick<MethodDescriptor, 'service' | 'name'>,
): MethodRetry | undefined {
  const { service, name } = method;
  return METHOD_TABLE[service]?.[`${name.charAt(0).toLowerCase()}${name.slice(1)}`]?.[0].repeat;
}

/** Reports whether a call is read-only or idempotent, and can therefore always be retried. */
export function isIdempotent(method: Pick<MethodDescriptor, 'service' | 'name'>): boolean {
  return retryOf(method) === 'always';
}
