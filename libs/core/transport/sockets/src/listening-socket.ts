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
  /** Enables TCP keepalive for a connection. Returns false on failure. */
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
type NativeSocket = Socket & { _handle?: { fd?: number } | null };

/** On gVisor, a connection does not inherit these options from the listening socket. */
function enableKeepalive(socket: NativeSocket, calls: SocketCalls | null): void {
  if (calls?.enableKeepalive(socket._handle?.fd ?? -1) !== true)
    socket.setKeepAlive(true, KEEPALIVE_IDLE_MS);
}

/** Resolves once connections are accepted. */
export async function openListeningSocket(
  at: ListenOptions,
  { calls, input, probe }: { calls: SocketCalls | null; input: InputScheduler; probe: Probe },
  accepted: (socket: Socket) => void,
): Promise<ListeningSocket> {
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
      enableKeepalive(socket, calls);
      accepted(socket);
    });
  const first: NativeServer = create();
  let backlogSize = BACKLOG_MAX;
  const resize = (size: number): void => first._handle?.listen((backlogSize = size));
  const discard = (left: number): void => {
    for (let i = 0; i < DISCARDS_PER_ITERATION; i++) {
      // gVisor rejects a size below the length of the queue, so it is set again once that is empty.
      if (!first.listening || calls?.discardConnection(fd) !== true) return resize(backlogSize);
    }
    if (left > 0) setImmediate(discard, left - DISCARDS_PER_ITERATION);
  };
  const backlog = new AcceptBacklog(input, {
    resize,
    discard: () => discard(BACKLOG_MAX),
  });
  await once(first.listen({ ...at, backlog: BACKLOG_MAX }), 'listening');
  const servers = [first];
  const address = first.address();
  const port = typeof address === 'object' ? (address?.port ?? 0) : 0;
  const fd = first._handle?.fd ?? -1;
  if (calls !== null && port !== 0 && fd >= 0) {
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
