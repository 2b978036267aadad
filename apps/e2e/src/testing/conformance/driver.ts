/**
 * Drives a client library in a process of its own. Each client has a thin driver in this folder.
 *
 * A driver reads operations as JSON lines, `{"id":1,"op":"get","key":"a"}`, and runs them concurrently. For
 * each, it prints any number of `{"id":1,"event":…}`, and then `{"id":1,"result":…}` or
 * `{"id":1,"error":KIND,"message":…}`. `{"op":"cancel","id":1}` ends a long operation, and the end of the
 * input ends them all.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { jsonText } from '@conclave/base';
import { CLIENT_PYTHON } from '../client-tools.js';
import { buildGoProgram } from '../go-program.js';
import { REPO_ROOT } from '../paths.js';
import { until } from '../process.js';

export const CLIENTS = ['python', 'asyncio', 'go', 'sdk'] as const;
export type ClientName = (typeof CLIENTS)[number];

/** Detects a hang. A client needs several timeouts to leave a frozen server. */
export const PROGRESS_MS = 120_000;

/** `version` stands for what a read has returned. `lock` is the ID of a running `lock` or `lead`. */
export type Request =
  | { op: 'get' | 'delete' | 'increment'; key: string }
  | { op: 'put'; key: string; value: string; version?: unknown; lock?: number }
  | { op: 'list' | 'follow'; prefix: string }
  /** Follows the prefix, and reports the size of each state. Its result is the first state with the key. */
  | { op: 'await-key'; prefix: string; key: string }
  | {
      op: 'txn';
      if?: { key: string; version: unknown }[];
      put?: Record<string, string>;
      delete?: string[];
      deletePrefixes?: string[];
      lock?: number;
    }
  | { op: 'lock'; name: string; ttl: number; wait?: number }
  | { op: 'lead'; name: string; value: string; ttl: number }
  | { op: 'leader'; name: string }
  | { op: 'register'; key: string; value: string; ttl: number };

interface Line {
  readonly id: number;
  readonly event?: unknown;
  readonly result?: unknown;
  /** `taken`, `lock-lost`, `denied`, `unauthenticated`, `unavailable` or `other`. */
  readonly error?: string;
  readonly message?: string;
}

export class Operation {
  readonly events: unknown[] = [];
  end: Line | null = null;

  constructor(
    readonly id: number,
    readonly name: string,
    readonly requestCancel: () => void,
  ) {}

  /** The fencing tokens so far. */
  get tokens(): number[] {
    return this.events.flatMap((event) => (event as { token?: number }).token ?? []);
  }

  /** Waits for the events to pass `check`, and fails if the operation ends first. */
  async until(check: () => boolean): Promise<void> {
    await until(`${this.name}: ${String(check)}`, () => check() || this.end !== null, PROGRESS_MS);
    if (!check()) throw new Error(`${this.name} has ended with ${JSON.stringify(this.end)}`);
  }

  async held(): Promise<number> {
    await this.until(() => this.tokens.length > 0);
    return this.tokens[0]!;
  }

  /** Returns the kind of the error, or undefined after a success. */
  async error(): Promise<string | undefined> {
    await this.until(() => this.end !== null);
    return this.end?.error;
  }

  async result<T>(): Promise<T> {
    if ((await this.error()) === undefined) return this.end?.result as T;
    throw new Error(`${this.name} has failed with ${JSON.stringify(this.end)}`);
  }

  async cancel(): Promise<void> {
    this.requestCancel();
    await this.result();
  }
}

export async function driverCommand(client: ClientName, directory: string): Promise<string[]> {
  const file = (name: string): string => join(__dirname, name);
  if (client === 'go') return [await buildGoProgram(file('driver.go'), directory)];
  if (client === 'sdk')
    return [process.execPath, join(REPO_ROOT, 'tools/run.cjs'), file('sdk-driver.ts')];
  return [CLIENT_PYTHON, '-B', file(client === 'python' ? 'driver_sync.py' : 'driver_asyncio.py')];
}

export class Driver {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #operations = new Map<number, Operation>();
  readonly #exited: Promise<number | null>;
  #log = '';
  #lastId = 0;
  #hasExited = false;

  constructor(
    readonly name: ClientName,
    [command = '', ...args]: readonly string[],
    settings: Record<string, string>,
  ) {
    const PYTHONPATH = join(REPO_ROOT, 'libs/client/python');
    const env = { ...process.env, PYTHONPATH, no_proxy: '127.0.0.1', ...settings };
    this.#child = spawn(command, args, { env });
    this.#child.stdin.on('error', () => undefined);
    this.#child.stderr.on(
      'data',
      (chunk) => (this.#log = (this.#log + String(chunk)).slice(-4_000)),
    );
    createInterface(this.#child.stdout).on('line', (text) =>
      this.#receive(JSON.parse(text) as Line),
    );
    this.#exited = once(this.#child, 'close').then(([code]) => {
      this.#hasExited = true;
      for (const id of this.#operations.keys())
        this.#receive({ id, error: 'exit', message: this.#log });
      return code as number | null;
    });
  }

  start(request: Request): Operation {
    if (this.#hasExited) throw new Error(`the driver of ${this.name} has exited: ${this.#log}`);
    const id = ++this.#lastId;
    // Node.js takes U+2028 for the end of a line, and `jsonText` escapes it.
    const send = (line: object): void => void this.#child.stdin.write(`${jsonText(line)}\n`);
    const name = `${this.name}: ${JSON.stringify(request)}`;
    const operation = new Operation(id, name, () => send({ id, op: 'cancel' }));
    this.#operations.set(id, operation);
    send({ id, ...request });
    return operation;
  }

  call<T = unknown>(request: Request): Promise<T> {
    return this.start(request).result<T>();
  }

  get(key: string): Promise<{ value: string | null; version: unknown }> {
    return this.call({ op: 'get', key });
  }

  /** Ends the input, and returns the exit code. */
  close(): Promise<number | null> {
    this.#child.stdin.end();
    return this.#exited;
  }

  get pid(): number {
    return this.#child.pid!;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  #receive(line: Line): void {
    const operation = this.#operations.get(line.id)!;
    if ('event' in line) return void operation.events.push(line.event);
    operation.end = line;
    this.#operations.delete(line.id);
  }
}
