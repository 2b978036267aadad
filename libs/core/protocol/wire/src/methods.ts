/**
 * The table of all RPCs, with their routing rule, required permission and metric labels.
 *
 * Other packages read this table instead of keeping their own lists. A method without a row does
 * not compile, so an RPC cannot be left unprotected by omission. The handlers are in the `api`
 * package.
 */
import { Status, type StatusCode } from '@conclave/base';
import {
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
import {
  METHOD_TABLE,
  type MethodPermission,
  type MethodRule,
  type MethodSpec,
} from './method-table.js';

export interface MethodRow extends MethodDescriptor {
  /** The rule that holds for any request. The router may relax it after inspecting a request. */
  readonly rule: MethodRule;
  readonly permission: MethodPermission;
  /** Whether a learner serves the method. For Range, this applies only to serializable requests. */
  readonly onLearner: boolean;
  /** Frozen and created once, because metric series are looked up by object identity. */
  readonly labels: Readonly<Record<'grpc_method' | 'grpc_service' | 'grpc_type', string>>;
}

function createRow(method: MethodDescriptor, [rule, permission, onLearner]: MethodSpec): MethodRow {
  const labels = Object.freeze({
    grpc_method: method.name,
    grpc_service: method.service,
    grpc_type: grpcType(method),
  });
  return Object.freeze({ ...method, rule, permission, onLearner: onLearner !== undefined, labels });
}

function grpcType(method: MethodDescriptor): string {
  if (method.clientStreaming) return method.serverStreaming ? 'bidi_stream' : 'client_stream';
  return method.serverStreaming ? 'server_stream' : 'unary';
}

export const METHOD_ROWS: readonly MethodRow[] = [
  KvService,
  WatchService,
  LeaseService,
  ClusterService,
  MaintenanceService,
  AuthService,
  LockService,
  ElectionService,
  HealthService,
  V2Service,
  ImportService,
  QuotaService,
  InsightService,
  ChangesService,
  SessionService,
  TokensService,
  CertificatesService,
  UpgradeService,
].flatMap((service) =>
  Object.entries<MethodDescriptor>(service).map(([key, method]) =>
    createRow(method, METHOD_TABLE[method.service]?.[key] as MethodSpec),
  ),
);

/** gRPC path to row. */
export const METHOD_ROWS_BY_PATH: ReadonlyMap<string, MethodRow> = new Map(
  METHOD_ROWS.map((row) => [row.path, row]),
);

/**
 * The status of a rejected call. Gateways of every version treat RESOURCE_EXHAUSTED as a rejection before
 * the proposal, but for a login, released SDKs take it for invalid credentials.
 */
export function overloadStatus(method: string): StatusCode {
  return method === AuthService.authenticate.path ? Status.UNAVAILABLE : Status.RESOURCE_EXHAUSTED;
}
