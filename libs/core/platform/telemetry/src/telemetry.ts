/**
 * The implementation of the `Probe` port in a running process.
 *
 * Using a label, or a metric, that is not in this process's catalogue is a bug. With `strict` (in
 * tests) it throws. In production it is logged once and ignored, so that a metric cannot stop the
 * server.
 */
import {
  AssertionError,
  type LogFields,
  type LogLevel,
  METRIC_CATALOGUE,
  type MetricName,
  type MetricSpec,
  type Probe,
  type ProbeSeries,
} from '@conclave/base';
import { LoadRecorder } from './metrics/load-recorder.js';
import { Logger, type LoggerOptions } from './logging/logger.js';
import { ProcessMetrics } from './metrics/process-metrics.js';
import { RecentMetrics } from './metrics/recent.js';
import {
  type Labels,
  type MetricReading,
  MetricRegistry,
  type Series,
} from './metrics/registry.js';

export interface TelemetryOptions {
  readonly log: LoggerOptions;
  /** The metrics that this process may report. Defaults to those of members and gateways. */
  readonly catalogue?: readonly MetricSpec[];
  /** Unknown names and labels throw instead of being logged once. */
  readonly strict?: boolean;
}

const REPORTED_NAMES_MAX = 100;

export class Telemetry implements Probe {
  readonly logger: Logger;
  readonly load: LoadRecorder;
  readonly #registry: MetricRegistry;
  readonly #process: ProcessMetrics;
  readonly #recent: RecentMetrics;
  readonly #strict: boolean;
  readonly #reportedNames = new Set<string>();
  #beforeReading: (() => void)[] = [];

  /** Throws a `ConclaveError` with code `log-output` if an output of the log cannot be opened. */
  constructor(options: TelemetryOptions) {
    this.#strict = options.strict ?? false;
    this.#registry = new MetricRegistry(options.catalogue ?? METRIC_CATALOGUE);
    this.#process = new ProcessMetrics(this.#registry, process.version);
    this.#recent = new RecentMetrics(this.#registry);
    this.load = new LoadRecorder(this.#registry, Date.now());
    this.logger = new Logger({
      dropped: (lines) => this.count('conclave_log_lines_dropped_total', lines),
      ...options.log,
    });
  }

  /** Returns null if the series limit has been reached or the metric is not in the catalogue. */
  series(name: MetricName<'counter' | 'histogram'>, labels?: Labels): ProbeSeries | null {
    return this.#find(name, labels);
  }

  #find(name: string, labels: Labels | undefined): Series | null {
    try {
      const series = this.#registry.series(name, labels);
      if (series === null && name !== 'conclave_metric_series_dropped_total') {
        this.count('conclave_metric_series_dropped_total', 1);
      }
      return series;
    } catch (error) {
      if (this.#strict || !(error instanceof AssertionError)) throw error;
      this.#reportInvalidMetric(name, error.message);
      return null;
    }
  }

  #reportInvalidMetric(name: string, why: string): void {
    if (this.#reportedNames.has(name) || this.#reportedNames.size >= REPORTED_NAMES_MAX) return;
    this.#reportedNames.add(name);
    this.log('error', 'metric is not in the catalogue', { metric: name, error: why });
  }

  count(name: MetricName<'counter'>, by = 1, labels?: Labels): void {
    this.#find(name, labels)?.add(by);
  }

  gauge(name: MetricName<'gauge'>, value: number, labels?: Labels): void {
    this.#find(name, labels)?.set(value);
  }

  observe(name: MetricName<'histogram'>, value: number, labels?: Labels): void {
    this.#find(name, labels)?.observe(value);
  }

  log(level: LogLevel, message: string, fields?: LogFields): void {
    this.logger.log(level, message, fields);
  }

  /** Sets an info gauge, whose value is in its label, and removes its previous series. */
  info(name: MetricName<'gauge'>, labels: Labels): void {
    this.#registry.clear(name);
    this.gauge(name, 1, labels);
  }

  /** Returns the labels and the current value of each series of a gauge. */
  samples(name: MetricName<'gauge'>): { readonly labels: Labels; readonly value: number }[] {
    return this.#registry.allSeries(name).map(({ values, value }) => ({ labels: values, value }));
  }

  remove(name: MetricName<'gauge'>, labels: Labels): void {
    this.#registry.remove(name, labels);
  }

  /** Removes all series of a metric with labels. */
  clear(name: MetricName): void {
    this.#registry.clear(name);
  }

  beforeReading(task: () => void): void {
    this.#beforeReading.push(task);
  }

  #collect(): void {
    const tasks = this.#beforeReading;
    this.#beforeReading = [];
    for (const task of tasks) task();
    this.#process.collect();
    this.#recent.collect();
  }

  /** Updates the recent metrics and the load history. Call about once a second. */
  tick(nowMs: number): void {
    this.#recent.tick(nowMs);
    this.load.tick(Date.now());
  }

  /** Returns the body of `/metrics`, optionally limited to the given name prefixes. */
  exposition(prefixes: readonly string[] = []): string {
    this.#collect();
    return this.#registry.text(prefixes);
  }

  /** Returns the current value of every metric, for the OTLP exporter. */
  readings(): readonly MetricReading[] {
    this.#collect();
    return this.#registry.readings();
  }

  /** Calls `done` when the log is flushed. */
  close(done: () => void): void {
    this.logger.close(done);
  }
}

const NO_SERIES: ProbeSeries = Object.freeze({ add() {}, observe() {} });

/**
 * Logs as usual but records no metrics. It is used only by the build that measures the cost of
 * metrics.
 */
export class SilentTelemetry extends Telemetry {
  override count(): void {}

  override gauge(): void {}

  override observe(): void {}

  override series(): ProbeSeries {
    return NO_SERIES;
  }
}
