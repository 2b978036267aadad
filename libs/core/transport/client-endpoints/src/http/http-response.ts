/** HTTP responses that match etcd's byte for byte. */
import type { IncomingMessage, ServerResponse } from 'node:http';

export const PLAIN_TEXT = 'text/plain; charset=utf-8';

/** For HEAD requests, node:http omits the body. */
export function sendBody(
  response: ServerResponse,
  status: number,
  contentType: string,
  body: string,
): void {
  response.statusCode = status;
  response.setHeader('Content-Type', contentType);
  response.setHeader('Content-Length', Buffer.byteLength(body));
  response.end(body);
}

/** Sends a plain-text error, like Go's `http.Error`. */
export function sendError(response: ServerResponse, status: number, text: string): void {
  response.setHeader('X-Content-Type-Options', 'nosniff');
  sendBody(response, status, PLAIN_TEXT, `${text}\n`);
}

/** Returns true if the method is allowed. Otherwise responds with 405. */
export function onlyMethods(
  request: IncomingMessage,
  response: ServerResponse,
  methods: readonly string[],
): boolean {
  if (methods.includes(request.method ?? '')) return true;
  response.setHeader('Allow', methods.join(','));
  sendError(response, 405, 'Method Not Allowed');
  return false;
}

/** Redirects to `location`, which must be percent-encoded. */
export function redirect(
  request: IncomingMessage,
  response: ServerResponse,
  location: string,
): void {
  response.setHeader('Location', location);
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    // After a 301, most clients would switch to GET and drop the body.
    response.statusCode = 307;
    response.setHeader('Content-Length', 0);
    response.end();
    return;
  }
  const escaped = location
    .replaceAll('&', '&amp;')
    .replaceAll('"', '&#34;')
    .replaceAll('<', '&lt;');
  const body = `<a href="${escaped}">Moved Permanently</a>.\n\n`;
  sendBody(response, 301, 'text/html; charset=utf-8', body);
}
