/**
 * Stores metric values and renders them in Prometheus's text format.
 *
 * A metric without labels has one series, which starts at 0. A labelled series is created on first
 * use. A frozen label object is cached by identity, so a caller that reuses it pays for one WeakMap
 * lookup and builds no string.
 *
 * Invariant: a metric has at most `SERIES_MAX` series, even if its labels come from external input.
 */
import { type MetricSpec, assert, assertDefined } from '@conclave/base';

export type Labels = Readonly<Record<string, string>>;

const SERIES_MAX = 4096;
const LABEL_CHARS_MAX = 256;
const NO_LABELS: Labels = Object.freeze({});
const SEPARATOR = '\u0000';

/** One time series. Hot paths keep a reference to it. */
export class Series {
  /** The value of a counter or gauge, or the sum of a histogram. */
  value = 0;
  /** The number of observations in a histogram. */
  count = 0;
  readonly labels: string;
  /** The labels as an object. `labels` has them formatted. */
  readonly values: Labels;
  /** Observations per bucket, not cumulative. The last bucket is +Inf. */
  readonly #counts: Float64Array | null;
  /** The upper bounds of the buckets, without +Inf. Empty unless this is a histogram. */
  readonly bounds: readonly number[];

  constructor(labels: string, values: Labels, bounds: readonly number[] | null) {
    this.labels = labels;
    this.values = values;
    this.bounds = bounds ?? [];
    this.#counts = bounds === null ? null : new Float64Array(bounds.length + 1);
  }

  add(by: number): void {
    assert(by >= 0, 'a counter never decreases');
    this.value += by;
  }

  set(value: number): void {
    this.value = value;
  }

  observe(value: number): void {
    const counts = assertDefined(this.#counts, 'the metric is a histogram');
    const { bounds } = this;
    let i = 0;
    while (i < bounds.length && value > (bounds[i] as number)) i++;
    counts[i] = (counts[i] as number) + 1;
    this.value += value;
    this.count++;
  }

  /** A borrowed view of the observations per bucket. Empty unless this is a histogram. */
  get bucketCounts(): ArrayLike<number> {
    return this.#counts ?? [];
  }

  /** Renders the cumulative buckets, the sum and the count. */
  histogramLines(name: string): string {
    const counts = assertDefined(this.#counts, 'only a histogram has buckets');
    let total = 0;
    let out = '';
    for (let i = 0; i < counts.length; i++) {
      total += counts[i] as number;
      const bound = i === counts.length - 1 ? '+Inf' : formatFloat(this.bounds[i] as number);
      const labels = this.labels === '' ? `le="${bound}"` : `${this.labels},le="${bound}"`;
      out += `${name}_bucket{${labels}} ${formatFloat(total)}\n`;
    }
    const braces = this.labels === '' ? '' : `{${this.labels}}`;
    out += `${name}_sum${braces} ${formatFloat(this.value)}\n`;
    return `${out}${name}_count${braces} ${formatFloat(this.count)}\n`;
  }
}

class Metric {
  readonly spec: MetricSpec;
  readonly single: Series | null;
  readonly #byKey = new Map<string, Series>();
  #byObject = new WeakMap<Labels, Series>();

  constructor(spec: MetricSpec) {
    this.spec = spec;
    this.single = spec.labels.length === 0 ? this.#newSeries('', NO_LABELS) : null;
  }

  #newSeries(labels: string, values: Labels): Series {
    return new Series(labels, values, this.spec.type === 'histogram' ? this.spec.buckets : null);
  }

  /** Returns null if the series limit has been reached. */
  series(labels: Labels): Series | null {
    const known = this.#byObject.get(labels);
    if (known !== undefined) return known;
    const key = this.#keyOf(labels);
    let series = this.#byKey.get(key);
    if (series === undefined) {
      this.#check(labels);
      if (this.#byKey.size >= SERIES_MAX) return null;
      const text = formatLabels(this.spec.labels, labels, LABEL_CHARS_MAX);
      series = this.#newSeries(text, cutValues(labels));
      this.#byKey.set(key, series);
    }
    if (Object.isFrozen(labels)) this.#byObject.set(labels, series);
    return series;
  }

  #keyOf(labels: Labels): string {
    let key = '';
    for (const name of this.spec.labels) key += (labels[name] ?? '') + SEPARATOR;
    return key;
  }

  remove(labels: Labels): void {
    this.#byKey.delete(this.#keyOf(labels));
    this.#byObject = new WeakMap();
  }

  /** Removes all series. */
  clear(): void {
    this.#byKey.clear();
    this.#byObject = new WeakMap();
  }

  #check(labels: Labels): void {
    for (const [name, value] of Object.entries(labels)) {
      assert(this.spec.labels.includes(name), 'the label is in the catalogue');
      const values = this.spec.values[name];
      assert(values === undefined || values.includes(value), 'the label value is in the catalogue');
    }
    for (const name of this.spec.labels)
      assert(Object.hasOwn(labels, name), 'every label is given');
  }

