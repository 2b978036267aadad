/** Metrics of the change feed into NATS. */
import { counter, gauge } from './metric-spec.js';

export const FEED_METRICS = [
  gauge(
    'conclave_feed_active',
    'Whether this process is the change feed publisher (1) or not (0).',
  ),
  gauge('conclave_feed_connected', 'Whether this process is connected to NATS (1) or not (0).'),
  gauge(
    'conclave_feed_default_token',
    'Whether NATS has accepted the publicly known token `change-me` from this process (1) or not (0).',
  ),
  gauge(
    'conclave_feed_lag_revisions',
    'Number of revisions that this publisher has not yet published.',
  ),
  gauge(
    'conclave_feed_revision',
    'Latest revision known to be completely published to the stream.',
  ),
  counter('conclave_feed_published_total', 'Total number of messages acknowledged by the stream.', {
    type: ['put', 'delete', 'gap', 'mark'],
  }),
  counter(
    'conclave_feed_omitted_total',
    'Total number of messages whose key or value was omitted for exceeding the NATS size limit.',
  ),
  counter(
    'conclave_feed_connections_total',
    'Total number of connections to NATS, including reconnections.',
  ),
  counter(
    'conclave_feed_restarts_total',
    'Total number of times publishing was interrupted and restarted.',
    {
      reason: ['fenced', 'failed', 'watch'],
    },
  ),
];
