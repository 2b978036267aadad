import { type Probe, type ProbeSeries, assertLt, seriesOf } from '@conclave/base';
import type { Applied } from '@conclave/statemachine';

const MS_PER_S = 1_000;
/** Bounds the number of metric series. */
const OPERATIONS_MAX = 64;

/** The series of one operation, created on first use. */
interface Operation {
  succeeded: ProbeSeries | null;
  failed: ProbeSeries | null;
}

/** Records `etcd_server_apply_duration_seconds` by operation and success, and caches the series. */
export class ApplyDurations {
  readonly #probe: Probe;
  readonly #operations = new Map<string, Operation>();
  /** The previous entry's operation, which the next entry usually repeats. */
  #lastName = '';
  #last: Operation = { succeeded: null, failed: null };

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /** Records that an entry took `ms` to apply. Skips empty entries and configuration changes. */
  observe({ operation, result }: Applied, ms: number): void {
    if (operation === '') return;
    if (operation !== this.#lastName) this.#turnTo(operation);
    const one = this.#last;
    const series = result.ok
      ? (one.succeeded ??= this.#series(operation, 'true'))
      : (one.failed ??= this.#series(operation, 'false'));
    series.observe(ms / MS_PER_S);
  }

  #turnTo(name: string): void {
    let one = this.#operations.get(name);
    if (one === undefined) {
      assertLt(
        this.#operations.size,
        OPERATIONS_MAX,
        'ApplyDurations: the number of operations is bounded',
      );
      one = { succeeded: null, failed: null };
      this.#operations.set(name, one);
    }
    this.#lastName = name;
    this.#last = one;
  }

  #series(op: string, success: string): ProbeSeries {
    const labels = Object.freeze({ version: 'v3', op, success });
    return seriesOf(this.#probe, 'etcd_server_apply_duration_seconds', labels);
  }
}
