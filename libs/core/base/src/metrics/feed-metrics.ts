/** Metrics of the change feed into NATS. */
import { counter, gauge } from './metric-spec.js';

export const FEED_STOP_REASONS = [
  'foreign',
  'refused',
  'full',
  'unavailable',
  'disconnected',
  'store',
  'state',
  'no-publisher',
] as const;
export type FeedStopReason = (typeof FEED_STOP_REASONS)[number];

export const FEED_METRICS = [
  gauge(
    'conclave_feed_stopped_seconds',
    'Time for which the change feed has been unable to publish changes, or 0.',
    { reason: FEED_STOP_REASONS },
  ),
  gauge('conclave_feed_stream_bytes', 'Size of the stream, as reported to the publisher.'),
  gauge(
    'conclave_feed_stream_unlimited',
    'Whether the stream retains its messages forever (1) or not (0).',
  ),
  gauge(
    'conclave_feed_storage_used_ratio',
    'Used fraction of the storage that is available to the stream. It is 0 if the stream discards old messages at a size limit, or if no limit is known.',
  ),
  gauge(
    'conclave_feed_state_too_large',
    'Whether the limits of the stream are too low for the state of --feed-state (1) or not (0).',
  ),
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
