# Prometheus alert rules. The etcd group has the same names, thresholds, windows and severities as etcd's
# monitoring mixin (v3.7.1). It differs in two ways: the gRPC alerts also cover gateways, and cluster-wide
# alerts aggregate over the pod label as well as instance.
groups:
  - name: etcd
    rules:
      - alert: etcdMembersDown
        expr: |
          max without (endpoint) (
            sum without (instance, pod) (up{job=~".*etcd.*"} == bool 0)
            or
            count without (To) (
              sum without (instance, pod) (
                rate(etcd_network_peer_sent_failures_total{job=~".*etcd.*"}[2m])
              ) > 0.01
            )
          ) > 0
        for: 20m
        labels: { severity: warning }
        annotations:
          summary: 'One or more members are down.'
          description: '{{ $value }} member(s) of {{ $labels.job }} are down or unreachable from their peers. Check their logs, and replace any member that is permanently lost.'
      - alert: etcdInsufficientMembers
        expr: sum without (instance, pod) (up{job=~".*etcd.*"} == bool 1) < ((count without (instance, pod) (up{job=~".*etcd.*"}) + 1) / 2)
        for: 3m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster has lost quorum.'
          description: 'Only {{ $value }} member(s) of {{ $labels.job }} are up. Writes fail until a majority is available.'
      - alert: etcdNoLeader
        expr: etcd_server_has_leader{job=~".*etcd.*"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'A member has no leader.'
          description: '{{ $labels.instance }} has had no leader for 1 minute. Check connectivity between the members on the peer port.'
      - alert: etcdHighNumberOfLeaderChanges
        expr: increase((max without (instance, pod) (etcd_server_leader_changes_seen_total{job=~".*etcd.*"}) or 0 * absent(etcd_server_leader_changes_seen_total{job=~".*etcd.*"}))[15m:1m]) >= 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Leader elections are frequent.'
          description: 'The leader changed {{ $value }} times in 15 minutes. Check for slow disks, packet loss and CPU starvation.'
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: |
          100 * sum without (grpc_type, grpc_code) (
            rate(grpc_server_handled_total{job=~".*etcd.*|conclave-gateway",grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m])
          ) / sum without (grpc_type, grpc_code) (
            rate(grpc_server_handled_total{job=~".*etcd.*|conclave-gateway"}[5m])
          ) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'More than 1% of gRPC requests fail.'
          description: '{{ $value | printf "%.1f" }}% of {{ $labels.grpc_method }} requests on {{ $labels.instance }} fail.'
      - alert: etcdHighNumberOfFailedGRPCRequests
        expr: |
          100 * sum without (grpc_type, grpc_code) (
            rate(grpc_server_handled_total{job=~".*etcd.*|conclave-gateway",grpc_code=~"Unknown|FailedPrecondition|ResourceExhausted|Internal|Unavailable|DataLoss|DeadlineExceeded"}[5m])
          ) / sum without (grpc_type, grpc_code) (
            rate(grpc_server_handled_total{job=~".*etcd.*|conclave-gateway"}[5m])
          ) > 5
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'More than 5% of gRPC requests fail.'
          description: '{{ $value | printf "%.1f" }}% of {{ $labels.grpc_method }} requests on {{ $labels.instance }} fail.'
      # Requires --metrics=extensive.
      - alert: etcdGRPCRequestsSlow
        expr: |
          histogram_quantile(0.99, sum without (grpc_type) (
            rate(grpc_server_handling_seconds_bucket{job=~".*etcd.*|conclave-gateway",grpc_method!="Defragment",grpc_type="unary"}[5m])
          )) > 0.15
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'gRPC request latency is high.'
          description: 'p99 latency of {{ $labels.grpc_method }} on {{ $labels.instance }} is {{ $value | printf "%.2f" }} s. Trace a request to see where the time is spent.'
      - alert: etcdMemberCommunicationSlow
        expr: histogram_quantile(0.99, rate(etcd_network_peer_round_trip_time_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.15
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Network latency between members is high.'
          description: 'p99 round-trip time from {{ $labels.instance }} to {{ $labels.To }} is {{ $value | printf "%.2f" }} s.'
      - alert: etcdHighNumberOfFailedProposals
        expr: rate(etcd_server_proposals_failed_total{job=~".*etcd.*"}[15m]) > 5
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The rate of failed proposals is high.'
          description: '{{ $value | printf "%.1f" }} proposals per second failed on {{ $labels.instance }} over the last 15 minutes.'
      - alert: etcdHighFsyncDurations
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.5
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'WAL fsync latency is high.'
          description: 'p99 fsync latency on {{ $labels.instance }} is {{ $value | printf "%.2f" }} s. The disk is too slow or overloaded.'
      - alert: etcdHighFsyncDurations
        expr: histogram_quantile(0.99, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~".*etcd.*"}[5m])) > 1
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'WAL fsync latency is very high.'
          description: 'p99 fsync latency on {{ $labels.instance }} is {{ $value | printf "%.2f" }} s. The disk is too slow or overloaded.'
      - alert: etcdHighCommitDurations
        expr: histogram_quantile(0.99, rate(etcd_disk_backend_commit_duration_seconds_bucket{job=~".*etcd.*"}[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Backend commit latency is high.'
          description: 'p99 commit latency on {{ $labels.instance }} is {{ $value | printf "%.2f" }} s.'
      - alert: etcdDatabaseQuotaLowSpace
        expr: (last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m]) / last_over_time(etcd_server_quota_backend_bytes{job=~".*etcd.*"}[5m])) * 100 > 95
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: 'The storage quota is almost exhausted.'
          description: '{{ $labels.instance }} uses {{ $value | printf "%.1f" }}% of its quota. Compact, delete keys, or raise --quota-backend-bytes.'
      - alert: etcdExcessiveDatabaseGrowth
        expr: predict_linear(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[4h], 4 * 60 * 60) > etcd_server_quota_backend_bytes{job=~".*etcd.*"}
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The database is growing quickly.'
          description: 'At the growth rate of the last 4 hours, {{ $labels.instance }} will exceed its quota within 4 hours.'
      - alert: etcdDatabaseHighFragmentationRatio
        expr: (last_over_time(etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"}[5m]) / last_over_time(etcd_mvcc_db_total_size_in_bytes{job=~".*etcd.*"}[5m])) < 0.5 and etcd_mvcc_db_total_size_in_use_in_bytes{job=~".*etcd.*"} > 104857600
        for: 10m
        labels: { severity: warning, runbook: none }
        annotations:
          summary: 'Less than half of the database is in use.'
          description: '{{ $labels.instance }} reclaims unused space automatically, so defragmentation is not required.'
  - name: conclave
    rules:
      - alert: conclaveEventLoopLate
        expr: histogram_quantile(0.99, rate(conclave_event_loop_delay_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Event-loop delay is high.'
          description: 'p99 event-loop delay on {{ $labels.instance }} is {{ $value | printf "%.2f" }} s. Allocate more CPU or reduce the load.'
      - alert: conclaveOverloaded
        expr: conclave_overloaded == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A server is overloaded.'
          description: '{{ $labels.instance }} cannot serve all {{ $labels.type }} requests in time. Its log names the busiest client.'
      # The window replaces `for`, which would start again whenever the kind or the owner changes.
      - alert: conclaveMemoryNearlyFull
        expr: |
          conclave_memory_usage_ratio
          and ignoring (kind, owner)
          min without (kind, owner) (min_over_time(conclave_memory_usage_ratio[2m])) >= 0.75
        labels: { severity: warning }
        annotations:
          summary: 'The memory of a server is filling up.'
          description: >-
            {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory for
            {{ if eq $labels.budget "state" }}stored data{{ else }}clients{{ end }}, mostly for
            {{ $labels.kind }}{{ with $labels.owner }} of {{ . }}{{ end }}.
            {{ if eq $labels.budget "clients" }}Fix the client
            {{- else if eq $labels.kind "versions" }}Compact the history
            {{- else if eq $labels.kind "keys" }}Delete keys and compact the history
            {{- else if eq $labels.kind "leases" }}Revoke leases
            {{- else }}Delete some{{ end }}, or raise the memory limit. Run conclavectl doctor for the steps.
      - alert: conclaveGatewayWithoutLink
        expr: conclave_router_links{job="conclave-gateway"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'A gateway cannot reach any member.'
          description: '{{ $labels.instance }} is not connected to any member. Check its --endpoints and the peer port of each member.'
      - alert: conclaveAlarmActive
        expr: max without (instance, pod, server_id) (etcd_debugging_server_alarms) == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster rejects writes.'
          description: 'The {{ $labels.alarm_type }} alarm is active on {{ $labels.job }}. Run conclavectl doctor for recovery steps.'
      - alert: conclaveHistoryForked
        expr: conclave_server_forked_peers > 0
        labels: { severity: critical }
        annotations:
          summary: 'Members have forked.'
          description: '{{ $labels.instance }} and a peer may each hold writes that the other lacks. Delete no data directory, and run conclavectl doctor.'
      - alert: conclaveApplyBehind
        expr: etcd_server_proposals_committed_total - etcd_server_proposals_applied_total > 4000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'A member has a large apply backlog.'
          description: '{{ $labels.instance }} has {{ $value }} committed entries left to apply. It rejects writes above 5,000.'
      - alert: conclaveLearnerNotPromoted
        expr: etcd_server_is_learner == 1 unless conclave_server_is_standby == 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: 'A member has been a learner for 30 minutes.'
          description: '{{ $labels.instance }} does not vote. Promote it, or check why it has not caught up.'
      - alert: conclaveStandbyMissing
        expr: |
          max without (instance, pod) (conclave_standby_missing) > 0
          or (
            count without (instance, pod, member_id) (last_over_time(conclave_standby_lag_seconds[1d]))
            unless count without (instance, pod, member_id) (conclave_standby_lag_seconds)
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'A standby has disappeared.'
          description: 'A standby of {{ $labels.job }} is no longer a member. Run conclavectl doctor, and read the log of the standby.'
      - alert: conclaveStandbyBehind
        expr: conclave_standby_lag_seconds > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The standby is behind.'
          description: 'Standby {{ $labels.member_id }} lacks the writes of the last {{ $value | humanizeDuration }}. Check the member and the network between the sites.'
      - alert: conclaveTelemetryNotSent
        expr: rate(conclave_otlp_exports_total{result="failure"}[5m]) > 0
        for: 15m
        labels: { severity: info }
        annotations:
          summary: 'OTLP export is failing.'
          description: '{{ $labels.instance }} is dropping {{ $labels.signal }} because the export fails. Client requests are not affected.'
      - alert: conclaveCertificateEnds
        expr: conclave_tls_certificate_expiry_seconds - time() < 14 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'A TLS certificate expires within 14 days.'
          description: 'The certificate for {{ $labels.port }} on {{ $labels.instance }} expires in {{ $value | humanizeDuration }}. Replace its files; no restart is required.'
      - alert: conclavePrefixQuotaNearlyFull
        expr: |
          max without (instance, pod) (
            conclave_quota_used_bytes / conclave_quota_limit_bytes >= 0.8
            or
            conclave_quota_used_keys / conclave_quota_limit_keys >= 0.8
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The quota of a prefix is almost exhausted.'
          description: '{{ $labels.prefix }} uses {{ $value | humanizePercentage }} of its byte or key limit. Delete keys, or raise the limit with conclavectl quota set.'
      - alert: conclavePrefixQuotaExceeded
        expr: sum without (instance, pod) (rate(conclave_quota_rejected_total{reason=~"bytes|keys"}[5m])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'A full prefix rejects writes.'
          description: 'Writes to {{ $labels.prefix }} exceed its limit on {{ $labels.reason }}. Delete keys, or raise the limit with conclavectl quota set.'
      - alert: conclavePrefixRateLimited
        expr: sum without (instance, pod) (rate(conclave_quota_rejected_total{reason="rate"}[5m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'A prefix exceeds its write rate limit.'
          description: '{{ $value | printf "%.1f" }} writes per second to {{ $labels.prefix }} are rejected. Run conclavectl top to find the client.'
      - alert: conclavePrefixHistoryLarge
        expr: max without (instance, pod) (conclave_quota_history_bytes / ignoring (prefix) group_left () etcd_server_quota_backend_bytes) >= 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The history of one prefix is filling the database.'
          description: 'The history of {{ $labels.prefix }} uses {{ $value | humanizePercentage }} of the storage quota. Compact more often, or limit the write rate of the prefix.'
      - alert: conclaveDatabaseSpaceReserved
        expr: max without (instance, pod) (conclave_quota_db_size_limit_bytes{priority="low"} <= ignoring (priority) group_left () etcd_mvcc_db_total_size_in_use_in_bytes)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'The database is nearly full and rejects low-priority puts.'
          description: 'The remaining space of {{ $labels.job }} is reserved for higher-priority prefixes. Compact, delete keys, or raise --quota-backend-bytes.'
      - alert: conclaveDatabaseSpaceReserved
        expr: max without (instance, pod) (conclave_quota_db_size_limit_bytes{priority="normal"} <= ignoring (priority) group_left () etcd_mvcc_db_total_size_in_use_in_bytes)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The database is nearly full and accepts only high-priority puts.'
          description: 'The remaining space of {{ $labels.job }} is reserved for higher-priority prefixes. Compact, delete keys, or raise --quota-backend-bytes.'
      # Only the leader uploads, so these alerts aggregate over the members.
      - alert: conclaveBackupBehind
        expr: max without (instance, pod) (conclave_archive_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Continuous backup is behind.'
          description: 'The changes of the last {{ $value | humanizeDuration }} in {{ $labels.job }} are not in the backup. Check the object store and the log of the leader.'
      - alert: conclaveBackupBehind
        expr: max without (instance, pod) (conclave_archive_lag_seconds) > 1800
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Continuous backup is more than 30 minutes behind.'
          description: 'The changes of the last {{ $value | humanizeDuration }} in {{ $labels.job }} are not in the backup. Check the object store and the log of the leader.'
      - alert: conclaveBackupFailing
        expr: max without (instance, pod, state) (conclave_archive_state{state=~"failing|refused"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Continuous backup is failing.'
          description: '{{ $labels.job }} cannot upload to its --backup-url. The log of the leader has the error.'
      - alert: conclaveBackupKeyMismatch
        expr: conclave_archive_key_mismatch == 1
        labels: { severity: critical }
        annotations:
          summary: 'A key file cannot open the continuous backup.'
          description: 'Copy the correct --backup-key-file to {{ $labels.instance }}. If the key is lost, take a snapshot, and run conclavectl doctor.'
      - alert: conclaveBackupNotRunning
        expr: |
          max without (instance, pod, state) (conclave_archive_state{state="standby"}) == 1
          unless
          max without (instance, pod, state) (conclave_archive_state{state!="standby"}) == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'No member is uploading the continuous backup.'
          description: 'Check that {{ $labels.job }} has a leader, and that every member has --backup-url.'
      - alert: conclaveFullBackupFailing
        expr: |
          sum without (instance, pod, result) (increase(conclave_archive_full_backups_total{result="failure"}[2h])) > 0
          unless
          sum without (instance, pod, result) (increase(conclave_archive_full_backups_total{result="success"}[2h])) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'Full backups are failing.'
          description: 'Every full backup of {{ $labels.job }} in the last 2 hours failed, so a restore takes longer. The log of the leader has the error.'
      - alert: conclaveBackupObjectsLost
        expr: sum without (instance, pod) (increase(conclave_archive_losses_total[1h])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'Objects of the continuous backup were missing or damaged.'
          description: '{{ $labels.job }} repairs the latest point, but earlier ones may be lost. Run conclavectl backup verify, and check the store for expiration rules and disk errors.'
      - alert: conclaveBackupVerificationFailed
        expr: |
          max without (instance, pod) (conclave_archive_verification_failed_timestamp_seconds) > 0
          unless
          max without (instance, pod) (conclave_archive_verified_timestamp_seconds)
            > max without (instance, pod) (conclave_archive_verification_failed_timestamp_seconds)
        labels: { severity: critical }
        annotations:
          summary: 'A test restore of the continuous backup failed.'
          description: 'The backup of {{ $labels.job }} may be unusable. Take a snapshot, and run conclavectl backup verify.'
      - alert: conclaveBackupNotVerified
        expr: |
          max without (instance, pod, state) (conclave_archive_state)
          unless
          time() < max without (instance, pod) (conclave_archive_verification_deadline_timestamp_seconds)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: 'The continuous backup has not been verified recently.'
          description: 'The test restore of {{ $labels.job }} is overdue. Run conclavectl doctor.'
      - alert: conclaveBackupNotShared
        expr: |
          max without (instance, pod) (conclave_archive_unseen_seconds) > 60
          and
          max without (instance, pod) (conclave_archive_current_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Members do not see the same backup store.'
          description: 'A follower of {{ $labels.job }} cannot find the uploads of the leader, so a restore can lose writes. Run conclavectl doctor.'
      - alert: conclaveBackupForked
        expr: max without (instance, pod) (conclave_archive_conflicting_timelines) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The continuous backup has conflicting timelines.'
          description: 'Another timeline may hold writes that {{ $labels.job }} lacks, and a restore stops until you choose one. Run conclavectl backup list.'
      - alert: conclaveRestoreSkipped
        expr: conclave_server_restore_skipped == 1
        labels: { severity: warning }
        annotations:
          summary: 'A requested restore did not take place.'
          description: '{{ $labels.instance }} started with restore flags, but the cluster kept its data. Run conclavectl doctor.'
      - alert: conclaveBackupGap
        expr: sum without (instance, pod) (increase(conclave_archive_gaps_total[1h])) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: 'Continuous backup has a missing range.'
          description: 'Some revisions of {{ $labels.job }} cannot be restored. Run conclavectl backup list to see the restorable ranges.'
      - alert: conclaveFeedStopped
        expr: |
          max without (instance, pod, reason) (conclave_feed_stopped_seconds{reason!="store"}) >= 30
          or
          min without (instance, pod) (max without (reason) (conclave_feed_stopped_seconds)) >= 30
        labels: { severity: critical }
        annotations:
          summary: 'The change feed has stopped.'
          description: 'The consumers of {{ $labels.job }} receive no changes. Run conclavectl doctor.'
      - alert: conclaveFeedStorageLow
        expr: max without (instance, pod) (conclave_feed_storage_used_ratio) >= 0.8
        labels: { severity: warning }
        annotations:
          summary: 'The stream of the change feed is almost full.'
          description: 'The feed of {{ $labels.job }} stops when NATS is out of space. Set a size limit on the stream.'
      - alert: conclaveFeedStateTooLarge
        expr: max without (instance, pod) (conclave_feed_state_too_large) == 1
        labels: { severity: warning }
        annotations:
          summary: 'The stream of the change feed cannot hold all keys.'
          description: 'New consumers of {{ $labels.job }} cannot build their view. Raise the limits of the stream.'
      - alert: conclaveAccessLogIncomplete
        expr: increase(conclave_access_log_lines_dropped_total[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: 'The access log has dropped lines.'
          description: 'The access log of {{ $labels.instance }} is incomplete, because its destination is slow, full or missing.'
