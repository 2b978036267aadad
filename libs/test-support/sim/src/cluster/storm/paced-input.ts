/** The server's end of a client connection, with the queued reads and the suspension of HTTP/2. */
import { type CallHandler, Fifo, type ServerCall, type ServerCallEvents } from '@conclave/base';
import {
  FRAMES_PER_READ,
  type InputScheduler,
  PacedConnection,
  type PacedTransport,
  RENEWAL_METHOD,
} from '@conclave/overload';

export class PacedInput implements CallHandler, PacedTransport {
  readonly address: string;
  readonly setSuspended: PacedTransport['setSuspended'];
  isSuspendable = false;
  readonly #paced: PacedConnection;
  readonly #accept: CallHandler['open'];
  readonly #frames = new Fifo<() => void>();
  #calls = 0;

  constructor(
    address: string,
    input: InputScheduler,
    accept: CallHandler['open'],
    setSuspended: PacedTransport['setSuspended'],
  ) {
    this.address = address;
    this.setSuspended = setSuspended;
    this.#paced = new PacedConnection(input, this);
    this.#accept = accept;
  }

  get unread(): PacedTransport['unread'] {
    return this.#frames.length > 0 ? 'buffered' : 'none';
  }

  open(call: ServerCall): ServerCallEvents {
    const isRenewal = call.headers.method === RENEWAL_METHOD;
    const end: ServerCall['end'] = (code, text) => {
      if (isRenewal) this.isSuspendable = false;
      if (isRenewal) this.setSuspended(false);
      call.end(code, text);
    };
    let events: ServerCallEvents;
    this.#receive(() => {
      this.#calls++;
      this.isSuspendable ||= isRenewal;
      events = this.#accept({ ...call, end, onShareExceeded: () => this.#paced.suspend(1) });
    });
    return {
      message: (bytes) => this.#receive(() => events.message(bytes)),
      halfClosed: () => this.#receive(() => events.halfClosed()),
      drained: () => this.#receive(() => events.drained()),
      cancelled: (isExpired) => this.#receive(() => events.cancelled(isExpired)),
    };
  }

  read(): number {
    this.#calls = 0;
    for (let i = 0; i < FRAMES_PER_READ && this.#frames.length > 0; i++) this.#frames.shift()?.();
    return this.#calls;
  }

  close(): void {
    throw new Error('the queue of reads is full');
  }

  #receive(frame: () => void): void {
    this.#frames.push(frame);
    if (this.#frames.length === 1) this.#paced.received();
  }
}
