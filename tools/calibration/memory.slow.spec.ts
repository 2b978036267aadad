/**
 * Compares what the memory ledger counts for each kind of object with the growth of a real process.
 * `CALIBRATION_TABLE=1` prints all ratios.
 */
import { type ChildProcess, execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import * as path from 'node:path';
import { promisify } from 'node:util';
import { type ClientCall, EMPTY_METADATA, Status, encodeUtf8 } from '@conclave/base';
import { GrpcChannel } from '@conclave/grpc-client';
import { freePorts } from '@conclave/testkit/ports';
import { until } from '@conclave/testkit/until';
import {
  KvService,
  PutRequest,
  WatchCreateRequest,
  WatchRequest,
  WatchService,
} from '@conclave/wire';
import { NODE_FLAGS, type Sizes } from './measure.js';
import type { ServerQuery, ServerReport } from './server.js';

const ROOT = path.join(__dirname, '../..');
const FLAGS = [...NODE_FLAGS, '--require', path.join(ROOT, 'tools/run.cjs')];
/** The count may be higher, because it includes the allocator's overhead and the largest variant of a kind. */
const RATIO = { min: 0.8, max: 1.75 };
/**
 * `CALL_BYTES` is the largest size of a call, so its count has no upper bound. A member's call is smaller
 * than a gateway's, and both vary by 1.7 kB between processes.
 */
const CALLS = 'queued calls';

/** Returns the kinds whose count is wrong, with the ratio of the count to the measurement. */
function miscounted(sizes: Readonly<Record<string, Sizes>>): string[] {
  const rows = Object.entries(sizes).map(([kind, { counted, measured }]) => {
    const ratio = counted / measured;
    const text = `${kind}: ${ratio.toFixed(2)} (${Math.round(counted)} / ${Math.round(measured)} bytes)`;
    const isTooHigh = counted > RATIO.max * measured && !kind.startsWith(CALLS);
    return { text, isRight: counted > RATIO.min * measured && !isTooHigh };
  });
  if (process.env['CALIBRATION_TABLE']) console.log(rows.map(({ text }) => text).join('\n'));
  return rows.filter(({ isRight }) => !isRight).map(({ text }) => text);
}

test('stored data and caches', async () => {
  const args = [...FLAGS, path.join(__dirname, 'objects.ts')];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(miscounted(JSON.parse(stdout))).toEqual([]);
}, 300_000);

class Server {
  readonly url: string;
  readonly #child: ChildProcess;
  readonly #exited: Promise<unknown>;
  #log = '';

  constructor(app: string, url: string, args: readonly string[]) {
    this.url = url;
    const main = path.join(ROOT, 'apps', app, 'src/main.ts');
    this.#child = fork(path.join(__dirname, 'server.ts'), [main, ...args], {
      execArgv: FLAGS,
      env: {},
      silent: true,
    });
    this.#child.stderr?.on('data', (text) => (this.#log += text));
    this.#exited = once(this.#child, 'close');
  }

  async query(query: ServerQuery): Promise<ServerReport> {
    this.#child.send(query);
    const failed = this.#exited.then(() => Promise.reject(new Error(this.#log)));
    const [report] = await Promise.race([once(this.#child, 'message'), failed]);
    return report;
  }

  async ready(): Promise<void> {
    await until(
      'the server accepts a write',
      async () => {
        await this.query('count');
        const channel = new GrpcChannel(this.url);
        const code = await put(channel, 'ready');
        channel.close();
        return code === Status.OK;
      },
      200_000,
    );
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGKILL');
    await this.#exited;
  }
}

function put(channel: GrpcChannel, key: string): Promise<number> {
  return new Promise((ended) => {
    const call = channel.open(KvService.put.path, EMPTY_METADATA, null, {
      message() {},
      ended,
      drained() {},
    });
    call.send(
      PutRequest.encode(PutRequest.create({ key: encodeUtf8(key), value: new Uint8Array(100) })),
    );
    call.halfClose();
  });
}

/** Opens connections and streams, and leaves them open. */
class Clients {
  readonly channels: GrpcChannel[] = [];
  #keys = 0;

  connect(url: string): GrpcChannel {
    const channel = new GrpcChannel(url);
    this.channels.push(channel);
    return channel;
  }

  /** Opens a stream, and resolves when its watches have been created. */
  watch(channel: GrpcChannel, count: number): Promise<void> {
    return new Promise((resolve, reject) => {
      let left = count;
      const call: ClientCall = channel.open(WatchService.watch.path, EMPTY_METADATA, null, {
        message: () => void (--left === 0 && resolve()),
        ended: (_code, text) => reject(new Error(text)),
        drained() {},
      });
      for (let i = 0; i < count; i++) {
        const createRequest = WatchCreateRequest.create({
          key: encodeUtf8(`/app/items/${this.#keys++}`),
        });
        call.send(WatchRequest.encode({ requestUnion: { $case: 'createRequest', createRequest } }));
      }
    });
  }
}

const all = (count: number, start: (index: number) => Promise<unknown>): Promise<unknown> =>
  Promise.all(Array.from({ length: count }, (_, index) => start(index)));

describe('servers', () => {
  const clients = new Clients();
  const sizes: Record<string, Sizes> = {};
  const folder = mkdtempSync(path.join(tmpdir(), 'conclave-calibration-'));
  let member: Server;
  let gateway: Server;

  beforeAll(async () => {
    const urls = (await freePorts(3)).map((port) => `http://127.0.0.1:${port}`);
    const [client, peer, front] = urls as [string, string, string];
    member = new Server('node', client, [
      `--data-dir=${folder}/data`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
      `--initial-cluster=default=${peer}`,
      // Stalled writes must not time out while they are measured.
      '--election-timeout=50000',
    ]);
    await member.ready();
    gateway = new Server('gateway', front, [
      `--listen-client-urls=${front}`,
      `--endpoints=${peer}`,
    ]);
    await gateway.ready();
  }, 500_000);

  afterAll(async () => {
    for (const channel of clients.channels) channel.close();
    await Promise.all([member?.stop(), gateway?.stop()]);
    rmSync(folder, { recursive: true, force: true });
  });

  /** Runs `add` twice, and records the second growth, which includes no code and no buffer of fixed size. */
  async function grow(
    kind: string,
    server: Server,
    part: keyof ServerReport,
    add: () => Promise<unknown>,
  ): Promise<void> {
    await add();
    const before = await server.query('measure');
    await add();
    const after = await server.query('measure');
    const name = `${kind} of a ${server === member ? 'member' : 'gateway'}`;
    sizes[name] = {
      counted: after[part] - before[part],
      measured: after.measured - before.measured,
    };
  }

  /** Starts writes, and resolves when the member holds all of them. */
  async function startWrites(server: Server): Promise<void> {
    const held = async (): Promise<number> => (await member.query('count')).requests;
    const [channel, before] = [clients.connect(server.url), await held()];
    void put(channel, 'key');
    await until('a write arrives', async () => (await held()) > before);
    const callBytes = (await held()) - before;
    for (let i = 1; i < 900; i++) void put(channel, 'key');
    await until('all writes arrive', async () => (await held()) >= before + 900 * callBytes);
  }

  test('watches, streams, connections and queued calls', async () => {
    for (const server of [member, gateway]) {
      const channel = clients.connect(server.url);
      await grow('watches', server, 'clients', () => clients.watch(channel, 6_144));
      await grow('streams', server, 'clients', () => all(400, () => clients.watch(channel, 1)));
      await grow('connections', server, 'clients', () =>
        all(150, () => clients.watch(clients.connect(server.url), 1)),
      );
    }
    await member.query('stall');
    for (const server of [member, gateway])
      await grow('queued calls', server, 'requests', () => startWrites(server));
    await grow('queued calls from gateways', member, 'requests', () => startWrites(gateway));
    expect(miscounted(sizes)).toEqual([]);
  }, 300_000);
});
