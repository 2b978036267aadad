/** Metrics that only the discovery service reports. */
import { counter, exponential, gauge, histogram } from './metric-spec.js';

const KINDS = ['new', 'v2', 'api', 'page', 'health', 'metrics', 'other'] as const;

export const DISCOVERY_METRICS = [
  counter(
    'conclave_discovery_requests_total',
    'Total number of requests, by kind and HTTP status code.',
    {
      kind: KINDS,
      code: null,
    },
  ),
  histogram(
    'conclave_discovery_request_seconds',
    'Request latency in seconds, including the time that long polls wait.',
    exponential(0.001, 4, 9),
    { kind: KINDS },
  ),
  counter(
    'conclave_discovery_store_failures_total',
    'Total number of requests that failed because the registry was unavailable.',
  ),
  gauge('conclave_discovery_waiting', 'Number of open long polls and event streams.'),
  gauge(
    'conclave_discovery_tokens',
    'Number of tokens in the local registry, or -1 if --backend is set.',
  ),
  counter(
    'conclave_discovery_tokens_expired_total',
    'Total number of expired tokens that were deleted.',
  ),
];
