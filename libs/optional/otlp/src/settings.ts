import type { Probe } from '@conclave/base';
import type { TracingFlags } from '@conclave/process';
import type { MetricReading } from '@conclave/telemetry';

/**
 * Derives the export settings from OpenTelemetry's environment variables and etcd's tracing flags,
 * without loading the SDK.
 *
 * A flag that is set overrides a variable. A signal is enabled if it has an endpoint, if its
 * exporter is `otlp`, or, for traces, by etcd's flag. `OTEL_SDK_DISABLED=true` and the exporter
 * `none` disable it. By default, a request is traced if its caller sampled it, and otherwise at the
 * rate of etcd's flag, which defaults to 0.
 */
export type Environment = Readonly<Record<string, string | undefined>>;

export interface Sampling {
  /** Follow the caller's sampling decision. If false, only the ratio applies. */
  readonly parentBased: boolean;
  /** The fraction of the remaining requests to trace, from 0 to 1. */
  readonly ratio: number;
}

export interface Signal {
  /** If null, the exporter's default is used: port 4318 on localhost. */
  readonly url: string | null;
}

/** Whether a counter reports its total since start-up or since the last export. */
export type Temporality = 'cumulative' | 'delta';

export interface OtlpSettings {
  /** If null, the name comes from OTEL_RESOURCE_ATTRIBUTES or else `defaultServiceName`. */
  readonly serviceName: string | null;
  readonly defaultServiceName: string;
  /** If null, the name of the process is used. */
  readonly instanceId: string | null;
  readonly traces: (Signal & { readonly sampling: Sampling }) | null;
  readonly metrics: (Signal & { readonly temporality: Temporality }) | null;
  /** Unsupported settings and how they are handled, to be logged. */
  readonly warnings: readonly string[];
}

const PER_MILLION = 1e6;
const GRPC_PORT = '4317';
const HTTP_PORT = '4318';

/**
 * Returns null if nothing is to be exported. `serviceName` is the program's default name.
 *
 * Throws if the address flag is invalid. An invalid variable only disables its signal with a
 * warning, because such variables are often set for many programs at once.
 */
export function otlpSettings(
  env: Environment,
  flags: TracingFlags,
  serviceName: string,
): OtlpSettings | null {
  if (env['OTEL_SDK_DISABLED']?.toLowerCase() === 'true') return null;
  const warnings: string[] = [];
  const wantsTraces = flags.enabled || isOn(env, 'TRACES', warnings);
  const wantsMetrics = isOn(env, 'METRICS', warnings);
  if (!wantsTraces && !wantsMetrics) return null;
  checkProtocol(env, warnings);
  const traces = wantsTraces ? tracesTarget(env, flags, warnings) : null;
  const metrics = wantsMetrics ? targetOf(env, 'METRICS', warnings) : null;
  return Object.freeze({
    serviceName: flags.serviceName ?? nonEmpty(env['OTEL_SERVICE_NAME']),
    defaultServiceName: serviceName,
    instanceId: flags.instanceId,
    traces: traces && { ...traces, sampling: samplingOf(env, flags, warnings) },
    metrics: metrics && { ...metrics, temporality: temporalityOf(env, warnings) },
    warnings: [...new Set(warnings)],
  });
}

function nonEmpty(text: string | undefined): string | null {
  return text === undefined || text === '' ? null : text;
}

type SignalName = 'TRACES' | 'METRICS';

function isOn(env: Environment, signal: SignalName, warnings: string[]): boolean {
  const variable = `OTEL_${signal}_EXPORTER`;
  const exporter = nonEmpty(env[variable]);
  if (exporter === 'none') return false;
  if (exporter !== null && exporter !== 'otlp') {
    warnings.push(`${variable}=${exporter} is not supported; use otlp or none`);
  }
  if (exporter === 'otlp') return true;
  const general = nonEmpty(env['OTEL_EXPORTER_OTLP_ENDPOINT']);
  return (general ?? nonEmpty(env[`OTEL_EXPORTER_OTLP_${signal}_ENDPOINT`])) !== null;
}

function checkProtocol(env: Environment, warnings: string[]): void {
  for (const part of ['', 'TRACES_', 'METRICS_']) {
    const variable = `OTEL_EXPORTER_OTLP_${part}PROTOCOL`;
    const protocol = nonEmpty(env[variable]);
    if (protocol === null || protocol === 'http/json') continue;
    warnings.push(
      `${variable}=${protocol} is not supported; using http/json, which requires the collector's HTTP port`,
    );
  }
}

