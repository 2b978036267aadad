/**
 * The gRPC services that clients may call. Each looks up the method, records metrics and forwards
 * the call to the member's API or the gateway's router.
 *
 * Metadata that starts with `conclave-` is internal to gateways and members. It is removed here,
 * because a client could otherwise impersonate another session or user.
 */
import {
  CallerMetadata,
  type CallHandler,
  type CallObserver,
  type ProbeSeries,
  type RequestHeaders,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type Tracer,
  type UnaryHandler,
  observeCall,
  observeUnary,
  rejectCall,
} from '@conclave/base';
import { EtcdError, HealthService, METHOD_ROWS } from '@conclave/wire';

import { ClientCallObserver } from './client-call-observer.js';
import { ClientVersions } from './client-version.js';
import { type CallMeterOptions, MethodMeter } from './method-meter.js';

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

function clientHeaders(received: RequestHeaders, certificateIsUser: boolean): RequestHeaders {
  const { certificate } = received.peer;
  const external = withoutInternalMetadata(received.metadata);
  const metadata =
    certificateIsUser && certificate !== null
      ? new Map(external).set(CallerMetadata.COMMON_NAME, certificate.commonName)
      : external;
  return metadata === received.metadata ? received : { ...received, metadata };
}

class ServiceHandler implements CallHandler {
  readonly #service: string;
  readonly #methods: ReadonlyMap<string, MethodMeter>;
  readonly #handler: CallHandler;
  readonly #versions: ClientVersions;
  readonly #tracer: Tracer | null;
  readonly #certificateIsUser: boolean;

  constructor(
    service: string,
    methods: ReadonlyMap<string, MethodMeter>,
    handler: CallHandler,
    versions: ClientVersions,
    tracer: Tracer | null,
    certificateIsUser: boolean,
  ) {
    this.#service = service;
    this.#methods = methods;
    this.#handler = handler;
    this.#versions = versions;
    this.#tracer = tracer;
    this.#certificateIsUser = certificateIsUser;
  }

  open(call: ServerCall): ServerCallEvents {
    const meter = this.#methods.get(call.headers.method);
    if (meter === undefined) {
      const name = call.headers.method.slice(this.#service.length + 2);
      const text = `unknown method ${name} for service ${this.#service}`;
      return rejectCall(call, Status.UNIMPLEMENTED, text);
    }
    const version = this.#versions.seriesOf(call.headers.metadata, meter.isUnary);
    const handler = version === null ? INVALID_VERSION : this.#handler;
    return observeCall(handler, this.#observer(call.headers, meter, version), call);
  }

  unary(received: RequestHeaders): UnaryHandler | null {
    const meter = this.#methods.get(received.method);
    if (meter === undefined || !meter.isUnary) return null;
    const version = this.#versions.seriesOf(received.metadata, true);
    // `open` rejects a call with an invalid version.
    if (version === null) return null;
    return observeUnary(this.#handler, this.#observer(received, meter, version));
  }

  #observer(
    received: RequestHeaders,
    meter: MethodMeter,
    version: ProbeSeries | null,
  ): CallObserver {
    const headers = clientHeaders(received, this.#certificateIsUser);
    return new ClientCallObserver(headers, meter, version, this.#tracer);
  }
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
    if (row.permission !== 'internal') methods.set(row.path, new MethodMeter(probe, row, meter));
  }
  const versions = new ClientVersions(probe);
  const services = new Map<string, CallHandler>();
  for (const { method } of methods.values()) {
    const { service } = method;
    if (services.has(service)) continue;
    const target = service === HealthService.check.service ? health : handler;
    services.set(
      service,
      new ServiceHandler(service, methods, target, versions, tracer, certificateIsUser),
    );
  }
  return services;
}
