/**
 * One short answer, then the end: for who speaks plain text where TLS is spoken, TLS where plain text is, or
 * shows a certificate that is refused. A connection that just closes leaves people guessing.
 *
 * It is HTTP/1.1 for everybody. Clients of HTTP/2 and of TLS know its looks and say so in their errors; a
 * proper GOAWAY would count as a connection that came up, and a gRPC client comes back at once after one.
 */
import type { Socket } from 'node:net';

/** Who does not read his answer loses it. */
const READ_MS = 1_000;

export function lastWords(socket: Socket, status: string, text: string): void {
  socket.end(httpAnswer(status, text));
  const timer = setTimeout(() => socket.destroy(), READ_MS);
  timer.unref();
  socket.once('close', () => clearTimeout(timer));
  // What it still sends is read and dropped: closing over unread bytes would take the answer back.
  socket.resume();
}

function httpAnswer(status: string, text: string): string {
  const head = [
    `HTTP/1.1 ${status}`,
    'Content-Type: text/plain; charset=utf-8',
    `Content-Length: ${Buffer.byteLength(text) + 1}`,
    'Connection: close',
  ];
  return `${head.join('\r\n')}\r\n\r\n${text}\n`;
}
