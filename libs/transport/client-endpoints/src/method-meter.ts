/**
 * The metrics of one gRPC method, their series found once: a call adds to them and looks nothing up.
 * All exist from the start, at 0, as at etcd: a rate over a series that appears later misses its start.
 */
import {
  assertDefined,
  type Probe,
  type ProbeSeries,
  seriesOf,
  type StatusCode,
} from '@conclave/base';
import { type MetricName, STATUS_NAMES } from '@conclave/base';

import type { MethodRow } from '@conclave/wire';

const MS_PER_S = 1000;

export class MethodMeter {
  readonly method: MethodRow;
  readonly isUnary: boolean;
  /** One request message exactly. */
  readonly takesOneMessage: boolean;
  /** Its calls may have spans: those that end by themselves. */
  readonly isTraced: boolean;
  readonly started: ProbeSeries;
  readonly received: ProbeSeries;
  readonly sent: ProbeSeries;
  /** Of all methods together. */
  readonly receivedBytes: ProbeSeries;
  readonly sentBytes: ProbeSeries;
  /** How long calls take; null: it is not measured (`--metrics=extensive`). */
  readonly seconds: ProbeSeries | null;
  readonly nowMs: () => number;
  /** Unary calls that take longer are logged; 0: none. */
  readonly slowMs: number;
  readonly #probe: Probe;
  /** By status code; made with the first call that ends so, or when metrics are read. */
  readonly #handled: ProbeSeries[] = [];

  constructor(probe: Probe, method: MethodRow, options: Omit<CallMeter, 'probe'>) {
    const { labels, rule } = method;
    const { extensive, nowMs, slowMs } = options;
    this.#probe = probe;
    this.isUnary = rule.shape === 'unary';
    this.takesOneMessage = !method.clientStreaming;
    this.isTraced = rule.kind !== 'stream';
    this.slowMs = this.isUnary ? (slowMs ?? 0) : 0;
    this.method = method;
    this.nowMs = nowMs;
    this.started = made(probe, 'grpc_server_started_total', labels);
    this.received = made(probe, 'grpc_server_msg_received_total', labels);
    this.sent = made(probe, 'grpc_server_msg_sent_total', labels);
    probe.beforeReading?.(() => STATUS_NAMES.forEach((_name, code) => this.#endedWith(code)));
    this.receivedBytes = seriesOf(probe, 'etcd_network_client_grpc_received_bytes_total');
    this.sentBytes = seriesOf(probe, 'etcd_network_client_grpc_sent_bytes_total');
    this.seconds = extensive ? seriesOf(probe, 'grpc_server_handling_seconds', labels) : null;
  }

  /** etcd's line, but for what is in the request: it may be a secret. */
  #wasSlow(tookMs: number, address: string, requestBytes: number, responseBytes: number): void {
    this.#probe.log('warn', 'request stats', {
      'time spent': `${tookMs.toFixed(3)}ms`,
      remote: address,
      'response type': this.method.path,
      'request size': requestBytes,
      'response size': responseBytes,
    });
  }

  /** Somebody will ask how long its calls took. */
  get isTimed(): boolean {
    return this.seconds !== null || this.slowMs > 0;
  }

  /** A call that began at `startMs` has ended. */
  over(
    code: StatusCode,
    startMs: number,
    address: string,
    requestBytes: number,
    responseBytes: number,
  ): void {
    (this.#handled[code] ?? this.#endedWith(code)).add(1);
    if (!this.isTimed) return;
    const tookMs = this.nowMs() - startMs;
    this.seconds?.observe(tookMs / MS_PER_S);
    if (this.slowMs > 0 && tookMs > this.slowMs) {
      this.#wasSlow(tookMs, address, requestBytes, responseBytes);
    }
  }

  #endedWith(code: number): ProbeSeries {
    const grpc_code = assertDefined(STATUS_NAMES[code], 'every status code has a name');
    const labels = Object.freeze({ ...this.method.labels, grpc_code });
    return (this.#handled[code] ??= made(this.#probe, 'grpc_server_handled_total', labels));
  }
}

/** How the calls of an edge are measured. */
export interface CallMeter {
  readonly probe: Probe;
  readonly nowMs: () => number;
  /** Also measure how long calls take (`--metrics=extensive`). */
  readonly extensive: boolean;
  /** `--warning-unary-request-duration`; absent or 0: slow calls are not logged. */
  readonly slowMs?: number;
}

/** A counter that is there at 0, whatever the probe. */
function made(
  probe: Probe,
  name: MetricName<'counter'>,
  labels: Readonly<Record<string, string>>,
): ProbeSeries {
  probe.count(name, 0, labels);
  return seriesOf(probe, name, labels);
}
