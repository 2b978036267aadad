/**
 * Assembles the exporters. Spans use Conclave's own batching over the SDK's transport, and metrics
 * use the SDK's reader. `start-otlp.ts` imports this file, and with it the SDK, only if there is
 * something to export.
 *
 * At most 2,048 spans are queued (`OTEL_BSP_MAX_QUEUE_SIZE`) behind one request in flight. Further
 * spans are dropped.
 */
import { createSecureContext } from 'node:tls';
import { timerMs, type Tracer } from '@conclave/base';
import { defaultCertificates } from '@conclave/sockets';
import { OTLPMetricExporter } from '@opentelemetry/exporter-metrics-otlp-http';
import {
  convertLegacyHttpOptions,
  createOtlpHttpExportDelegate,
} from '@opentelemetry/otlp-exporter-base/node-http';
import {
  type Resource,
  detectResources,
  envDetector,
  resourceFromAttributes,
} from '@opentelemetry/resources';
import { MeterProvider, PeriodicExportingMetricReader } from '@opentelemetry/sdk-metrics';
import { MetricSource } from './metric-source.js';
import { OtlpTracer } from './otlp-tracer.js';
import { type SpanSink, requestPrefix, spanJson } from './recorded-span.js';
import type {
  OtlpPorts,
  OtlpProcess,
  OtlpSettings,
  Sampling,
  Signal,
  Temporality,
} from './settings.js';
import { ExportMonitor, type SpanBatch, SpanBatches, monitorExports } from './span-batches.js';
import { TraceIds } from './trace-context.js';

const INTERVAL_MS = 60_000;
const TIMEOUT_MS = 30_000;
const CLOCK_SLACK_MS = 2;
/** How often to check whether the wall clock has been adjusted. */
const CLOCK_CHECK_MS = 1_000;
/** OpenTelemetry's defaults for the batch span processor. */
const SPANS_MAX = 2_048;
const BATCH_SPANS_MAX = 512;
const BATCH_DELAY_MS = 5_000;

export interface Sdk {
  /** The name that is reported to the collector. */
  readonly serviceName: string;
  readonly tracer: Tracer | null;
  /** Exports what is queued and stops. It can take as long as the export timeout. */
  shutdown(): Promise<void>;
}

export function openSdk(settings: OtlpSettings, self: OtlpProcess, ports: OtlpPorts): Sdk {
  const resource = resourceOf(settings, self);
  const ends: (() => Promise<void>)[] = [];
  let tracer: Tracer | null = null;
  const { traces, metrics } = settings;
  if (traces !== null) {
    const opened = openTraces(traces, resource, ports);
    tracer = opened.tracer;
    ends.push(opened.shutdown);
  }
  if (metrics !== null) ends.push(openMetrics(metrics, resource, ports));
  return {
    serviceName: String(resource.attributes['service.name']),
    tracer,
    shutdown: async () => void (await Promise.allSettled(ends.map((end) => end()))),
  };
}

function resourceOf(settings: OtlpSettings, self: OtlpProcess): Resource {
  const own = resourceFromAttributes({
    'service.name': settings.defaultServiceName,
    'service.version': self.version,
    'service.instance.id': settings.instanceId ?? self.name,
  });
  // OTEL_RESOURCE_ATTRIBUTES overrides these defaults. An explicit service name overrides both.
  const described = own.merge(detectResources({ detectors: [envDetector] }));
  const { serviceName } = settings;
  if (serviceName === null) return described;
  return described.merge(resourceFromAttributes({ 'service.name': serviceName }));
}

