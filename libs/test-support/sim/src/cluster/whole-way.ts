/** A client's gets as a gRPC edge hands them to a gateway: whole, where the gateway takes them so. */
import {
  type UnaryServerCall,
  type UnaryResponder,
  type CallHandler,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
} from '@conclave/base';
import { KvService } from '@conclave/wire';

export function openWhole(handler: CallHandler, call: ServerCall): ServerCallEvents {
  if (call.headers.method !== KvService.range.path) return handler.open(call);
  return new WholeWay(handler, call);
}

class WholeWay implements ServerCallEvents, UnaryResponder {
  readonly #handler: CallHandler;
  readonly #call: ServerCall;
  #asked: UnaryServerCall | null = null;
  #isOver = false;
  /** Where it was not taken whole. */
  #opened: ServerCallEvents | null = null;

  constructor(handler: CallHandler, call: ServerCall) {
    this.#handler = handler;
    this.#call = call;
  }

  message(bytes: Uint8Array): void {
    const { headers: head } = this.#call;
    const whole = this.#handler.unary?.(head) ?? null;
    this.#asked = whole?.handle(this, 1, bytes, head.timeoutMs, null) ?? null;
    if (this.#asked !== null) return whole?.flush();
    this.#opened = this.#handler.open(this.#call);
    this.#opened.message(bytes);
  }

  halfClosed(): void {
    this.#opened?.halfClosed();
  }

  cancelled(): void {
    if (this.#isOver) return;
    this.#asked?.cancel();
    this.#opened?.cancelled();
  }

  drained(): void {
    this.#opened?.drained();
  }

  onResponse(_call: UnaryServerCall, message: Uint8Array): void {
    this.#isOver = true;
    this.#call.send(message);
    this.#call.end(Status.OK, '');
  }

  onError(_call: UnaryServerCall, code: StatusCode, text: string): void {
    this.#isOver = true;
    this.#call.end(code, text);
  }
}
