/** Parses the Prometheus text format. */
import type { MetricName } from '@conclave/base';

/** Only the previous release exports this metric. */
type PreviousName = 'conclave_tls_trusts_host_store';

/** The name of a sample. A name that is not in the metric catalogue fails to compile. */
export type SeriesName =
  | MetricName
  | PreviousName
  | `${MetricName<'histogram'>}_${'bucket' | 'count' | 'sum'}`;

type Prefixes<Name> = Name extends `${infer Head}_${infer Rest}`
  ? `${Head}_${'' | Prefixes<Rest>}`
  : never;

/** A name, or the first words of some names, with which a member selects the metrics to send. */
export type SeriesPrefix = SeriesName | Prefixes<MetricName>;

/** The rest of the names that begin with `Prefix`. */
export type NameAfter<
  Prefix extends string,
  Name = SeriesName,
> = Name extends `${Prefix}${infer Rest}` ? Rest : never;

type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

const LINE = /^([a-zA-Z_:][\w:]*)(?:\{(.*)\})? (\S+)/;
const LABEL = /(\w+)="((?:[^"\\]|\\.)*)"/g;
/** The minimum number of observations for a meaningful quantile. */
const SAMPLES_MIN = 50;

export class MetricsText {
  readonly #samples = new Map<string, Sample[]>();

  constructor(text: string) {
    for (const line of text.split('\n')) {
      const match = LINE.exec(line);
      if (match === null) continue;
      const [, name = '', labelText = '', value = ''] = match;
      const labels: Record<string, string> = {};
      for (const [, label = '', labelValue = ''] of labelText.matchAll(LABEL))
        labels[label] = labelValue;
      const sample = { labels, value: numberOf(value) };
      const known = this.#samples.get(name);
      if (known === undefined) this.#samples.set(name, [sample]);
      else known.push(sample);
    }
  }

  /** Only members export their ID. */
  get isOfMember(): boolean {
    return this.#samples.has('etcd_server_id');
  }

  /** Returns all samples of a metric. */
  all(name: SeriesName): readonly Sample[] {
    return this.#samples.get(name) ?? [];
  }

  /** Returns the first sample that has the given labels, or null. */
  value(name: SeriesName, labels: Labels = {}): number | null {
    const matches = (sample: Sample): boolean =>
      Object.entries(labels).every(([label, labelValue]) => sample.labels[label] === labelValue);
    return this.all(name).find(matches)?.value ?? null;
  }

  /** Returns a label of an info metric such as `etcd_server_version`. */
  label(name: SeriesName, label: string): string | null {
    return this.all(name).find(({ value }) => value === 1)?.labels[label] ?? null;
  }

  /**
   * Returns the lower bound of the histogram bucket that contains the quantile, or null if there
   * are too few observations.
   */
  quantileLowerBound(name: MetricName<'histogram'>, quantile: number): number | null {
    const buckets = this.all(`${name}_bucket`);
    const count = this.value(`${name}_count`) ?? 0;
    if (count < SAMPLES_MIN) return null;
    const at = buckets.findIndex(({ value }) => value >= quantile * count);
    return at < 0 ? null : numberOf(buckets[at - 1]?.labels['le'] ?? '0');
  }
}

function numberOf(text: string): number {
  return text === '+Inf' ? Number.POSITIVE_INFINITY : Number(text);
}