function openTraces(
  { url, sampling }: Signal & { readonly sampling: Sampling },
  resource: Resource,
  ports: OtlpPorts,
): { tracer: Tracer; shutdown: () => Promise<void> } {
  const exporter = spanExporter(url);
  const watch = new ExportMonitor(ports.probe, 'traces');
  const spansMax = positive('OTEL_BSP_MAX_QUEUE_SIZE', SPANS_MAX);
  const limits = {
    spansMax,
    batchSpansMax: Math.min(positive('OTEL_BSP_MAX_EXPORT_BATCH_SIZE', BATCH_SPANS_MAX), spansMax),
    delayMs: positive('OTEL_BSP_SCHEDULE_DELAY', BATCH_DELAY_MS),
    timeoutMs: positive('OTEL_BSP_EXPORT_TIMEOUT', TIMEOUT_MS),
  };
  const batches = new SpanBatches(limits, {
    prefix: () => requestPrefix(resource.attributes, 'conclave'),
    send: (batch, done) => {
      exporter.export(batch, (result) => {
        watch.ended(result);
        done(result);
      });
    },
    after: (ms, task) => {
      const timer = setTimeout(task, timerMs(ms)).unref();
      return () => clearTimeout(timer);
    },
    dropped: (spans) => ports.probe.count('conclave_otlp_spans_dropped_total', spans),
  });
  const sink: SpanSink = {
    nowMs: wallClock(),
    ids: new TraceIds(Math.random),
    ended: (span) => {
      if (batches.admit()) batches.add(spanJson(span));
    },
  };
  const shutdown = async (): Promise<void> => {
    await new Promise<void>((done) => batches.close(done));
    await exporter.shutdown();
  };
  return { tracer: new OtlpTracer(sink, sampling, Math.random), shutdown };
}

/**
 * Creates the SDK's transport (retries, TLS, headers and compression) for bodies that are already
 * serialized.
 */
function spanExporter(url: string | null) {
  const options = convertLegacyHttpOptions(exporterOptions(url, 'TRACES'), 'TRACES', 'v1/traces', {
    'Content-Type': 'application/json',
  });
  return createOtlpHttpExportDelegate<SpanBatch, unknown>(
    options,
    // The response is ignored, because a partial success cannot be acted on.
    { serializeRequest: ({ body }) => body, deserializeResponse: () => ({}) },
    'otlp_http_json_span_exporter',
    { name: 'span', countItems: ({ spans }) => spans },
    undefined,
  );
}

/** Trusts the host's CAs, unless the SDK's variables configure TLS, which an agent would override. */
function exporterOptions(url: string | null, signal: 'TRACES' | 'METRICS') {
  const setting = (name: string): string | undefined =>
    process.env[`OTEL_EXPORTER_OTLP_${signal}_${name}`] ||
    process.env[`OTEL_EXPORTER_OTLP_${name}`];
  const options = url === null ? {} : { url };
  const isTls = /^https:/i.test(url ?? setting('ENDPOINT') ?? '');
  if (!isTls || setting('CERTIFICATE') || setting('CLIENT_CERTIFICATE')) return options;
  const secureContext = createSecureContext({ ca: defaultCertificates() });
  return { ...options, httpAgentOptions: { keepAlive: true, secureContext } };
}

/**
 * Returns a wall clock with sub-millisecond resolution: the monotonic clock plus an offset that is
 * corrected when the two drift apart.
 */
function wallClock(): () => number {
  let offsetMs = performance.timeOrigin;
  let checkMs = 0;
  return () => {
    const monotonicMs = performance.now();
    if (monotonicMs >= checkMs) {
      checkMs = monotonicMs + CLOCK_CHECK_MS;
      const wallMs = Date.now();
      if (Math.abs(wallMs - offsetMs - monotonicMs) > CLOCK_SLACK_MS)
        offsetMs = wallMs - monotonicMs;
    }
    return offsetMs + monotonicMs;
  };
}

function openMetrics(
  { url, temporality }: Signal & { readonly temporality: Temporality },
  resource: Resource,
  ports: OtlpPorts,
): () => Promise<void> {
  const exporter = new OTLPMetricExporter(exporterOptions(url, 'METRICS'));
  const intervalMs = positive('OTEL_METRIC_EXPORT_INTERVAL', INTERVAL_MS);
  const timeoutMs = positive('OTEL_METRIC_EXPORT_TIMEOUT', TIMEOUT_MS);
  const reader = new PeriodicExportingMetricReader({
    exporter: monitorExports(exporter, new ExportMonitor(ports.probe, 'metrics')),
    exportIntervalMillis: intervalMs,
    exportTimeoutMillis: Math.min(timeoutMs, intervalMs),
    metricProducers: [new MetricSource(ports.readings, Date.now, temporality)],
  });
  const provider = new MeterProvider({ resource, readers: [reader] });
  return () => provider.shutdown();
}

/** Returns the variable's value if it is a positive integer, and otherwise `fallback`. */
function positive(variable: string, fallback: number): number {
  const value = Number(process.env[variable]);
  return Number.isInteger(value) && value > 0 ? value : fallback;
}
