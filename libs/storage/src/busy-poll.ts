/**
 * Keeps the event loop from sleeping while a short write runs on the thread pool.
 *
 * Waking a sleeping thread can take as long as a fast disk needs for the write. Polling avoids the
 * wake-up of the main thread and never blocks it: sockets and timers are served in every iteration.
 */

/** The longest time to poll for one write. */
const POLL_MS = 0.5;

export class BusyPoll {
  #lastWriteMs = 0;

  /** Polls until the returned function is called, unless the previous write was too slow to benefit. */
  start(): () => void {
    const startMs = performance.now();
    let isDone = false;
    const poll = (): void => {
      if (!isDone && performance.now() - startMs < POLL_MS) setImmediate(poll);
    };
    if (this.#lastWriteMs < POLL_MS) setImmediate(poll);
    return () => {
      isDone = true;
      this.#lastWriteMs = performance.now() - startMs;
    };
  }
}
