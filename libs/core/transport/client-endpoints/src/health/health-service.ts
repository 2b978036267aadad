/**
 * `grpc.health.v1.Health`. The only service name is the empty one, which means the whole server.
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
  readonly #watching = new Set<ServerCall>();
  #isServing = true;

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
      cancelled: () => this.#watching.delete(call),
      drained() {},
    };
  }

  #status(): ServingStatus {
    return this.#isServing ? ServingStatus.SERVING : ServingStatus.NOT_SERVING;
  }

  #check(call: ServerCall, service: string): void {
    if (service !== '') {
      call.end(Status.NOT_FOUND, 'unknown service');
      return;
    }
    call.send(encodeStatus(this.#status()));
    call.end(Status.OK, '');
  }

  #list(call: ServerCall): void {
    const statuses = [{ key: '', value: { status: this.#status() } }];
    call.send(HealthListResponse.encode({ statuses }));
    call.end(Status.OK, '');
  }

  #watch(call: ServerCall, service: string): void {
    if (service !== '') {
      call.send(encodeStatus(ServingStatus.SERVICE_UNKNOWN));
      return;
    }
    this.#watching.add(call);
    call.send(encodeStatus(this.#status()));
  }

  /** Notifies watchers if the status changes. */
  setServing(isServing: boolean): void {
    if (isServing === this.#isServing) return;
    this.#isServing = isServing;
    const message = encodeStatus(this.#status());
    for (const call of this.#watching) call.send(message);
  }
}
