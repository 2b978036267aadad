/**
 * Adapts a standard WebSocket (or one from `ws`) to the message socket that the call protocol needs.
 */
import type { FrameSocketEvents, MessageSocket } from '@conclave/call-mux';

/** The part of the standard `WebSocket` interface that the client uses. */
export interface WebSocketLike {
  binaryType: string;
  readonly bufferedAmount: number;
  onopen: ((event: never) => void) | null;
  onmessage: ((event: { readonly data: unknown }) => void) | null;
  /** Browsers give no cause. `ws` provides one in `message`. */
  onerror: ((event: { readonly message?: string }) => void) | null;
  onclose: ((event: { readonly code: number; readonly reason: string }) => void) | null;
  send(bytes: Uint8Array): void;
  close(code?: number, reason?: string): void;
  /** Only in `ws`: closes without the closing handshake. */
  terminate?(): void;
}

export type OpenWebSocket = (url: string) => WebSocketLike;

const NORMAL_CLOSURE = 1000;
/** Browsers do not let a page distinguish a refused connection from a rejected origin. */
const CONNECT_HINT =
  "; check that the server is running and that its --cors flag allows this page's origin";
/** WebSocket has no drain event, so `bufferedAmount` is polled. */
const DRAIN_POLL_MS = 5;

export class WebSocketAdapter implements MessageSocket {
  readonly rttMs = -1;
  readonly #ws: WebSocketLike;
  readonly #events: FrameSocketEvents;
  #isClosed = false;
  /** The message of the error event that preceded the close event. */
  #errorMessage = '';

  constructor(ws: WebSocketLike, opened: () => void, events: FrameSocketEvents) {
    this.#ws = ws;
    this.#events = events;
    ws.binaryType = 'arraybuffer';
    let hint = CONNECT_HINT;
    ws.onopen = () => {
      hint = '';
      opened();
    };
    ws.onmessage = ({ data }) => {
      if (this.#isClosed) return;
      if (data instanceof ArrayBuffer) events.message(new Uint8Array(data));
      else this.destroy('received a text frame, expected binary');
    };
    // The first error is the cause. Later ones result from closing the socket.
    ws.onerror = ({ message }) => (this.#errorMessage ||= message ?? '');
    ws.onclose = ({ code, reason }) => {
      this.#end(reason || this.#errorMessage || `closed, code ${code}${hint}`);
    };
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get bufferedBytes(): number {
    return this.#ws.bufferedAmount;
  }

  send(bytes: Uint8Array): void {
    if (!this.#isClosed) this.#ws.send(bytes);
  }

  sendAndNotify(bytes: Uint8Array): void {
    this.send(bytes);
    this.#pollUntilDrained();
  }

  #pollUntilDrained(): void {
    setTimeout(() => {
      if (this.#isClosed) return;
      if (this.#ws.bufferedAmount === 0) this.#events.drained();
      else this.#pollUntilDrained();
    }, DRAIN_POLL_MS);
  }

  close(reason: string): void {
    if (this.#isClosed) return;
    this.#ws.close(NORMAL_CLOSURE, reason.slice(0, 100));
    this.#end(reason);
  }

  destroy(reason: string): void {
    if (this.#isClosed) return;
    if (this.#ws.terminate === undefined) this.#ws.close();
    else this.#ws.terminate();
    this.#end(reason);
  }

  #end(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#events.closed(reason, 'broken');
  }
}
