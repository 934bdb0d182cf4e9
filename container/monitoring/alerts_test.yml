# promtool test rules container/monitoring/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  - name: an election is no alarm, a cluster without a leader is one
    interval: 15s
    input_series:
      - series: graftd_has_leader{instance="node0:11000"}
        values: '1 0 1x6 0x20'
    alert_rule_test:
      - eval_time: 1m
        alertname: GraftdNoLeader
      - eval_time: 3m
        alertname: GraftdNoLeader
        exp_alerts:
          - exp_labels: {severity: critical, instance: 'node0:11000'}
            exp_annotations:
              summary: 'node0:11000 has no leader: writes and linearizable reads fail'
              runbook: docs/operations/monitoring.md#graftdnoleader

  - name: a disk is slow when one write in a hundred takes too long
    interval: 1m
    input_series:
      - series: graftd_log_sync_duration_seconds_bucket{instance="fast", le="0.1"}
        values: '0+1000x20'
      - series: graftd_log_sync_duration_seconds_bucket{instance="fast", le="0.2"}
        values: '0+1001x20'
      - series: graftd_log_sync_duration_seconds_bucket{instance="fast", le="+Inf"}
        values: '0+1001x20'
      - series: graftd_log_sync_duration_seconds_bucket{instance="slow", le="0.1"}
        values: '0+900x20'
      - series: graftd_log_sync_duration_seconds_bucket{instance="slow", le="0.2"}
        values: '0+1000x20'
      - series: graftd_log_sync_duration_seconds_bucket{instance="slow", le="+Inf"}
        values: '0+1000x20'
    alert_rule_test:
      - eval_time: 15m
        alertname: GraftdDiskSlow
        exp_alerts:
          - exp_labels: {severity: warning, instance: slow}
            exp_annotations:
              summary: 'p99 fsync latency on slow is 190ms'
              runbook: docs/operations/monitoring.md#graftddiskslow

  - name: the memory quota warns although the quota is far away
    interval: 1m
    input_series:
      - series: graftd_quota_bytes{instance="small"}
        values: '2000x10'
      - series: graftd_quota_used_bytes{instance="small"}
        values: '70x10'
      - series: graftd_quota_memory_bytes{instance="small"}
        values: '100x10'
      - series: graftd_quota_memory_used_bytes{instance="small"}
        values: '85x10'
    alert_rule_test:
      - eval_time: 2m
        alertname: GraftdQuotaFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: small}
            exp_annotations:
              summary: 'The store on small uses 85% of its quota'
              runbook: docs/operations/monitoring.md#graftdquotafillsup

  - name: the quota warns above 80 percent, and its alarm is critical
    interval: 1m
    input_series:
      - series: graftd_quota_bytes{instance="full"}
        values: '1000x10'
      - series: graftd_quota_used_bytes{instance="full"}
        values: '950x10'
      - series: graftd_quota_alarm{instance="full"}
        values: '1x10'
      - series: graftd_quota_bytes{instance="fine"}
        values: '1000x10'
      - series: graftd_quota_used_bytes{instance="fine"}
        values: '790x10'
      - series: graftd_quota_alarm{instance="fine"}
        values: '0x10'
    alert_rule_test:
      - eval_time: 8m
        alertname: GraftdQuotaFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: full}
            exp_annotations:
              summary: 'The store on full uses 95% of its quota'
              runbook: docs/operations/monitoring.md#graftdquotafillsup
      - eval_time: 8m
        alertname: GraftdQuotaExceeded
        exp_alerts:
          - exp_labels: {severity: critical, instance: full}
            exp_annotations:
              summary: 'full has the NOSPACE alarm and rejects new data'
              runbook: docs/operations/monitoring.md#graftdquotaexceeded

  - name: a queue is told with its name, whatever it counts
    interval: 15s
    input_series:
      - series: graftd_queue_items{instance="a", queue="requests"}
        values: '8000x20'
      - series: graftd_queue_items_max{instance="a", queue="requests"}
        values: '8192x20'
      - series: graftd_queue_bytes{instance="a", queue="unsaved"}
        values: '460x20'
      - series: graftd_queue_bytes_max{instance="a", queue="unsaved"}
        values: '500x20'
      - series: graftd_queue_bytes{instance="a", queue="uncommitted"}
        values: '10x20'
      - series: graftd_queue_bytes_max{instance="a", queue="uncommitted"}
        values: '500x20'
    alert_rule_test:
      - eval_time: 3m
        alertname: GraftdQueueFillsUp
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, queue: requests}
            exp_annotations:
              summary: 'queue requests on a is at 97.66% of its limit'
              runbook: docs/operations/monitoring.md#graftdqueuefillsup
          - exp_labels: {severity: warning, instance: a, queue: unsaved}
            exp_annotations:
              summary: 'queue unsaved on a is at 92% of its limit'
              runbook: docs/operations/monitoring.md#graftdqueuefillsup

  - name: a client that asks for nonsense is no failure of the cluster
    interval: 1m
    input_series:
      - series: graftd_failed_requests_total{instance="a", code="conflict"}
        values: '0+600x20'
      - series: graftd_failed_requests_total{instance="a", code="no_quorum"}
        values: '0+120x20'
    alert_rule_test:
      - eval_time: 10m
        alertname: GraftdRequestsFail
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, code: no_quorum}
            exp_annotations:
              summary: 'a fails 2.0 requests per second: no_quorum'
              runbook: docs/operations/monitoring.md#graftdrequestsfail
      - eval_time: 10m
        alertname: GraftdClientsFail
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, code: conflict}
            exp_annotations:
              summary: 'clients of a keep failing: conflict'
              runbook: docs/operations/monitoring.md#graftdclientsfail

  - name: an archive is stale if it stops, disappears or has no recent base, but not if its pod is replaced
    interval: 1m
    input_series:
      - series: graftd_archive_restorable_timestamp_seconds{instance="moved", pod="first"}
        values: '0+60x5 stale'
      - series: graftd_archive_restorable_timestamp_seconds{instance="moved", pod="second"}
        values: '_x7 420+60x20'
      - series: graftd_archive_base_timestamp_seconds{instance="moved", pod="second"}
        values: '_x7 -86400x20'
      - series: graftd_archive_restorable_timestamp_seconds{instance="stopped"}
        values: '0+60x5 300x20'
      - series: graftd_archive_restorable_timestamp_seconds{instance="gone"}
        values: '0+60x5 stale'
      - series: graftd_archive_restorable_timestamp_seconds{instance="no-base"}
        values: '0x20'
      - series: graftd_archive_restorable_timestamp_seconds{instance="old-base"}
        values: '0+60x20'
      - series: graftd_archive_base_timestamp_seconds{instance="old-base"}
        values: '-172200x20'
      - series: up{job="graftd-archive", instance="never-started"}
        values: '0x20'
    alert_rule_test:
      - eval_time: 1m
        alertname: GraftdArchiveStale
      - eval_time: 20m
        alertname: GraftdArchiveStale
        exp_alerts:
          - exp_labels: {severity: critical, instance: stopped}
            exp_annotations:
              summary: 'the archive of stopped lacks the latest changes or a recent base'
              runbook: docs/operations/monitoring.md#graftdarchivestale
          - exp_labels: {severity: critical, instance: gone}
            exp_annotations:
              summary: 'the archive of gone lacks the latest changes or a recent base'
              runbook: docs/operations/monitoring.md#graftdarchivestale
          - exp_labels: {severity: critical, instance: no-base}
            exp_annotations:
              summary: 'the archive of no-base lacks the latest changes or a recent base'
              runbook: docs/operations/monitoring.md#graftdarchivestale
          - exp_labels: {severity: critical, instance: old-base}
            exp_annotations:
              summary: 'the archive of old-base lacks the latest changes or a recent base'
              runbook: docs/operations/monitoring.md#graftdarchivestale
          - exp_labels: {severity: critical, instance: never-started}
            exp_annotations:
              summary: 'the archive of never-started lacks the latest changes or a recent base'
              runbook: docs/operations/monitoring.md#graftdarchivestale

  - name: an archiver's lack of room and its damage are reported, even damage that it found at its start
    interval: 1m
    input_series:
      - series: graftd_archive_condition{instance="a", condition="paused"}
        values: '0x100'
      - series: graftd_archive_condition{instance="a", condition="history_shortened"}
        values: '1x100'
      - series: graftd_archive_damage_total{instance="a"}
        values: '1x80 2x20'
      - series: process_start_time_seconds{instance="a"}
        values: '0x100'
    alert_rule_test:
      - eval_time: 5m
        alertname: GraftdArchiveLacksRoom
        exp_alerts:
          - exp_labels: {severity: warning, instance: a, condition: history_shortened}
            exp_annotations:
              summary: 'the archive of a lacks room on its disk: history_shortened'
              runbook: docs/operations/monitoring.md#graftdarchivelacksroom
      - eval_time: 5m
        alertname: GraftdArchiveDamaged
        exp_alerts: &damaged
          - exp_labels: {severity: warning, instance: a}
            exp_annotations:
              summary: 'the archive of a has damaged or missing files'
              runbook: docs/operations/monitoring.md#graftdarchivedamaged
      - eval_time: 70m
        alertname: GraftdArchiveDamaged
      - eval_time: 90m
        alertname: GraftdArchiveDamaged
        exp_alerts: *damaged

  - name: a member stays out of service although its state changes, and a backlog has gaps
    interval: 15s
    input_series:
      - series: graftd_service_state{instance="a", state="reloading"}
        values: '1x10 stale'
      - series: graftd_service_state{instance="a", state="verifying"}
        values: '_x11 1x20'
      - series: graftd_service_state{instance="b", state="joining"}
        values: '1x30'
      - series: graftd_apply_wait_seconds{instance="a"}
        values: '0 6 0x10'
      - series: graftd_apply_wait_seconds{instance="b"}
        values: '0 6 2 7 8 1 9 9'
    alert_rule_test:
      - eval_time: 6m
        alertname: GraftdOutOfService
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: 'a is running, but serves no clients'
              runbook: docs/operations/monitoring.md#graftdoutofservice
      - eval_time: 90s
        alertname: GraftdApplyBacklog
        exp_alerts:
          - exp_labels: {severity: critical, instance: b}
            exp_annotations:
              summary: 'committed writes wait 9s to be applied on b'
              runbook: docs/operations/monitoring.md#graftdapplybacklog

  - name: the alert for a split lasts as long as the split
    interval: 1m
    input_series:
      - series: graftd_foreign_peers{instance="a"}
        values: '2x60 0'
    alert_rule_test:
      - eval_time: 60m
        alertname: GraftdClusterSplit
        exp_alerts:
          - exp_labels: {severity: critical, instance: a}
            exp_annotations:
              summary: 'another cluster runs among the peers of a: keep all data directories'
              runbook: docs/operations/monitoring.md#graftdclustersplit
      - eval_time: 61m
        alertname: GraftdClusterSplit
