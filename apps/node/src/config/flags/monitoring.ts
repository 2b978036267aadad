/** Flags for metrics, logging and tracing. */
import { LOG_FLAGS } from '@conclave/process';
import { type Row, rowOf } from './row.js';

const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal'];

export const MONITORING: readonly Row[] = [
  ['console', 'bool', 'true', 'built', 'Serve the web console at /console/.'],
  [
    'enable-debug-top',
    'bool',
    'false',
    'built',
    'Serve statistics about key prefixes, watches and clients at /debug/top.',
  ],
  ['enable-pprof', 'bool', 'false', 'built', 'Serve CPU and heap profiles at /debug/pprof/.'],
  [
    'metrics',
    'enum',
    'basic',
    'built',
    'Level of detail of the exported metrics. "extensive" adds gRPC latency histograms.',
    ['basic', 'extensive'],
  ],
  [
    'listen-metrics-urls',
    'urls',
    '',
    'built',
    'Comma-separated additional URLs that serve only the metrics and health endpoints.',
  ],
  [
    'logger',
    'enum',
    'zap',
    'built',
    'Accepted for compatibility. Logs always use the field names of zap.',
    ['zap', 'capnslog'],
  ],
  ...LOG_FLAGS.map((flag) => {
    // Members also accept zap's dpanic level, as etcd does.
    return rowOf(flag.name === 'log-level' ? { ...flag, values: LOG_LEVELS } : flag);
  }),
  [
    'warning-apply-duration',
    'duration',
    '100ms',
    'built',
    'Log a warning if applying a request takes longer than this.',
  ],
  [
    'warning-unary-request-duration',
    'duration',
    '300ms',
    'built',
    'Log a warning if a unary request takes longer than this.',
  ],
  ['enable-distributed-tracing', 'bool', 'false', 'built', 'Export OpenTelemetry traces.'],
  [
    'distributed-tracing-address',
    'string',
    'localhost:4317',
    'built',
    'Address of the OTLP collector.',
  ],
  [
    'distributed-tracing-service-name',
    'string',
    'etcd',
    'built',
    'Service name reported in traces.',
  ],
  ['distributed-tracing-instance-id', 'string', '', 'built', 'Instance ID reported in traces.'],
  [
    'distributed-tracing-sampling-rate',
    'int',
    '0',
    'built',
    'Number of requests to trace per million.',
  ],
];
