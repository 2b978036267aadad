/**
 * Measures the client's CPU time per unary call, without a socket.
 *
 *     npx esbuild libs/transport/grpc/src/client/client.bench.ts --bundle --platform=node \
 *       --conditions=@conclave/source --outfile=node_modules/.client.cjs
 *     node node_modules/.client.cjs
 *
 * `DEPTH` (100) calls are in flight. Prints the best of `ROUNDS` (5) rounds of `OPS` (200,000).
 */
import { Duplex } from 'node:stream';

import { EMPTY_METADATA } from '@conclave/base';

import { data, frame, message, SETTINGS } from '../testing/wire.js';
import { ClientConnectionPool } from './connection-pool.js';
import { UnaryPromise } from './unary-promise.js';

const OPS = Number(process.env['OPS'] ?? 200_000);
const ROUNDS = Number(process.env['ROUNDS'] ?? 5);
const DEPTH = Number(process.env['DEPTH'] ?? 100);
const BODY = message(Buffer.alloc(30, 0x61));
const REQUEST = Buffer.alloc(270, 0x61);
const HEADER_BLOCK = Buffer.from([0x88]);
/** `grpc-status: 0` as a literal. */
const TRAILERS = Buffer.from('\0\x0bgrpc-status\x010', 'latin1');

/** Discards all input. Stream IDs are predictable, so responses are built in advance. */
class FakeServer extends Duplex {
  #id = 1;
  override _read(): void {}
  override _write(_chunk: Buffer, _encoding: string, done: () => void): void {
    done();
  }
  override _writev(_chunks: { chunk: Buffer }[], done: () => void): void {
    done();
  }
  prepare(calls: number): Buffer {
    const parts: Buffer[] = [];
    for (let i = 0; i < calls; i++, this.#id += 2) {
      parts.push(
        frame(1, 4, this.#id, HEADER_BLOCK),
        data(this.#id, BODY),
        frame(1, 5, this.#id, TRAILERS),
      );
    }
    return Buffer.concat(parts);
  }
}

async function main(): Promise<void> {
  for (const timeoutMs of [null, 5000]) {
    let best = Number.POSITIVE_INFINITY;
    for (let round = 0; round < ROUNDS; round++) {
      best = Math.min(best, await run(timeoutMs));
    }
    console.info(
      `unary${timeoutMs === null ? '' : ' with deadline'}: ${best.toFixed(0)} ns per call`,
    );
  }
}

async function run(timeoutMs: number | null): Promise<number> {
  const socket = new FakeServer();
  const options = {
    url: 'http://bench',
    authority: 'bench',
    isSecure: false,
    connectTimeoutMs: 5000,
    pingIntervalMs: 10_000,
    messageBytesMax: 0x7fff_ffff,
    windowBytes: 1 << 20,
    firstStreamId: 1,
  };
  const pool = new ClientConnectionPool(options, () => socket);
  const request = (): Promise<Uint8Array> =>
    new Promise((resolve, reject) => {
      const promise = new UnaryPromise(resolve, reject);
      const call = pool.open('/etcdserverpb.KV/Put', EMPTY_METADATA, timeoutMs, promise);
      call.send(REQUEST);
      call.halfClose();
    });
  const chunks = Array.from({ length: OPS / DEPTH }, () => socket.prepare(DEPTH));
  const client = async (): Promise<void> => {
    for (let left = OPS / DEPTH; left > 0; left--) await request();
  };
  const clients = Promise.all(Array.from({ length: DEPTH }, client));
  socket.emit('connect');
  socket.emit('data', Buffer.concat([SETTINGS, frame(8, 0, 0, [0x7f, 0, 0, 0])]));
  const start = process.cpuUsage();
  for (const chunk of chunks) {
    await new Promise((resolve) => setImmediate(resolve));
    socket.emit('data', chunk);
  }
  await clients;
  const { user, system } = process.cpuUsage(start);
  pool.close('done');
  return ((user + system) * 1000) / OPS;
}

void main().then(() => process.exit(0));
