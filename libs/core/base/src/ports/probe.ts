/**
 * The port through which every package reports metrics and log lines. `@conclave/telemetry`
 * implements it, and tests can pass `NO_PROBE`. Metric names come from `metrics/catalogue.ts`. For
 * traces, see `trace.ts`.
 */
import type { MetricName } from '../metrics/catalogue.js';

export type LogLevel = 'debug' | 'info' | 'warn' | 'error' | 'fatal';

export type LogValue = string | number | boolean | bigint | null | readonly string[];
export type LogFields = Readonly<Record<string, LogValue>>;

type SeriesName = MetricName<'counter' | 'histogram'>;
type Labels = Readonly<Record<string, string>>;

/** One series of a metric. Hot paths look it up once and keep it. */
export interface ProbeSeries {
  /** Increments a counter. `by` must not be negative. */
  add(by: number): void;
  /** Records one observation in a histogram. */
  observe(value: number): void;
}

export interface Probe {
  /** Increments a counter. `labels` must match the catalogue. */
  count(name: MetricName<'counter'>, by?: number, labels?: Labels): void;
  gauge(name: MetricName<'gauge'>, value: number, labels?: Labels): void;
  /** Removes one series of a gauge with labels. */
  remove?(name: MetricName<'gauge'>, labels: Labels): void;
  /** Records one observation in a histogram, in the unit that its name ends with. */
  observe(name: MetricName<'histogram'>, value: number, labels?: Labels): void;
  log(level: LogLevel, message: string, fields?: LogFields): void;
  /**
   * Returns the series, creating it if necessary, or null if it cannot be created. This method is
   * optional, so call `seriesOf` instead.
   */
  series?(name: SeriesName, labels?: Labels): ProbeSeries | null;
  /**
   * Runs `task` once, before metrics are next read. It is for creating series that should be
   * exposed at zero.
   */
  beforeReading?(task: () => void): void;
}

export const NO_PROBE: Probe = Object.freeze({
  count() {},
  gauge() {},
  observe() {},
  log() {},
});

/** Returns the probe's own series, or else one that records by name on each call. */
export function seriesOf(probe: Probe, name: SeriesName, labels?: Labels): ProbeSeries {
  return probe.series?.(name, labels) ?? new NamedSeries(probe, name, labels);
}

class NamedSeries implements ProbeSeries {
  readonly #probe: Probe;
  readonly #name: SeriesName;
  readonly #labels: Labels | undefined;

  constructor(probe: Probe, name: SeriesName, labels: Labels | undefined) {
    this.#probe = probe;
    this.#name = name;
    this.#labels = labels;
  }

  add(by: number): void {
    this.#probe.count(this.#name as MetricName<'counter'>, by, this.#labels);
  }

  observe(value: number): void {
    this.#probe.observe(this.#name as MetricName<'histogram'>, value, this.#labels);
  }
}
