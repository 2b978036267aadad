/**
 * Keeps a client socket, on which Node's own verification is off, unusable until `verify` accepts it.
 *
 * This fails closed, and relies only on the documented `_write`, `_writev` and `push` of a stream. If
 * Node.js stopped reporting the end of the handshake, nothing would be sent or received.
 */
import type { TLSSocket } from 'node:tls';

type WriteCallback = (error?: Error | null) => void;

/** `verify` throws to reject the server, which destroys the socket with that error. */
export function holdUntilVerified(socket: TLSSocket, verify: (socket: TLSSocket) => void): void {
  const { emit, push, _write, _writev } = socket;
  /** A stream starts a write only after the previous one has completed. */
  let held: { readonly write: () => void; readonly done: WriteCallback } | null = null;
  let isVerified = false;

  const settle = (): boolean => {
    if (isVerified || socket.destroyed) return isVerified;
    try {
      verify(socket);
    } catch (error) {
      socket.authorized = false;
      socket.destroy(error as Error);
      return false;
    }
    isVerified = true;
    const verified = { authorized: true, authorizationError: null };
    Object.assign(socket, verified, { emit, push, _write, _writev });
    held?.write();
    held = null;
    return true;
  };

  socket._write = (chunk, encoding, done) => {
    const copy = copyOf(chunk);
    held = { write: () => socket._write(copy, encoding, done), done };
  };
  socket._writev = (chunks, done) => {
    const copies = chunks.map(({ chunk, encoding }) => ({ chunk: copyOf(chunk), encoding }));
    held = { write: () => socket._writev?.(copies, done), done };
  };
  socket.push = (chunk, encoding) => {
    if (chunk === null) return push.call(socket, chunk, encoding);
    socket.destroy(new Error('tls: received data before the server was verified'));
    return false;
  };
  socket.once('close', () => held?.done(socket.errored ?? new Error('tls: connection closed')));
  socket.prependOnceListener('secureConnect', settle);
  // A listener cannot stop the other listeners, so this hides the event for a rejected server.
  socket.emit = (event: string | symbol, ...args: unknown[]): boolean =>
    (event !== 'secureConnect' || settle()) && Reflect.apply(emit, socket, [event, ...args]);
}

/** Callers reuse a buffer that they have written to an idle TLS socket, which normally copies it. */
function copyOf(chunk: string | Uint8Array): string | Buffer {
  return typeof chunk === 'string' ? chunk : Buffer.from(chunk);
}
