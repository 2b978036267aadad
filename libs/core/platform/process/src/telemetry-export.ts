/** The port through which a server exports its traces and metrics. `@conclave/otlp` implements it. */
import type { Probe, Tracer } from '@conclave/base';
import type { MetricReading } from '@conclave/telemetry';

/** etcd's tracing flags. Each is null if it is not set. */
export interface TracingFlags {
  readonly enabled: boolean;
  /** The host:port of an OTLP collector. */
  readonly address: string | null;
  readonly serviceName: string | null;
  readonly instanceId: string | null;
  readonly samplesPerMillion: number | null;
}

export const NO_TRACING_FLAGS: TracingFlags = Object.freeze({
  enabled: false,
  address: null,
  serviceName: null,
  instanceId: null,
  samplesPerMillion: null,
});

export interface TelemetryExport {
  /** Null if tracing is disabled. */
  readonly tracer: Tracer | null;
  /** Exports what is queued, for at most `timeoutMs`. Never rejects. */
  close(timeoutMs: number): Promise<void>;
}

export type StartExport = (
  flags: TracingFlags,
  self: { readonly program: string; readonly name: string; readonly version: string },
  ports: { readonly probe: Probe; readonly readings: () => readonly MetricReading[] },
) => Promise<TelemetryExport>;
