/** A TCP proxy on loopback that can hold new connections, or slow down or damage established ones. */
import { once } from 'node:events';
import { type AddressInfo, type Socket, connect, createServer } from 'node:net';

const INTERVAL_MS = 10;

export class TcpRelay {
  /** `hold` accepts a connection and never responds, and `reject` closes it. */
  mode: 'forward' | 'hold' | 'reject' = 'forward';
  /** The rate in each direction. */
  bytesPerSecond = Infinity;
  /** One bit changes in the next occurrence of this text. */
  textToDamage: string | null = null;
  accepted = 0;
  readonly #sockets: Socket[] = [];
  readonly #server = createServer();

  /** Returns `url` with the port of the relay. */
  async listen(url: string): Promise<string> {
    this.#server.on('connection', (near) => {
      this.accepted++;
      this.#sockets.push(near.on('error', () => undefined));
      if (this.mode === 'reject') near.destroy();
      if (this.mode !== 'forward') return;
      const far = connect(Number(new URL(url).port), '127.0.0.1');
      this.#sockets.push(far.on('error', () => undefined));
      void this.#copy(near, far);
      void this.#copy(far, near);
    });
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return url.replace(/\d+$/, String((this.#server.address() as AddressInfo).port));
  }

  close(): void {
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #damage(chunk: Buffer): void {
    const at = this.textToDamage === null ? -1 : chunk.indexOf(this.textToDamage);
    if (at < 0) return;
    chunk[at] = chunk.readUInt8(at) ^ 1;
    this.textToDamage = null;
  }

  async #copy(from: Socket, to: Socket): Promise<void> {
    try {
      for await (const chunk of from as AsyncIterable<Buffer>) {
        this.#damage(chunk);
        const step = (this.bytesPerSecond * INTERVAL_MS) / 1_000;
        for (let at = 0; at < chunk.length && !to.destroyed; at += step) {
          to.write(chunk.subarray(at, at + step));
          if (step < Infinity) await new Promise((done) => setTimeout(done, INTERVAL_MS));
        }
      }
      to.end();
    } catch {
      to.destroy();
    }
  }
}
