/**
 * Prints the messages of a live migration and, on a terminal, a status line with the replication
 * lag.
 */
import type { MigrationReporter } from '@conclave/migration/online';
import type { Output } from '../terminal/output.js';
import { ProgressBar } from '../terminal/progress-bar.js';

/** The number of samples over which the rate is averaged. */
const SAMPLES_MAX = 10;

interface Sample {
  readonly ms: number;
  readonly sourceRevision: number;
  readonly targetRevision: number;
}

export class ConsoleReporter implements MigrationReporter {
  readonly #out: Output;
  /** Null if standard error is not a terminal. */
  readonly #terminal: Output | null;
  #samples: Sample[] = [];
  #drawn = false;

  constructor(out: Output, terminal: Output | null) {
    this.#out = out;
    this.#terminal = terminal;
  }

  bar(label: string): ProgressBar {
    this.end();
    return new ProgressBar(label, this.#terminal);
  }

  log(text: string): void {
    this.end();
    this.#out.print(text);
  }

  lag(targetRevision: number, sourceRevision: number): void {
    if (this.#terminal === null) return;
    const ms = performance.now();
    const behind = Math.max(0, sourceRevision - targetRevision);
    // The time lag is the age of the first sample in which the source was ahead of the target's
    // current revision.
    const since = this.#samples.find((sample) => sample.sourceRevision > targetRevision);
    const late = behind === 0 ? 0 : (ms - (since?.ms ?? ms)) / 1_000;
    this.#samples.push({ ms, sourceRevision, targetRevision });
    if (this.#samples.length > 1_000) this.#samples = this.#samples.slice(-500);
    const first = this.#samples.at(-SAMPLES_MAX) ?? this.#samples[0];
    const seconds = (ms - (first?.ms ?? ms)) / 1_000;
    const rate =
      seconds > 0
        ? Math.round((targetRevision - (first?.targetRevision ?? targetRevision)) / seconds)
        : 0;
    this.#terminal.text(
      `\r\x1b[Kreplicated to revision ${targetRevision}, lag ${behind} (${late.toFixed(1)} s), ${rate} revisions/s`,
    );
    this.#drawn = true;
  }

  /** Ends the status line. */
  end(): void {
    if (this.#drawn) this.#terminal?.text('\n');
    this.#drawn = false;
  }
}
