/** A client's gets as a gRPC edge hands them to a gateway: whole, where the gateway takes them so. */
import {
  type AskedCall,
  type Asker,
  type CallHandler,
  type ServerCall,
  type ServerCallEvents,
  Status,
  type StatusCode,
} from '@conclave/base';
import { KvService } from '@conclave/wire';

export function openWhole(handler: CallHandler, call: ServerCall): ServerCallEvents {
  if (call.head.method !== KvService.range.path) return handler.open(call);
  return new WholeWay(handler, call);
}

class WholeWay implements ServerCallEvents, Asker {
  readonly #handler: CallHandler;
  readonly #call: ServerCall;
  #asked: AskedCall | null = null;
  #isOver = false;
  /** Where it was not taken whole. */
  #opened: ServerCallEvents | null = null;

  constructor(handler: CallHandler, call: ServerCall) {
    this.#handler = handler;
    this.#call = call;
  }

  message(bytes: Uint8Array): void {
    const { head } = this.#call;
    const whole = this.#handler.whole?.(head) ?? null;
    this.#asked = whole?.ask(this, 1, bytes, head.timeoutMs, null) ?? null;
    if (this.#asked !== null) return whole?.go();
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

  answered(_call: AskedCall, message: Uint8Array): void {
    this.#isOver = true;
    this.#call.send(message);
    this.#call.end(Status.OK, '');
  }

  failed(_call: AskedCall, code: StatusCode, text: string): void {
    this.#isOver = true;
    this.#call.end(code, text);
  }
}
