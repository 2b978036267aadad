# `promtool test rules deploy/observe/alerts.test.yml`: checks which alerts fire in each scenario.
rule_files: [alerts.yml]
evaluation_interval: 1m
tests:
  - name: a healthy cluster raises no alerts
    interval: 1m
    input_series:
      - { series: 'up{job="conclave-etcd",instance="node1:2379"}', values: '1x40' }
      - { series: 'up{job="conclave-etcd",instance="node2:2379"}', values: '1x40' }
      - { series: 'up{job="conclave-etcd",instance="node3:2379"}', values: '1x40' }
      - { series: 'up{job="conclave-gateway",instance="gateway1:2379"}', values: '1x40' }
      - {
          series: 'etcd_server_has_leader{job="conclave-etcd",instance="node1:2379"}',
          values: '1x40',
        }
      - {
          series: 'conclave_router_links{job="conclave-gateway",instance="gateway1:2379"}',
          values: '3x40',
        }
      - {
          series: 'etcd_server_proposals_committed_total{job="conclave-etcd",instance="node1:2379"}',
          values: '0+60000x40',
        }
      - {
          series: 'etcd_server_proposals_applied_total{job="conclave-etcd",instance="node1:2379"}',
          values: '0+60000x40',
        }
      - {
          series: 'etcd_mvcc_db_total_size_in_bytes{job="conclave-etcd",instance="node1:2379"}',
          values: '1000000x40',
        }
      - {
          series: 'etcd_server_quota_backend_bytes{job="conclave-etcd",instance="node1:2379"}',
          values: '2147483648x40',
        }
      - {
          series: 'conclave_otlp_exports_total{result="failure",signal="traces",job="conclave-etcd",instance="node1:2379"}',
          values: '7x40',
        }
      - {
          series: 'conclave_tls_certificate_expiry_seconds{port="clients",job="conclave-etcd",instance="node1:2379"}',
          values: '8640000x120',
        }
    alert_rule_test:
      - { alertname: conclaveCertificateEnds, eval_time: 2h, exp_alerts: [] }
      - { alertname: etcdMembersDown, eval_time: 40m, exp_alerts: [] }
      - { alertname: etcdInsufficientMembers, eval_time: 40m, exp_alerts: [] }
      - { alertname: etcdNoLeader, eval_time: 40m, exp_alerts: [] }
      - { alertname: conclaveGatewayWithoutLink, eval_time: 40m, exp_alerts: [] }
      - { alertname: conclaveApplyBehind, eval_time: 40m, exp_alerts: [] }
      - { alertname: etcdDatabaseQuotaLowSpace, eval_time: 40m, exp_alerts: [] }
      - { alertname: etcdExcessiveDatabaseGrowth, eval_time: 40m, exp_alerts: [] }
      - { alertname: conclaveTelemetryNotSent, eval_time: 40m, exp_alerts: [] }

  - name: two of three members are down, and a member has no leader
    interval: 1m
    input_series:
      - { series: 'up{job="conclave-etcd",instance="node1:2379"}', values: '1x40' }
      - { series: 'up{job="conclave-etcd",instance="node2:2379"}', values: '0x40' }
      - { series: 'up{job="conclave-etcd",instance="node3:2379"}', values: '0x40' }
      - {
          series: 'etcd_server_has_leader{job="conclave-etcd",instance="node1:2379"}',
          values: '0x40',
        }
    alert_rule_test:
      - alertname: etcdMembersDown
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd }
            exp_annotations:
              summary: 'One or more members are down.'
              description: '2 member(s) of conclave-etcd are down or unreachable from their peers. Check their logs, and replace any member that is permanently lost.'
      - alertname: etcdInsufficientMembers
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: conclave-etcd }
            exp_annotations:
              summary: 'The cluster has lost quorum.'
              description: 'Only 1 member(s) of conclave-etcd are up. Writes fail until a majority is available.'
      - alertname: etcdNoLeader
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: conclave-etcd, instance: 'node1:2379' }
            exp_annotations:
              summary: 'A member has no leader.'
              description: 'node1:2379 has had no leader for 1 minute. Check connectivity between the members on the peer port.'

  - name: a member has forked
    interval: 1m
    input_series:
      - {
          series: 'conclave_server_forked_peers{job="conclave-etcd",instance="node1:2379"}',
          values: '0 0 1 1',
        }
    alert_rule_test:
      - { alertname: conclaveHistoryForked, eval_time: 1m, exp_alerts: [] }
      - alertname: conclaveHistoryForked
        eval_time: 3m
        exp_alerts:
          - exp_labels: { severity: critical, job: conclave-etcd, instance: 'node1:2379' }
            exp_annotations:
              summary: 'Members have forked.'
              description: 'node1:2379 and a peer may each hold writes that the other lacks. Delete no data directory, and run conclavectl doctor.'

  - name: one of three members is down
    interval: 1m
    input_series:
      - { series: 'up{job="conclave-etcd",instance="node1:2379"}', values: '1x40' }
      - { series: 'up{job="conclave-etcd",instance="node2:2379"}', values: '1x40' }
      - { series: 'up{job="conclave-etcd",instance="node3:2379"}', values: '0x40' }
    alert_rule_test:
      - { alertname: etcdInsufficientMembers, eval_time: 40m, exp_alerts: [] }

  - name: a gateway lost its members, a member applies too slowly, calls through a gateway fail
    interval: 1m
    input_series:
      - {
          series: 'conclave_router_links{job="conclave-gateway",instance="gateway1:2379"}',
          values: '0x40',
        }
      - {
          series: 'etcd_server_proposals_committed_total{job="conclave-etcd",instance="node1:2379"}',
          values: '9000x40',
        }
      - {
          series: 'etcd_server_proposals_applied_total{job="conclave-etcd",instance="node1:2379"}',
          values: '1000x40',
        }
      - {
          series: 'grpc_server_handled_total{job="conclave-gateway",instance="gateway1:2379",grpc_service="etcdserverpb.KV",grpc_method="Put",grpc_type="unary",grpc_code="OK"}',
          values: '0+98x40',
        }
      - {
          series: 'grpc_server_handled_total{job="conclave-gateway",instance="gateway1:2379",grpc_service="etcdserverpb.KV",grpc_method="Put",grpc_type="unary",grpc_code="Unavailable"}',
          values: '0+2x40',
        }
      - {
          series: 'conclave_otlp_exports_total{result="failure",signal="traces",job="conclave-gateway",instance="gateway1:2379"}',
          values: '0+1x40',
        }
    alert_rule_test:
      - alertname: conclaveGatewayWithoutLink
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical, job: conclave-gateway, instance: 'gateway1:2379' }
            exp_annotations:
              summary: 'A gateway cannot reach any member.'
              description: 'gateway1:2379 is not connected to any member. Check its --endpoints and the peer port of each member.'
      - alertname: conclaveApplyBehind
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, instance: 'node1:2379' }
            exp_annotations:
              summary: 'A member has a large apply backlog.'
              description: 'node1:2379 has 8000 committed entries left to apply. It rejects writes above 5,000.'
      - alertname: etcdHighNumberOfFailedGRPCRequests
        eval_time: 30m
        exp_alerts:
          - exp_labels:
              severity: warning
              job: conclave-gateway
              instance: 'gateway1:2379'
              grpc_service: etcdserverpb.KV
              grpc_method: Put
            exp_annotations:
              summary: 'More than 1% of gRPC requests fail.'
              description: '2.0% of Put requests on gateway1:2379 fail.'
      - alertname: conclaveTelemetryNotSent
        eval_time: 40m
        exp_alerts:
          - exp_labels:
              {
                severity: info,
                signal: traces,
                result: failure,
                job: conclave-gateway,
                instance: 'gateway1:2379',
              }
            exp_annotations:
              summary: 'OTLP export is failing.'
              description: 'gateway1:2379 is dropping traces because the export fails. Client requests are not affected.'

  - name: the disk is slow and the quota nearly used up
    interval: 1m
    input_series:
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave-etcd",instance="node1:2379",le="0.512"}',
          values: '0+1x40',
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave-etcd",instance="node1:2379",le="1.024"}',
          values: '0+100x40',
        }
      - {
          series: 'etcd_disk_wal_fsync_duration_seconds_bucket{job="conclave-etcd",instance="node1:2379",le="+Inf"}',
          values: '0+100x40',
        }
      - {
          series: 'etcd_mvcc_db_total_size_in_bytes{job="conclave-etcd",instance="node1:2379"}',
          values: '2100000000x40',
        }
      - {
          series: 'etcd_server_quota_backend_bytes{job="conclave-etcd",instance="node1:2379"}',
          values: '2147483648x40',
        }
    alert_rule_test:
      - alertname: etcdHighFsyncDurations
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, instance: 'node1:2379' }
            exp_annotations:
              summary: 'WAL fsync latency is high.'
              description: 'p99 fsync latency on node1:2379 is 1.02 s. The disk is too slow or overloaded.'
          - exp_labels: { severity: critical, job: conclave-etcd, instance: 'node1:2379' }
            exp_annotations:
              summary: 'WAL fsync latency is very high.'
              description: 'p99 fsync latency on node1:2379 is 1.02 s. The disk is too slow or overloaded.'
      - alertname: etcdDatabaseQuotaLowSpace
        eval_time: 30m
        exp_alerts:
          - exp_labels: { severity: critical, job: conclave-etcd, instance: 'node1:2379' }
            exp_annotations:
              summary: 'The storage quota is almost exhausted.'
              description: 'node1:2379 uses 97.8% of its quota. Compact, delete keys, or raise --quota-backend-bytes.'

  - name: a certificate expires in ten days
    interval: 1m
    input_series:
      - {
          series: 'conclave_tls_certificate_expiry_seconds{port="clients",job="conclave-etcd",instance="node1:2379"}',
          values: '871200x120',
        }
    alert_rule_test:
      - alertname: conclaveCertificateEnds
        eval_time: 2h
        exp_alerts:
          - exp_labels:
              { severity: warning, port: clients, job: conclave-etcd, instance: 'node1:2379' }
            exp_annotations:
              summary: 'A TLS certificate expires within 14 days.'
              description: 'The certificate for clients on node1:2379 expires in 10d 0h 0m 0s. Replace its files; no restart is required.'

  - name: failed proposals alert above 5 per second, as in etcd
    interval: 1m
    input_series:
      - series: 'etcd_server_proposals_failed_total{job="conclave-etcd",instance="node1:2379"}'
        values: '0+240x40'
      - series: 'etcd_server_proposals_failed_total{job="conclave-etcd",instance="node2:2379"}'
        values: '0+360x40'
    alert_rule_test:
      - alertname: etcdHighNumberOfFailedProposals
        eval_time: 40m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, instance: 'node2:2379' }
            exp_annotations:
              summary: 'The rate of failed proposals is high.'
              description: '6.0 proposals per second failed on node2:2379 over the last 15 minutes.'

  - name: an alarm that every member reports fires once, and resolves when it is disarmed
    interval: 1m
    input_series:
      - series: 'etcd_debugging_server_alarms{job="conclave-etcd",instance="node1:2379",server_id="a",alarm_type="NOSPACE"}'
        values: '1x10 0x10'
      - series: 'etcd_debugging_server_alarms{job="conclave-etcd",instance="node2:2379",server_id="a",alarm_type="NOSPACE"}'
        values: '1x10 0x10'
    alert_rule_test:
      - alertname: conclaveAlarmActive
        eval_time: 5m
        exp_alerts:
          - exp_labels: { severity: critical, job: conclave-etcd, alarm_type: NOSPACE }
            exp_annotations:
              summary: 'The cluster rejects writes.'
              description: 'The NOSPACE alarm is active on conclave-etcd. Run conclavectl doctor for recovery steps.'
      - { alertname: conclaveAlarmActive, eval_time: 15m, exp_alerts: [] }

  - name: memory alerts from 75%, even if its owner has just changed, but not for a brief peak
    interval: 1m
    input_series:
      - series: 'conclave_memory_usage_ratio{instance="node1",budget="state",kind="versions",owner="jobs/"}'
        values: '0.75x10'
      - series: 'conclave_memory_usage_ratio{instance="node1",budget="clients",kind="watches",owner=""}'
        values: '0.74x10'
      - series: 'conclave_memory_usage_ratio{instance="node2",budget="state",kind="leases",owner=""}'
        values: '0.9x10'
      - series: 'conclave_memory_usage_ratio{instance="node3",budget="state",kind="keys",owner=""}'
        values: '0.5x9 0.9'
      - series: 'conclave_memory_usage_ratio{instance="gateway1",budget="clients",kind="watches",owner="10.0.0.6:4000"}'
        values: '0.8x9 stale'
      - series: 'conclave_memory_usage_ratio{instance="gateway1",budget="clients",kind="watches",owner="10.0.0.7:4000"}'
        values: '_x10 1'
    alert_rule_test:
      - alertname: conclaveMemoryNearlyFull
        eval_time: 10m
        exp_alerts:
          - exp_labels:
              { severity: warning, instance: node1, budget: state, kind: versions, owner: 'jobs/' }
            exp_annotations:
              summary: 'The memory of a server is filling up.'
              description: 'node1 uses 75% of its memory for stored data, mostly for versions of jobs/. Compact the history, or raise the memory limit. Run conclavectl doctor for the steps.'
          - exp_labels: { severity: warning, instance: node2, budget: state, kind: leases }
            exp_annotations:
              summary: 'The memory of a server is filling up.'
              description: 'node2 uses 90% of its memory for stored data, mostly for leases. Revoke leases, or raise the memory limit. Run conclavectl doctor for the steps.'
          - exp_labels:
              {
                severity: warning,
                instance: gateway1,
                budget: clients,
                kind: watches,
                owner: '10.0.0.7:4000',
              }
            exp_annotations:
              summary: 'The memory of a server is filling up.'
              description: 'gateway1 uses 100% of its memory for clients, mostly for watches of 10.0.0.7:4000. Fix the client, or raise the memory limit. Run conclavectl doctor for the steps.'

  - name: a prefix near its byte or key limit fires once, and a prefix without a limit does not
    interval: 1m
    input_series:
      - series: 'conclave_quota_used_bytes{job="conclave-etcd",instance="node1:2379",prefix="a/"}'
        values: '90x20'
      - series: 'conclave_quota_limit_bytes{job="conclave-etcd",instance="node1:2379",prefix="a/"}'
        values: '100x20'
      - series: 'conclave_quota_used_bytes{job="conclave-etcd",instance="node2:2379",prefix="a/"}'
        values: '90x20'
      - series: 'conclave_quota_limit_bytes{job="conclave-etcd",instance="node2:2379",prefix="a/"}'
        values: '100x20'
      - series: 'conclave_quota_used_bytes{job="conclave-etcd",instance="node1:2379",prefix="b/"}'
        values: '10x20'
      - series: 'conclave_quota_limit_bytes{job="conclave-etcd",instance="node1:2379",prefix="b/"}'
        values: '100x20'
      - series: 'conclave_quota_used_keys{job="conclave-etcd",instance="node1:2379",prefix="b/"}'
        values: '8x20'
      - series: 'conclave_quota_limit_keys{job="conclave-etcd",instance="node1:2379",prefix="b/"}'
        values: '10x20'
      - series: 'conclave_quota_used_bytes{job="conclave-etcd",instance="node1:2379",prefix="c/"}'
        values: '900x20'
    alert_rule_test:
      - alertname: conclavePrefixQuotaNearlyFull
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, prefix: a/ }
            exp_annotations:
              summary: 'The quota of a prefix is almost exhausted.'
              description: 'a/ uses 90% of its byte or key limit. Delete keys, or raise the limit with conclavectl quota set.'
          - exp_labels: { severity: warning, job: conclave-etcd, prefix: b/ }
            exp_annotations:
              summary: 'The quota of a prefix is almost exhausted.'
              description: 'b/ uses 80% of its byte or key limit. Delete keys, or raise the limit with conclavectl quota set.'

  - name: rejections by a quota fire while they continue
    interval: 1m
    input_series:
      - series: 'conclave_quota_rejected_total{job="conclave-etcd",instance="node1:2379",prefix="a/",reason="keys"}'
        values: '0+60x15 900x15'
      - series: 'conclave_quota_rejected_total{job="conclave-etcd",instance="node1:2379",prefix="b/",reason="rate"}'
        values: '0+60x15 900x15'
      - series: 'conclave_quota_rejected_total{job="conclave-etcd",instance="node2:2379",prefix="b/",reason="rate"}'
        values: '0+120x15 1800x15'
    alert_rule_test:
      - alertname: conclavePrefixQuotaExceeded
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, prefix: a/, reason: keys }
            exp_annotations:
              summary: 'A full prefix rejects writes.'
              description: 'Writes to a/ exceed its limit on keys. Delete keys, or raise the limit with conclavectl quota set.'
      - alertname: conclavePrefixRateLimited
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, prefix: b/, reason: rate }
            exp_annotations:
              summary: 'A prefix exceeds its write rate limit.'
              description: '3.0 writes per second to b/ are rejected. Run conclavectl top to find the client.'
      - { alertname: conclavePrefixQuotaExceeded, eval_time: 25m, exp_alerts: [] }
      - { alertname: conclavePrefixRateLimited, eval_time: 25m, exp_alerts: [] }

  - name: the history of a prefix fills the database up to the reserve
    interval: 1m
    input_series:
      - series: 'etcd_server_quota_backend_bytes{job="conclave-etcd",instance="node1:2379"}'
        values: '1000x30'
      - series: 'etcd_mvcc_db_total_size_in_use_in_bytes{job="conclave-etcd",instance="node1:2379"}'
        values: '700x9 800x9 900x10'
      - series: 'conclave_quota_history_bytes{job="conclave-etcd",instance="node1:2379",prefix="a/"}'
        values: '600x30'
      - series: 'conclave_quota_history_bytes{job="conclave-etcd",instance="node1:2379",prefix="b/"}'
        values: '10x30'
      - series: 'conclave_quota_db_size_limit_bytes{job="conclave-etcd",instance="node1:2379",priority="low"}'
        values: '800x30'
      - series: 'conclave_quota_db_size_limit_bytes{job="conclave-etcd",instance="node1:2379",priority="normal"}'
        values: '900x30'
    alert_rule_test:
      - alertname: conclavePrefixHistoryLarge
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, prefix: a/ }
            exp_annotations:
              summary: 'The history of one prefix is filling the database.'
              description: 'The history of a/ uses 60% of the storage quota. Compact more often, or limit the write rate of the prefix.'
      - { alertname: conclaveDatabaseSpaceReserved, eval_time: 5m, exp_alerts: [] }
      - alertname: conclaveDatabaseSpaceReserved
        eval_time: 15m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, priority: low }
            exp_annotations:
              summary: 'The database is nearly full and rejects low-priority puts.'
              description: 'The remaining space of conclave-etcd is reserved for higher-priority prefixes. Compact, delete keys, or raise --quota-backend-bytes.'
      - alertname: conclaveDatabaseSpaceReserved
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd, priority: low }
            exp_annotations:
              summary: 'The database is nearly full and rejects low-priority puts.'
              description: 'The remaining space of conclave-etcd is reserved for higher-priority prefixes. Compact, delete keys, or raise --quota-backend-bytes.'
          - exp_labels: { severity: critical, job: conclave-etcd, priority: normal }
            exp_annotations:
              summary: 'The database is nearly full and accepts only high-priority puts.'
              description: 'The remaining space of conclave-etcd is reserved for higher-priority prefixes. Compact, delete keys, or raise --quota-backend-bytes.'

  - name: the object store is down for 40 minutes, and the backup resumes after a missing range
    interval: 1m
    input_series:
      - series: 'conclave_archive_lag_seconds{job="conclave-etcd",instance="node1:2379"}'
        values: '0.4x9 0+60x39 0.4x70'
      - series: 'conclave_archive_lag_seconds{job="conclave-etcd",instance="node2:2379"}'
        values: '0x120'
      - series: 'conclave_archive_state{job="conclave-etcd",instance="node1:2379",state="streaming"}'
        values: '1x9 0x39 1x70'
      - series: 'conclave_archive_state{job="conclave-etcd",instance="node1:2379",state="failing"}'
        values: '0x9 1x39 0x70'
      - series: 'conclave_archive_state{job="conclave-etcd",instance="node2:2379",state="standby"}'
        values: '1x120'
      - series: 'conclave_archive_full_backups_total{job="conclave-etcd",instance="node1:2379",result="failure"}'
        values: '0x19 1x100'
      - series: 'conclave_archive_full_backups_total{job="conclave-etcd",instance="node1:2379",result="success"}'
        values: '3x49 4x70'
      - series: 'conclave_archive_gaps_total{job="conclave-etcd",instance="node1:2379"}'
        values: '0x49 1x70'
    alert_rule_test:
      - { alertname: conclaveBackupBehind, eval_time: 13m, exp_alerts: [] }
      - { alertname: conclaveBackupFailing, eval_time: 13m, exp_alerts: [] }
      - alertname: conclaveBackupFailing
        eval_time: 20m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd }
            exp_annotations:
              summary: 'Continuous backup is failing.'
              description: 'conclave-etcd cannot upload to its --backup-url. The log of the leader has the error.'
      - alertname: conclaveBackupBehind
        eval_time: 48m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd }
            exp_annotations:
              summary: 'Continuous backup is behind.'
              description: 'The changes of the last 38m 0s in conclave-etcd are not in the backup. Check the object store and the log of the leader.'
          - exp_labels: { severity: critical, job: conclave-etcd }
            exp_annotations:
              summary: 'Continuous backup is more than 30 minutes behind.'
              description: 'The changes of the last 38m 0s in conclave-etcd are not in the backup. Check the object store and the log of the leader.'
      - alertname: conclaveFullBackupFailing
        eval_time: 48m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd }
            exp_annotations:
              summary: 'Full backups are failing.'
              description: 'Every full backup of conclave-etcd in the last 2 hours failed, so a restore takes longer. The log of the leader has the error.'
      - { alertname: conclaveBackupNotRunning, eval_time: 48m, exp_alerts: [] }
      - { alertname: conclaveBackupGap, eval_time: 48m, exp_alerts: [] }
      - alertname: conclaveBackupGap
        eval_time: 55m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd }
            exp_annotations:
              summary: 'Continuous backup has a missing range.'
              description: 'Some revisions of conclave-etcd cannot be restored. Run conclavectl backup list to see the restorable ranges.'
      - { alertname: conclaveBackupBehind, eval_time: 55m, exp_alerts: [] }
      - { alertname: conclaveBackupFailing, eval_time: 55m, exp_alerts: [] }
      - { alertname: conclaveFullBackupFailing, eval_time: 55m, exp_alerts: [] }
      - { alertname: conclaveBackupGap, eval_time: 115m, exp_alerts: [] }

  - name: leadership moves to a member without a backup URL
    interval: 1m
    input_series:
      - series: 'conclave_archive_state{job="conclave-etcd",instance="node1:2379",state="streaming"}'
        values: '1x14 0x15'
      - series: 'conclave_archive_state{job="conclave-etcd",instance="node1:2379",state="standby"}'
        values: '0x14 1x15'
      - series: 'conclave_archive_state{job="conclave-etcd",instance="node2:2379",state="standby"}'
        values: '1x30'
    alert_rule_test:
      - { alertname: conclaveBackupNotRunning, eval_time: 20m, exp_alerts: [] }
      - alertname: conclaveBackupNotRunning
        eval_time: 26m
        exp_alerts:
          - exp_labels: { severity: warning, job: conclave-etcd }
            exp_annotations:
              summary: 'No member is uploading the continuous backup.'
              description: 'Check that conclave-etcd has a leader, and that every member has --backup-url.'

  - name: the backup loses objects, and its verification fails until a later one succeeds
    interval: 1m
    input_series:
      - { series: 'conclave_archive_losses_total{job="j",instance="a"}', values: '0 1x10' }
      - { series: 'conclave_archive_state{job="j",instance="a",state="standby"}', values: '1x300' }
      - {
          series: 'conclave_archive_verification_failed_timestamp_seconds{job="j",instance="a"}',
          values: '60x300',
        }
      - {
          series: 'conclave_archive_verified_timestamp_seconds{job="j",instance="b"}',
          values: '_x240 14400x60',
        }
      - series: 'conclave_archive_verification_deadline_timestamp_seconds{job="j",instance="b"}'
        values: '_x240 187200x60'
    alert_rule_test:
      - alertname: conclaveBackupObjectsLost
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: j }
            exp_annotations:
              summary: 'Objects of the continuous backup were missing or damaged.'
              description: 'j repairs the latest point, but earlier ones may be lost. Run conclavectl backup verify, and check the store for expiration rules and disk errors.'
      - alertname: conclaveBackupVerificationFailed
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: j }
            exp_annotations:
              summary: 'A test restore of the continuous backup failed.'
              description: 'The backup of j may be unusable. Take a snapshot, and run conclavectl backup verify.'
      - alertname: conclaveBackupNotVerified
        eval_time: 200m
        exp_alerts:
          - exp_labels: { severity: warning, job: j }
            exp_annotations:
              summary: 'The continuous backup has not been verified recently.'
              description: 'The test restore of j is overdue. Run conclavectl doctor.'
      - { alertname: conclaveBackupVerificationFailed, eval_time: 250m, exp_alerts: [] }
      - { alertname: conclaveBackupNotVerified, eval_time: 250m, exp_alerts: [] }

  - name: the backup passes its deadline, is not shared, and has another timeline
    interval: 1m
    input_series:
      - series: 'conclave_archive_state{job="j",instance="a",state="streaming"}'
        values: '1x200'
      - series: 'conclave_archive_verified_timestamp_seconds{job="j",instance="a"}'
        values: '0x200'
      - series: 'conclave_archive_verification_deadline_timestamp_seconds{job="j",instance="a"}'
        values: '60x200'
      - series: 'conclave_archive_verification_deadline_timestamp_seconds{job="j",instance="b"}'
        values: '7200x200'
      - series: 'conclave_archive_current_seconds{job="j",instance="a"}'
        values: '0x20 0+60x20'
      - series: 'conclave_archive_unseen_seconds{job="j",instance="b"}'
        values: '0+60x40'
      - series: 'conclave_archive_conflicting_timelines{job="j",instance="a"}'
        values: '0x20 1x20'
    alert_rule_test:
      - { alertname: conclaveBackupNotVerified, eval_time: 170m, exp_alerts: [] }
      - { alertname: conclaveBackupNotShared, eval_time: 20m, exp_alerts: [] }
      - { alertname: conclaveBackupForked, eval_time: 20m, exp_alerts: [] }
      - alertname: conclaveBackupNotVerified
        eval_time: 190m
        exp_alerts:
          - exp_labels: { severity: warning, job: j }
            exp_annotations:
              summary: 'The continuous backup has not been verified recently.'
              description: 'The test restore of j is overdue. Run conclavectl doctor.'
      - alertname: conclaveBackupNotShared
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: j }
            exp_annotations:
              summary: 'Members do not see the same backup store.'
              description: 'A follower of j cannot find the uploads of the leader, so a restore can lose writes. Run conclavectl doctor.'
      - alertname: conclaveBackupForked
        eval_time: 35m
        exp_alerts:
          - exp_labels: { severity: warning, job: j }
            exp_annotations:
              summary: 'The continuous backup has conflicting timelines.'
              description: 'Another timeline may hold writes that j lacks, and a restore stops until you choose one. Run conclavectl backup list.'
  - interval: 1m
    input_series:
      - series: 'conclave_archive_key_mismatch{job="j",instance="a"}'
        values: '0 0 1'
      - series: 'conclave_server_restore_skipped{job="j",instance="a"}'
        values: '0 1 0'
    alert_rule_test:
      - { alertname: conclaveRestoreSkipped, eval_time: 2m, exp_alerts: [] }
      - alertname: conclaveRestoreSkipped
        eval_time: 1m
        exp_alerts:
          - exp_labels: { severity: warning, job: j, instance: a }
            exp_annotations:
              summary: 'A requested restore did not take place.'
              description: 'a started with restore flags, but the cluster kept its data. Run conclavectl doctor.'
      - { alertname: conclaveBackupKeyMismatch, eval_time: 1m, exp_alerts: [] }
      - alertname: conclaveBackupKeyMismatch
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: j, instance: a }
            exp_annotations:
              summary: 'A key file cannot open the continuous backup.'
              description: 'Copy the correct --backup-key-file to a. If the key is lost, take a snapshot, and run conclavectl doctor.'
  - name: the change feed
    interval: 1m
    input_series:
      - series: 'conclave_feed_stopped_seconds{job="j",instance="a",reason="full"}'
        values: '0 10 70'
      - series: 'conclave_feed_storage_used_ratio{job="j",instance="a"}'
        values: '0 0.7 0.9'
      - series: 'conclave_feed_state_too_large{job="j",instance="a"}'
        values: '0 0 1'
      # One member that is cut off does not stop the feed.
      - series: 'conclave_feed_stopped_seconds{job="j",instance="b",reason="store"}'
        values: '0 60 120'
    alert_rule_test:
      - { alertname: conclaveFeedStopped, eval_time: 1m, exp_alerts: [] }
      - alertname: conclaveFeedStopped
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: critical, job: j }
            exp_annotations:
              summary: 'The change feed has stopped.'
              description: 'The consumers of j receive no changes. Run conclavectl doctor.'
      - { alertname: conclaveFeedStorageLow, eval_time: 1m, exp_alerts: [] }
      - alertname: conclaveFeedStorageLow
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: j }
            exp_annotations:
              summary: 'The stream of the change feed is almost full.'
              description: 'The feed of j stops when NATS is out of space. Set a size limit on the stream.'
      - { alertname: conclaveFeedStateTooLarge, eval_time: 1m, exp_alerts: [] }
      - alertname: conclaveFeedStateTooLarge
        eval_time: 2m
        exp_alerts:
          - exp_labels: { severity: warning, job: j }
            exp_annotations:
              summary: 'The stream of the change feed cannot hold all keys.'
              description: 'New consumers of j cannot build their view. Raise the limits of the stream.'
  - interval: 1m
    input_series:
      - series: 'conclave_access_log_lines_dropped_total{job="j",instance="a"}'
        values: '0x10 7x30'
    alert_rule_test:
      - { alertname: conclaveAccessLogIncomplete, eval_time: 9m, exp_alerts: [] }
      - { alertname: conclaveAccessLogIncomplete, eval_time: 30m, exp_alerts: [] }
      - alertname: conclaveAccessLogIncomplete
        eval_time: 13m
        exp_alerts:
          - exp_labels: { severity: warning, job: j, instance: a }
            exp_annotations:
              summary: 'The access log has dropped lines.'
              description: 'The access log of a is incomplete, because its destination is slow, full or missing.'
  - interval: 1m
    input_series:
      - {
          series: 'conclave_standby_lag_seconds{job="gone",instance="a",member_id="1"}',
          values: '0x5 stale',
        }
      - {
          series: 'conclave_standby_lag_seconds{job="back",instance="a",member_id="1"}',
          values: '0x5 stale',
        }
      - {
          series: 'conclave_standby_lag_seconds{job="back",instance="b",member_id="2"}',
          values: '_x8 0x30',
        }
      - { series: 'conclave_standby_missing{job="forced",instance="a"}', values: '0x5 1x30' }
    alert_rule_test:
      - { alertname: conclaveStandbyMissing, eval_time: 12m, exp_alerts: [] }
      - alertname: conclaveStandbyMissing
        eval_time: 25m
        exp_alerts:
          - exp_labels: { severity: warning, job: gone }
            exp_annotations:
              summary: 'A standby has disappeared.'
              description: 'A standby of gone is no longer a member. Run conclavectl doctor, and read the log of the standby.'
          - exp_labels: { severity: warning, job: forced }
            exp_annotations:
              summary: 'A standby has disappeared.'
              description: 'A standby of forced is no longer a member. Run conclavectl doctor, and read the log of the standby.'
