/**
 * A listening socket with Go's defaults for the backlog and for TCP keepalive.
 *
 * Node.js accepts one connection per descriptor and event-loop iteration, so a busy process would
 * accept fewer than 100 per second. With `SocketCalls`, several descriptors share the socket.
 */
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server, type Socket } from 'node:net';
import { AcceptBacklog, BACKLOG_MAX } from './accept-backlog.js';

/** System calls that Node.js does not expose. */
export interface SocketCalls {
  /** Returns another descriptor for the socket, or -1. */
  duplicate(fd: number): number;
  /** Enables TCP keepalive for the connections of a listening socket. Returns false on failure. */
  enableKeepalive(fd: number): boolean;
}

export interface ListeningEvents {
  accepted(socket: Socket): void;
  /** For example EMFILE. The connection is lost, but the port stays open. */
  acceptFailed(error: Error): void;
}

export interface ListeningSocket {
  /** 0 for a Unix socket. */
  readonly port: number;
  close(): void;
}

export const ACCEPTS_PER_ITERATION = 16;
/**
 * The idle time before keepalive probes, without `SocketCalls`. Node.js gives up after 10 probes, one
 * second apart, so they start late. etcd drops a client that has vanished after 165 s.
 */
const KEEPALIVE_IDLE_MS = 155_000;

/** The interval at which a short queue grows again if no connections arrive. */
const IDLE_CHECK_MS = 500;

/** Returns a function that records a new connection, and returns false if it must be closed. */
function limitBacklog(
  server: Server & { _handle?: { listen(backlog: number): void } | null },
): (socket: Socket) => boolean {
  const backlog = new AcceptBacklog((size) => server._handle?.listen(size));
  let batch = 0;
  let timer: NodeJS.Timeout | undefined;
  const endBatch = (): void => {
    backlog.batchEnded(batch, batch >= ACCEPTS_PER_ITERATION, performance.now());
    batch = 0;
    clearTimeout(timer);
    if (backlog.isShort) timer = setTimeout(endBatch, IDLE_CHECK_MS).unref();
  };
  function onClose(this: Socket): void {
    if (this.bytesRead > 0 && this.bytesWritten === 0) backlog.unanswered++;
  }
  return (socket) => {
    if (batch++ === 0) setImmediate(endBatch);
    socket.on('close', onClose);
    return !backlog.isDiscarding;
  };
}

/** Resolves once connections are accepted. */
export async function openListeningSocket(
  at: ListenOptions,
  calls: SocketCalls | null,
  events: ListeningEvents,
): Promise<ListeningSocket> {
  let hasKeepalive = false;
  const create = (): Server =>
    createServer({ noDelay: true }, (socket) => {
      if (!admit(socket)) return void socket.destroy();
      if (!hasKeepalive) socket.setKeepAlive(true, KEEPALIVE_IDLE_MS);
      events.accepted(socket);
    });
  const first = create();
  const admit = limitBacklog(first);
  await once(first.listen({ ...at, backlog: BACKLOG_MAX }), 'listening');
  const servers = [first];
  const address = first.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const fd = (first as { _handle?: { fd?: number } })._handle?.fd ?? -1;
  if (calls !== null && port !== 0 && fd >= 0) {
    hasKeepalive = calls.enableKeepalive(fd);
    while (servers.length < ACCEPTS_PER_ITERATION) {
      const copy = calls.duplicate(fd);
      if (copy < 0) break;
      servers.push(create().listen({ fd: copy }, BACKLOG_MAX));
    }
  }
  for (const server of servers) server.on('error', events.acceptFailed);
  return { port, close: () => servers.forEach((server) => server.close()) };
}
