/**
 * What Calls travel over: a connection that carries whole binary messages in order. Room `link` has it for
 * `ws`, room `sdk` for any WebSocket.
 */

/**
 * How a connection ended. `orderly`: either side said goodbye; `broken`: it was lost, or we gave it up;
 * `violation`: the other side sent what no process of ours does.
 */
export type SocketEnd = 'orderly' | 'broken' | 'violation';

export interface FrameSocketEvents {
  message(bytes: Uint8Array): void;
  /** The socket took what was waiting: asked for only after `bufferedBytes` was high. */
  drained(): void;
  /** Once, and last. */
  closed(reason: string, end: SocketEnd): void;
}

export interface MessageSocket {
  readonly isClosed: boolean;
  /** Bytes handed to `send` that the system has not taken yet. */
  readonly bufferedBytes: number;
  /** Of the last ping, in milliseconds; -1 before the first answer. */
  readonly rttMs: number;
  /** `bytes` must not change afterwards. A closed socket drops them. */
  send(bytes: Uint8Array): void;
  /** As `send`; calls `drained` when these bytes have been taken. */
  sendAndTell(bytes: Uint8Array): void;
  /** Lets what was sent leave, then ends. */
  close(reason: string): void;
  /** Ends at once; what was not taken yet is lost. */
  destroy(reason: string, end?: SocketEnd): void;
}
