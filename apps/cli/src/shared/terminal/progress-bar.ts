/** A one-line progress bar for a terminal. */
import { formatBytes } from '@conclave/base';
import type { Output } from './output.js';

const WIDTH = 30;
const PERIOD_MS = 100;

/** Returns a bar that is drawn on standard error if that is a terminal. */
export function progressBar(
  label: string,
  err: Output,
  format?: (amount: number) => string,
): ProgressBar {
  return new ProgressBar(label, process.stderr.isTTY ? err : null, format);
}

export class ProgressBar {
  readonly #out: Output | null;
  readonly #label: string;
  readonly #format: (amount: number) => string;
  readonly #startMs = performance.now();
  #drawnMs = Number.NEGATIVE_INFINITY;
  #from: number | null = null;
  #drawn = false;

  /** Draws nothing if `out` is null. `format` formats an amount. */
  constructor(label: string, out: Output | null, format: (amount: number) => string = formatBytes) {
    this.#label = label;
    this.#format = format;
    this.#out = out;
  }

  readonly show = (done: number, of: number): void => {
    if (this.#out === null) return;
    this.#from ??= done;
    const nowMs = performance.now();
    if (done < of && nowMs - this.#drawnMs < PERIOD_MS) return;
    this.#drawnMs = nowMs;
    const part = of === 0 ? 1 : done / of;
    const filled = Math.round(part * WIDTH);
    const rate = (done - this.#from) / Math.max(0.001, (nowMs - this.#startMs) / 1_000);
    const bar = '#'.repeat(filled) + '.'.repeat(WIDTH - filled);
    const percent = String(Math.floor(part * 100)).padStart(3);
    const format = this.#format;
    const amounts = `${format(done)} of ${format(of)}, ${format(Math.round(rate))}/s`;
    const text = `${this.#label} [${bar}] ${percent}% ${amounts}`;
    this.#out.control('\r\x1b[K').text(text);
    this.#drawn = true;
  };

  end(): void {
    if (this.#drawn) this.#out?.text('\n');
    this.#drawn = false;
  }
}