function tracesTarget(env: Environment, flags: TracingFlags, warnings: string[]): Signal | null {
  const { address } = flags;
  if (!flags.enabled || address === null) return targetOf(env, 'TRACES', warnings);
  const isNamed =
    nonEmpty(env['OTEL_EXPORTER_OTLP_TRACES_ENDPOINT']) ??
    nonEmpty(env['OTEL_EXPORTER_OTLP_ENDPOINT']);
  if (isNamed) warnings.push('--distributed-tracing-address overrides OTEL_EXPORTER_OTLP_*');
  const url = httpUrl(address.includes('://') ? address : `http://${address}`);
  if (url === null)
    throw new Error(`--distributed-tracing-address: ${address} is not a valid host:port`);
  return { url: appendPath(withHttpPort(url, warnings), 'v1/traces') };
}

/** Returns the endpoint from the standard variables, or null if it is not a valid URL. */
function targetOf(env: Environment, signal: SignalName, warnings: string[]): Signal | null {
  const own = `OTEL_EXPORTER_OTLP_${signal}_ENDPOINT`;
  const isOwn = nonEmpty(env[own]) !== null;
  const variable = isOwn ? own : 'OTEL_EXPORTER_OTLP_ENDPOINT';
  const named = nonEmpty(env[variable]);
  if (named === null) return { url: null };
  const url = httpUrl(named);
  if (url === null) {
    warnings.push(
      `${variable}=${named} is not a valid URL, such as http://collector:${HTTP_PORT}; ` +
        `${signal.toLowerCase()} will not be exported`,
    );
    return null;
  }
  // A signal-specific URL is used as it is, unless it was meant for gRPC and so has no path.
  const isComplete = isOwn && !(url.port === GRPC_PORT && url.pathname === '/');
  const target = withHttpPort(url, warnings);
  return { url: isComplete ? target.href : appendPath(target, `v1/${signal.toLowerCase()}`) };
}

function httpUrl(text: string): URL | null {
  const url = URL.canParse(text) ? new URL(text) : null;
  return url !== null && /^https?:$/.test(url.protocol) ? url : null;
}

/** Replaces OTLP's gRPC port with its HTTP port, which the same collectors also serve. */
function withHttpPort(url: URL, warnings: string[]): URL {
  if (url.port !== GRPC_PORT) return url;
  const other = new URL(url);
  other.port = HTTP_PORT;
  warnings.push(
    `OTLP is exported over HTTP; using ${other.host} instead of the gRPC port ${GRPC_PORT}`,
  );
  return other;
}

function appendPath(url: URL, path: string): string {
  const extended = new URL(url);
  extended.pathname = `${url.pathname.replace(/\/$/, '')}/${path}`;
  return extended.href;
}

function temporalityOf(env: Environment, warnings: string[]): Temporality {
  const variable = 'OTEL_EXPORTER_OTLP_METRICS_TEMPORALITY_PREFERENCE';
  const preference = nonEmpty(env[variable])?.toLowerCase() ?? 'cumulative';
  // These two differ only for asynchronous counters, which are not used.
  if (preference === 'delta' || preference === 'lowmemory') return 'delta';
  if (preference !== 'cumulative') {
    warnings.push(`${variable}=${preference} is not supported; using cumulative`);
  }
  return 'cumulative';
}

function samplingOf(env: Environment, flags: TracingFlags, warnings: string[]): Sampling {
  const byFlag = (flags.samplesPerMillion ?? 0) / PER_MILLION;
  const fallback: Sampling = { parentBased: true, ratio: Math.min(1, Math.max(0, byFlag)) };
  const name = nonEmpty(env['OTEL_TRACES_SAMPLER']);
  if (name === null || flags.samplesPerMillion !== null) return fallback;
  const parentBased = name.startsWith('parentbased_');
  switch (parentBased ? name.slice('parentbased_'.length) : name) {
    case 'always_on':
      return { parentBased, ratio: 1 };
    case 'always_off':
      return { parentBased, ratio: 0 };
    case 'traceidratio':
      return { parentBased, ratio: ratioOf(env['OTEL_TRACES_SAMPLER_ARG'], warnings) };
    default:
      warnings.push(
        `OTEL_TRACES_SAMPLER=${name} is not supported; tracing only requests that the caller sampled`,
      );
      return fallback;
  }
}

/** The specification defaults to 1 if the value is missing or invalid. */
function ratioOf(text: string | undefined, warnings: string[]): number {
  const given = nonEmpty(text);
  if (given === null) return 1;
  const ratio = Number(given);
  if (ratio >= 0 && ratio <= 1) return ratio;
  warnings.push(`OTEL_TRACES_SAMPLER_ARG=${given} is not between 0 and 1; using 1`);
  return 1;
}

/** Identifies the exporting process. */
export interface OtlpProcess {
  /** The member's or gateway's name. */
  readonly name: string;
  readonly version: string;
}

export interface OtlpPorts {
  readonly probe: Probe;
  /** Returns the current value of every metric. */
  readonly readings: () => readonly MetricReading[];
}
