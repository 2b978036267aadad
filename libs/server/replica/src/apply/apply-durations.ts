import { type Probe, type ProbeSeries, assertLt, seriesOf } from '@conclave/base';
import type { Applied } from '@conclave/statemachine';

const MS_PER_S = 1_000;
/** Bounds the number of metric series. */
const OPERATIONS_MAX = 64;

/** The series of one operation, created on first use. */
interface OperationSeries {
  succeeded: ProbeSeries | null;
  failed: ProbeSeries | null;
}

/** Records `etcd_server_apply_duration_seconds` by operation and success, and caches the series. */
export class ApplyDurations {
  readonly #probe: Probe;
  readonly #operations = new Map<string, OperationSeries>();
  /** The previous entry's operation, which the next entry usually repeats. */
  #lastName = '';
  #last: OperationSeries = { succeeded: null, failed: null };

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /** Records that an entry took `ms` to apply. Skips empty entries and configuration changes. */
  observe({ operation, result }: Applied, ms: number): void {
    if (operation === '') return;
    if (operation !== this.#lastName) this.#select(operation);
    const cached = this.#last;
    const series = result.ok
      ? (cached.succeeded ??= this.#series(operation, 'true'))
      : (cached.failed ??= this.#series(operation, 'false'));
    series.observe(ms / MS_PER_S);
  }

  #select(name: string): void {
    let cached = this.#operations.get(name);
    if (cached === undefined) {
      assertLt(
        this.#operations.size,
        OPERATIONS_MAX,
        'ApplyDurations: the number of operations is bounded',
      );
      cached = { succeeded: null, failed: null };
      this.#operations.set(name, cached);
    }
    this.#lastName = name;
    this.#last = cached;
  }

  #series(op: string, success: string): ProbeSeries {
    const labels = Object.freeze({ version: 'v3', op, success });
    return seriesOf(this.#probe, 'etcd_server_apply_duration_seconds', labels);
  }
}
