/**
 * The endpoints that clients connect to: gRPC, health and metrics, and any optional ones. All of them
 * forward calls to one handler, which is a member's API or a gateway's router.
 */
import type { Socket } from 'node:net';
import { type CallHandler, type Probe, type Tracer, UNCOUNTED_REQUESTS } from '@conclave/base';
import type { MemoryLedger, ClientBudget } from '@conclave/memory';
import { type InputScheduler, withClientBudget } from '@conclave/overload';
import {
  createGrpcServer,
  DEFAULT_GRPC_LIMITS,
  type GrpcLimits,
  grpcLimits,
  type GrpcServer,
  HTTP_SERVICE,
} from '@conclave/grpc';
import {
  type BoundPort,
  CONNECTION_SETUP_MS,
  Http1Server,
  type OpenFiles,
  PortListener,
  type SocketCalls,
  type Tls,
  createInputScheduler,
  identityOf,
} from '@conclave/sockets';
import { ElectionService, EtcdError, WatchService } from '@conclave/wire';
import { etcdServices } from './services/etcd-services.js';
import { HealthHttp, type StoreCheck, storeCheck } from './health/health-http.js';
import { HealthHandler } from './health/health-service.js';
import { HostCheck, type HostCheckOptions } from './http/host-check.js';
import { HttpGuard } from './http/http-guard.js';
import { Http2Bridge } from './http/http2-bridge.js';
import { type HttpExtension, httpRouter } from './http/http-router.js';
import type { NodeView } from './node-view.js';
import type { Endpoint, EndpointFactory } from './endpoint.js';
import { EndpointLimits } from './endpoint-limits.js';

export interface ClientEndpointsOptions extends HostCheckOptions {
  readonly limits?: Partial<GrpcLimits>;
  readonly cors?: readonly string[];
  /** `--metrics=extensive`. */
  readonly extensiveMetrics?: boolean;
  /** `--warning-unary-request-duration`, in milliseconds; 0 or absent: slow requests are not logged. */
  readonly warningRequestMs?: number;
  /** The timeout for health checks, and for writes that have no deadline. */
  readonly requestTimeoutMs?: number;
  /** Uses a client certificate's common name as the user (`--client-cert-auth`). Off by default. */
  readonly certificateIsUser?: boolean;
  /** Ports may be shared with other processes (`--socket-reuse-port`). */
  readonly reusePort?: boolean;
}

export interface ClientEndpointsPorts {
  readonly handler: CallHandler;
  /** If set, it is charged for the connections and calls of all but the metrics ports. */
  readonly ledger?: MemoryLedger;
  readonly view: NodeView;
  readonly probe: Probe;
  /** Null or absent disables tracing. */
  readonly tracer?: Tracer | null;
  /** If set, connections are refused before the process runs out of file descriptors. */
  readonly files?: OpenFiles;
  readonly socketCalls?: SocketCalls | null;
  /** Required for `https` and `unixs` URLs. */
  readonly tls?: Tls | null;
  /** The body of `/metrics`. */
  readonly exposition: () => string;
}

/** The protocols that a URL serves. */
export type EndpointProtocols = 'all' | 'grpc' | 'http' | 'metrics';

const ANY = ['*'] as const;
const REQUEST_TIMEOUT_MS = 7000;
/** Extra time for HTTP streams that are aborted at shutdown to send their error line. */
const ABORT_FLUSH_MS = 200;
const PAUSABLE_METHODS = [WatchService.watch.path, ElectionService.observe.path];
/** etcd never closes an idle connection, and some HTTP clients fail if they reuse a closed one. */
const HTTP_LIMITS = { headersMs: CONNECTION_SETUP_MS, idleMs: 2 * 3600 * 1000 };

/** A client that has leaked all the streams of its connection could make no other call without these. */
const SPARE_STREAMS = 256;
const STREAMS_MAX = 2 ** 32 - 1;

