/** Maps each RPC to its implementation. A service method without one is a compile error. */
import { type ServerCall, assertDefined } from '@conclave/base';
import {
  AuthService,
  ChangesService,
  ClusterService,
  ElectionService,
  ImportService,
  InsightService,
  KvService,
  LeaseService,
  LockService,
  METHOD_ROWS_BY_PATH,
  MaintenanceService,
  type MethodRow,
  QuotaService,
  SessionService,
  TokensService,
  V2Service,
  WatchService,
} from '@conclave/wire';
import {
  authDisable,
  authEnable,
  authStatus,
  roleAdd,
  roleDelete,
  roleGet,
  roleGrantPermission,
  roleList,
  roleRevokePermission,
  userAdd,
  userChangePassword,
  userDelete,
  userGet,
  userGrantRole,
  userList,
  userRevokeRole,
} from './auth/auth.js';
import {
  memberAdd,
  memberList,
  memberPromote,
  memberRemove,
  memberUpdate,
} from './cluster/cluster.js';
import type { ApiContext, UnaryMethod } from './context.js';
import { downgrade } from './maintenance/downgrade.js';
import { campaign, electionLeader, proclaim, resign } from './concurrency/election.js';
import { importState, importStep } from './maintenance/import.js';
import { report, top } from './diagnostics/report.js';
import { backups, checkBackup, readBackup, takeBackup } from './diagnostics/backups.js';
import { changesSince } from './gateway/changes-since.js';
import { authors } from './diagnostics/authors.js';
import { changes } from './diagnostics/changes.js';
import { moments } from './diagnostics/moments.js';
import { tree } from './diagnostics/tree.js';
import { events, gateways } from './diagnostics/cluster-activity.js';
import { slow } from './diagnostics/slow.js';
import { moveLeaderFromAnywhere } from './diagnostics/move-leader.js';
import { leases } from './diagnostics/leases.js';
import { locks } from './diagnostics/locks.js';
import { KeepAliveCall } from './lease/keep-alive.js';
import { compact, deleteRange, put, range, txn } from './kv/kv.js';
import { leaseGrant, leaseLeases, leaseRevoke, leaseTimeToLive } from './lease/lease.js';
import { lock, unlock } from './concurrency/lock.js';
import { authenticate } from './auth/login.js';
import { alarm, defragment, hash, hashKv, moveLeader, status } from './maintenance/maintenance.js';
import { ObserveCall } from './concurrency/observe.js';
import { quotaList, quotaRemove, quotaSet } from './quota/quota.js';
import { RangeStream } from './kv/range-stream.js';
import { sessionClose, sessionOpen } from './gateway/session.js';
import { SnapshotCall } from './maintenance/snapshot-call.js';
import type { StreamingCall } from './call/streaming-call.js';
import { fetchTokens, renewTokens } from './auth/token-service.js';
import { doV2 } from './v2/v2.js';
import { v2Stats } from './v2/v2-stats.js';
import { V2WaitCall } from './v2/v2-wait.js';
import { WatchCall } from './watch/watch.js';

export type StreamingCallClass = new (api: ApiContext, call: ServerCall) => StreamingCall;

/** A function implements a unary method, and a class implements a streaming method. */
export type MethodImplementation =
  | { readonly row: MethodRow; readonly unary: UnaryMethod; readonly stream: null }
  | { readonly row: MethodRow; readonly unary: null; readonly stream: StreamingCallClass };

interface Stream {
  readonly stream: StreamingCallClass;
}

type Service = Readonly<Record<string, { readonly path: string }>>;

function serve<Of extends Service>(
  service: Of,
  handlers: Readonly<Record<keyof Of, UnaryMethod | Stream>>,
): [string, MethodImplementation][] {
  return Object.entries(service).map(([name, { path }]) => {
    const row = assertDefined(METHOD_ROWS_BY_PATH.get(path), 'every method has a row');
    const by = handlers[name as keyof Of];
    const served: MethodImplementation =
      typeof by === 'function'
        ? { row, unary: by, stream: null }
        : { row, unary: null, stream: by.stream };
    return [path, served];
  });
}

/** The implementations by gRPC path. The client endpoints implement the health service. */
export const METHOD_IMPLEMENTATIONS: ReadonlyMap<string, MethodImplementation> = new Map([
  ...serve(KvService, {
    range,
    rangeStream: { stream: RangeStream },
    put,
    deleteRange,
    txn,
    compact,
  }),
  ...serve(WatchService, { watch: { stream: WatchCall } }),
  ...serve(LeaseService, {
    leaseGrant,
    leaseRevoke,
    leaseKeepAlive: { stream: KeepAliveCall },
    leaseTimeToLive,
    leaseLeases,
  }),
  ...serve(ClusterService, { memberAdd, memberRemove, memberUpdate, memberList, memberPromote }),
  ...serve(MaintenanceService, {
    alarm,
    status,
    defragment,
    hash,
    hashKV: hashKv,
    snapshot: { stream: SnapshotCall },
    moveLeader,
    downgrade,
  }),
  ...serve(AuthService, {
    authEnable,
    authDisable,
    authStatus,
    authenticate,
    userAdd,
    userGet,
    userList,
    userDelete,
    userChangePassword,
    userGrantRole,
    userRevokeRole,
    roleAdd,
    roleGet,
    roleList,
    roleDelete,
    roleGrantPermission,
    roleRevokePermission,
  }),
  ...serve(LockService, { lock, unlock }),
  ...serve(ElectionService, {
    campaign,
    proclaim,
    leader: electionLeader,
    observe: { stream: ObserveCall },
    resign,
  }),
  ...serve(ImportService, { step: importStep, state: importState }),
  ...serve(QuotaService, { set: quotaSet, remove: quotaRemove, list: quotaList }),
  ...serve(InsightService, {
    tree,
    authors,
    changes,
    moments,
    report,
    top,
    slow,
    events,
    gateways,
    backups,
    takeBackup,
    checkBackup,
    readBackup,
    moveLeader: moveLeaderFromAnywhere,
    leases,
    locks,
  }),
  ...serve(V2Service, { do: doV2, wait: { stream: V2WaitCall }, stats: v2Stats }),
  ...serve(ChangesService, { since: changesSince }),
  ...serve(SessionService, { open: sessionOpen, close: sessionClose }),
  ...serve(TokensService, { renew: renewTokens, fetch: fetchTokens }),
]);
