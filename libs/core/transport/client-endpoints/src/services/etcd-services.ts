/**
 * The gRPC services that clients may call. Each looks up the method, records metrics and forwards
 * the call to the member's API or the gateway's router.
 *
 * Metadata that starts with `conclave-` is internal to gateways and members. It is removed here,
 * because a client could otherwise impersonate another session or user.
 */
import {
  type CallHandler,
  CallerMetadata,
  type Metadata,
  ONCE_SUFFIX,
  type ProbeSeries,
  type RequestHeaders,
  Status,
  type Tracer,
  observeCall,
  observeUnary,
  rejectCall,
} from '@conclave/base';
import { EtcdError, HealthService, METHOD_ROWS } from '@conclave/wire';

import {
  type CallMeterOptions,
  ClientCallObserver,
  ClientVersions,
  MethodMeter,
} from './call-metrics.js';
import { withWriteId } from './write-ids.js';

const INTERNAL_PREFIX = 'conclave-';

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

function clientHeaders(
  received: RequestHeaders,
  method: string,
  certificateIsUser: boolean,
): RequestHeaders {
  const { certificate } = received.peer;
  const external = withoutInternalMetadata(received.metadata);
  const metadata =
    certificateIsUser && certificate !== null
      ? new Map(external).set(CallerMetadata.COMMON_NAME, certificate.commonName)
      : external;
  const isSame = metadata === received.metadata && method === received.method;
  return isSame ? received : { ...received, method, metadata };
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
  const observer = (headers: RequestHeaders, method: MethodMeter, version: ProbeSeries | null) =>
    new ClientCallObserver(
      clientHeaders(headers, method.method.path, certificateIsUser),
      method,
      version,
      tracer,
    );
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
      const version = versions.seriesOf(call.headers.metadata, method.isUnary);
      const next =
        version === null ? INVALID_VERSION : withWriteId(target, call.headers, method.method);
      return observeCall(next, observer(call.headers, method, version), call);
    },
    unary(headers) {
      const method = methods.get(headers.method);
      if (method === undefined || !method.isUnary) return null;
      const version = versions.seriesOf(headers.metadata, true);
      // `open` rejects a call with an invalid version.
      if (version === null) return null;
      return observeUnary(
        withWriteId(target, headers, method.method),
        observer(headers, method, version),
      );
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
