/** Flags for corruption checks, compaction tuning, recovery, and etcd's experimental features. */
import { SETTINGS_DEFAULT as DEFAULTS } from '@conclave/member';
import { KV_OPTIONS } from '@conclave/mvcc';
import { defineFlags } from '@conclave/process';
import { DEFAULT_ONLY, IGNORED } from './support.js';

export const OTHER = defineFlags([
  [
    'corrupt-check-time',
    'duration',
    DEFAULTS.corruptCheckMs,
    'Interval at which the leader compares the state hashes of all members. 0 disables the check.',
  ],
  [
    'scrub-interval',
    'duration',
    DEFAULTS.scrubIntervalMs,
    'Interval at which this member verifies its WAL and all stored values in the background. 0 disables the scrub.',
  ],
  [
    'compact-hash-check-time',
    'duration',
    '1m',
    'Interval at which the leader compares compaction hashes. Requires the CompactHashCheck ' +
      'feature gate.',
  ],
  [
    'compaction-batch-limit',
    'int',
    KV_OPTIONS.compactionBatchRows,
    'Maximum number of revisions deleted in each compaction batch.',
  ],
  [
    'compaction-sleep-interval',
    'duration',
    '10ms',
    'compaction yields to other work between batches automatically',
    IGNORED,
  ],
  [
    'watch-progress-notify-interval',
    'duration',
    DEFAULTS.watchProgressMs,
    'Interval between watch progress notifications. 0 selects the default.',
  ],
  ['downgrade-check-time', 'duration', '5s', 'the Downgrade API is not supported', IGNORED],
  [
    'bootstrap-defrag-threshold-megabytes',
    'uint',
    '0',
    'RocksDB reclaims space without defragmentation',
    IGNORED,
  ],
  [
    'dry-run',
    'bool',
    false,
    'Print what the member would do with these flags and why, and exit without changing anything. Also applies with --config-file.',
  ],
  [
    'force-new-cluster',
    'bool',
    false,
    'Start a single-member cluster from the existing data, removing all other members. Acts once, and not if a quorum is running.',
  ],
  [
    'revision-gap',
    'string',
    'on',
    'With --force-new-cluster or --restore-from, or if the continuous backup is ahead of the data, skip the revisions that lost writes may have used: on (or finalize) or off.',
  ],
  [
    'unsafe-skip-entry',
    'string',
    '',
    'Discard the log entry with this ID, which cannot be applied. Requires --force-new-cluster.',
  ],
  [
    'unsafe-no-fsync',
    'bool',
    false,
    'writes are always synced to disk before they are acknowledged',
    IGNORED,
  ],
  [
    'experimental-initial-corrupt-check',
    'bool',
    false,
    'Compare the state hash with the other members before serving clients. Same as the ' +
      'InitialCorruptCheck feature gate.',
  ],
  [
    'experimental-enable-lease-checkpoint',
    'bool',
    false,
    'Checkpoint the remaining TTL of long leases so that a leader change does not extend ' +
      'them. Same as the LeaseCheckpoint feature gate.',
  ],
  [
    'experimental-enable-lease-checkpoint-persist',
    'bool',
    false,
    'Accepted for compatibility. Lease checkpoints are always persisted.',
  ],
  [
    'lease-checkpoint-interval',
    'duration',
    '5m',
    'Interval between lease checkpoints. Leases with a shorter TTL are not checkpointed.',
  ],
  [
    'experimental-stop-grpc-service-on-defrag',
    'bool',
    false,
    'defragmentation does not block requests',
    IGNORED,
  ],
  [
    'experimental-txn-mode-write-with-shared-buffer',
    'bool',
    true,
    'transactions do not copy a read buffer',
    IGNORED,
  ],
  [
    'experimental-compact-hash-check-enabled',
    'bool',
    false,
    'Periodically compare compaction hashes between members. Same as the CompactHashCheck ' +
      'feature gate.',
  ],
  ['experimental-enable-v2v3', 'string', '', 'Emulate the v2 API on the v3 store.', DEFAULT_ONLY],
  [
    'version-override',
    'string',
    '',
    'etcd version to report to clients instead of the built-in one.',
  ],
  [
    'listen-link-urls',
    'urls',
    '',
    'Dedicated URLs to listen on for gateway connections.',
    DEFAULT_ONLY,
  ],
]);
