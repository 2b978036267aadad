/**
 * Our registry as OpenTelemetry's metric data. Names, help and buckets stay those of the catalogue, so
 * a dashboard finds the same names whether a metric was scraped or pushed.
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
  readonly #sinceLast: SinceLast | null;
  /** Sums and buckets count from here. */
  #startTime: HrTime;

  constructor(
    read: () => readonly MetricReading[],
    wallMs: () => number,
    temporality: Temporality = 'cumulative',
  ) {
    this.#read = read;
    this.#wallMs = wallMs;
    this.#sinceLast = temporality === 'delta' ? new SinceLast() : null;
    this.#startTime = hrTime(wallMs());
  }

  collect(): Promise<CollectionResult> {
    const endTime = hrTime(this.#wallMs());
    const readings = this.#sinceLast?.of(this.#read()) ?? this.#read();
    const metrics = readings.map((reading) => this.#metric(reading, endTime));
    if (this.#sinceLast !== null) this.#startTime = endTime;
    const scopeMetrics = [{ scope: SCOPE, metrics }];
    return Promise.resolve({
      resourceMetrics: { resource: emptyResource(), scopeMetrics },
      errors: [],
    });
  }

  #metric({ spec, points }: MetricReading, endTime: HrTime): MetricData {
    const isDelta = this.#sinceLast !== null && spec.type !== 'gauge';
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

/** What counters and histograms have grown by from one reading to the next. */
class SinceLast {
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
 * Prometheus gives every monotonic sum the ending `_total`, and takes the word away elsewhere. A counter of
 * etcd's that is not called so (`etcd_server_health_success`) keeps its name as a sum that is not declared to
 * be monotonic.
 */
function endsInTotal(name: string): boolean {
  return name.split('_').indexOf('total') === name.split('_').length - 1;
}

/**
 * From the end of the name, as Prometheus has it; UCUM's words. None for a plain number: Prometheus appends
 * every unit that a name lacks, and `_ratio` for a gauge of unit 1.
 */
export function unitOf(name: string): string {
  const base = name.replace(/_total$/, '');
  if (base.endsWith('_milliseconds')) return 'ms';
  if (base.endsWith('_seconds')) return 's';
  if (base.endsWith('_bytes')) return 'By';
  return '';
}
