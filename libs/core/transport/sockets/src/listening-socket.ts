/**
 * A listening socket with Go's defaults for the backlog and for TCP keepalive.
 *
 * Node.js accepts one connection per descriptor and event-loop iteration, so a busy process would
 * accept fewer than 100 per second. With `SocketCalls`, several descriptors share the socket.
 */
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server, type Socket } from 'node:net';
import type { Probe } from '@conclave/base';
import { ACCEPTS_PER_ITERATION, BACKLOG_MAX } from './accept-backlog.js';
import { ConnectionFloods } from './connection-floods.js';

/** System calls that Node.js does not expose. */
export interface SocketCalls {
  /** Returns another descriptor for the socket, or -1. */
  duplicate(fd: number): number;
  /** Closes the oldest connection in the kernel's queue. Returns false if there is none. */
  discardConnection(fd: number): boolean;
  /** Enables TCP keepalive for the connections of a listening socket. Returns false on failure. */
  enableKeepalive(fd: number): boolean;
}

export interface ListeningSocket {
  /** 0 for a Unix socket. */
  readonly port: number;
  close(): void;
}

/**
 * The idle time before keepalive probes, without `SocketCalls`. Node.js gives up after 10 probes, one
 * second apart, so they start late. etcd drops a client that has vanished after 165 s.
 */
const KEEPALIVE_IDLE_MS = 155_000;

/** Resolves once connections are accepted. */
export async function openListeningSocket(
  at: ListenOptions,
  calls: SocketCalls | null,
  probe: Probe,
  accepted: (socket: Socket) => void,
): Promise<ListeningSocket> {
  let hasKeepalive = false;
  const create = (): Server =>
    createServer({ noDelay: true }, (socket) => {
      if (!floods.admit(socket)) return void socket.destroy();
      if (!hasKeepalive) socket.setKeepAlive(true, KEEPALIVE_IDLE_MS);
      accepted(socket);
    });
  const first = create();
  const floods = new ConnectionFloods(
    first,
    probe,
    () => first.listening && calls?.discardConnection(fd) === true,
  );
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
  // For example EMFILE. The connection is lost, but the port stays open.
  const onError = ({ message: error }: Error): void =>
    probe.log('warn', 'failed to accept a connection', { error });
  for (const server of servers) server.on('error', onError);
  return { port, close: () => servers.forEach((server) => server.close()) };
}
