/**
 * The metrics of one gRPC method. The series are resolved once, so a call performs no lookups. As
 * in etcd, counters start at 0, because `rate()` misses the first increment of a new series.
 */
import {
  assertDefined,
  type Probe,
  type ProbeSeries,
  seriesOf,
  type StatusCode,
} from '@conclave/base';
import { type MetricName, STATUS_NAMES } from '@conclave/base';

import { describeRequest, type MethodRow } from '@conclave/wire';

const MS_PER_S = 1000;

export class MethodMeter {
  readonly method: MethodRow;
  readonly isUnary: boolean;
  readonly takesOneMessage: boolean;
  /** False for long-lived streams, which get no span. */
  readonly isTraced: boolean;
  readonly started: ProbeSeries;
  readonly received: ProbeSeries;
  readonly sent: ProbeSeries;
  /** Shared by all methods. */
  readonly receivedBytes: ProbeSeries;
  readonly sentBytes: ProbeSeries;
  /** Call latency. Null without `--metrics=extensive`. */
  readonly seconds: ProbeSeries | null;
  readonly nowMs: () => number;
  /** Unary calls that take longer are logged. 0 disables this. */
  readonly slowMs: number;
  readonly #probe: Probe;
  /** Indexed by status code. Each is created on first use, or when metrics are scraped. */
  readonly #handled: ProbeSeries[] = [];

  constructor(probe: Probe, method: MethodRow, options: Omit<CallMeterOptions, 'probe'>) {
    const { labels, rule } = method;
    const { extensive, nowMs, slowMs } = options;
    this.#probe = probe;
    this.isUnary = rule.shape === 'unary';
    this.takesOneMessage = !method.clientStreaming;
    this.isTraced = rule.kind !== 'stream';
    this.slowMs = this.isUnary ? (slowMs ?? 0) : 0;
    this.method = method;
    this.nowMs = nowMs;
    this.started = zeroCounter(probe, 'grpc_server_started_total', labels);
    this.received = zeroCounter(probe, 'grpc_server_msg_received_total', labels);
    this.sent = zeroCounter(probe, 'grpc_server_msg_sent_total', labels);
    probe.beforeReading?.(() => STATUS_NAMES.forEach((_name, code) => this.#handledSeries(code)));
    this.receivedBytes = seriesOf(probe, 'etcd_network_client_grpc_received_bytes_total');
    this.sentBytes = seriesOf(probe, 'etcd_network_client_grpc_sent_bytes_total');
    this.seconds = extensive ? seriesOf(probe, 'grpc_server_handling_seconds', labels) : null;
  }

  /** Logs etcd's warning. */
  #logSlowCall(tookMs: number, address: string, request: Uint8Array, responseBytes: number): void {
    this.#probe.log('warn', 'request stats', {
      'time spent': `${tookMs.toFixed(3)}ms`,
      remote: address,
      'response type': this.method.path,
      'request size': request.length,
      'response size': responseBytes,
      'request content': describeRequest(this.method.request, request),
    });
  }

  /** Whether call durations are needed. */
  get isTimed(): boolean {
    return this.seconds !== null || this.slowMs > 0;
  }

  recordEnd(
    code: StatusCode,
    startMs: number,
    address: string,
    request: Uint8Array,
    responseBytes: number,
  ): void {
    (this.#handled[code] ?? this.#handledSeries(code)).add(1);
    if (!this.isTimed) return;
    const tookMs = this.nowMs() - startMs;
    this.seconds?.observe(tookMs / MS_PER_S);
    if (this.slowMs > 0 && tookMs > this.slowMs) {
      this.#logSlowCall(tookMs, address, request, responseBytes);
    }
  }

  #handledSeries(code: number): ProbeSeries {
    const grpc_code = assertDefined(STATUS_NAMES[code], 'every status code has a name');
    const labels = Object.freeze({ ...this.method.labels, grpc_code });
    return (this.#handled[code] ??= zeroCounter(this.#probe, 'grpc_server_handled_total', labels));
  }
}

export interface CallMeterOptions {
  readonly probe: Probe;
  readonly nowMs: () => number;
  /** Also records call latency (`--metrics=extensive`). */
  readonly extensive: boolean;
  /** `--warning-unary-request-duration`; absent or 0: slow calls are not logged. */
  readonly slowMs?: number;
}

/** Creates a counter series with the value 0. */
function zeroCounter(
  probe: Probe,
  name: MetricName<'counter'>,
  labels: Readonly<Record<string, string>>,
): ProbeSeries {
  probe.count(name, 0, labels);
  return seriesOf(probe, name, labels);
}
