/**
 * Every metric that a Conclave process can report. `Probe` takes its metric names from these lists,
 * so recording a metric that is not here, or that has another type, fails to compile.
 */
import { ARCHIVE_METRICS } from './archive-metrics.js';
import { DISCOVERY_METRICS } from './discovery-metrics.js';
import { FEED_METRICS } from './feed-metrics.js';
import type { MetricType } from './metric-spec.js';
import { PLACEMENT_METRICS } from './placement-metrics.js';
import { CONCLAVE_METRICS, GATEWAY_METRICS, PROCESS_METRICS } from './process-metrics.js';
import { QUOTA_METRICS } from './quota-metrics.js';
import { SCHEDULING_METRICS } from './scheduling-metrics.js';
import { GRPC_METRICS, NETWORK_METRICS, SERVER_METRICS } from './server-metrics.js';
import { DEBUGGING_METRICS, STORAGE_METRICS } from './storage-metrics.js';

/** The metrics of members and gateways. */
export const METRIC_CATALOGUE = [
  ...SERVER_METRICS,
  ...GRPC_METRICS,
  ...NETWORK_METRICS,
  ...STORAGE_METRICS,
  ...DEBUGGING_METRICS,
  ...PROCESS_METRICS,
  ...GATEWAY_METRICS,
  ...CONCLAVE_METRICS,
  ...QUOTA_METRICS,
  ...PLACEMENT_METRICS,
  ...SCHEDULING_METRICS,
  ...FEED_METRICS,
  ...ARCHIVE_METRICS,
] as const;

export { DISCOVERY_METRICS, PROCESS_METRICS };

type KnownMetric = (typeof METRIC_CATALOGUE | typeof DISCOVERY_METRICS)[number];

/** The names of the metrics of one type, or of all metrics. */
export type MetricName<Type extends MetricType = MetricType> = Extract<
  KnownMetric,
  { readonly type: Type }
>['name'];
