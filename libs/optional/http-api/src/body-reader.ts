/** Buffers request bodies for the plain HTTP API and the v2 API. */
import type { IncomingMessage } from 'node:http';

export interface BodyLimits {
  readonly bodyBytesMax: number;
  /** The total size of all partly received bodies. */
  readonly heldBytesMax: number;
  /** The time allowed for receiving one body. */
  readonly bodyMs: number;
}

export type Body = Buffer | 'too-large' | 'too-many' | 'too-slow';

/** Buffers complete request bodies, with a limit on each and on their total. */
export class BodyReader {
  readonly #limits: BodyLimits;
  #heldBytes = 0;

  constructor(limits: BodyLimits) {
    this.#limits = limits;
  }

  /** Calls `done` once, or `closed` if the client disconnects first. Any further input is discarded. */
  read(request: IncomingMessage, done: (body: Body) => void, closed?: () => void): void {
    const { bodyBytesMax, heldBytesMax, bodyMs } = this.#limits;
    const chunks: Buffer[] = [];
    let bytes = 0;
    const release = (): void => {
      clearTimeout(timer);
      this.#heldBytes -= bytes;
      bytes = 0;
      request.off('data', onData).off('end', onEnd).off('close', onClose);
      request.resume();
    };
    const end = (body: Body): void => {
      release();
      done(body);
    };
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      this.#heldBytes += chunk.length;
      if (bytes > bodyBytesMax) end('too-large');
      else if (this.#heldBytes > heldBytesMax) end('too-many');
      else chunks.push(chunk);
    };
    const onClose = (): void => {
      release();
      closed?.();
    };
    const onEnd = (): void =>
      end(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
    const timer = setTimeout(() => end('too-slow'), bodyMs).unref();
    request.on('data', onData).once('end', onEnd).once('close', onClose);
  }
}
