/** Exports traces and metrics to an OpenTelemetry collector. */
export { exportOverOtlp } from './start-otlp.js';
