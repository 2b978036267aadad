/** The metrics of request scheduling. */
import { counter, exponential, gauge, histogram } from './metric-spec.js';

export const BUSIEST_CLIENT_METRIC = 'conclave_overloaded_client_ratio';

export const SCHEDULING_METRICS = [
  gauge(
    'conclave_overloaded',
    'Whether requests were rejected or abandoned for their delay, or connections were suspended or dropped, in the last 5 seconds (1) or not (0).',
    { type: ['write', 'get', 'list', 'login', 'call', 'connection'] },
  ),
  gauge(
    BUSIEST_CLIENT_METRIC,
    "The busiest client's share of the requests, during an overload. A member also reports it for each overloaded gateway.",
    { client: null, gateway: null, type: null },
  ),
  gauge('conclave_read_queue_length', 'Number of reads and logins that are queued.', {
    type: ['get', 'list', 'login'],
  }),
  gauge('conclave_write_heavy_clients', 'Number of clients that have many writes outstanding.'),
  gauge('conclave_write_queue_length', 'Number of writes that are queued.'),
  counter(
    'conclave_write_queue_rejected_total',
    'Total number of writes that the queue rejected with "too many requests".',
    { reason: ['delay', 'queue_full'] },
  ),
  histogram(
    'conclave_write_queue_wait_seconds',
    'Time that queued writes waited before they started.',
    exponential(0.001, 2, 14),
  ),
];
