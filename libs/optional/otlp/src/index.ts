/** Exports traces and metrics to an OpenTelemetry collector. */
export { NO_TRACING_FLAGS, otlpSettings, type TracingFlags } from './settings.js';
export { startOtlp } from './start-otlp.js';
