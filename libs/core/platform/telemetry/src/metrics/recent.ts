/**
 * Derives gauges for the last few minutes from cumulative counters and histograms, for clients such
 * as `conclavectl doctor` that read the metrics only once. Each source is copied once a minute, and
 * the gauge covers the time since the oldest copy.
 */
import type { MetricRegistry, Series } from './registry.js';

const EVERY_MS = 60_000;
/**
 * The slowest one in this many observations, and at least `OUTLIERS_MIN`, are ignored as outliers.
 */
const OUTLIER_RATIO = 100;
const OUTLIERS_MIN = 5;
/** With fewer observations, the result would be dominated by start-up. */
const OBSERVATIONS_MIN = 50;

interface Row {
  readonly from: string;
  readonly minutes: number;
}

const ROWS: Readonly<Record<string, Row>> = {
  conclave_recent_event_loop_delay_seconds: {
    from: 'conclave_event_loop_delay_seconds',
    minutes: 10,
  },
  conclave_recent_leader_changes: { from: 'etcd_server_leader_changes_seen_total', minutes: 60 },
  conclave_recent_wal_fsync_seconds: { from: 'etcd_disk_wal_fsync_duration_seconds', minutes: 10 },
};

interface RecentSource {
  readonly from: Series;
  readonly to: Series;
  readonly copiesMax: number;
  /** Oldest first. */
  readonly copies: (readonly number[])[];
}

export class RecentMetrics {
  readonly #sources: readonly RecentSource[];
  #copiedMs = Number.NEGATIVE_INFINITY;

  /** Skips metrics that are not in the registry. */
  constructor(registry: MetricRegistry) {
    this.#sources = Object.entries(ROWS).flatMap(([name, { from, minutes }]) => {
      const known = registry.has(name) && registry.has(from);
      const [source, to] = known ? [from, name].map((one) => registry.series(one, undefined)) : [];
      return source && to ? [{ from: source, to, copiesMax: minutes, copies: [] }] : [];
    });
  }

  /** Call about once a second. */
  tick(nowMs: number): void {
    if (nowMs - this.#copiedMs < EVERY_MS) return;
    this.#copiedMs = nowMs;
    for (const { from, copiesMax, copies } of this.#sources) {
      copies.push(countsOf(from));
      if (copies.length > copiesMax) copies.shift();
    }
  }

  /** Updates the gauges. */
  collect(): void {
    for (const { from, to, copies } of this.#sources) {
      const [oldest = []] = copies;
      const counts = countsOf(from).map((count, i) => count - (oldest[i] ?? 0));
      to.set(from.bounds.length > 0 ? exceeded(counts, from.bounds) : (counts[0] ?? 0));
    }
  }
}

function countsOf(series: Series): readonly number[] {
  return series.bounds.length > 0 ? Array.from(series.bucketCounts) : [series.value];
}

/** Returns the highest bucket bound that is exceeded by more than the outliers, or 0. */
function exceeded(counts: readonly number[], bounds: readonly number[]): number {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total < OBSERVATIONS_MIN) return 0;
  const outliers = Math.max(OUTLIERS_MIN, total / OUTLIER_RATIO);
  let above = 0;
  for (let i = bounds.length; i > 0; i--) {
    above += counts[i] ?? 0;
    if (above > outliers) return bounds[i - 1] ?? 0;
  }
  return 0;
}
