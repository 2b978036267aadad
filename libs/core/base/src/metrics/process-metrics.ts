/** Metrics of the process and of gateways, and those that etcd does not have. */
import { counter, exponential, gauge, histogram } from './metric-spec.js';

export const PROCESS_METRICS = [
  counter('process_cpu_seconds_total', 'Total user and system CPU time spent in seconds.'),
  gauge('process_resident_memory_bytes', 'Resident memory size in bytes.'),
  gauge('process_virtual_memory_bytes', 'Virtual memory size in bytes.'),
  gauge('process_virtual_memory_max_bytes', 'Maximum amount of virtual memory available in bytes.'),
  gauge('process_open_fds', 'Number of open file descriptors.'),
  gauge('process_max_fds', 'Maximum number of open file descriptors.'),
  counter(
    'process_network_receive_bytes_total',
    'Number of bytes received by the process over the network.',
  ),
  counter(
    'process_network_transmit_bytes_total',
    'Number of bytes sent by the process over the network.',
  ),
  gauge('process_start_time_seconds', 'Start time of the process since unix epoch in seconds.'),
  gauge('os_fd_used', 'The number of used file descriptors.'),
  gauge('os_fd_limit', 'The file descriptor limit.'),
  gauge('conclave_build_info', 'The version and commit of Conclave. The value is always 1.', {
    version: null,
    commit: null,
  }),
  gauge(
    'conclave_memory_usage_ratio',
    'How full a memory budget is. Growth is refused at 1. The labels name the kind of object that takes the most, and the client or prefix that holds the most of them.',
    { budget: ['state', 'clients'], kind: null, owner: null },
  ),
  gauge('go_info', 'Information about the Node.js runtime.', { version: null }),
  gauge('go_threads', 'Number of OS threads created.'),
  gauge('go_memstats_alloc_bytes', 'Number of bytes allocated and still in use.'),
  gauge('go_memstats_heap_alloc_bytes', 'Number of heap bytes allocated and still in use.'),
  gauge('go_memstats_heap_sys_bytes', 'Number of heap bytes obtained from system.'),
  gauge('go_memstats_sys_bytes', 'Number of bytes obtained from system.'),
  counter(
    'promhttp_metric_handler_requests_total',
    'Total number of scrapes by HTTP status code.',
    {
      code: ['200', '500', '503'],
    },
  ),
  gauge('promhttp_metric_handler_requests_in_flight', 'Current number of scrapes being served.'),
];

/** These have the names of etcd's gRPC proxy, so that its dashboards work. */
export const GATEWAY_METRICS = [
  gauge('etcd_grpc_proxy_cache_hits_total', 'Total number of cache hits'),
  gauge('etcd_grpc_proxy_cache_misses_total', 'Total number of cache misses'),
  gauge('etcd_grpc_proxy_cache_keys_total', 'Total number of keys/ranges cached'),
  gauge('etcd_grpc_proxy_watchers_coalescing_total', 'Total number of current watchers coalescing'),
  counter('etcd_grpc_proxy_events_coalescing_total', 'Total number of events coalescing'),
];

