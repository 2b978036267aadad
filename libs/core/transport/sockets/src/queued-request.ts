/** An HTTP/1.1 request in the input queue. */
import type { IncomingMessage } from 'node:http';
import { SMALL_REQUEST_BYTES } from '@conclave/base';
import type { InputTask } from '@conclave/overload';

export class QueuedRequest implements InputTask {
  readonly #request: IncomingMessage;
  readonly #start: () => void;
  #isStarted = false;

  constructor(request: IncomingMessage, start: () => void) {
    this.#request = request;
    this.#start = start;
  }

  /**
   * Starts the request ahead of its turn if a body of unknown length turns out to be large: by the part that
   * has arrived with its headers, or because node:http pauses the socket when the request's buffer is full.
   */
  startIfLarge(): void {
    const { headers, socket } = this.#request;
    if (!('transfer-encoding' in headers)) return;
    const run = (): void => this.run();
    setImmediate(() => this.#request.readableLength > SMALL_REQUEST_BYTES && run());
    socket.once('pause', run);
    this.#request.once('close', () => socket.off('pause', run));
  }

  run(): void {
    if (this.#isStarted) return;
    this.#isStarted = true;
    this.#start();
  }

  drop(): void {
    if (!this.#isStarted) this.#request.socket.destroy();
  }

  hasLeft(): boolean {
    return !this.#isStarted && this.#request.destroyed;
  }
}
