/**
 * Converts the metric registry to OpenTelemetry's metric data. Names, help texts and buckets are
 * unchanged, so a dashboard works whether the metrics are scraped or pushed.
 */
import type { MetricPoint, MetricReading } from '@conclave/telemetry';
import { type HrTime, ValueType } from '@opentelemetry/api';
import { emptyResource } from '@opentelemetry/resources';
import {
  AggregationTemporality,
  type CollectionResult,
  DataPointType,
  type MetricData,
  type MetricProducer,
} from '@opentelemetry/sdk-metrics';
import type { Temporality } from './settings.js';

const MS_PER_S = 1_000;
const NS_PER_MS = 1e6;
const SCOPE = { name: 'conclave', version: '' };

export class MetricSource implements MetricProducer {
  readonly #read: () => readonly MetricReading[];
  readonly #wallMs: () => number;
  readonly #deltas: DeltaTracker | null;
  /** The start of the interval that sums and buckets cover. */
  #startTime: HrTime;

  constructor(
    read: () => readonly MetricReading[],
    wallMs: () => number,
    temporality: Temporality = 'cumulative',
  ) {
    this.#read = read;
    this.#wallMs = wallMs;
    this.#deltas = temporality === 'delta' ? new DeltaTracker() : null;
    this.#startTime = hrTime(wallMs());
  }

  collect(): Promise<CollectionResult> {
    const endTime = hrTime(this.#wallMs());
    const readings = this.#deltas?.of(this.#read()) ?? this.#read();
    const metrics = readings.map((reading) => this.#metric(reading, endTime));
    if (this.#deltas !== null) this.#startTime = endTime;
    const scopeMetrics = [{ scope: SCOPE, metrics }];
    return Promise.resolve({
      resourceMetrics: { resource: emptyResource(), scopeMetrics },
      errors: [],
    });
  }

  #metric({ spec, points }: MetricReading, endTime: HrTime): MetricData {
    const isDelta = this.#deltas !== null && spec.type !== 'gauge';
    const base = {
      descriptor: {
        name: spec.name,
        description: spec.help,
        unit: unitOf(spec.name),
        valueType: ValueType.DOUBLE,
      },
      aggregationTemporality: isDelta
        ? AggregationTemporality.DELTA
        : AggregationTemporality.CUMULATIVE,
    };
    const time = { startTime: this.#startTime, endTime };
    if (spec.type === 'histogram') {
      const dataPoints = points.map(({ labels, value, count, counts }) => ({
        ...time,
        attributes: labels,
        value: {
          count,
          sum: value,
          buckets: { boundaries: [...spec.buckets], counts: [...counts] },
        },
      }));
      return { ...base, dataPointType: DataPointType.HISTOGRAM, dataPoints };
    }
    const dataPoints = points.map(({ labels, value }) => ({ ...time, attributes: labels, value }));
    if (spec.type === 'gauge') return { ...base, dataPointType: DataPointType.GAUGE, dataPoints };
    const isMonotonic = isDelta || endsInTotal(spec.name);
    return { ...base, dataPointType: DataPointType.SUM, isMonotonic, dataPoints };
  }
}

/** Computes how much counters and histograms have grown since the previous reading. */
class DeltaTracker {
  #last = new Map<string, MetricPoint>();

  of(readings: readonly MetricReading[]): MetricReading[] {
    const now = new Map<string, MetricPoint>();
    const grown = readings.map((reading) => {
      if (reading.spec.type === 'gauge') return reading;
      const points = reading.points.map((point) => {
        const series = `${reading.spec.name} ${JSON.stringify(point.labels)}`;
        now.set(series, point);
        return growth(point, this.#last.get(series));
      });
      return { spec: reading.spec, points };
    });
    this.#last = now;
    return grown;
  }
}

function growth(now: MetricPoint, last: MetricPoint | undefined): MetricPoint {
  if (last === undefined) return now;
  return {
    labels: now.labels,
    value: now.value - last.value,
    count: now.count - last.count,
    counts: now.counts.map((count, bucket) => count - (last.counts[bucket] ?? 0)),
  };
}

function hrTime(ms: number): HrTime {
  const seconds = Math.floor(ms / MS_PER_S);
  return [seconds, Math.round((ms - seconds * MS_PER_S) * NS_PER_MS)];
}

/**
 * Prometheus appends `_total` to every monotonic sum, and removes that word from elsewhere in the
 * name. An etcd counter without the suffix, such as `etcd_server_health_success`, keeps its name
 * only if it is exported as a non-monotonic sum.
 */
function endsInTotal(name: string): boolean {
  return name.split('_').indexOf('total') === name.split('_').length - 1;
}

/**
 * Derives the UCUM unit from the suffix of the name. A plain number gets no unit, because
 * Prometheus would append it to the name, and appends `_ratio` to a gauge with the unit 1.
 */
export function unitOf(name: string): string {
  const base = name.replace(/_total$/, '');
  if (base.endsWith('_milliseconds')) return 'ms';
  if (base.endsWith('_seconds')) return 's';
  if (base.endsWith('_bytes')) return 'By';
  return '';
}