export const CONCLAVE_METRICS = [
  gauge(
    'conclave_gateway_memory_usage_ratio',
    "A gateway's `conclave_memory_usage_ratio`, as reported by its members while it is at least 0.5.",
    { gateway: null, kind: null, owner: null },
  ),
  gauge(
    'conclave_tls_certificate_expiry_seconds',
    'Expiry time of the TLS certificate for clients or peers, or of its CA if that is earlier, in seconds since the Unix epoch.',
    { port: null },
  ),
  gauge(
    'conclave_tls_accepts_plaintext',
    'Whether a listener that is reachable from the network accepts both TLS and plaintext (1) or not (0).',
    { port: null },
  ),
  gauge(
    'conclave_tls_client_cert_auth',
    "Whether a listener takes the common name of a client's certificate as the user (1) or not (0).",
    { port: null },
  ),
  counter(
    'conclave_gateway_sent_bytes_total',
    'Total number of bytes of responses and events sent to gateways.',
  ),
  counter(
    'conclave_link_checksum_errors_total',
    'Total number of messages from members or gateways that were damaged in transit.',
  ),
  gauge('conclave_response_memory_bytes', 'Memory that large responses have reserved.'),
  gauge('conclave_response_memory_limit_bytes', 'Memory budget for large responses.'),
  gauge('conclave_responses_waiting', 'Number of large responses that are waiting for memory.'),
  counter(
    'conclave_responses_aborted_total',
    'Total number of large responses that were rejected, or evicted because of a slow reader.',
    { reason: ['rejected', 'stalled', 'compaction'] },
  ),
  gauge('conclave_request_memory_bytes', 'Memory that is counted for requests in progress.'),
  gauge(
    'conclave_requests_waiting_for_memory',
    'Number of large requests that are waiting for memory.',
  ),
  counter(
    'conclave_requests_refused_for_memory_total',
    'Total number of requests that were refused because they did not fit into memory.',
  ),
  gauge('conclave_router_links', 'Number of members that this gateway is connected to.'),
  gauge(
    'conclave_router_open_calls',
    'Number of client requests and streams in progress on this gateway.',
  ),
  counter(
    'conclave_router_gets_kept_total',
    'Total number of linearizable gets served from the gateway cache after validation.',
  ),
  counter(
    'conclave_router_reads_at_followers_total',
    'Total number of linearizable reads that this gateway sent to followers.',
  ),
  counter('conclave_router_retries_total', 'Total number of requests that this gateway retried.'),
  counter(
    'conclave_router_sessions_opened_total',
    'Total number of write deduplication sessions opened by this gateway.',
  ),
  counter(
    'conclave_router_watch_resumes_total',
    'Total number of watchers resumed on another member.',
  ),
  histogram(
    'conclave_event_loop_delay_seconds',
    'Event-loop delay in seconds, sampled as the maximum of each second.',
    exponential(0.001, 2, 14),
  ),
  gauge(
    'conclave_recent_event_loop_delay_seconds',
    'p99 event-loop delay over the last 10 minutes, as the lower bound of its histogram bucket.',
  ),
  gauge('conclave_recent_leader_changes', 'Number of leader changes seen in the last hour.'),
  gauge(
    'conclave_recent_wal_fsync_seconds',
    'p99 WAL fsync latency over the last 10 minutes, as the lower bound of its histogram bucket.',
  ),
  counter('conclave_otlp_exports_total', 'Total number of OTLP export batches.', {
    signal: ['traces', 'metrics'],
    result: ['success', 'failure'],
  }),
  counter(
    'conclave_otlp_spans_dropped_total',
    'Total number of spans dropped because the export queue was full.',
  ),
  counter(
    'conclave_scrub_bytes_total',
    'Total bytes of stored values that the scrub has verified.',
  ),
  counter('conclave_scrub_passes_total', 'Total number of completed scrubs of all stored values.'),
  counter('conclave_backups_total', 'Total number of scheduled backups attempted by this member.', {
    result: ['success', 'failure'],
  }),
  gauge(
    'conclave_backup_last_success_seconds',
    'Time of the last successful scheduled backup, in seconds since the Unix epoch.',
  ),
  gauge(
    'conclave_backup_last_size_bytes',
    'Size of the last successful scheduled backup in bytes.',
  ),
  histogram(
    'conclave_backup_duration_seconds',
    'Duration of scheduled backups in seconds, including verification.',
    exponential(0.1, 2, 14),
  ),
  counter(
    'conclave_log_lines_dropped_total',
    'Total number of log lines dropped because the log output was too slow.',
  ),
  counter(
    'conclave_access_log_lines_dropped_total',
    'Total number of access log lines dropped because the output was too slow or failed.',
  ),
  counter(
    'conclave_metric_series_dropped_total',
    'Total number of observations dropped because a metric had too many label values.',
  ),
];
