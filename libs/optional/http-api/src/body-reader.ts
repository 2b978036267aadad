/** Buffers request bodies for the plain HTTP API and the v2 API. */
import type { IncomingMessage, ServerResponse } from 'node:http';
import { type RequestMemory, Status, announcePart } from '@conclave/base';

export interface BodyLimits {
  readonly bodyBytesMax: number;
  /** The time allowed for receiving one body. */
  readonly bodyMs: number;
}

export type Body = Buffer | 'too-large' | 'too-many' | 'too-slow';

/** Returns `Content-Length`, which Node.js has validated, or null. */
export function bodyLength({ headers }: IncomingMessage): number | null {
  const length = headers['content-length'];
  return length === undefined ? null : Number(length);
}

/** Every chunk of a body is a new buffer, even if it is discarded. */
export function announceChunk({ length }: Buffer): void {
  announcePart(length);
}

/** Buffers complete request bodies. One that does not fit into memory waits unread. */
export class BodyReader {
  readonly #limits: BodyLimits;
  readonly #memory: RequestMemory;

  constructor(limits: BodyLimits, memory: RequestMemory) {
    this.#limits = limits;
    this.#memory = memory;
  }

  /**
   * Calls `done` once, or `closed` if the client disconnects first. Any further input is discarded. The body
   * counts until `response` closes.
   */
  read(response: ServerResponse, done: (body: Body) => void, closed?: () => void): void {
    const { bodyBytesMax, bodyMs } = this.#limits;
    const request = response.req;
    const length = bodyLength(request);
    if (response.destroyed) return closed?.();
    request.on('data', announceChunk);
    if (length !== null && length > bodyBytesMax) return done('too-large');
    const chunks: Buffer[] = [];
    let bytes = 0;
    let state: 'reading' | 'waiting' | 'complete' | 'over' = 'reading';
    const ticket = this.#memory.account().ticket('', {
      admitted() {
        const isComplete = state === 'complete';
        state = 'reading';
        if (isComplete) onEnd();
        else request.resume();
      },
      abort: (code) => end(code === Status.INVALID_ARGUMENT ? 'too-large' : 'too-many'),
    });
    const stop = (): void => {
      state = 'over';
      clearTimeout(timer);
      request.off('data', onData).off('end', onEnd).off('close', onClose).resume();
    };
    const end = (body: Body): void => {
      stop();
      chunks.length = 0;
      if (typeof body === 'string') ticket.release();
      else ticket.delivered(bytes);
      done(body);
    };
    const admit = (): void => {
      if (ticket.admits(bytes, length) || state === 'over') return;
      state = 'waiting';
      request.pause();
    };
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      chunks.push(chunk);
      if (bytes > bodyBytesMax) end('too-large');
      else admit();
    };
    const onClose = (): void => {
      stop();
      ticket.release();
      closed?.();
    };
    // A paused request still ends if its last chunk has been read.
    const onEnd = (): void => {
      if (state !== 'waiting')
        return end(chunks.length === 1 ? (chunks[0] as Buffer) : Buffer.concat(chunks));
      state = 'complete';
      request.off('close', onClose);
    };
    const timer = setTimeout(() => end('too-slow'), bodyMs).unref();
    response.once('close', () => (state === 'over' ? ticket.release() : onClose()));
    request.on('data', onData).once('end', onEnd).once('close', onClose);
    admit();
  }
}
