/**
 * The receive window of a connection. It is refilled as bytes arrive, half a window at a time, so a
 * paused call blocks only its own stream.
 */
export class InboundWindow {
  readonly #size: number;
  #left: number;
  #used = 0;

  constructor(size: number) {
    this.#size = size;
    this.#left = size;
  }

  /** Counts received bytes. Returns false if they exceed the window. */
  take(bytes: number): boolean {
    this.#left -= bytes;
    this.#used += bytes;
    return this.#left >= 0;
  }

  /** Returns the WINDOW_UPDATE increment, or 0 if less than half the window is used. */
  refill(): number {
    if (this.#used * 2 < this.#size) return 0;
    const used = this.#used;
    this.#left += used;
    this.#used = 0;
    return used;
  }
}
