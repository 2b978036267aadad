/** The limits of the v2 API, and the buffering of request bodies within them. */
import type { IncomingMessage } from 'node:http';

export interface V2Limits extends BodyLimits {
  /** The timeout for writes. */
  readonly requestTimeoutMs: number;
  /** The timeout for reads, which is longer because a large tree is serialized incrementally. */
  readonly readTimeoutMs: number;
  /** Concurrent `wait=true` requests. */
  readonly waitsMax: number;
  readonly waitsPerConnectionMax: number;
  /** A client that reads nothing for this long is disconnected. */
  readonly stalledMs: number;
  /**
   * Queued bytes per wait above which the store holds events back, and eventually ends the wait.
   */
  readonly waitCreditBytes: number;
  /** How long a wait is retried while no member is available. */
  readonly waitRetryMs: number;
}

const MIB = 1024 * 1024;

export function v2Limits(requestTimeoutMs: number): V2Limits {
  return Object.freeze({
    bodyBytesMax: 10 * MIB,
    heldBytesMax: 128 * MIB,
    bodyMs: 60_000,
    requestTimeoutMs,
    readTimeoutMs: 3 * requestTimeoutMs,
    waitsMax: 65_536,
    waitsPerConnectionMax: 1_024,
    stalledMs: 30_000,
    waitCreditBytes: 256 * 1024,
    waitRetryMs: 30_000,
  });
}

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

  /** Calls `done` once, unless the client disconnects first. Any further input is discarded. */
  read(request: IncomingMessage, done: (body: Body) => void): void {
    const { bodyBytesMax, heldBytesMax, bodyMs } = this.#limits;
    const chunks: Buffer[] = [];
    let bytes = 0;
    const release = (): void => {
      clearTimeout(timer);
      this.#heldBytes -= bytes;
      bytes = 0;
      request.off('data', onData).off('end', onEnd).off('close', release);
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
    const onEnd = (): void =>
      end(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
    const timer = setTimeout(() => end('too-slow'), bodyMs).unref();
    request.on('data', onData).once('end', onEnd).once('close', release);
  }
}
