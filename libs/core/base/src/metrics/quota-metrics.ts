/** The metrics of quotas by prefix. A prefix has series only while it has a quota. */
import { counter, gauge } from './metric-spec.js';

const PREFIX = { prefix: null };

export const QUOTA_METRICS = [
  gauge('conclave_quota_limit_bytes', 'The byte limit of a prefix, if it has one.', PREFIX),
  gauge('conclave_quota_limit_keys', 'The key limit of a prefix, if it has one.', PREFIX),
  gauge(
    'conclave_quota_limit_writes_per_second',
    'The write rate limit of a prefix, if it has one.',
    PREFIX,
  ),
  gauge(
    'conclave_quota_used_bytes',
    'The total length of the current keys and values under a prefix.',
    PREFIX,
  ),
  gauge('conclave_quota_used_keys', 'The number of keys under a prefix.', PREFIX),
  gauge(
    'conclave_quota_history_bytes',
    'The uncompressed size of the overwritten and deleted versions under a prefix that are not compacted yet.',
    PREFIX,
  ),
  counter(
    'conclave_quota_writes_total',
    'Applied requests that put a key under a prefix. Every member counts all writes of the cluster.',
    PREFIX,
  ),
  counter(
    'conclave_quota_written_bytes_total',
    'Key and value bytes put under a prefix. Every member counts all writes of the cluster.',
    PREFIX,
  ),
  counter(
    'conclave_quota_rejected_total',
    'Requests to this member that a quota rejected. For the reason "reserve", the prefix is empty.',
    { prefix: null, reason: ['bytes', 'keys', 'rate', 'reserve'] },
  ),
  gauge(
    'conclave_quota_db_size_limit_bytes',
    'The database size in use at which this member rejects puts of a priority, if it reserves space for higher priorities.',
    { priority: ['low', 'normal'] },
  ),
];
