/** Flag names from older etcd releases, which remain in manifests and unit files. */

/** Maps each deprecated name to the current one. */
export const ALIASES: ReadonlyMap<string, string> = new Map([
  ['experimental-corrupt-check-time', 'corrupt-check-time'],
  ['experimental-compact-hash-check-time', 'compact-hash-check-time'],
  ['experimental-compaction-batch-limit', 'compaction-batch-limit'],
  ['experimental-compaction-sleep-interval', 'compaction-sleep-interval'],
  ['experimental-watch-progress-notify-interval', 'watch-progress-notify-interval'],
  ['experimental-warning-apply-duration', 'warning-apply-duration'],
  ['experimental-warning-unary-request-duration', 'warning-unary-request-duration'],
  ['experimental-memory-mlock', 'memory-mlock'],
  ['experimental-peer-skip-client-san-verification', 'peer-skip-client-san-verification'],
  ['experimental-bootstrap-defrag-threshold-megabytes', 'bootstrap-defrag-threshold-megabytes'],
  ['experimental-snapshot-catchup-entries', 'snapshot-catchup-entries'],
  ['experimental-snapshot-catch-up-entries', 'snapshot-catchup-entries'],
  ['experimental-downgrade-check-time', 'downgrade-check-time'],
  ['experimental-enable-distributed-tracing', 'enable-distributed-tracing'],
  ['experimental-distributed-tracing-address', 'distributed-tracing-address'],
  ['experimental-distributed-tracing-service-name', 'distributed-tracing-service-name'],
  ['experimental-distributed-tracing-instance-id', 'distributed-tracing-instance-id'],
  ['experimental-distributed-tracing-sampling-rate', 'distributed-tracing-sampling-rate'],
  ['experimental-backend-bbolt-freelist-type', 'backend-bbolt-freelist-type'],
  ['experimental-max-learners', 'max-learners'],
  ['log-output', 'log-outputs'],
]);

/** Flags that were removed from etcd. They are accepted with a warning. */
export const OBSOLETE: ReadonlyMap<string, 'bool' | 'value'> = new Map<string, 'bool' | 'value'>([
  ...(
    [
      'cluster-active-size',
      'config',
      'max-result-buffer',
      'max-retry-attempts',
      'retry-interval',
      'peer-heartbeat-interval',
      'peer-election-timeout',
      'cluster-remove-delay',
      'cluster-sync-interval',
      'log-package-levels',
    ] as const
  ).map((name) => [name, 'value'] as const),
  ...(['snapshot', 'v', 'vv', 'force', 'debug'] as const).map((name) => [name, 'bool'] as const),
]);
