/** Flags for corruption checks, compaction tuning, recovery, and etcd's experimental features. */
import type { Row } from './row.js';

export const OTHER: readonly Row[] = [
  [
    'corrupt-check-time',
    'duration',
    '0s',
    'built',
    'Interval at which the leader compares the state hashes of all members. 0 disables the check.',
  ],
  [
    'compact-hash-check-time',
    'duration',
    '1m',
    'built',
    'Interval at which the leader compares compaction hashes. Requires the CompactHashCheck ' +
      'feature gate.',
  ],
  [
    'compaction-batch-limit',
    'int',
    '1000',
    'built',
    'Maximum number of revisions deleted in each compaction batch.',
  ],
  [
    'compaction-sleep-interval',
    'duration',
    '10ms',
    'ignored',
    'compaction yields to other work between batches automatically',
  ],
  [
    'watch-progress-notify-interval',
    'duration',
    '10m',
    'built',
    'Interval between watch progress notifications. 0 selects the default.',
  ],
  ['downgrade-check-time', 'duration', '5s', 'ignored', 'the Downgrade API is not supported'],
  [
    'bootstrap-defrag-threshold-megabytes',
    'uint',
    '0',
    'ignored',
    'RocksDB reclaims space without defragmentation',
  ],
  [
    'force-new-cluster',
    'bool',
    'false',
    'built',
    'Start a single-member cluster from the existing data, removing all other members.',
  ],
  [
    'unsafe-no-fsync',
    'bool',
    'false',
    'ignored',
    'writes are always synced to disk before they are acknowledged',
  ],
  [
    'experimental-initial-corrupt-check',
    'bool',
    'false',
    'built',
    'Compare the state hash with the other members before serving clients. Same as the ' +
      'InitialCorruptCheck feature gate.',
  ],
  [
    'experimental-enable-lease-checkpoint',
    'bool',
    'false',
    'built',
    'Checkpoint the remaining TTL of long leases so that a leader change does not extend ' +
      'them. Same as the LeaseCheckpoint feature gate.',
  ],
  [
    'experimental-enable-lease-checkpoint-persist',
    'bool',
    'false',
    'built',
    'Accepted for compatibility. Lease checkpoints are always persisted.',
  ],
  [
    'lease-checkpoint-interval',
    'duration',
    '5m',
    'built',
    'Interval between lease checkpoints. Leases with a shorter TTL are not checkpointed.',
  ],
  [
    'experimental-stop-grpc-service-on-defrag',
    'bool',
    'false',
    'ignored',
    'defragmentation does not block requests',
  ],
  [
    'experimental-txn-mode-write-with-shared-buffer',
    'bool',
    'true',
    'ignored',
    'transactions do not copy a read buffer',
  ],
  [
    'experimental-compact-hash-check-enabled',
    'bool',
    'false',
    'built',
    'Periodically compare compaction hashes between members. Same as the CompactHashCheck ' +
      'feature gate.',
  ],
  ['experimental-enable-v2v3', 'string', '', 'default-only', 'Emulate the v2 API on the v3 store.'],
  [
    'version-override',
    'string',
    '',
    'built',
    'etcd version to report to clients instead of the built-in one.',
  ],
  [
    'listen-link-urls',
    'urls',
    '',
    'default-only',
    'Dedicated URLs to listen on for gateway connections.',
  ],
];
