/** Merges the members' load histories into cluster-wide request rates and p99 latencies. */
import type { LoadHistory as MemberHistory, LoadSample } from '@conclave/wire';

export interface LoadPoint {
  /** The end of the interval, by the browser's clock. */
  readonly atMs: number;
  /** Requests per second. */
  readonly reads: number;
  readonly writes: number;
  /** p99 latencies; null if there were no requests. */
  readonly readMs: number | null;
  readonly writeMs: number | null;
  /** The highest p99 WAL sync latency of any member. */
  readonly diskMs: number | null;
}

export interface ClusterLoad {
  readonly points: readonly LoadPoint[];
  /** Members whose history is missing for part of the period, so that the rates may be too low. */
  readonly incomplete: readonly bigint[];
}

const SPAN_MS = 3_600_000;
/** Latencies are computed over a sliding window, so that a few requests are enough for a line. */
const LATENCY_WINDOW_MS = 30_000;
/** The chart waits this long for a member's next sample before it continues without that member. */
const LATE_MS = 10_000;
/** Members of a new cluster do not all start at the same moment. */
const START_TOLERANCE_MS = 60_000;
const QUANTILE = 0.99;

type Histogram = 'reads' | 'writes' | 'syncs';

interface Track {
  /** The latest response. Its times are by the member's clock. */
  readonly history: MemberHistory;
  readonly startMs: number;
  /** By `timeMs`. Includes samples that the member has since lost in a restart. */
  readonly samples: ReadonlyMap<number, LoadSample>;
  /** How far the member's clock is ahead of the browser's. */
  readonly skewMs: number;
}

/** A track with the offset that converts chart time to the member's time. */
type AlignedTrack = Track & { readonly offsetMs: number };

export class LoadHistory {
  readonly #tracks = new Map<bigint, Track>();

  /** The `loadSinceMs` for the next request to this member. */
  nextSinceMs(member: bigint): number {
    return this.#tracks.get(member)?.history.endMs ?? 1;
  }

  add(member: bigint, history: MemberHistory, skewMs: number): void {
    if (history.intervalMs === 0) return;
    const known = this.#tracks.get(member);
    const startMs = Math.min(known?.startMs ?? history.startMs, history.startMs);
    const samples = [...(known?.samples.values() ?? []), ...history.samples]
      .filter(({ timeMs }) => timeMs >= history.endMs - SPAN_MS && timeMs < history.endMs)
      .map((sample) => [sample.timeMs, sample] as const);
    this.#tracks.set(member, { history, startMs, samples: new Map(samples), skewMs });
  }

  /** Discards the history of any member that is not in `members`. */
  merge(members: readonly bigint[]): ClusterLoad {
    for (const id of this.#tracks.keys()) if (!members.includes(id)) this.#tracks.delete(id);
    const [reference] = this.#tracks.values();
    if (reference === undefined) return { points: [], incomplete: members };
    const { intervalMs } = reference.history;
    const tracks = [...this.#tracks].map(([id, track]) => {
      const offsetMs = Math.round((track.skewMs - reference.skewMs) / intervalMs) * intervalMs;
      const [fromMs, toMs] = [track.startMs - offsetMs, track.history.endMs - offsetMs];
      return { ...track, id, offsetMs, fromMs, toMs };
    });
    const newestMs = Math.max(...tracks.map(({ toMs }) => toMs));
    const current = tracks.filter(({ toMs }) => toMs >= newestMs - LATE_MS);
    const endMs = Math.min(...current.map(({ toMs }) => toMs));
    const startMs = Math.max(endMs - SPAN_MS, Math.min(...tracks.map(({ fromMs }) => fromMs)));
    const points: LoadPoint[] = [];
    for (let timeMs = startMs; timeMs < endMs; timeMs += intervalMs) {
      const atMs = timeMs + intervalMs - reference.skewMs;
      points.push({ atMs, ...valuesAt(tracks, timeMs, intervalMs) });
    }
    const complete = current.filter(({ fromMs }) => fromMs <= startMs + START_TOLERANCE_MS);
    return { points, incomplete: members.filter((id) => !complete.some((one) => one.id === id)) };
  }
}

function valuesAt(
  tracks: readonly AlignedTrack[],
  timeMs: number,
  intervalMs: number,
): Omit<LoadPoint, 'atMs'> {
  const rate = (histogram: Histogram): number =>
    sum(
      tracks.map(({ samples, offsetMs }) => {
        const sample = samples.get(timeMs + offsetMs);
        return sample?.durationMs ? (1_000 * sum(sample[histogram])) / sample.durationMs : 0;
      }),
    );
  const p99 = (of: readonly AlignedTrack[], histogram: Histogram): number | null => {
    const buckets = new Map<number, number>();
    for (const track of of) {
      for (let ageMs = 0; ageMs < LATENCY_WINDOW_MS; ageMs += intervalMs) {
        addBuckets(buckets, track, histogram, timeMs - ageMs);
      }
    }
    return quantileMs(buckets);
  };
  const disks = tracks.flatMap((track) => p99([track], 'syncs') ?? []);
  return {
    reads: rate('reads'),
    writes: rate('writes'),
    readMs: p99(tracks, 'reads'),
    writeMs: p99(tracks, 'writes'),
    diskMs: disks.length === 0 ? null : Math.max(...disks),
  };
}

/** `buckets` maps an upper bound in microseconds to a count. */
function addBuckets(
  buckets: Map<number, number>,
  { history, samples, offsetMs }: AlignedTrack,
  histogram: Histogram,
  timeMs: number,
): void {
  const bounds = histogram === 'syncs' ? history.syncBoundsUs : history.requestBoundsUs;
  for (const [i, count] of samples.get(timeMs + offsetMs)?.[histogram].entries() ?? []) {
    const bound = bounds[i] ?? Number.POSITIVE_INFINITY;
    buckets.set(bound, (buckets.get(bound) ?? 0) + count);
  }
}

/** Interpolates linearly within a bucket, like Prometheus's `histogram_quantile`. */
function quantileMs(buckets: ReadonlyMap<number, number>): number | null {
  let rank = sum([...buckets.values()]) * QUANTILE;
  if (rank === 0) return null;
  let lowerUs = 0;
  for (const [upperUs, count] of [...buckets].toSorted(([a], [b]) => a - b)) {
    if (upperUs === Number.POSITIVE_INFINITY) break;
    if (count >= rank) return (lowerUs + ((upperUs - lowerUs) * rank) / count) / 1_000;
    rank -= count;
    lowerUs = upperUs;
  }
  return lowerUs / 1_000;
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
