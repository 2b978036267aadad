export { DISCOVERY_CATALOGUE, GATEWAY_CATALOGUE, NODE_CATALOGUE } from './catalogue.js';
export { type LogFormat, Logger } from './logging/logger.js';
export {
  connectUnixSocket,
  isLogFile,
  openOutput,
  resolveLogRotation,
} from './logging/log-output.js';
export {
  LOG_ROTATION_DEFAULT,
  NO_ROTATION,
  type LogRotation,
  readLogRotation,
} from './logging/log-rotation.js';
export { LogSink, type SinkFile } from './logging/log-sink.js';
export { type MetricPoint, type MetricReading, MetricRegistry } from './metrics/registry.js';
export { PROCESS_FILES } from './metrics/process-metrics.js';
export { SilentTelemetry, Telemetry } from './telemetry.js';
export { tracedHandler } from './traced-handler.js';
export { isolateStandardStreams } from './logging/standard-streams.js';
