import { Socket } from 'node:net';
import { OutBuffer } from './out-buffer.js';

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

  it.each([100, 150_000])('never overwrites %d bytes that a slow socket holds', (length) => {
    const out = new OutBuffer();
    const slow = new FakeSocket(false);
    flush(out, slow, length, 1);
    for (let i = 0; i < 3; i++) flush(out, new FakeSocket(true), 150_000, 2);
    expect(Buffer.concat(slow.writes).equals(Buffer.alloc(length, 1))).toBe(true);
  });
});
