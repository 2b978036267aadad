/**
 * `grpc.health.v1.Health`, with the service names `liveness`, `readiness` and the empty one.
 *
 * On a member, the empty name means liveness, as in etcd. On a gateway, it means readiness, because load
 * balancers use it by default. So do container probes, which could restart every gateway during an outage of
 * the cluster. They are recognized by their user agent, and receive the liveness.
 *
 * Watch sends the current status and every change. For an unknown name, it sends SERVICE_UNKNOWN
 * and stays open.
 */
import { type CallHandler, type ServerCall, type ServerCallEvents, Status } from '@conclave/base';
import {
  HealthCheckRequest,
  HealthCheckResponse,
  HealthListResponse,
  HealthService,
  ServingStatus,
} from '@conclave/wire';
import type { NodeView } from '../node-view.js';

const SERVICES = ['', 'liveness', 'readiness'];
/** The kubelet, Istio's relay of its probes, and the program grpc_health_probe. */
const PROBE_AGENT = /kube-probe|istio-probe|grpc[-_]health[-_]probe/;
const POLL_MS = 250;

interface Watcher {
  readonly service: string;
  sent: ServingStatus | null;
}

function encodeStatus(status: ServingStatus): Uint8Array {
  return HealthCheckResponse.encode(HealthCheckResponse.create({ status }));
}

/** If the request is malformed, ends the call and returns null. */
function serviceName(call: ServerCall, bytes: Uint8Array): string | null {
  try {
    return HealthCheckRequest.decode(bytes).service;
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    call.end(Status.INTERNAL, `grpc: error unmarshalling request: ${reason}`);
    return null;
  }
}

export class HealthHandler implements CallHandler {
  readonly #view: NodeView;
  readonly #watchers = new Map<ServerCall, Watcher>();
  /** Runs while there are watchers. */
  #timer: NodeJS.Timeout | null = null;
  #isServing = true;

  constructor(view: NodeView) {
    this.#view = view;
  }

  open(call: ServerCall): ServerCallEvents {
    const { method } = call.headers;
    const isWatch = method === HealthService.watch.path;
    return {
      message: (bytes) => {
        if (method === HealthService.list.path) return this.#list(call);
        const service = serviceName(call, bytes);
        if (service === null) return;
        if (isWatch) this.#watch(call, service);
        else this.#check(call, service);
      },
      halfClosed() {},
      cancelled: () => this.#watchers.delete(call),
      drained() {},
    };
  }

  #status({ headers }: ServerCall, service: string): ServingStatus {
    const view = this.#view;
    const isBalancer =
      view.reachesCluster !== undefined && !PROBE_AGENT.test(headers.client?.userAgent ?? '');
    const needsCluster = service === 'readiness' || (service === '' && isBalancer);
    const isServing = this.#isServing && (!needsCluster || this.#isReady());
    return isServing ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
  }

  #isReady(): boolean {
    const view = this.#view;
    const hasLeader = view.reachesCluster?.() ?? view.hasLeader();
    return hasLeader && !view.isLearner() && !view.alarms().includes('CORRUPT');
  }

  #check(call: ServerCall, service: string): void {
    if (!SERVICES.includes(service)) {
      call.end(Status.NOT_FOUND, 'unknown service');
      return;
    }
    call.send(encodeStatus(this.#status(call, service)));
    call.end(Status.OK, '');
  }

  #list(call: ServerCall): void {
    const statuses = SERVICES.map((key) => ({ key, value: { status: this.#status(call, key) } }));
    call.send(HealthListResponse.encode({ statuses }));
    call.end(Status.OK, '');
  }

  #watch(call: ServerCall, service: string): void {
    if (!SERVICES.includes(service)) {
      call.send(encodeStatus(ServingStatus.SERVICE_UNKNOWN));
      return;
    }
    const watcher = { service, sent: null };
    this.#watchers.set(call, watcher);
    this.#timer ??= setInterval(() => this.#notifyAll(), POLL_MS).unref();
    this.#notify(call, watcher);
  }

  #notify(call: ServerCall, watcher: Watcher): void {
    const status = this.#status(call, watcher.service);
    if (status === watcher.sent) return;
    watcher.sent = status;
    call.send(encodeStatus(status));
  }

  #notifyAll(): void {
    for (const [call, watcher] of this.#watchers) this.#notify(call, watcher);
    if (this.#watchers.size > 0 || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }

  /** If false, every service name is NOT_SERVING. */
  setServing(isServing: boolean): void {
    this.#isServing = isServing;
    this.#notifyAll();
  }
}
