/**
 * Every gRPC service a client may call: finds the method, counts, and hands the call to the one
 * handler behind the edge (the member's api, or a gateway's router).
 *
 * Metadata under `conclave-` (session, sequence) is ours, between gateway and member: what a client
 * sends under such a name is taken out here, or it could speak in another's session, or name.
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
import { type CallMeter, MethodMeter } from './method-meter.js';

const OWN_PREFIX = 'conclave-';

const INVALID_VERSION: CallHandler = {
  open: (call) => rejectCall(call, Status.INVALID_ARGUMENT, EtcdError.INVALID_CLIENT_API_VERSION),
};

/** The metadata without our own names; the same object if there are none. */
function withoutOwnNames(metadata: Metadata): Metadata {
  if (metadata.size === 0) return metadata;
  let found = false;
  for (const name of metadata.keys()) if (name.startsWith(OWN_PREFIX)) found = true;
  if (!found) return metadata;
  return new Map([...metadata].filter(([name]) => !name.startsWith(OWN_PREFIX)));
}

function clientHead(head: RequestHeaders, certificateIsUser: boolean): RequestHeaders {
  const { certificate } = head.peer;
  const given = withoutOwnNames(head.metadata);
  const metadata =
    certificateIsUser && certificate !== null
      ? new Map(given).set(CallerMetadata.COMMON_NAME, certificate.commonName)
      : given;
  return metadata === head.metadata ? head : { ...head, metadata };
}

class ServiceDoor implements CallHandler {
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

  unary(head: RequestHeaders): UnaryHandler | null {
    const meter = this.#methods.get(head.method);
    if (meter === undefined || !meter.isUnary) return null;
    const version = this.#versions.seriesOf(head.metadata, true);
    // `open` rejects a call with an invalid version.
    if (version === null) return null;
    return observeUnary(this.#handler, this.#observer(head, meter, version));
  }

  #observer(head: RequestHeaders, meter: MethodMeter, version: ProbeSeries | null): CallObserver {
    const headers = clientHead(head, this.#certificateIsUser);
    return new ClientCallObserver(headers, meter, version, this.#tracer);
  }
}

/**
 * Handlers by service name for a `GrpcServer`. Every series of their metrics exists afterwards. `tracer`
 * null: traces are off. `certificateIsUser`: who shows a certificate is known by its common name, where no
 * token says otherwise.
 */
export function etcdServices(
  handler: CallHandler,
  health: CallHandler,
  meter: CallMeter,
  tracer: Tracer | null = null,
  certificateIsUser = false,
): ReadonlyMap<string, CallHandler> {
  const { probe } = meter;
  const methods = new Map<string, MethodMeter>();
  for (const row of METHOD_ROWS) {
    if (row.right !== 'inside') methods.set(row.path, new MethodMeter(probe, row, meter));
  }
  const versions = new ClientVersions(probe);
  const services = new Map<string, CallHandler>();
  for (const { method } of methods.values()) {
    const { service } = method;
    if (services.has(service)) continue;
    const target = service === HealthService.check.service ? health : handler;
    services.set(
      service,
      new ServiceDoor(service, methods, target, versions, tracer, certificateIsUser),
    );
  }
  return services;
}
