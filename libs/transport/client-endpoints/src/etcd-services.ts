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
  type RequestHeaders,
  type Metadata,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type Tracer,
  type UnaryHandler,
  rejectCall,
  tracedHead,
} from '@conclave/base';
import { EtcdError, HealthService, METHOD_ROWS } from '@conclave/wire';

import { ClientVersions } from './client-version.js';
import { MeteredCall } from './metered-call.js';
import { MeteredEntrance } from './metered-entrance.js';
import { type CallMeter, MethodMeter } from './method-meter.js';

const OWN_PREFIX = 'conclave-';

/** The metadata without our own names; the same object if there are none. */
export function withoutOwnNames(metadata: Metadata): Metadata {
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
    const head = clientHead(call.headers, this.#certificateIsUser);
    const tracer = meter.isTraced ? this.#tracer : null;
    const span = tracer === null ? null : tracer.call(head, true);
    const seen = span === null ? head : tracedHead(head, span);
    const metered = new MeteredCall(call, seen, meter, span);
    if (!this.#versions.count(call.headers.metadata, meter.isUnary)) {
      const text = EtcdError.INVALID_CLIENT_API_VERSION;
      return rejectCall(metered, Status.INVALID_ARGUMENT, text);
    }
    metered.start(this.#handler);
    return metered;
  }

  /** Calls that may have spans are opened. */
  unary(given: RequestHeaders): UnaryHandler | null {
    const meter = this.#methods.get(given.method);
    if (meter === undefined || !meter.isUnary || this.#tracer !== null) return null;
    const entrance = this.#handler.unary?.(clientHead(given, this.#certificateIsUser)) ?? null;
    const version = this.#versions.seriesOf(given.metadata, true);
    if (entrance === null || version === null) return null;
    return new MeteredEntrance(entrance, meter, given.peer.address, version);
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