/** Returns the limits of a connection, and a function that charges the calls of a handler to `clients`. */
function withBudget(
  limits: GrpcLimits,
  clients: ClientBudget | null,
): [GrpcLimits, (handler: CallHandler) => CallHandler] {
  if (clients === null) return [limits, (handler) => handler];
  const configured = limits.concurrentStreamsMax;
  // An operator who lowers the limit expects clients to queue their calls, as with etcd.
  if (configured < DEFAULT_GRPC_LIMITS.concurrentStreamsMax)
    return [limits, (handler) => withClientBudget(handler, clients)];
  const concurrentStreamsMax = Math.min(STREAMS_MAX, configured + SPARE_STREAMS);
  return [
    { ...limits, concurrentStreamsMax },
    (handler) => withClientBudget(handler, clients, configured),
  ];
}

export class ClientEndpoints {
  readonly #grpc: GrpcServer;
  readonly #http: Http1Server;
  readonly #metricsHttp: Http1Server;
  readonly #optional: readonly Endpoint[];
  readonly #health: HealthHandler;
  readonly #hosts: HostCheck;
  readonly #limits: EndpointLimits;
  readonly #probe: Probe;
  readonly #input: InputScheduler;
  readonly #reusePort: boolean;
  readonly #files: OpenFiles | undefined;
  readonly #clients: ClientBudget | null;
  readonly #socketCalls: SocketCalls | null;
  readonly #tls: Tls | null;
  /** One listener per protocol set, so that an `http` and an `https` URL can share a port. */
  readonly #listeners = new Map<EndpointProtocols, PortListener>();
  #servesClients = false;

