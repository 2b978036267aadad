/**
 * The one table of what a member serves: for each RPC what kind of call it is, where a router may send it
 * and how often, what right its caller needs, and how it is counted.
 *
 * Each part of the program reads its column here and has no list of its own, so an RPC is never forgotten
 * by one of them, nor open because nobody thought of it: a method of the generated services without a
 * row does not compile. How a row is answered stands in room `api`.
 */
import {
  AuthService,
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
  SessionService,
  TokensService,
  V2Service,
  WatchService,
} from './generated/services.js';
import type { MethodDescriptor } from './protobuf/codec.js';
import {
  METHOD_TABLE,
  type MethodRight,
  type MethodRule,
  type MethodSaid,
} from './method-table.js';

export interface MethodRow extends MethodDescriptor {
  /** For any request. What Range, Txn and others are asked may allow more: room `router` looks into it. */
  readonly rule: MethodRule;
  readonly right: MethodRight;
  /** A learner answers it, too. (Of Range only a serializable one: the request decides.) */
  readonly onLearner: boolean;
  /** Frozen and made once: a series is found by their identity. */
  readonly labels: Readonly<Record<'grpc_method' | 'grpc_service' | 'grpc_type', string>>;
}

function rowOf(method: MethodDescriptor, [rule, right, onLearner]: MethodSaid): MethodRow {
  const labels = Object.freeze({
    grpc_method: method.name,
    grpc_service: method.service,
    grpc_type: typeOf(method),
  });
  return Object.freeze({ ...method, rule, right, onLearner: onLearner !== undefined, labels });
}

function typeOf(method: MethodDescriptor): string {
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
  InsightService,
  ChangesService,
  SessionService,
  TokensService,
].flatMap((service) =>
  Object.entries<MethodDescriptor>(service).map(([key, method]) =>
    rowOf(method, METHOD_TABLE[method.service]?.[key] as MethodSaid),
  ),
);

/** gRPC path to row. */
export const METHOD_ROWS_BY_PATH: ReadonlyMap<string, MethodRow> = new Map(
  METHOD_ROWS.map((row) => [row.path, row]),
);
