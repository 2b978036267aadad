/// <reference lib="esnext.disposable" preserve="true" />
/**
 * An in-memory member for an application's tests. It runs in a worker thread, so the test framework's fake
 * timers and module sandbox do not affect it, and ending the thread releases everything.
 *
 * The declarations of this file are the published types, so they must not refer to any other module.
 */
import { Worker } from 'node:worker_threads';
import type { Command, Reply } from './messages.js';

/** A cluster of one member that keeps its data in memory. */
export interface TestServer {
  /** The URL for clients, such as `http://127.0.0.1:41234`. It serves gRPC, HTTP and WebSocket. */
  readonly endpoint: string;
  /**
   * Moves the server's clock forward, and resolves when the leases that are then past their TTL have been
   * deleted with their keys. That includes leases which a client is keeping alive.
   */
  advanceClock(ms: number): Promise<void>;
  /** Closes all client connections. The server keeps its data and accepts new connections. */
  dropConnections(): Promise<void>;
  /** Discards the history before the current revision, and returns that revision. */
  compact(): Promise<number>;
  /** Stops the server and discards its data. */
  close(): Promise<void>;
  /** Closes the server at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void>;
}

/** Starts an empty server on a free loopback port. Resolves when it serves requests. */
export function startTestServer(): Promise<TestServer> {
  // The test runner's own flags, such as loaders, must not apply to the server.
  return serverIn(new Worker(require.resolve('./worker.js'), { execArgv: [] }));
}

/** A test framework's sandbox may lack the symbol. Transpilers then use the registered one. */
const asyncDispose: typeof Symbol.asyncDispose =
  Symbol.asyncDispose ?? (Symbol.for('Symbol.asyncDispose') as typeof Symbol.asyncDispose);

/** @internal Controls a thread that runs `worker.ts`. */
export async function serverIn(worker: Worker): Promise<TestServer> {
  /** The worker replies in the order of the commands. */
  const pending: { resolve(reply: Reply): void; reject(error: Error): void }[] = [];
  let ended: Error | null = null;
  let crash: Error | null = null;
  worker.on('message', (reply: Reply) => pending.shift()?.resolve(reply));
  worker.on('error', (cause) => {
    ended = crash = new Error(`the test server failed: ${cause.message}`, { cause });
  });
  worker.on('exit', () => {
    ended ??= new Error('the test server is closed');
    for (const { reject } of pending.splice(0)) reject(ended);
  });
  const send = (command: Command): Promise<Reply> =>
    new Promise((resolve, reject) => {
      if (ended !== null) return reject(ended);
      pending.push({ resolve, reject });
      worker.postMessage(command);
    });
  const close = async (): Promise<void> => {
    await worker.terminate();
    // Clients report only a lost connection, so this is where a test learns the cause.
    if (crash !== null) throw crash;
  };
  return {
    endpoint: (await send({ type: 'start' })) as string,
    async advanceClock(ms) {
      if (!(Number.isFinite(ms) && ms >= 0)) {
        throw new RangeError(`advanceClock(): ms must be a non-negative number, got ${ms}`);
      }
      await send({ type: 'advance-clock', ms });
    },
    async dropConnections() {
      await send({ type: 'drop-connections' });
    },
    compact: () => send({ type: 'compact' }) as Promise<number>,
    close,
    [asyncDispose]: close,
  };
}
