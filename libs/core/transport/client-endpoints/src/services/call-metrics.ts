/** The metrics and traces of client calls. */
import { isUtf8 } from 'node:buffer';
import {
  type CallObserver,
  type Metadata,
  type MetricName,
  type Probe,
  type ProbeSeries,
  type RequestHeaders,
  STATUS_NAMES,
  type StatusCode,
  type TraceSpan,
  type Tracer,
  assertDefined,
  fromByteString,
  seriesOf,
} from '@conclave/base';
import { describeRequest, type MethodRow } from '@conclave/wire';

const MS_PER_S = 1000;

/** The limit on the warnings for one method. */
const SLOW_CALLS_PER_SECOND_MAX = 5;

/**
 * The metrics of one gRPC method. The series are resolved once, so a call performs no lookups. As
 * in etcd, counters start at 0, because `rate()` misses the first increment of a new series.
 */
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
  #logSecond = 0;
  #loggedCalls = 0;
  #omittedCalls = 0;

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

  /** Logs etcd's warning. In an overload every call is slow, and logging them all would deepen it. */
  #logSlowCall(tookMs: number, address: string, request: Uint8Array, responseBytes: number): void {
    const second = Math.floor(this.nowMs() / MS_PER_S);
    if (second !== this.#logSecond) [this.#logSecond, this.#loggedCalls] = [second, 0];
    if (++this.#loggedCalls > SLOW_CALLS_PER_SECOND_MAX) return void this.#omittedCalls++;
    this.#probe.log('warn', 'request stats', {
      'time spent': `${tookMs.toFixed(3)}ms`,
      remote: address,
      'response type': this.method.path,
      'request size': request.length,
      'response size': responseBytes,
      'request content': describeRequest(this.method.request, request),
      ...(this.#omittedCalls > 0 && { 'omitted requests': this.#omittedCalls }),
    });
    this.#omittedCalls = 0;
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

/** Records the metrics of client calls that share one set of request headers, and samples traces. */
export class ClientCallObserver implements CallObserver {
  readonly headers: RequestHeaders;
  readonly takesOneMessage: boolean;
  readonly #meter: MethodMeter;
  readonly #version: ProbeSeries | null;
  readonly #tracer: Tracer | null;

  /** `version` counts calls by the client's API version, and is null if that is invalid. */
  constructor(
    headers: RequestHeaders,
    meter: MethodMeter,
    version: ProbeSeries | null,
    tracer: Tracer | null,
  ) {
    this.headers = headers;
    this.takesOneMessage = meter.takesOneMessage;
    this.#meter = meter;
    this.#version = version;
    this.#tracer = meter.isTraced ? tracer : null;
  }

  /** Reads the clock only if the duration will be needed. */
  startTime(): number {
    return this.#meter.isTimed ? this.#meter.nowMs() : 0;
  }

  started(): TraceSpan | null {
    this.#version?.add(1);
    this.#meter.started.add(1);
    return this.#tracer === null ? null : this.#tracer.call(this.headers, true);
  }

  received(message: Uint8Array): void {
    this.#meter.received.add(1);
    this.#meter.receivedBytes.add(message.length);
  }

  sent(messages: number, bytes: number): void {
    this.#meter.sent.add(messages);
    this.#meter.sentBytes.add(bytes);
  }

  ended(code: StatusCode, startMs: number, request: Uint8Array, responseBytes: number): void {
    this.#meter.recordEnd(code, startMs, this.headers.peer.address, request, responseBytes);
  }
}

const VERSIONS_MAX = 64;
/** Above `VERSIONS_MAX`, only these 20 labels are added, so invented versions cannot hide real ones. */
const MINOR_VERSION = /^3\.1?\d(?!\d)/;
const VERSION_CHARS_MAX = 32;
const UNKNOWN = 'unknown';

/** Each series is created by its first call. */
interface VersionSeries {
  readonly version: string;
  unary: ProbeSeries | null;
  stream: ProbeSeries | null;
}

function emptySeries(version: string): VersionSeries {
  return { version, unary: null, stream: null };
}

function isVersion(value: string): boolean {
  return value.length <= VERSION_CHARS_MAX && /^[0-9]+\.[0-9]+[0-9A-Za-z.+-]*$/.test(value);
}

/**
 * Counts calls by their `client-api-version` metadata in `etcd_server_client_requests_total`. The
 * label is untrusted input, so its format and its cardinality are limited.
 */
export class ClientVersions {
  readonly #probe: Probe;
  readonly #unknown = emptySeries(UNKNOWN);
  readonly #known = new Map<string, VersionSeries>();

  constructor(probe: Probe) {
    this.#probe = probe;
  }

  /**
   * Returns the series that counts calls with this metadata, or null if the version is not UTF-8.
   */
  seriesOf(metadata: Metadata, isUnary: boolean): ProbeSeries | null {
    const version = metadata.get('client-api-version');
    let entry = version === undefined ? this.#unknown : this.#known.get(version);
    if (entry === undefined) {
      if (!isUtf8(fromByteString(version as string))) return null;
      entry = this.#register(version as string);
    }
    if (isUnary) return (entry.unary ??= this.#series(entry, 'unary'));
    return (entry.stream ??= this.#series(entry, 'stream'));
  }

  #series({ version }: VersionSeries, type: string): ProbeSeries {
    const labels = Object.freeze({ type, client_api_version: version });
    return seriesOf(this.#probe, 'etcd_server_client_requests_total', labels);
  }

  #register(version: string): VersionSeries {
    if (!isVersion(version)) return this.#unknown;
    const label = this.#known.size < VERSIONS_MAX ? version : MINOR_VERSION.exec(version)?.[0];
    if (label === undefined) return this.#unknown;
    const entry = this.#known.get(label) ?? emptySeries(label);
    this.#known.set(label, entry);
    return entry;
  }
}