  constructor(
    options: ClientEndpointsOptions,
    ports: ClientEndpointsPorts,
    optional: readonly EndpointFactory[] = [],
  ) {
    const { handler, view, probe, exposition } = ports;
    this.#health = new HealthHandler(view);
    this.#probe = probe;
    this.#reusePort = options.reusePort ?? false;
    this.#files = ports.files;
    this.#socketCalls = ports.socketCalls ?? null;
    this.#tls = ports.tls ?? null;
    const extensive = options.extensiveMetrics ?? false;
    const slowMs = options.warningRequestMs ?? 0;
    const meter = { probe, extensive, slowMs, nowMs: (): number => performance.now() };
    const clients = (this.#clients = ports.ledger?.clients ?? null);
    const requests = ports.ledger?.requests ?? UNCOUNTED_REQUESTS;
    this.#input = createInputScheduler(probe, requests);
    const limits = grpcLimits({ pausableMethods: PAUSABLE_METHODS, ...options.limits });
    const [connectionLimits, budgeted] = withBudget(limits, clients);
    const services = etcdServices(
      budgeted(handler),
      budgeted(this.#health),
      meter,
      ports.tracer ?? null,
      options.certificateIsUser ?? false,
    );
    this.#limits = new EndpointLimits(limits, options.requestTimeoutMs ?? REQUEST_TIMEOUT_MS);
    const store = storeCheck(
      handler,
      this.#limits.derive((_, timeoutMs) => ({ timeoutMs })),
    );
    // The metrics port opens before the client ports, and must not report readiness yet.
    const check: StoreCheck = (serializable, done) => {
      if (serializable || this.#servesClients) store(serializable, done);
      else done('the server is not ready to serve clients');
    };
    const routes = { health: new HealthHttp(view, check, probe), view, probe, exposition };
    this.#hosts = new HostCheck(options, () => view.isAuthEnabled?.() === true);
    const guard = new HttpGuard(options.cors ?? ANY, this.#hosts);
    const context = { services, handler, limits: this.#limits, requests, guard, view, probe };
    this.#optional = optional.map((create) => create(context));
    const extension: HttpExtension = (...request) =>
      this.#optional.some((one) => one.handle(...request));
    const rejectRedirect: HttpExtension = (...request) =>
      this.#optional.some((one) => one.rejectRedirect?.(...request));
    const hints = this.#optional.flatMap((one) => one.hint ?? []);
    const guarded = [...services].map(([name, one]) => [name, guard.guardCalls(one)] as const);
    this.#http = new Http1Server({
      handler: httpRouter({ guard, metricsOnly: false, extension, rejectRedirect, hints }, routes),
      limits: HTTP_LIMITS,
      input: this.#input,
      upgrade: (...request) => this.#optional.some((one) => one.upgrade?.(...request)),
    });
    this.#grpc = createGrpcServer({
      services: new Map<string, CallHandler>([
        ...guarded,
        [HTTP_SERVICE, new Http2Bridge(this.#http, clients)],
      ]),
      limits: connectionLimits,
      requests,
      shutdownMessage: EtcdError.STOPPED,
      input: this.#input,
      probe,
    });
    this.#metricsHttp = new Http1Server({
      handler: httpRouter({ guard: null, metricsOnly: true, extension: null }, routes),
    });
  }

  /** Resolves once connections are accepted. Rejects with a `ListenError`. */
  async listen(url: string, protocols: EndpointProtocols = 'all'): Promise<BoundPort> {
    const listener = this.#listeners.get(protocols) ?? this.#createListener(protocols);
    this.#listeners.set(protocols, listener);
    const bound = await listener.listen(url);
    if (protocols !== 'metrics') this.#servesClients = true;
    this.#hosts.listening(bound);
    return bound;
  }

  /** Serves a connection that has no listener, such as one of the simulator. */
  accept(socket: Socket, isHttp2: boolean): void {
    if (isHttp2) this.#grpc.accept(socket, identityOf(socket));
    else this.#http.accept(socket);
  }

  #createListener(protocols: EndpointProtocols): PortListener {
    const http = protocols === 'metrics' ? this.#metricsHttp : this.#http;
    const servesGrpc = protocols === 'all' || protocols === 'grpc';
    return new PortListener({
      protocols: {
        http2: servesGrpc
          ? (socket, peer) => this.#grpc.accept(socket, peer, protocols === 'grpc')
          : null,
        http1: protocols === 'grpc' ? null : (socket) => http.accept(socket),
      },
      ...(this.#files === undefined ? {} : { files: this.#files }),
      ...(protocols !== 'metrics' && {
        socketCalls: this.#socketCalls,
        input: this.#input,
        clients: this.#clients,
      }),
      firstByteMs: CONNECTION_SETUP_MS,
      handshakeMs: CONNECTION_SETUP_MS,
      reusePort: this.#reusePort,
      tls: this.#tls,
      probe: this.#probe,
    });
  }

  /** Changes the limits of later requests. */
  setLimits(messageBytesMax: number, requestTimeoutMs: number): void {
    this.#grpc.setMessageBytesMax(messageBytesMax);
    this.#limits.set(messageBytesMax, requestTimeoutMs);
  }

  /** Sets the status of the gRPC health service, which is initially SERVING. */
  setServing(isServing: boolean): void {
    this.#health.setServing(isServing);
  }

  get callCount(): number {
    return this.#optional.reduce((n, one) => n + (one.callCount?.() ?? 0), this.#grpc.callCount);
  }

  get connectionCount(): number {
    return this.#optional.reduce(
      (n, one) => n + (one.connectionCount?.() ?? 0),
      this.#grpc.connectionCount,
    );
  }

  /**
   * Stops accepting connections and calls. Calls that are still open after `graceMs` fail with
   * UNAVAILABLE. Calls `done` once every connection is closed.
   */
  shutdown(graceMs: number, done: () => void): void {
    this.setServing(false);
    for (const listener of this.#listeners.values()) listener.close();
    const shutdowns = this.#optional.flatMap((one) => one.shutdown ?? []);
    let open = 3 + shutdowns.length;
    const closed = (): void => {
      if (--open === 0) done();
    };
    for (const shutdown of shutdowns) shutdown(graceMs, closed);
    const abortTimer = setTimeout(() => this.#optional.forEach((one) => one.abort?.()), graceMs);
    this.#grpc.shutdown(graceMs, closed);
    this.#http.shutdown(graceMs + ABORT_FLUSH_MS, () => {
      clearTimeout(abortTimer);
      closed();
    });
    this.#metricsHttp.shutdown(graceMs, closed);
  }
}
