/**
 * Parses the first message of a connection: `hello` from the dialer, and `hello-answer` or
 * `refusal` from the listener. No other frame may precede it.
 */
import {
  type ClientHello,
  DecodeError,
  type Hello,
  type HelloResponse,
  LINK_FORMAT,
  type LinkFrame,
  type Refusal,
  type RefusalCode,
  type RefusalReason,
  decodeLinkFrames,
} from '@conclave/wire';
import type { LogFields, LogLevel, Probe } from '@conclave/base';

/** Limits the input of an unauthenticated peer. A typical `hello` has a few hundred bytes. */
const HELLO_BYTES_MAX = 4_096;

export function refusal(code: RefusalCode, text: string): Refusal {
  return { type: 'refusal', code, text };
}

function firstFrame(bytes: Uint8Array): LinkFrame | RefusalReason {
  if (bytes.length === 0 || bytes.length > HELLO_BYTES_MAX) {
    return { code: 'bad-hello', text: `invalid handshake size: ${bytes.length} bytes` };
  }
  if (bytes[0] !== LINK_FORMAT) {
    const text = `unsupported protocol version ${bytes[0]} (expected ${LINK_FORMAT})`;
    return { code: 'unknown-format', text };
  }
  try {
    const frames = decodeLinkFrames(bytes);
    if (frames.length === 1) return frames[0] as LinkFrame;
    return { code: 'bad-hello', text: `expected one handshake frame, got ${frames.length}` };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return { code: 'bad-hello', text: error.message };
  }
}

/** Parses a dialer's first message, or returns the reason to refuse it. */
export function readHello(bytes: Uint8Array): Hello | RefusalReason {
  const frame = firstFrame(bytes);
  if (!('type' in frame) || frame.type === 'hello') return frame;
  return { code: 'bad-hello', text: `expected a handshake, got a ${frame.type} frame` };
}

/** Parses a client's first message, or returns the reason to refuse it. */
export function readClientHello(bytes: Uint8Array): ClientHello | RefusalReason {
  const frame = firstFrame(bytes);
  if (!('type' in frame) || frame.type === 'client-hello') return frame;
  return { code: 'bad-hello', text: `expected a client handshake, got a ${frame.type} frame` };
}

/** Parses the listener's first message. Invalid input becomes a refusal. */
export function readHelloResponse(bytes: Uint8Array): HelloResponse | Refusal {
  const frame = firstFrame(bytes);
  if (!('type' in frame)) return refusal(frame.code, frame.text);
  if (frame.type === 'hello-answer' || frame.type === 'refusal') return frame;
  return refusal('bad-hello', `expected a handshake response, got a ${frame.type} frame`);
}

const CAUSES_MAX = 1_024;

/**
 * Logs each distinct cause once, so that repeated failures do not flood the log. The set of causes
 * is cleared when it reaches `CAUSES_MAX`.
 */
export class LogOnce {
  readonly #probe: Probe;
  readonly #logged = new Set<string>();

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  log(cause: string, level: LogLevel, message: string, fields: LogFields): void {
    if (this.#logged.has(cause)) return;
    if (this.#logged.size >= CAUSES_MAX) this.#logged.clear();
    this.#logged.add(cause);
    this.#probe.log(level, message, fields);
  }

  /** Allows every cause to be logged again. */
  reset(): void {
    this.#logged.clear();
  }
}
