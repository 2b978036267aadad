/**
 * Records one hour of request and WAL sync histograms for the console's charts.
 *
 * Each sample is the growth of the existing Prometheus histograms over one interval, so the request path
 * does no extra work. Samples hold bucket counts because percentiles of different members cannot be
 * combined. An idle interval stores nothing.
 */
import type { LoadHistory, LoadSample } from '@conclave/wire';
import type { MetricRegistry, Series } from './registry.js';

const INTERVAL_MS = 5_000;
const RETENTION_MS = 3_600_000;
const REQUESTS = 'etcd_server_request_duration_seconds';
const SYNCS = 'etcd_disk_wal_fsync_duration_seconds';
const READ_TYPES: ReadonlySet<string> = new Set(['Range', 'ReadonlyTxn', 'V2Get']);

type Histograms = Pick<LoadSample, 'reads' | 'writes' | 'syncs'>;

export class LoadRecorder {
  readonly #registry: MetricRegistry;
  /** Oldest first, at most one per interval. */
  #samples: LoadSample[] = [];
  #startMs: number;
  /** When the open sample began, and the histogram totals at that time. */
  #openedMs: number;
  #totals: Histograms = { reads: [], writes: [], syncs: [] };

  /** All times are Unix milliseconds, so that the intervals of different members line up. */
  constructor(registry: MetricRegistry, wallMs: number) {
    this.#registry = registry;
    this.#startMs = intervalStart(wallMs);
    this.#openedMs = wallMs;
  }

  /** Closes the open sample if its interval has ended. Call about once a second. */
  tick(wallMs: number): void {
    const [timeMs, currentMs] = [intervalStart(this.#openedMs), intervalStart(wallMs)];
    if (currentMs === timeMs) return;
    const [before, totals] = [this.#totals, this.#readTotals()];
    const reads = growth(before.reads, totals.reads);
    const writes = growth(before.writes, totals.writes);
    const syncs = growth(before.syncs, totals.syncs);
    if (reads.length + writes.length + syncs.length > 0) {
      const durationMs = Math.min(Math.round(wallMs - this.#openedMs), RETENTION_MS);
      this.#samples.push({ timeMs, durationMs, reads, writes, syncs });
    }
    this.#totals = totals;
    this.#openedMs = wallMs;
    this.#startMs = Math.min(Math.max(this.#startMs, currentMs - RETENTION_MS), currentMs);
    // The upper limit matters when the clock is set back.
    this.#samples = this.#samples.filter(
      (sample) => sample.timeMs >= this.#startMs && sample.timeMs < currentMs,
    );
  }

  history(sinceMs: number): LoadHistory {
    return {
      intervalMs: INTERVAL_MS,
      startMs: this.#startMs,
      endMs: intervalStart(this.#openedMs),
      requestBoundsUs: this.#boundsUs(REQUESTS),
      syncBoundsUs: this.#boundsUs(SYNCS),
      samples: this.#samples.filter(({ timeMs }) => timeMs >= sinceMs),
    };
  }

  #readTotals(): Histograms {
    const requests = this.#registry.allSeries(REQUESTS);
    const isRead = ({ values }: Series): boolean => READ_TYPES.has(values['type'] ?? '');
    return {
      reads: sumBuckets(requests.filter(isRead)),
      writes: sumBuckets(requests.filter((series) => !isRead(series))),
      syncs: sumBuckets(this.#registry.allSeries(SYNCS)),
    };
  }

  #boundsUs(name: string): number[] {
    const bounds = this.#registry.allSeries(name)[0]?.bounds ?? [];
    return bounds.map((seconds) => Math.round(seconds * 1e6));
  }
}

function intervalStart(ms: number): number {
  return Math.floor(ms / INTERVAL_MS) * INTERVAL_MS;
}

function sumBuckets(all: readonly Series[]): number[] {
  const sums: number[] = [];
  for (const { bucketCounts } of all) {
    for (let i = 0; i < bucketCounts.length; i++) sums[i] = (sums[i] ?? 0) + (bucketCounts[i] ?? 0);
  }
  return sums;
}

/** Omits trailing zeros. */
function growth(before: readonly number[], after: readonly number[]): number[] {
  const counts = after.map((count, i) => count - (before[i] ?? 0));
  return counts.slice(0, counts.findLastIndex((count) => count > 0) + 1);
}
