/**
 * Converts HTTP headers to call metadata, as etcd's gateway does: `Authorization` and
 * `Grpc-Metadata-<name>` become metadata, and `Grpc-Timeout` the deadline.
 *
 * Unlike etcd, it also forwards `traceparent` and `tracestate`. They override their
 * `Grpc-Metadata-` forms, because every hop updates them.
 */
import { EMPTY_METADATA, type Metadata, TraceMetadata, encodeUtf8 } from '@conclave/base';
import { parseTimeout } from '@conclave/grpc';
import { readBase64 } from './base64.js';
import { JsonError } from './json-error.js';

export type JsonHeaders =
  | { readonly ok: true; readonly metadata: Metadata; readonly timeoutMs: number | null }
  | { readonly ok: false; readonly message: string };

const PREFIX = 'grpc-metadata-';
const FORWARDED_HEADERS: ReadonlySet<string> = new Set([
  'authorization',
  TraceMetadata.PARENT,
  TraceMetadata.STATE,
]);

/** `fields` alternates names and values, like Node's `rawHeaders`. */
export function readJsonHeaders(fields: readonly string[]): JsonHeaders {
  const metadata = new Map<string, string>();
  const prefixed = new Map<string, string>();
  let timeoutMs: number | null = null;
  for (let i = 0; i + 1 < fields.length; i += 2) {
    const name = (fields[i] as string).toLowerCase();
    const value = fields[i + 1] as string;
    if (FORWARDED_HEADERS.has(name)) addField(metadata, name, value);
    else if (name === 'grpc-timeout' && timeoutMs === null) {
      timeoutMs = parseTimeout(value);
      if (timeoutMs === null) return { ok: false, message: `invalid grpc-timeout: ${value}` };
    } else if (name.startsWith(PREFIX) && name.length > PREFIX.length) {
      const problem = addPrefixed(prefixed, name, value);
      if (problem !== null) return { ok: false, message: problem };
    }
  }
  for (const [name, value] of prefixed) if (!metadata.has(name)) metadata.set(name, value);
  return { ok: true, metadata: metadata.size === 0 ? EMPTY_METADATA : metadata, timeoutMs };
}

/** The first value wins, except that `tracestate` values are joined. */
function addField(metadata: Map<string, string>, name: string, value: string): void {
  const before = metadata.get(name);
  if (before === undefined) metadata.set(name, value);
  else if (name === TraceMetadata.STATE) metadata.set(name, `${before},${value}`);
}

/** Returns an error message, or null. */
function addPrefixed(prefixed: Map<string, string>, header: string, value: string): string | null {
  const name = header.slice(PREFIX.length);
  // As in gRPC, reserved names are not metadata.
  if (name.startsWith('grpc-') || prefixed.has(name)) return null;
  if (!name.endsWith('-bin')) {
    prefixed.set(name, value);
    return null;
  }
  try {
    const bytes = encodeUtf8(value);
    prefixed.set(name, Buffer.from(readBase64(bytes, 0, bytes.length)).toString('latin1'));
    return null;
  } catch (error) {
    if (!(error instanceof JsonError)) throw error;
    return `invalid binary header ${canonical(header)}: ${error.message}`;
  }
}

/** `grpc-metadata-foo` -> `Grpc-Metadata-Foo`. */
function canonical(header: string): string {
  return header.replace(/(^|-)([a-z])/g, (_, dash: string, letter: string) => {
    return dash + letter.toUpperCase();
  });
}
