import { timerMs } from '@conclave/base';

/** Pauses a background loop. Closing it ends the current pause and all later ones immediately. */
export class Sleeper {
  #isClosed = false;
  #wake: (() => void) | null = null;

  get isClosed(): boolean {
    return this.#isClosed;
  }

  sleep(ms: number): Promise<void> {
    if (this.#isClosed) return Promise.resolve();
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, timerMs(ms));
      this.#wake = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  }

  /** Ends the current pause. */
  wake(): void {
    this.#wake?.();
  }

  close(): void {
    this.#isClosed = true;
    this.wake();
  }
}
