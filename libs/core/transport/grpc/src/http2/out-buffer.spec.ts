import { Socket } from 'node:net';
import { FlushQueue, OutBuffer } from './out-buffer.js';

const FLUSHES_PER_BATCH = 1024;
const LARGE_FLUSHES_MAX = 16;
const LARGE_FLUSH_BYTES = 1024 * 1024;
const SOCKET_BUFFER_BYTES_MAX = 128 * 1024;

/** A socket whose kernel accepts either every write or none. */
class FakeSocket extends Socket {
  readonly writes: Uint8Array[] = [];
  readonly #accepts: boolean;

  constructor(accepts: boolean) {
    super();
    this.#accepts = accepts;
    Object.defineProperty(this, 'writableLength', { get: () => this.#unaccepted() });
  }

  override write(bytes: Uint8Array): boolean {
    this.writes.push(bytes);
    return true;
  }

  #unaccepted(): number {
    return this.#accepts ? 0 : this.writes.reduce((sum, bytes) => sum + bytes.length, 0);
  }
}

function flush(out: OutBuffer, socket: FakeSocket, length: number, byte: number): void {
  out.begin(socket);
  out.append(new Uint8Array(length).fill(byte), length);
  expect(out.end()).toBe(length);
}

describe('OutBuffer', () => {
  it('reuses the buffers of large flushes that the kernel accepted', () => {
    const out = new OutBuffer();
    const socket = new FakeSocket(true);
    for (let i = 0; i < 10; i++) flush(out, socket, 150_000, i);
    expect(new Set(socket.writes.map((bytes) => bytes.buffer)).size).toBe(3);
  });

  it('lets only a few slow sockets hold a large flush', () => {
    const out = new OutBuffer();
    const fill = (socket: FakeSocket): number => {
      out.begin(socket);
      while (!out.isFull) out.append(new Uint8Array(16_384), 16_384);
      return out.end();
    };
    const slow = Array.from({ length: LARGE_FLUSHES_MAX }, () => new FakeSocket(false));
    expect(new Set(slow.map(fill))).toEqual(new Set([LARGE_FLUSH_BYTES]));
    expect(fill(new FakeSocket(false))).toBe(SOCKET_BUFFER_BYTES_MAX);
    slow[0]?.destroy();
    expect(fill(new FakeSocket(false))).toBe(LARGE_FLUSH_BYTES);
  });

  it.each([100, 150_000])('never overwrites %d bytes that a slow socket holds', (length) => {
    const out = new OutBuffer();
    const slow = new FakeSocket(false);
    flush(out, slow, length, 1);
    for (let i = 0; i < 3; i++) flush(out, new FakeSocket(true), 150_000, 2);
    expect(Buffer.concat(slow.writes).equals(Buffer.alloc(length, 1))).toBe(true);
  });
});

test('spreads the flushes of many connections over iterations, and lets a later one go first', async () => {
  const queue = new FlushQueue();
  const flushed: number[] = [];
  const add = (id: number): void => queue.add({ flush: () => void flushed.push(id) });
  const count = 3 * FLUSHES_PER_BATCH;
  for (let id = 0; id < count; id++) add(id);
  await new Promise((resolve) => process.nextTick(resolve));
  expect(flushed).toHaveLength(FLUSHES_PER_BATCH);
  add(count);
  for (let i = 0; i < 3; i++) await new Promise(setImmediate);
  expect(flushed[FLUSHES_PER_BATCH]).toBe(count);
  expect(new Set(flushed).size).toBe(count + 1);
});
