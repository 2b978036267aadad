/** Reads and parses an HTTP request, including its body. */
import type { IncomingMessage } from 'node:http';
import { remoteIp } from '@conclave/sockets';
import { type Metadata, TraceMetadata, type TraceSpan, type Tracer, peerAt } from '@conclave/base';
import { pathInToken, v2Target } from './registry-keys.js';

export interface HttpRequest {
  readonly method: string;
  /** Decoded, with a leading slash and without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** Null unless the body is a form. */
  readonly form: URLSearchParams | null;
  readonly body: string;
  /** The scheme, host and port through which the client has reached this service. */
  readonly origin: string;
  /** The client's address, without the port. */
  readonly address: string;
}

export type ReadResult =
  | { readonly ok: true; readonly request: HttpRequest }
  | { readonly ok: false; readonly status: 400 | 413; readonly text: string };

const BODY_MS = 10_000;
const HOST = /^(\[[0-9a-fA-F:.]+\]|[A-Za-z0-9._-]+)(:\d{1,5})?$/;

/** Resolves to null if the client disconnects before the body is complete. */
export async function readRequest(
  message: IncomingMessage,
  bodyBytesMax: number,
): Promise<ReadResult | null> {
  const target = message.url ?? '/';
  const queryStart = target.indexOf('?');
  let path: string;
  try {
    path = decodeURIComponent(queryStart < 0 ? target : target.slice(0, queryStart));
  } catch {
    return { ok: false, status: 400, text: 'the path has invalid percent-encoding' };
  }
  if (!path.startsWith('/')) return { ok: false, status: 400, text: 'the path must begin with /' };
  const body = await readBody(message, bodyBytesMax);
  if (body === null) return null;
  if (body === 'too-large') {
    return { ok: false, status: 413, text: `the request body exceeds ${bodyBytesMax} bytes` };
  }
  const type = message.headers['content-type'] ?? '';
  const isForm = /^application\/x-www-form-urlencoded\b/i.test(type);
  const request = {
    method: message.method ?? 'GET',
    path,
    query: new URLSearchParams(queryStart < 0 ? '' : target.slice(queryStart + 1)),
    form: isForm ? new URLSearchParams(body.text) : null,
    body: body.text,
    origin: originOf(message),
    address: remoteIp(message.socket) ?? 'unix',
  };
  return { ok: true, request };
}

/** The result is returned only to the same client, so its headers need not be trusted. */
function originOf({ headers, socket }: IncomingMessage): string {
  const isSecure = 'encrypted' in socket || headers['x-forwarded-proto'] === 'https';
  const { localAddress: ip = 'localhost', localPort = 80 } = socket;
  const local = `${ip.includes(':') ? `[${ip}]` : ip}:${localPort}`;
  const { host = '' } = headers;
  return `${isSecure ? 'https' : 'http'}://${HOST.test(host) ? host : local}`;
}

function readBody(
  message: IncomingMessage,
  bytesMax: number,
): Promise<{ readonly text: string } | 'too-large' | null> {
  if (Number(message.headers['content-length'] ?? 0) > bytesMax) {
    message.resume();
    return Promise.resolve('too-large');
  }
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    const slow = setTimeout(() => message.destroy(), BODY_MS);
    const end = (result: { readonly text: string } | 'too-large' | null): void => {
      clearTimeout(slow);
      resolve(result);
    };
    message.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes > bytesMax) end('too-large');
      else chunks.push(chunk);
    });
    message.on('end', () => end({ text: Buffer.concat(chunks).toString('utf8') }));
    message.on('close', () => end(null));
  });
}

// Creates a request's span, continuing the trace in the `traceparent` header. Spans are named by
// route, because the path contains the secret token.

const METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'PUT', 'POST', 'DELETE', 'OPTIONS']);

/** Returns null for requests that are not traced: pages, health, metrics and event streams. */
export function routeOf(kind: string, path: string): string | null {
  switch (kind) {
    case 'new':
      return '/new';
    case 'v2': {
      const target = v2Target(path);
      return target && `/{token}${target.type === 'member' ? '/{member}' : pathInToken(target)}`;
    }
    case 'api': {
      const [, , clusters, token, part] = path.split('/');
      if (clusters !== 'clusters' || part === 'events') return null;
      if (token === undefined || token === '') return '/v1/clusters';
      if (part === undefined) return '/v1/clusters/{token}';
      return part === 'members' ? '/v1/clusters/{token}/members/{member}' : null;
    }
    default:
      return null;
  }
}

function contextOf({ headers }: IncomingMessage): Metadata {
  const metadata = new Map<string, string>();
  for (const name of [TraceMetadata.PARENT, TraceMetadata.STATE]) {
    const value = headers[name];
    if (value !== undefined) metadata.set(name, String(value));
  }
  return metadata;
}

/** Returns null if the request is not traced. Otherwise the caller must call `endSpan`. */
export function beginSpan(
  tracer: Tracer | null,
  kind: string,
  request: HttpRequest,
  message: IncomingMessage,
): TraceSpan | null {
  const route = tracer === null ? null : routeOf(kind, request.path);
  if (tracer === null || route === null) return null;
  const method = METHODS.has(request.method) ? request.method : '_OTHER';
  const http = { method, route };
  const metadata = contextOf(message);
  return tracer.call(
    { method: '', metadata, timeoutMs: null, peer: peerAt(request.address), http },
    true,
  );
}

export function endSpan(span: TraceSpan, status: number, isFinished: boolean): void {
  span.set('http.response.status_code', status);
  if (!isFinished) span.end('the client disconnected or timed out');
  else span.end(status >= 500 ? `status ${status}` : '');
}
