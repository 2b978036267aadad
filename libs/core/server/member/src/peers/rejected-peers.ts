/** Records the processes that keep connecting although they are not members, for `conclavectl doctor`. */
import type { Clock } from '@conclave/base';
import type { Hello, RefusalCode } from '@conclave/wire';

const CODES: readonly unknown[] = ['removed', 'other-cluster', 'unknown-member'];
const ENTRIES_MAX = 16;
const NAME_LENGTH_MAX = 256;
/** A member that was just added or removed is rejected for a shorter time. */
const PERSISTENT_MS = 3_000;
const SILENCE_MS_MIN = 15_000;
/** Kubernetes waits up to five minutes between restarts. */
const SILENCE_MS_MAX = 360_000;

interface Attempts {
  readonly firstMs: number;
  readonly lastMs: number;
  /** After this long without an attempt, the process counts as stopped. */
  readonly silenceMs: number;
}

export class RejectedPeers {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #attempts = new Map<string, Attempts>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  get names(): string[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#attempts].flatMap(([name, { firstMs, lastMs, silenceMs }]) =>
      lastMs - firstMs >= PERSISTENT_MS && nowMs - lastMs < silenceMs ? name : [],
    );
  }

  /** `code` is null if the handshake was valid. */
  record(hello: Pick<Hello, 'name'>, code: RefusalCode | null): void {
    const name = hello.name.slice(0, NAME_LENGTH_MAX);
    if (code === null) this.#attempts.delete(name);
    if (!CODES.includes(code)) return;
    const lastMs = this.#clock.monotonicMs();
    const found = this.#attempts.get(name);
    const before =
      found && lastMs - found.lastMs < SILENCE_MS_MAX
        ? found
        : { firstMs: lastMs, lastMs, silenceMs: SILENCE_MS_MIN };
    // A supervisor doubles its delay after each restart.
    const silenceMs = Math.min(
      SILENCE_MS_MAX,
      Math.max(before.silenceMs, 3 * (lastMs - before.lastMs)),
    );
    this.#attempts.delete(name);
    this.#attempts.set(name, { firstMs: before.firstMs, lastMs, silenceMs });
    const [oldest = ''] = this.#attempts.keys();
    if (this.#attempts.size > ENTRIES_MAX) this.#attempts.delete(oldest);
  }
}
