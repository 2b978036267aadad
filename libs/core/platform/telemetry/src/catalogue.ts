/** The part of the metric catalogue that each program exports. */
import {
  DISCOVERY_METRICS,
  METRIC_CATALOGUE,
  type MetricSpec,
  PROCESS_METRICS,
} from '@conclave/base';

/**
 * Metrics that only a member has. A gateway would report 0 for them, and `etcd_server_has_leader 0`
 * triggers an alert.
 */
const MEMBER_ONLY = new RegExp(
  '^etcd_(?:debugging|disk|mvcc|snap|lease|cluster)_' +
    '|^etcd_server_(?!health|client_requests|version|go_version)' +
    '|^etcd_network_(?!client_grpc_)' +
    '|^conclave_(?:backups?|cluster|disk|gateway|leader|quota|recent|supported)_',
);
const GATEWAY_ONLY = /^conclave_router_/;
const COMMON = new Set<string>([
  ...PROCESS_METRICS.map(({ name }) => name),
  'conclave_event_loop_delay_seconds',
  'conclave_overloaded',
  'conclave_overloaded_client_ratio',
  'conclave_otlp_exports_total',
  'conclave_log_lines_dropped_total',
  'conclave_metric_series_dropped_total',
]);

/** Includes etcd metrics that always stay at 0, because dashboards and tests expect them. */
export const NODE_CATALOGUE: readonly MetricSpec[] = Object.freeze(
  METRIC_CATALOGUE.filter(({ name }) => !GATEWAY_ONLY.test(name)),
);

export const GATEWAY_CATALOGUE: readonly MetricSpec[] = Object.freeze(
  METRIC_CATALOGUE.filter(({ name }) => !MEMBER_ONLY.test(name)),
);

/** The metrics that every server has. */
export const PROCESS_CATALOGUE: readonly MetricSpec[] = Object.freeze(
  METRIC_CATALOGUE.filter(({ name }) => COMMON.has(name)),
);

export const DISCOVERY_CATALOGUE: readonly MetricSpec[] = Object.freeze([
  ...PROCESS_CATALOGUE,
  ...DISCOVERY_METRICS,
]);
