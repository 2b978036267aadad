/** A gRPC connection to a local member that reconnects until it is closed. */
import { setTimeout as sleep } from 'node:timers/promises';
import { type Call, Connection, type Sink, newCall } from '../client/connection.cjs';
import { decodeMessage } from '../workload.cjs';

export const OK = '0';
export type Message = Map<number, bigint | Buffer>;

const RECONNECT_MS = 20;
const CONNECT_TIMEOUT_MS = 10_000;
const CALL_TIMEOUT_MS = 600_000;
const GRPC_PREFIX_BYTES = 5;

export class Channel {
  readonly #port: number;
  #connection: Connection;
  #isClosed = false;
  #isFlushScheduled = false;

  constructor(port: number) {
    this.#port = port;
    this.#connection = this.#connect();
  }

  get isReady(): boolean {
    return this.#connection.hasCapacity;
  }

  async ready(): Promise<void> {
    const deadline = performance.now() + CONNECT_TIMEOUT_MS;
    while (!this.isReady) {
      if (this.#isClosed || performance.now() > deadline) {
        throw new Error(`not connected to port ${this.#port}`);
      }
      await sleep(RECONNECT_MS / 4);
    }
  }

  /** Requires `isReady`. Copies `message`, and reports the status to `call.settle`. */
  send(call: Call, path: string, message: Buffer): void {
    this.#connection.send(call, path, message);
    if (this.#isFlushScheduled) return;
    this.#isFlushScheduled = true;
    process.nextTick(this.#flush);
  }

  /** Passes the response to `sink`. Rejects unless the status is OK. */
  async stream(path: string, message: Buffer, sink: Sink): Promise<void> {
    while (!this.isReady) await this.ready();
    const [call, connection] = [newCall(), this.#connection];
    call.sink = sink;
    const timer = setTimeout(() => connection.cancel(call, 'timeout'), CALL_TIMEOUT_MS);
    await new Promise<void>((resolve, reject) => {
      call.settle = (code, text) => {
        clearTimeout(timer);
        if (code === OK) resolve();
        else reject(new Error(`${path} failed with status ${code}: ${text}`));
      };
      this.send(call, path, message);
    });
  }

  /** Returns the top-level fields of a small response. */
  async request(path: string, ...fields: Buffer[]): Promise<Message> {
    const chunks: Buffer[] = [];
    await this.stream(path, Buffer.concat(fields), {
      take: (bytes, lo, hi) => void chunks.push(Buffer.from(bytes.subarray(lo, hi))),
    });
    return decodeMessage(Buffer.concat(chunks).subarray(GRPC_PREFIX_BYTES));
  }

  close(): void {
    this.#isClosed = true;
    this.#connection.close();
  }

  readonly #flush = (): void => {
    this.#isFlushScheduled = false;
    this.#connection.flush();
  };

  #connect(): Connection {
    const reconnect = (): void => {
      if (!this.#isClosed) this.#connection = this.#connect();
    };
    return new Connection('127.0.0.1', this.#port, {
      ready: () => undefined,
      endBatch: () => undefined,
      done: (call, code, text) => call.settle?.(code, text),
      closed: () => void setTimeout(reconnect, RECONNECT_MS),
    });
  }
}
