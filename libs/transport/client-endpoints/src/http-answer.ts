/** Answers of the HTTP/1.1 side, byte for byte as etcd's. */
import type { IncomingMessage, ServerResponse } from 'node:http';

export const PLAIN_TEXT = 'text/plain; charset=utf-8';
const GET = ['GET'] as const;

/** Sends a whole body; for HEAD its headers alone (node:http leaves the body out). */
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

/** A plain-text error: the text and a line end, and no guessing of its type by a browser. */
export function sendError(response: ServerResponse, status: number, text: string): void {
  response.setHeader('X-Content-Type-Options', 'nosniff');
  sendBody(response, status, PLAIN_TEXT, `${text}\n`);
}

/** True if the method is one of these; otherwise the request is answered 405 here. */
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

export function onlyGet(request: IncomingMessage, response: ServerResponse): boolean {
  return onlyMethods(request, response, GET);
}

/** Sends the client to `location`, which is encoded; with its method and body, if it may have one. */
export function redirect(
  request: IncomingMessage,
  response: ServerResponse,
  location: string,
): void {
  response.setHeader('Location', location);
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    // After a 301 most clients would ask by GET, without a body.
    response.statusCode = 307;
    response.setHeader('Content-Length', 0);
    response.end();
    return;
  }
  const shown = location.replaceAll('&', '&amp;').replaceAll('"', '&#34;').replaceAll('<', '&lt;');
  const body = `<a href="${shown}">Moved Permanently</a>.\n\n`;
  sendBody(response, 301, 'text/html; charset=utf-8', body);
}
