// Types of connection.cjs.

export interface Sink {
  /** Consumes the borrowed `bytes[lo, hi)`. */
  take(bytes: Buffer, lo: number, hi: number): void;
}

export interface Call {
  bytes: number;
  capture: Buffer[] | null;
  sink: Sink | null;
  settle: ((code: string, text: string) => void) | null;
}

export interface ConnectionEvents {
  ready(): void;
  done(call: Call, code: string, text: string): void;
  endBatch(): void;
  closed(why: string): void;
}

export function newCall(): Call;

export class Connection {
  constructor(host: string, port: number, events: ConnectionEvents);
  readonly hasCapacity: boolean;
  send(call: Call, path: string, message: Buffer): void;
  cancel(call: Call, why: string): void;
  flush(): void;
  close(): void;
}
