/** Puts and gets of numbered keys, and the command that sends gets to running servers. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { KvService } from '@conclave/wire';
import { UsageError, defineCommand } from '../command.js';
import { Connection, type KeyRange, type Server, withConnections } from './connection.js';
import { Load, type LoadShape } from './load.js';
import { figuresText } from './page.js';

export type Request = (connection: Connection, index: number, client: number) => Promise<unknown>;

export interface RoundShape extends LoadShape {
  readonly conns: number;
  /** The duration of an unmeasured load before the round. */
  readonly warmupSeconds?: number;
}

/** Values are slices of a random pool, so that they do not compress. */
const POOL_BYTES = 64 * 1024;
const POOL_STEP = 61;
const KEY_BYTES = 8;
const FILL = { clients: 200, conns: 20, attemptsMax: 100, retryMs: 50 };

export class KeySpace {
  readonly range: KeyRange;
  readonly #pool: Buffer;
  readonly #key = Buffer.alloc(KEY_BYTES);
  #poolAt = 0;

  /** A key is a zero-padded number, so that keys sort numerically. */
  constructor(
    readonly count: number,
    readonly valueBytes = 256,
  ) {
    this.#pool = randomBytes(POOL_BYTES + valueBytes);
    const rangeEnd = Buffer.concat([this.key(count - 1), Buffer.of(0)]);
    this.range = { key: Buffer.from(this.key(0)), rangeEnd };
  }

  /** The result is valid until the next call. The default is a random key. */
  key(index = Math.floor(Math.random() * this.count)): Buffer {
    for (let at = this.#key.length - 1, rest = index; at >= 0; at--) {
      this.#key[at] = 0x30 + (rest % 10);
      rest = Math.floor(rest / 10);
    }
    return this.#key;
  }

  value(): Buffer {
    this.#poolAt = (this.#poolAt + POOL_STEP) % POOL_BYTES;
    return this.#pool.subarray(this.#poolAt, this.#poolAt + this.valueBytes);
  }

  put(connection: Connection, index?: number): Promise<number> {
    return connection.measure(KvService.put, { key: this.key(index), value: this.value() });
  }

  async get(connection: Connection): Promise<void> {
    const bytes = await connection.measure(KvService.range, { key: this.key() });
    if (bytes < this.valueBytes) throw new Error('key not found');
  }

  /** Returns requests for random keys, of which the fraction `reads` are gets. */
  mix(reads: number): Request {
    return (connection) => (Math.random() < reads ? this.get(connection) : this.put(connection));
  }

  /** Writes every key once. */
  async fill(server: Server): Promise<void> {
    await fill(server, this.count, (connection, index) => this.put(connection, index));
  }

  async expectStored(server: Server, expected: number): Promise<void> {
    const found = await withConnections(server, 1, (at) => at(0).count(this.range));
    if (found !== expected) throw new Error(`the server has ${found} keys, not ${expected}`);
  }
}

/** Sends `total` requests. Each is repeated after a failure, such as a leader change. */
export async function fill(server: Server, total: number, request: Request) {
  const retried: Request = async (...args) => {
    for (let attempt = 1; ; attempt++) {
      try {
        return await request(...args);
      } catch (error) {
        if (attempt === FILL.attemptsMax) throw error;
        await sleep(FILL.retryMs);
      }
    }
  };
  const shape = { clients: FILL.clients, conns: FILL.conns, total: Math.ceil(total) };
  await (await runRound(server, shape, retried)).checked();
}

/** Runs a load on new connections. `onStart` is called between the warm-up and the round. */
export function runRound(
  server: Server,
  shape: RoundShape,
  request: Request,
  onStart: () => void = () => undefined,
): Promise<Load> {
  return withConnections(server, Math.min(shape.conns, shape.clients), async (at) => {
    const run = (changes: Partial<LoadShape>): Promise<Load> =>
      new Load({ ...shape, ...changes }, (client, i) => request(at(client), i, client)).done;
    if (shape.warmupSeconds) await run({ seconds: shape.warmupSeconds });
    onStart();
    return run({});
  });
}

export function loadFigures(load: Load) {
  return {
    perSecond: load.perSecond,
    seconds: load.seconds,
    p50: load.latencyMs(50),
    p99: load.latencyMs(99),
    p999: load.latencyMs(99.9),
    failedPart: (load.failed + load.unsent) / load.sent,
  };
}

const FLAGS = {
  endpoints: ['127.0.0.1:2379', 'Comma-separated host:port'],
  user: ['', 'Authenticate as NAME:PASSWORD'],
  clients: [1_000, 'Concurrent requests'],
  conns: [100, 'Connections'],
  seconds: [5, 'Duration, after a warm-up of one second'],
  keys: [100_000, 'Number of distinct keys'],
  valSize: [256, 'Value size in bytes'],
} as const;

/** Fails only if every request fails. The tests of the gateway's read cache use this load. */
export const get = defineCommand(
  'Write keys to running servers, then send gets',
  FLAGS,
  async (options) => {
    const server = await login({ urls: options.endpoints.split(',') }, options.user);
    const space = new KeySpace(options.keys, options.valSize);
    await space.fill(server);
    const load = await runRound(server, { ...options, warmupSeconds: 1 }, space.mix(1));
    console.log(figuresText(loadFigures(load)));
    if (load.failed > 0) console.log(`last error: ${load.lastError}`);
    if (load.succeeded === 0) process.exitCode = 1;
  },
);

async function login(server: Server, user: string): Promise<Server> {
  if (user === '') return server;
  const [, name, password] = /^(.*?):(.*)$/.exec(user) ?? [];
  if (password === undefined) throw new UsageError(`--user must be NAME:PASSWORD, got ${user}`);
  const connection = new Connection(server.urls[0]!, server);
  const token = await connection.login(name!, password).finally(() => connection.close());
  return { ...server, token };
}
