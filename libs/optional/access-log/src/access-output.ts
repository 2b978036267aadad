/** Writes the lines of the access log without blocking, and reports those that it drops. */
import type { Probe } from '@conclave/base';
import { LogSink, type SinkFile } from '@conclave/telemetry';
import { userField } from './json-fields.js';

/** About 40,000 ordinary lines. */
const BUFFER_CHARS_MAX = 8 * 1024 * 1024;
/** The limit on lines that wait for the name of their user. */
const HELD_CHARS_MAX = 4 * 1024 * 1024;
const WARNING_INTERVAL_MS = 10_000;
/** How long shutdown waits for the names of users, and then again for the output. */
const CLOSE_STEP_MS = 250;

const WRITE_INTERVAL_MS = 10;

/** Makes a sink collect lines between its writes, because a write costs far more than a line. */
export function paced(file: SinkFile): SinkFile {
  return {
    prefix: (level) => file.prefix?.(level) ?? '',
    write: (bytes, done, repeat) =>
      file.write(
        bytes,
        (error, written) => {
          if (written === bytes.length) setTimeout(done, WRITE_INTERVAL_MS, error, written);
          else done(error, written);
        },
        repeat,
      ),
    writeSync: (bytes) => file.writeSync(bytes),
    close: () => file.close(),
  };
}

/** A line without its `user` field, which belongs between the two parts. */
export interface HeldLine {
  readonly start: string;
  readonly end: string;
}

export class AccessOutput {
  readonly #sink: LogSink;
  readonly #probe: Probe;
  readonly #held = new Set<HeldLine>();
  #heldChars = 0;
  #whenReleased: (() => void) | null = null;
  /** The number of dropped lines since the last warning. */
  #unreported = 0;
  #warningTimer: NodeJS.Timeout | null = null;
  readonly #onExit = (): void => {
    this.#sink.prepareExit();
    for (const line of this.#held) this.release(line);
  };

  constructor(file: SinkFile, probe: Probe) {
    this.#sink = new LogSink(file, (lines) => this.#dropped(lines), BUFFER_CHARS_MAX);
    this.#probe = probe;
    // An alert on the increase needs a sample from before the first loss.
    probe.count('conclave_access_log_lines_dropped_total', 0);
    // A fatal error exits without `close`.
    process.once('exit', this.#onExit);
  }

  write(line: string): void {
    this.#sink.line(line);
  }

  /** Retains a line until `release`. At the limit, writes it without a user and returns false. */
  hold(line: HeldLine): boolean {
    this.#held.add(line);
    this.#heldChars += line.start.length + line.end.length;
    if (this.#heldChars <= HELD_CHARS_MAX) return true;
    this.release(line);
    return false;
  }

  release(line: HeldLine, user: string | null = null): void {
    if (!this.#held.delete(line)) return;
    this.#heldChars -= line.start.length + line.end.length;
    this.write(line.start + userField(user) + line.end);
    if (this.#held.size === 0) this.#whenReleased?.();
  }

  /** Writes the pending lines. Those that a stalled output does not accept count as dropped. */
  async close(): Promise<void> {
    if (this.#held.size > 0) await within((done) => (this.#whenReleased = done));
    for (const line of this.#held) this.release(line);
    await within((done) => this.#sink.close(done));
    process.off('exit', this.#onExit);
    this.#dropped(this.#sink.pendingLines);
    this.#warn();
  }

  #dropped(lines: number): void {
    this.#probe.count('conclave_access_log_lines_dropped_total', lines);
    this.#unreported += lines;
    if (this.#warningTimer === null) this.#warnPeriodically();
  }

  #warnPeriodically(): void {
    this.#warningTimer = null;
    if (this.#unreported === 0) return;
    this.#warn();
    this.#warningTimer = setTimeout(() => this.#warnPeriodically(), WARNING_INTERVAL_MS).unref();
  }

  #warn(): void {
    if (this.#unreported === 0) return;
    this.#probe.log('warn', 'dropped access log lines because the output is too slow or failed', {
      count: this.#unreported,
    });
    this.#unreported = 0;
  }
}

function within(start: (done: () => void) => void): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, CLOSE_STEP_MS);
    start(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}
