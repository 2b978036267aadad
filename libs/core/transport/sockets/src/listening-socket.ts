/**
 * A listening socket with Go's defaults for the backlog and for TCP keepalive.
 *
 * Node.js accepts one connection per descriptor and event-loop iteration, so a busy process would
 * accept fewer than 100 per second. With `SocketCalls`, several descriptors share the socket.
 */
import { once } from 'node:events';
import { createServer, type ListenOptions, type Server, type Socket } from 'node:net';
import type { Probe } from '@conclave/base';
import {
  ACCEPTS_PER_ITERATION,
  AcceptBacklog,
  BACKLOG_MAX,
  type InputScheduler,
} from '@conclave/overload';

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
/** These take about 10 ms. */
const DISCARDS_PER_ITERATION = 256;

/** Node.js has no public access to these. Its field is null once the server is closed. */
type NativeServer = Server & { _handle?: { fd?: number; listen(backlog: number): void } | null };

/** Resolves once connections are accepted. */
export async function openListeningSocket(
  at: ListenOptions,
  { calls, input, probe }: { calls: SocketCalls | null; input: InputScheduler; probe: Probe },
  accepted: (socket: Socket) => void,
): Promise<ListeningSocket> {
  let hasKeepalive = false;
  let batch = 0;
  const endBatch = (): void => {
    backlog.accepted(batch);
    batch = 0;
  };
  function onClose(this: Socket): void {
    if (this.bytesRead > 0 && this.bytesWritten === 0) backlog.unanswered();
  }
  const create = (): Server =>
    createServer({ noDelay: true }, (socket) => {
      if (batch++ === 0) setImmediate(endBatch);
      socket.on('close', onClose);
      if (!hasKeepalive) socket.setKeepAlive(true, KEEPALIVE_IDLE_MS);
      accepted(socket);
    });
  const first: NativeServer = create();
  const discard = (left: number): void => {
    for (let i = 0; i < DISCARDS_PER_ITERATION; i++)
      if (!first.listening || calls?.discardConnection(fd) !== true) return;
    if (left > 0) setImmediate(discard, left - DISCARDS_PER_ITERATION);
  };
  const backlog = new AcceptBacklog(input, {
    resize: (size) => first._handle?.listen(size),
    discard: () => discard(BACKLOG_MAX),
  });
  await once(first.listen({ ...at, backlog: BACKLOG_MAX }), 'listening');
  const servers = [first];
  const address = first.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const fd = first._handle?.fd ?? -1;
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
