/**
 * The transport under a multiplexed connection: ordered delivery of binary messages. `peer-links`
 * implements it for `ws`, and the SDK for any WebSocket.
 */

/**
 * How a connection ended. `orderly`: either side closed it. `broken`: it was lost or destroyed.
 * `violation`: the peer violated the protocol.
 */
export type SocketEnd = 'orderly' | 'broken' | 'violation';

export interface FrameSocketEvents {
  message(bytes: Uint8Array): void;
  /** The socket has accepted the bytes of a `sendAndNotify`. */
  drained(): void;
  /** The final event. It is called exactly once. */
  closed(reason: string, end: SocketEnd): void;
}

export interface MessageSocket {
  readonly isClosed: boolean;
  /** The bytes passed to `send` that the operating system has not yet accepted. */
  readonly bufferedBytes: number;
  /** The round-trip time of the last ping, or -1 before the first pong. */
  readonly rttMs: number;
  /** See `Channel.sendDelayMs`. */
  readonly sendDelayMs?: number;
  /** The caller must not modify `bytes` afterwards. A closed socket discards them. */
  send(bytes: Uint8Array): void;
  /** Like `send`, and calls `drained` once the bytes have been accepted. */
  sendAndNotify(bytes: Uint8Array): void;
  /** Flushes pending data and closes the connection. */
  close(reason: string): void;
  /** Closes the connection immediately and discards pending data. */
  destroy(reason: string, end?: SocketEnd): void;
}
