/** Bodies that are read whole before anything is done: each has a bound, and all together have one. */
import type { IncomingMessage } from 'node:http';

export interface BodyLimits {
  readonly bodyBytesMax: number;
  /** Of all bodies that are being read at a time. */
  readonly heldBytesMax: number;
  /** A body must be complete so long after its head. */
  readonly bodyMs: number;
}

export type Body = Buffer | 'too-large' | 'too-many' | 'too-slow';

export class Bodies {
  readonly #limits: BodyLimits;
  #heldBytes = 0;

  constructor(limits: BodyLimits) {
    this.#limits = limits;
  }

  /** Calls `done` once, unless the client goes away before. What it sends beyond is thrown away. */
  read(request: IncomingMessage, done: (body: Body) => void): void {
    const { bodyBytesMax, heldBytesMax, bodyMs } = this.#limits;
    const chunks: Buffer[] = [];
    let bytes = 0;
    const letGo = (): void => {
      clearTimeout(slow);
      this.#heldBytes -= bytes;
      bytes = 0;
      request.off('data', came).off('end', ended).off('close', letGo);
      request.resume();
    };
    const end = (body: Body): void => {
      letGo();
      done(body);
    };
    const came = (chunk: Buffer): void => {
      bytes += chunk.length;
      this.#heldBytes += chunk.length;
      if (bytes > bodyBytesMax) end('too-large');
      else if (this.#heldBytes > heldBytesMax) end('too-many');
      else chunks.push(chunk);
    };
    const ended = (): void =>
      end(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
    const slow = setTimeout(() => end('too-slow'), bodyMs).unref();
    request.on('data', came).once('end', ended).once('close', letGo);
  }
}