  get all(): Series[] {
    return this.single === null ? [...this.#byKey.values()] : [this.single];
  }

  text(): string {
    const { name, type, help } = this.spec;
    const { all } = this;
    if (all.length === 0) return '';
    all.sort((a, b) => (a.labels < b.labels ? -1 : a.labels > b.labels ? 1 : 0));
    let out = `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
    for (const series of all) {
      if (type === 'histogram') out += series.histogramLines(name);
      else if (series.labels === '') out += `${name} ${formatFloat(series.value)}\n`;
      else out += `${name}{${series.labels}} ${formatFloat(series.value)}\n`;
    }
    return out;
  }
}

/** The current values of one metric, for the OTLP exporter. */
export interface MetricReading {
  readonly spec: MetricSpec;
  readonly points: readonly MetricPoint[];
}

export interface MetricPoint {
  readonly labels: Labels;
  /** For a histogram, the sum. */
  readonly value: number;
  /** The number of observations, or 0 unless this is a histogram. */
  readonly count: number;
  /**
   * Observations per bucket, not cumulative, ending with +Inf. Empty unless this is a histogram.
   */
  readonly counts: readonly number[];
}

function cutValues(labels: Labels): Labels {
  const values: Record<string, string> = {};
  for (const [name, value] of Object.entries(labels))
    values[name] = value.slice(0, LABEL_CHARS_MAX);
  return values;
}

/** All metrics of a process. */
export class MetricRegistry {
  readonly #metrics = new Map<string, Metric>();

  constructor(catalogue: readonly MetricSpec[]) {
    for (const spec of [...catalogue].sort((a, b) => (a.name < b.name ? -1 : 1))) {
      assert(!this.#metrics.has(spec.name), 'a name is in the catalogue once');
      this.#metrics.set(spec.name, new Metric(spec));
    }
  }

  has(name: string): boolean {
    return this.#metrics.has(name);
  }

  /** Returns the series, creating it if necessary, or null if the series limit has been reached. */
  series(name: string, labels: Labels | undefined): Series | null {
    const metric = this.#metrics.get(name);
    if (metric === undefined) assert(false, `the catalogue has no metric ${name}`);
    const found = metric as Metric;
    if (found.single !== null) return found.single;
    return found.series(assertDefined(labels, 'a labelled metric is given its labels'));
  }

  /** Returns an empty list for a metric that is not in the catalogue. */
  allSeries(name: string): readonly Series[] {
    return this.#metrics.get(name)?.all ?? [];
  }

  remove(name: string, labels: Labels): void {
    this.#metrics.get(name)?.remove(labels);
  }

  clear(name: string): void {
    this.#metrics.get(name)?.clear();
  }

  /** Returns every metric that has at least one series. */
  readings(): MetricReading[] {
    const readings: MetricReading[] = [];
    for (const metric of this.#metrics.values()) {
      const points = metric.all.map((series) => ({
        labels: series.values,
        value: series.value,
        count: series.count,
        counts: Array.from(series.bucketCounts),
      }));
      if (points.length > 0) readings.push({ spec: metric.spec, points });
    }
    return readings;
  }

  /**
   * Renders Prometheus's text format 0.0.4, sorted by name. If `prefixes` is not empty, only
   * metrics whose samples can match one of them are included.
   */
  text(prefixes: readonly string[] = []): string {
    let out = '';
    for (const [name, metric] of this.#metrics) {
      // A histogram's sample names have a suffix, so a prefix may be longer than the metric name.
      const matches = (start: string): boolean => name.startsWith(start) || start.startsWith(name);
      if (prefixes.length === 0 || prefixes.some(matches)) out += metric.text();
    }
    return out;
  }
}

const DIGITS_BEFORE_EXPONENT = 6;
const EXPONENT_MIN = -4;

/**
 * Formats numbers and labels exactly as Prometheus's Go client does, because scripts compare them
 * as text.
 *
 * As Go's `FormatFloat(v, 'g', -1, 64)`: shortest digits, an exponent outside [1e-4, 1e6).
 */
export function formatFloat(value: number): string {
  if (Number.isInteger(value) && value > -1e6 && value < 1e6) return String(value);
  if (Number.isNaN(value)) return 'NaN';
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  if (value === Number.NEGATIVE_INFINITY) return '-Inf';
  const text = value.toExponential();
  const at = text.indexOf('e');
  const exponent = Number(text.slice(at + 1));
  if (exponent >= EXPONENT_MIN && exponent < DIGITS_BEFORE_EXPONENT) return String(value);
  const digits = String(Math.abs(exponent)).padStart(2, '0');
  return `${text.slice(0, at)}e${exponent < 0 ? '-' : '+'}${digits}`;
}

function escapeValue(value: string): string {
  return value.replace(/[\\"]/g, '\\$&').replaceAll('\n', '\\n');
}

/** Returns `a="x",b="y"` without braces. Values are truncated to `charsMax`. */
function formatLabels(
  names: readonly string[],
  labels: Readonly<Record<string, string>>,
  charsMax: number,
): string {
  let out = '';
  for (const name of names) {
    const value = (labels[name] ?? '').slice(0, charsMax);
    out += `${out === '' ? '' : ','}${name}="${escapeValue(value)}"`;
  }
  return out;
}
