/** Flags for metrics, logging and tracing. */
import { SETTINGS_DEFAULT as DEFAULTS } from '@conclave/member';
import { CONSOLE_FLAG, METRICS_FLAG, defineFlags, logFlags } from '@conclave/process';

export const MONITORING = defineFlags([
  CONSOLE_FLAG,
  [
    'enable-debug-top',
    'bool',
    false,
    'Serve statistics about key prefixes, watches and clients at /debug/top.',
  ],
  ['enable-pprof', 'bool', false, 'Serve CPU and heap profiles at /debug/pprof/.'],
  METRICS_FLAG,
  [
    'listen-metrics-urls',
    'urls',
    '',
    'Comma-separated additional URLs that serve only the metrics and health endpoints.',
  ],
  [
    'logger',
    'enum',
    'zap',
    'Accepted for compatibility. Logs always use the field names of zap.',
    { values: ['zap', 'capnslog'] },
  ],
  // Members also accept zap's dpanic level, as etcd does.
  ...logFlags(['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal']),
  [
    'warning-apply-duration',
    'duration',
    DEFAULTS.warningApplyMs,
    'Log a warning if applying a request takes longer than this.',
  ],
  [
    'warning-unary-request-duration',
    'duration',
    '300ms',
    'Log a warning if a unary request takes longer than this.',
  ],
  ['enable-distributed-tracing', 'bool', false, 'Export OpenTelemetry traces.'],
  ['distributed-tracing-address', 'string', 'localhost:4317', 'Address of the OTLP collector.'],
  ['distributed-tracing-service-name', 'string', 'etcd', 'Service name reported in traces.'],
  ['distributed-tracing-instance-id', 'string', '', 'Instance ID reported in traces.'],
  ['distributed-tracing-sampling-rate', 'int', '0', 'Number of requests to trace per million.'],
]);
