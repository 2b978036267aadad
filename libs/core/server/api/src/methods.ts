/** Maps each RPC to its implementation. A service method without one is a compile error. */
import { type ServerCall, assertDefined } from '@conclave/base';
import {
  AuthService,
  CertificatesService,
  ChangesService,
  ClusterService,
  ElectionService,
  KvService,
  LeaseService,
  LockService,
  METHOD_ROWS_BY_PATH,
  MaintenanceService,
  type MethodRow,
  QuotaService,
  Recipes,
  SessionService,
  TokensService,
  UpgradeService,
  WatchService,
} from '@conclave/wire';
import * as auth from './auth/auth.js';
import * as cluster from './cluster/cluster.js';
import type { ApiContext, UnaryMethod } from './context.js';
import * as maintenance from './maintenance/maintenance.js';
import * as election from './concurrency/election.js';
import { finalize, hold } from './maintenance/upgrade.js';
import { changesSince } from './gateway/changes-since.js';
import { KeepAliveCall } from './lease/keep-alive.js';
import * as kv from './kv/kv.js';
import * as lease from './lease/lease.js';
import { runLocally } from './concurrency/lock.js';
import { quotaList, quotaRemove, quotaSet } from './quota/quota.js';
import { RangeStream } from './kv/range-stream.js';
import { sessionClose, sessionOpen } from './gateway/session-service.js';
import { SnapshotCall } from './maintenance/snapshot-call.js';
import type { StreamingCall } from './call/streaming-call.js';
import { fetchTokens, renewTokens } from './auth/token-service.js';
import { WatchCall } from './watch/watch.js';
import { revokeCertificates } from './auth/revoke-certificates.js';

export type StreamingCallClass = new (api: ApiContext, call: ServerCall) => StreamingCall;

/** A function implements a unary method, and a class implements a streaming method. */
export type MethodImplementation =
  | { readonly row: MethodRow; readonly unary: UnaryMethod; readonly stream: null }
  | { readonly row: MethodRow; readonly unary: null; readonly stream: StreamingCallClass };

interface Stream {
  readonly stream: StreamingCallClass;
}

type Service = Readonly<Record<string, { readonly path: string }>>;

/** Returns the methods of a service by gRPC path. */
export function implement<Of extends Service>(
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
 * The methods of the core. A module provides the methods after which its exports are named. The client
 * endpoints implement the health service, and optional features attach the other services.
 */
export const CORE_METHODS: ReadonlyMap<string, MethodImplementation> = new Map([
  ...implement(KvService, { ...kv, rangeStream: { stream: RangeStream } }),
  ...implement(WatchService, { watch: { stream: WatchCall } }),
  ...implement(LeaseService, { ...lease, leaseKeepAlive: { stream: KeepAliveCall } }),
  ...implement(ClusterService, cluster),
  ...implement(MaintenanceService, { ...maintenance, snapshot: { stream: SnapshotCall } }),
  ...implement(AuthService, auth),
  ...implement(LockService, { lock: runLocally(Recipes.lock), unlock: runLocally(Recipes.unlock) }),
  ...implement(ElectionService, {
    campaign: runLocally(Recipes.campaign),
    proclaim: runLocally(Recipes.proclaim),
    resign: runLocally(Recipes.resign),
    leader: election.leader,
    observe: { stream: election.ObserveCall },
  }),

  ...implement(QuotaService, { set: quotaSet, remove: quotaRemove, list: quotaList }),
  ...implement(CertificatesService, { revoke: revokeCertificates }),
  ...implement(UpgradeService, { finalize, hold }),

  ...implement(ChangesService, { since: changesSince }),
  ...implement(SessionService, { open: sessionOpen, close: sessionClose }),
  ...implement(TokensService, { renew: renewTokens, fetch: fetchTokens }),
]);
