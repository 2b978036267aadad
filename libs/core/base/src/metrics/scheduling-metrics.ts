/** The metrics of write scheduling on a member. */
import { counter, exponential, gauge, histogram } from './metric-spec.js';

export const SCHEDULING_METRICS = [
  gauge('conclave_write_heavy_clients', 'Number of clients whose writes may be queued.'),
  gauge('conclave_write_queue_length', 'Number of writes from heavy clients that are queued.'),
  counter(
    'conclave_write_queue_rejected_total',
    'Total number of writes from heavy clients that were rejected with "too many requests".',
    { reason: ['delay', 'queue_full'] },
  ),
  histogram(
    'conclave_write_queue_wait_seconds',
    'Time that queued writes waited before they started.',
    exponential(0.001, 2, 14),
  ),
];
