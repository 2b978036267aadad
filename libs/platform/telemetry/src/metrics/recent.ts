/**
 * What counters and histograms, which count since the start of the process, say of the last minutes: for who
 * looks once and has nothing to compare with (`conclavectl doctor`).
 *
 * A copy of each is kept once a minute; what came since the oldest copy is told.
 */
import type { MetricRegistry, Series } from './registry.js';

const EVERY_MS = 60_000;
/** Of a histogram, one observation in so many may be worse than what is told, and always a few. */
const SPARED_OF = 100;
const SPARED_MIN = 5;
/** Fewer tell nothing: a start is busy. */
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

interface Watched {
  readonly from: Series;
  readonly to: Series;
  readonly copiesMax: number;
  /** The oldest first. */
  readonly copies: (readonly number[])[];
}

export class RecentMetrics {
  readonly #watched: readonly Watched[];
  #copiedMs = Number.NEGATIVE_INFINITY;

  /** Only of what the registry has. */
  constructor(registry: MetricRegistry) {
    this.#watched = Object.entries(ROWS).flatMap(([name, { from, minutes }]) => {
      const known = registry.has(name) && registry.has(from);
      const [source, to] = known ? [from, name].map((one) => registry.series(one, undefined)) : [];
      return source && to ? [{ from: source, to, copiesMax: minutes, copies: [] }] : [];
    });
  }

  /** To be called every second or so. */
  tick(nowMs: number): void {
    if (nowMs - this.#copiedMs < EVERY_MS) return;
    this.#copiedMs = nowMs;
    for (const { from, copiesMax, copies } of this.#watched) {
      copies.push(countsOf(from));
      if (copies.length > copiesMax) copies.shift();
    }
  }

  /** Sets the gauges as of now. */
  collect(): void {
    for (const { from, to, copies } of this.#watched) {
      const [oldest = []] = copies;
      const counts = countsOf(from).map((count, i) => count - (oldest[i] ?? 0));
      to.set(from.bounds.length > 0 ? exceeded(counts, from.bounds) : (counts[0] ?? 0));
    }
  }
}

function countsOf(series: Series): readonly number[] {
  return series.bounds.length > 0 ? Array.from(series.bucketCounts) : [series.value];
}

/** The highest bound that more than the spared observations lie above; 0: there is none. */
function exceeded(counts: readonly number[], bounds: readonly number[]): number {
  const total = counts.reduce((sum, count) => sum + count, 0);
  if (total < OBSERVATIONS_MIN) return 0;
  const spared = Math.max(SPARED_MIN, total / SPARED_OF);
  let above = 0;
  for (let i = bounds.length; i > 0; i--) {
    above += counts[i] ?? 0;
    if (above > spared) return bounds[i - 1] ?? 0;
  }
  return 0;
}
