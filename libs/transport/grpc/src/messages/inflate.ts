/** Messages that a client compressed (`grpc-encoding: gzip`), with a bound on what they may become. */
import { gunzipSync } from 'node:zlib';

import type { FramingFailure } from './framing-failure.js';

/** The message, or why there is none. At most `max` bytes are ever held of it. */
export function inflate(message: Uint8Array, max: number): Uint8Array | FramingFailure {
  try {
    // Zero is no bound that zlib takes.
    return gunzipSync(message, { maxOutputLength: Math.max(1, max) });
  } catch (error) {
    const { code, message: text } = error as NodeJS.ErrnoException;
    if (code === 'ERR_BUFFER_TOO_LARGE') return { type: 'inflated-too-large', max };
    return { type: 'not-inflated', text };
  }
}
