/**
 * Sends a short error and closes the connection, so that a client with the wrong TLS mode or a
 * rejected certificate learns the reason.
 *
 * The response is always HTTP/1.1, which HTTP/2 and TLS clients recognize in their errors. A GOAWAY
 * would count as a successful connection, after which a gRPC client reconnects without backoff.
 */
import type { Socket } from 'node:net';

/** The time that the client has to read the response. */
const READ_MS = 1_000;

export function closeWithHttpError(socket: Socket, status: string, text: string): void {
  socket.end(httpResponse(status, text));
  const timer = setTimeout(() => socket.destroy(), READ_MS);
  timer.unref();
  socket.once('close', () => clearTimeout(timer));
  // Discard further input. Closing with unread data would reset the connection and lose the
  // response.
  socket.resume();
}

function httpResponse(status: string, text: string): string {
  const headers = [
    `HTTP/1.1 ${status}`,
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(text) + 1}`,
    'Connection: close',
  ];
  return `${headers.join('\r\n')}\r\n\r\n${text}\n`;
}
