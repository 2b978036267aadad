export { DISCOVERY_CATALOGUE, GATEWAY_CATALOGUE, NODE_CATALOGUE } from './catalogue.js';
export type { LogFormat } from './log-format.js';
export { logRotationOf } from './log-output.js';
export { LOG_ROTATION_DEFAULT, type LogRotation } from './log-rotation.js';
export { Logger } from './logger.js';
export {
  type MetricPoint,
  type MetricReading,
  MetricRegistry,
} from './registry.js';
export { PROCESS_FILES } from './process-metrics.js';
export { pprofPage } from './pprof-page.js';
export { SilentTelemetry } from './silent-telemetry.js';
export { tracedHandler } from './traced-handler.js';
export { Telemetry } from './telemetry.js';
export { connectUnixSocket } from './unix-socket.js';
