/** Parses the path and the query of a request as bytes, because keys need not be text. */
import type { ByteString } from '@conclave/base';
import { ApiError, invalidValue } from './api-error.js';

const ORIGIN = /^https?:\/\/[^/?#]*/i;
const ESCAPE = /%([\da-f]{2})?/gi;

export class RequestTarget {
  readonly path: ByteString;
  readonly #query = new Map<string, ByteString>();

  /** Throws if an escape is malformed or a parameter is repeated. */
  constructor(url: string) {
    const local = url.startsWith('/') ? url : url.replace(ORIGIN, '');
    const mark = local.indexOf('?');
    this.path = unescape(mark < 0 ? local : local.slice(0, mark));
    if (mark < 0) return;
    // Form encoding, which the standard libraries produce, writes a space as `+`.
    const query = local.slice(mark + 1).replaceAll('+', ' ');
    for (const field of query.split('&')) {
      if (field === '') continue;
      const equals = field.includes('=') ? field.indexOf('=') : field.length;
      const name = unescape(field.slice(0, equals));
      if (this.#query.has(name)) throw invalidValue('a parameter', 'given only once', name);
      this.#query.set(name, unescape(field.slice(equals + 1)));
    }
  }

  /** A misspelled `ttl` must not create a permanent key, so unknown parameters are errors. */
  allowOnly(names: readonly string[]): void {
    for (const name of this.#query.keys()) {
      if (names.includes(name)) continue;
      if (names.length === 0) throw invalidValue('the query of this request', 'empty', name);
      throw invalidValue('a parameter of this request', names.join(' or '), name);
    }
  }

  text(name: string): ByteString | null {
    return this.#query.get(name) ?? null;
  }

  /** Returns an integer from 1 to `max`, or null if the parameter is absent. */
  count(name: string, max: number): number | null {
    const text = this.text(name);
    if (text === null) return null;
    if (/^[1-9]\d*$/.test(text) && Number(text) <= max) return Number(text);
    throw invalidValue(name, `an integer from 1 to ${max}`, text);
  }
}

function unescape(text: string): ByteString {
  if (!text.includes('%')) return text;
  return text.replace(ESCAPE, (_escape, hex?: string) => {
    if (hex !== undefined) return String.fromCharCode(Number.parseInt(hex, 16));
    throw new ApiError('invalid-request', 'the URL has an invalid escape; write % as %25');
  });
}
