/**
 * Maps keys to NATS subjects and back. `/` separates tokens, bytes that are invalid in a subject
 * are percent-encoded, and an empty token is written as `%`. No two keys share a subject.
 *
 *     registry/pods/a     -> <prefix>.registry.pods.a
 *     /registry//a.b c    -> <prefix>.%.registry.%.a%2Eb%20c
 *
 * No key can produce the tokens `%gap`, `%mark`, `%state` and `%long`, so the feed reserves them. If a
 * subject would be too long or have too many tokens, it is `<prefix>.%long.<digest>` instead, and
 * the key is only in the headers.
 */
import type { ByteString } from '@conclave/base';

/** Half of NATS's 4,096-byte limit for a protocol line, which also holds the reply subject. */
export const SUBJECT_BYTES_MAX = 2_048;
/** The server's cost of matching subscriptions grows with the number of tokens. */
export const SUBJECT_TOKENS_MAX = 64;

export const GAP_TOKEN = '%gap';
export const MARK_TOKEN = '%mark';
export const STATE_TOKEN = '%state';
const LONG_TOKEN = '%long';
const EMPTY_TOKEN = '%';

const HEX = '0123456789ABCDEF';
const SLASH = 0x2f;

/** Accepts printable ASCII except `%`, `*`, `.` and `>`. */
function isPlain(byte: number): boolean {
  if (byte <= 0x20 || byte >= 0x7f) return false;
  return byte !== 0x25 && byte !== 0x2a && byte !== 0x2e && byte !== 0x3e;
}

function escaped(byte: number): string {
  return `%${HEX[byte >> 4] as string}${HEX[byte & 15] as string}`;
}

/** Encodes a key for a header, escaping `%`, spaces, control characters and non-ASCII bytes. */
export function escapeKey(key: ByteString): string {
  let out = '';
  for (let i = 0; i < key.length; i++) {
    const byte = key.charCodeAt(i);
    out += byte > 0x20 && byte < 0x7f && byte !== 0x25 ? (key[i] as string) : escaped(byte);
  }
  return out;
}

/** The inverse of `escapeKey`. Returns null for an invalid escape sequence. */
export function unescapeKey(text: string): ByteString | null {
  let out = '';
  for (let i = 0; i < text.length; i++) {
    const c = text[i] as string;
    if (c !== '%') {
      out += c;
      continue;
    }
    const digits = text.slice(i + 1, i + 3);
    if (!/^[0-9A-F]{2}$/.test(digits)) return null;
    out += String.fromCharCode(Number.parseInt(digits, 16));
    i += 2;
  }
  return out;
}

/** `digest` must return a deterministic hex digest of a key. */
export function subjectOf(
  prefix: string,
  key: ByteString,
  digest: (key: ByteString) => string,
): string {
  let out = prefix;
  let tokens = 0;
  let token = '';
  for (let i = 0; i <= key.length; i++) {
    if (i === key.length || key.charCodeAt(i) === SLASH) {
      out += `.${token === '' ? EMPTY_TOKEN : token}`;
      token = '';
      tokens++;
    } else {
      const byte = key.charCodeAt(i);
      token += isPlain(byte) ? (key[i] as string) : escaped(byte);
    }
    if (out.length + token.length > SUBJECT_BYTES_MAX || tokens > SUBJECT_TOKENS_MAX) {
      return `${prefix}.${LONG_TOKEN}.${digest(key)}`;
    }
  }
  return out;
}

/** The inverse of `subjectOf`. Returns null for reserved subjects, including `%long`. */
export function keyOfSubject(prefix: string, subject: string): ByteString | null {
  if (!subject.startsWith(`${prefix}.`)) return null;
  const tokens = subject.slice(prefix.length + 1).split('.');
  const parts: ByteString[] = [];
  for (const token of tokens) {
    const part = token === EMPTY_TOKEN ? '' : unescapeKey(token);
    if (part === null) return null;
    parts.push(part);
  }
  return parts.join('/');
}

/** Returns an error message, or null if the subject prefix is valid. */
export function validatePrefix(prefix: string): string | null {
  const tokens = prefix.split('.');
  if (prefix.length > 128) return 'must be at most 128 characters long';
  if (!tokens.every((token) => /^[A-Za-z0-9_-]+$/.test(token))) {
    return 'must be dot-separated tokens of letters, digits, _ and -';
  }
  return null;
}

/** Returns an error message, or null if the stream name is valid. */
export function validateStreamName(name: string): string | null {
  return /^[A-Za-z0-9_-]{1,128}$/.test(name) ? null : 'must contain only letters, digits, _ and -';
}
