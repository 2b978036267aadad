/**
 * The gRPC services that clients may call. Each looks up the method, records metrics and forwards
 * the call to the member's API or the gateway's router.
 *
 * Metadata that starts with `conclave-` is internal to gateways and members. It is removed here,
 * because a client could otherwise impersonate another session or user. A write ID becomes such metadata.
 */
import {
  type CallHandler,
  CallerMetadata,
  type Metadata,
  type RequestHeaders,
  Status,
  type Tracer,
  ONCE_SUFFIX,
  WRITE_ID,
  withClientSession,
  observeCall,
  observeUnary,
  rejectCall,
} from '@conclave/base';
import { EtcdError, HealthService, METHOD_ROWS, type MethodRow } from '@conclave/wire';

import {
  type CallMeterOptions,
  ClientCallObserver,
  ClientVersions,
  MethodMeter,
} from './call-metrics.js';

const INTERNAL_PREFIX = 'conclave-';

const INVALID_WRITE_ID = `conclave: ${WRITE_ID} must be a version 7 UUID, or UUID/SEQUENCE/LOWEST with SEQUENCE >= LOWEST >= 1`;

const INVALID_VERSION: CallHandler = {
  open: (call) => rejectCall(call, Status.INVALID_ARGUMENT, EtcdError.INVALID_CLIENT_API_VERSION),
};

/** Returns the same object if there is nothing to remove. */
function withoutInternalMetadata(metadata: Metadata): Metadata {
  if (metadata.size === 0) return metadata;
  let found = false;
  for (const name of metadata.keys()) if (name.startsWith(INTERNAL_PREFIX)) found = true;
  if (!found) return metadata;
  return new Map([...metadata].filter(([name]) => !name.startsWith(INTERNAL_PREFIX)));
}

/** Returns an error message if the write ID cannot be used. */
function clientHeaders(
  received: RequestHeaders,
  { path, rule }: MethodRow,
  certificateIsUser: boolean,
): RequestHeaders | string {
  const { certificate } = received.peer;
  let metadata = withoutInternalMetadata(received.metadata);
  if (certificateIsUser && certificate !== null) {
    metadata = new Map(metadata).set(CallerMetadata.COMMON_NAME, certificate.commonName);
  }
  const writeId = metadata.get(WRITE_ID);
  if (writeId === undefined ? received.method !== path : rule.repeat !== 'always') {
    if (rule.repeat !== 'session') return `conclave: ${path} does not support ${WRITE_ID}`;
    const identified = withClientSession(metadata, writeId ?? '');
    if (identified === null) return INVALID_WRITE_ID;
    metadata = identified;
  }
  return metadata === received.metadata ? received : { ...received, method: path, metadata };
}

/**
 * Returns the handlers by service name, and registers their metrics. If `certificateIsUser` is set,
 * the common name of a client certificate identifies a caller that sends no token.
 */
export function etcdServices(
  handler: CallHandler,
  health: CallHandler,
  meter: CallMeterOptions,
  tracer: Tracer | null = null,
  certificateIsUser = false,
): ReadonlyMap<string, CallHandler> {
  const { probe } = meter;
  const methods = new Map<string, MethodMeter>();
  for (const row of METHOD_ROWS) {
    if (row.permission === 'internal') continue;
    const method = new MethodMeter(probe, row, meter);
    methods.set(row.path, method);
    if (row.rule.repeat === 'session') methods.set(row.path + ONCE_SUFFIX, method);
  }
  const versions = new ClientVersions(probe);
  const serviceHandler = (service: string, target: CallHandler): CallHandler => ({
    open(call) {
      const method = methods.get(call.headers.method);
      if (method === undefined) {
        const name = call.headers.method.slice(service.length + 2);
        return rejectCall(
          call,
          Status.UNIMPLEMENTED,
          `unknown method ${name} for service ${service}`,
        );
      }
      const headers = clientHeaders(call.headers, method.method, certificateIsUser);
      if (typeof headers === 'string') return rejectCall(call, Status.INVALID_ARGUMENT, headers);
      const version = versions.seriesOf(call.headers.metadata, method.isUnary);
      const next = version === null ? INVALID_VERSION : target;
      return observeCall(next, new ClientCallObserver(headers, method, version, tracer), call);
    },
    unary(received) {
      const method = methods.get(received.method);
      if (method === undefined || !method.isUnary) return null;
      const headers = clientHeaders(received, method.method, certificateIsUser);
      const version = versions.seriesOf(received.metadata, true);
      // `open` rejects these calls.
      if (version === null || typeof headers === 'string') return null;
      return observeUnary(target, new ClientCallObserver(headers, method, version, tracer));
    },
  });
  const services = new Map<string, CallHandler>();
  for (const { method } of methods.values()) {
    const { service } = method;
    const target = service === HealthService.check.service ? health : handler;
    if (!services.has(service)) services.set(service, serviceHandler(service, target));
  }
  return services;
}
