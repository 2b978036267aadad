/** Flags for storage, listeners and request limits. */
import { SETTINGS_DEFAULT as DEFAULTS } from '@conclave/member';
import { GRPC_LIMIT_FLAGS, JSON_API_FLAG, MEMORY_LIMIT_FLAG, defineFlags } from '@conclave/process';
import { IGNORED } from './support.js';

export const MEMBER = defineFlags([
  ['name', 'string', DEFAULTS.name, 'Human-readable name of this member.'],
  ['data-dir', 'string', '', 'Path to the data directory. Defaults to ${name}.etcd.'],
  ['wal-dir', 'string', '', 'Path to a dedicated directory for the write-ahead log (WAL).'],
  [
    'snapshot-count',
    'uint',
    DEFAULTS.snapshotCount,
    'Number of applied entries between truncations of the Raft log.',
  ],
  [
    'snapshot-catchup-entries',
    'uint',
    DEFAULTS.catchUpEntries,
    'Number of entries retained after a truncation so that slow followers can catch up.',
  ],
  ['max-snapshots', 'uint', '5', 'old state is deleted as soon as it is replaced', IGNORED],
  ['max-wals', 'uint', '5', 'WAL retention is controlled by --snapshot-count', IGNORED],
  [
    'backup-dir',
    'string',
    '',
    'Directory for scheduled backups. If empty, scheduled backups are disabled.',
  ],
  [
    'backup-interval',
    'duration',
    '1h',
    'Interval between full backups to --backup-dir and --backup-url.',
  ],
  ['backup-retention', 'uint', '24', 'Number of backups to retain in --backup-dir.'],
  [
    'backup-url',
    'string',
    '',
    'Location of the continuous backup: s3://BUCKET/PREFIX or file:///PATH. Set it on every ' +
      'member. If empty, continuous backup is disabled.',
  ],
  [
    'backup-verify-interval',
    'duration',
    '24h',
    'Interval at which a follower restores the continuous backup and compares it with its own ' +
      'state. 0 disables it.',
  ],
  [
    'backup-key-file',
    'string',
    '',
    'File with the key that encrypts the continuous backup. If empty, it is not encrypted. ' +
      'Cannot be combined with --backup-dir, whose files are never encrypted.',
    { security: true },
  ],
  [
    'backup-max-age',
    'duration',
    '168h',
    'How far back the continuous backup can be restored. 0 retains everything.',
  ],
  [
    'backup-min-count',
    'uint',
    '3',
    'Number of full backups that are retained even if they are older than --backup-max-age.',
  ],
  [
    'restore-from',
    'string',
    '',
    'Location of a continuous backup whose latest point a new cluster starts from. Ignored once ' +
      'the member has data or the cluster exists. ' +
      'Without a backup there, a new cluster starts only after `conclavectl backup init`.',
  ],
  [
    'restore-to-revision',
    'uint',
    '0',
    'With --restore-from, restore this revision instead of the latest point.',
  ],
  [
    'restore-to-time',
    'string',
    '',
    'With --restore-from, restore this time, in RFC 3339 format, instead of the latest point.',
  ],
  [
    'restore-timeline',
    'string',
    '',
    'With --restore-from, the timeline to restore if none is the latest, as in 1-of-2. The second ' +
      'number is the newest timeline; once the backup has another, the flag is ignored.',
  ],
  [
    'restore-bump-revision',
    'uint',
    '0',
    'With --restore-from, increase the revision by this number and mark all earlier revisions ' +
      'as compacted. --revision-gap usually makes this unnecessary.',
  ],
  ['log-segment-bytes', 'uint', '67108864', 'Size of a WAL segment file in bytes.'],
  [
    'heartbeat-interval',
    'uint',
    DEFAULTS.heartbeatMs,
    'Heartbeat interval in milliseconds. An idle cluster sends only four heartbeats per ' +
      'election timeout.',
  ],
  [
    'election-timeout',
    'uint',
    DEFAULTS.electionMs,
    'Time in milliseconds that a follower waits for the leader before it starts an election.',
  ],
  [
    'initial-election-tick-advance',
    'bool',
    true,
    'the first election uses the normal election timeout',
    IGNORED,
  ],
  [
    'listen-peer-urls',
    'urls',
    'http://localhost:2380',
    'Comma-separated URLs to listen on for traffic from members and gateways.',
  ],
  [
    'listen-client-urls',
    'urls',
    'http://localhost:2379',
    'Comma-separated URLs to listen on for client traffic.',
  ],
  [
    'listen-client-http-urls',
    'urls',
    '',
    'Comma-separated URLs to listen on for HTTP/1 client traffic. If set, ' +
      '--listen-client-urls serves only gRPC.',
  ],
  [
    'quota-backend-bytes',
    'int',
    '0',
    'Database size in bytes above which the member raises the NOSPACE alarm and rejects ' +
      'writes. 0 means 2 GiB; a negative value disables the quota.',
  ],
  [
    'backend-bbolt-freelist-type',
    'string',
    'map',
    'Conclave uses RocksDB instead of bbolt',
    IGNORED,
  ],
  ['backend-batch-interval', 'duration', '0s', 'Conclave uses RocksDB instead of bbolt', IGNORED],
  ['backend-batch-limit', 'int', '0', 'Conclave uses RocksDB instead of bbolt', IGNORED],
  [
    'max-txn-ops',
    'uint',
    DEFAULTS.maxTxnOps,
    'Maximum number of operations in each branch of a transaction.',
  ],
  [
    'max-request-bytes',
    'uint',
    DEFAULTS.maxRequestBytes,
    'Maximum size of a client request in bytes.',
  ],
  ...GRPC_LIMIT_FLAGS,
  [
    'socket-reuse-port',
    'bool',
    false,
    'Set SO_REUSEPORT on listeners so that another process can bind the same port. Ignored with a ' +
      'warning before Node.js 22.12, and on macOS and Windows.',
  ],
  [
    'socket-reuse-address',
    'bool',
    false,
    'Accepted for compatibility. SO_REUSEADDR is always set on listeners.',
  ],
  ['raft-read-timeout', 'duration', '5s', 'unresponsive peers are detected by heartbeats', IGNORED],
  [
    'raft-write-timeout',
    'duration',
    '5s',
    'unresponsive peers are detected by heartbeats',
    IGNORED,
  ],
  MEMORY_LIMIT_FLAG,
  [
    'memory-mlock',
    'bool',
    false,
    'Conclave does not lock memory; to prevent swapping, set MemorySwapMax=0 in the systemd unit',
    IGNORED,
  ],
  JSON_API_FLAG,
  ['enable-v2', 'bool', false, 'Serve the etcd v2 API at /v2/.'],
  ['v2-deprecation', 'string', 'write-only', 'Conclave does not deprecate the v2 API', IGNORED],
  [
    'feature-gates',
    'string',
    '',
    'Comma-separated feature gates, such as LeaseCheckpoint=true. AllAlpha and AllBeta set ' +
      'every gate of that stage.',
  ],
]);
