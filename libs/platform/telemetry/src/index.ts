export { DISCOVERY_CATALOGUE, GATEWAY_CATALOGUE, NODE_CATALOGUE } from './catalogue.js';
export { formatFloat } from './exposition.js';
export { LOG_LEVELS, type LogFormat } from './log-format.js';
export { logRotationOf } from './log-output.js';
export { LOG_ROTATION_DEFAULT, type LogRotation } from './log-rotation.js';
export { type SinkFile } from './log-sink.js';
export { Logger, type LoggerOptions } from './logger.js';
export { KNOWN_MESSAGES } from './messages.js';
export {
  type Labels,
  type MetricPoint,
  type MetricReading,
  MetricRegistry,
  type Series,
} from './registry.js';
export { PROCESS_FILES } from './process-metrics.js';
export { pprofPage } from './pprof-page.js';
export { SilentTelemetry } from './silent-telemetry.js';
export { tracedHandler } from './traced-handler.js';
export { Telemetry, type TelemetryOptions } from './telemetry.js';
export { connectUnixSocket } from './unix-socket.js';
