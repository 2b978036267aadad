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
  UpgradeService,
  V2Service,
  WatchService,
} from '@conclave/wire';
import * as auth from './auth/auth.js';
import * as cluster from './cluster/cluster.js';
import type { ApiContext, UnaryMethod } from './context.js';
import * as maintenance from './maintenance/maintenance.js';
import * as election from './concurrency/election.js';
import { importState, importStep } from './maintenance/import.js';
import { finalize, hold } from './maintenance/upgrade.js';
import * as report from './diagnostics/report.js';
import * as backups from './diagnostics/backups.js';
import { changesSince } from './gateway/changes-since.js';
import { authors, moments } from './diagnostics/authors.js';
import { changes } from './diagnostics/changes.js';
import { tree } from './diagnostics/tree.js';
import { leases, locks } from './diagnostics/locks.js';
import { KeepAliveCall } from './lease/keep-alive.js';
import * as kv from './kv/kv.js';
import * as lease from './lease/lease.js';
import { lock, unlock } from './concurrency/lock.js';
import { quotaList, quotaRemove, quotaSet } from './quota/quota.js';
import { RangeStream } from './kv/range-stream.js';
import { sessionClose, sessionOpen } from './gateway/session.js';
import { SnapshotCall } from './maintenance/snapshot-call.js';
import type { StreamingCall } from './call/streaming-call.js';
import { fetchTokens, renewTokens } from './auth/token-service.js';
import { V2WaitCall, doV2, v2Stats } from './v2/v2.js';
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

/**
 * The implementations by gRPC path. A module provides the methods after which its exports are named.
 * The client endpoints implement the health service.
 */
export const METHOD_IMPLEMENTATIONS: ReadonlyMap<string, MethodImplementation> = new Map([
  ...serve(KvService, { ...kv, rangeStream: { stream: RangeStream } }),
  ...serve(WatchService, { watch: { stream: WatchCall } }),
  ...serve(LeaseService, { ...lease, leaseKeepAlive: { stream: KeepAliveCall } }),
  ...serve(ClusterService, cluster),
  ...serve(MaintenanceService, { ...maintenance, snapshot: { stream: SnapshotCall } }),
  ...serve(AuthService, auth),
  ...serve(LockService, { lock, unlock }),
  ...serve(ElectionService, { ...election, observe: { stream: election.ObserveCall } }),
  ...serve(ImportService, { step: importStep, state: importState }),
  ...serve(QuotaService, { set: quotaSet, remove: quotaRemove, list: quotaList }),
  ...serve(UpgradeService, { finalize, hold }),
  ...serve(InsightService, {
    tree,
    authors,
    changes,
    moments,
    ...report,
    ...backups,
    moveLeader: maintenance.moveLeaderFromAnywhere,
    leases,
    locks,
  }),
  ...serve(V2Service, { do: doV2, wait: { stream: V2WaitCall }, stats: v2Stats }),
  ...serve(ChangesService, { since: changesSince }),
  ...serve(SessionService, { open: sessionOpen, close: sessionClose }),
  ...serve(TokensService, { renew: renewTokens, fetch: fetchTokens }),
]);
