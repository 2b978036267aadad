import { gunzipSync } from 'node:zlib';

import type { FramingFailure } from './framing-failure.js';

/** Decompresses a gzip message, with the output limited to `max` bytes. */
export function inflate(message: Uint8Array, max: number): Uint8Array | FramingFailure {
  try {
    // zlib rejects a limit of 0.
    return gunzipSync(message, { maxOutputLength: Math.max(1, max) });
  } catch (error) {
    const { code, message: text } = error as NodeJS.ErrnoException;
    if (code === 'ERR_BUFFER_TOO_LARGE') return { type: 'inflated-too-large', max };
    return { type: 'not-inflated', text };
  }
}
