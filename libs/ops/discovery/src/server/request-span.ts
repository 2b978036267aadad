/**
 * Creates a request's span, continuing the trace in the `traceparent` header. Spans are named by
 * route, because the path contains the secret token.
 */
import type { IncomingMessage } from 'node:http';
import { type Metadata, peerAt, TraceMetadata, type Tracer, type TraceSpan } from '@conclave/base';
import type { HttpRequest } from './http-request.js';
import { v2Target } from './registry-keys.js';

const METHODS: ReadonlySet<string> = new Set(['GET', 'HEAD', 'PUT', 'POST', 'DELETE', 'OPTIONS']);
const V2_ROUTES = Object.freeze({
  token: '/{token}',
  config: '/{token}/_config',
  size: '/{token}/_config/size',
  publication: '/{token}/_config/cluster',
  member: '/{token}/{member}',
});

/** Returns null for requests that are not traced: pages, health, metrics and event streams. */
export function routeOf(kind: string, path: string): string | null {
  switch (kind) {
    case 'new':
      return '/new';
    case 'v2': {
      const target = v2Target(path);
      return target === null ? null : V2_ROUTES[target.type];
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
