# Alert rules for Prometheus. They expect the scrape job to be called "graftd", and that of an archiver
# "graftd-archive". Each `runbook` annotation links to the alert's section in docs/operations/monitoring.md.
groups:
  - name: graftd
    rules:
      - alert: GraftdNodeDown
        expr: up{job="graftd"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} is unreachable'
          runbook: docs/operations/monitoring.md#graftdnodedown

      - alert: GraftdNoLeader
        expr: graftd_has_leader == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has no leader: writes and linearizable reads fail'
          runbook: docs/operations/monitoring.md#graftdnoleader

      - alert: GraftdClusterSplit
        expr: graftd_foreign_peers > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'another cluster runs among the peers of {{ $labels.instance }}: keep all data directories'
          runbook: docs/operations/monitoring.md#graftdclustersplit

      - alert: GraftdLeaderChangesOften
        expr: increase(graftd_leader_changes_total[15m]) > 4
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has seen {{ $value | printf "%.0f" }} leader changes in 15 minutes'
          runbook: docs/operations/monitoring.md#graftdleaderchangesoften

      - alert: GraftdMemberDown
        expr: graftd_peer_up == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: 'the leader {{ $labels.instance }} cannot reach {{ $labels.peer }}'
          runbook: docs/operations/monitoring.md#graftdmemberdown

      - alert: GraftdMemberLags
        expr: graftd_peer_lag_entries > 5000 and graftd_peer_up == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.peer }} is {{ $value }} entries behind the leader'
          runbook: docs/operations/monitoring.md#graftdmemberlags

      - alert: GraftdOutOfService
        expr: >-
          max without (state) (graftd_service_state{
          state=~"excluded|reloading|repairing|verifying|log_unwritable|blocked|awaiting_leader|awaiting_voters|recovering"}) == 1
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} is running, but serves no clients'
          runbook: docs/operations/monitoring.md#graftdoutofservice

      # The wait starts from zero whenever the member has applied everything for a moment.
      - alert: GraftdApplyBacklog
        expr: max_over_time(graftd_apply_wait_seconds[1m]) >= 5
        for: 75s
        labels: {severity: critical}
        annotations:
          summary: 'committed writes wait {{ $value | humanizeDuration }} to be applied on {{ $labels.instance }}'
          runbook: docs/operations/monitoring.md#graftdapplybacklog

      - alert: GraftdDiskSlow
        expr: histogram_quantile(0.99, rate(graftd_log_sync_duration_seconds_bucket[5m])) > 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'p99 fsync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}'
          runbook: docs/operations/monitoring.md#graftddiskslow

      - alert: GraftdDiskFillsUp
        expr: graftd_disk_free_bytes < 4 * graftd_disk_reserve_bytes
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanize1024 }}B of free disk space'
          runbook: docs/operations/monitoring.md#graftddiskfillsup

      - alert: GraftdQuotaFillsUp
        expr: >-
          graftd_quota_used_bytes / (graftd_quota_bytes > 0) > 0.8
          or graftd_quota_memory_used_bytes / (graftd_quota_memory_bytes > 0) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'The store on {{ $labels.instance }} uses {{ $value | humanizePercentage }} of its quota'
          runbook: docs/operations/monitoring.md#graftdquotafillsup

      - alert: GraftdQuotaExceeded
        expr: graftd_quota_alarm == 1
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} has the NOSPACE alarm and rejects new data'
          runbook: docs/operations/monitoring.md#graftdquotaexceeded

      - alert: GraftdRequestsFail
        expr: >-
          sum by (instance, code) (rate(graftd_failed_requests_total{
          code=~"no_quorum|not_leader|outcome_unknown|unavailable|no_space|corrupt|Unavailable|DataLoss"}[2m])) > 0.1
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} fails {{ $value | printf "%.1f" }} requests per second: {{ $labels.code }}'
          runbook: docs/operations/monitoring.md#graftdrequestsfail

      - alert: GraftdClientsFail
        expr: >-
          sum by (instance, code) (rate(graftd_failed_requests_total{
          code!~"no_quorum|not_leader|outcome_unknown|unavailable|no_space|corrupt|Unavailable|DataLoss"}[2m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'clients of {{ $labels.instance }} keep failing: {{ $labels.code }}'
          runbook: docs/operations/monitoring.md#graftdclientsfail

      - alert: GraftdQueueFillsUp
        expr: >-
          graftd_queue_items / graftd_queue_items_max > 0.8
          or graftd_queue_bytes / graftd_queue_bytes_max > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'queue {{ $labels.queue }} on {{ $labels.instance }} is at {{ $value | humanizePercentage }} of its limit'
          runbook: docs/operations/monitoring.md#graftdqueuefillsup

      - alert: GraftdMessagesRefused
        expr: increase(graftd_peer_refused_messages_total[1h]) > 0
        labels: {severity: critical}
        annotations:
          summary: '{{ $labels.instance }} rejected invalid peer messages'
          runbook: docs/operations/monitoring.md#graftdmessagesrefused

      - alert: GraftdStateDamaged
        expr: graftd_state_condition{condition!="intact"} == 1 or graftd_state_disputes > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: 'the state of {{ $labels.instance }} is damaged or differs, and has not been repaired'
          runbook: docs/operations/monitoring.md#graftdstatedamaged

      - alert: GraftdRepairNeeded
        expr: time() - (graftd_last_incident_timestamp_seconds > 0) < 86400
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.instance }} has needed a repair ({{ $labels.fault }}); {{ $labels.exposure }}'
          runbook: docs/operations/monitoring.md#graftdrepairneeded

      # last_over_time() keeps the alert firing if the archiver's target disappears, as that of a pending pod does.
      - alert: GraftdArchiveStale
        expr: >-
          time() - max by (instance) (last_over_time(graftd_archive_restorable_timestamp_seconds[1d])) > 60
          or time() - max by (instance) (graftd_archive_base_timestamp_seconds) > 2 * 86400
          or max by (instance) (up{job="graftd-archive"}) == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: 'the archive of {{ $labels.instance }} lacks the latest changes or a recent base'
          runbook: docs/operations/monitoring.md#graftdarchivestale

      - alert: GraftdArchiveLacksRoom
        expr: max by (instance, condition) (graftd_archive_condition{condition!="damaged"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: 'the archive of {{ $labels.instance }} lacks room on its disk: {{ $labels.condition }}'
          runbook: docs/operations/monitoring.md#graftdarchivelacksroom

      # increase() misses the damage that a new archiver finds before its first scrape.
      - alert: GraftdArchiveDamaged
        expr: >-
          max by (instance) (increase(graftd_archive_damage_total[1h]) > 0
          or graftd_archive_damage_total > 0 and time() - process_start_time_seconds < 3600
          or graftd_archive_condition{condition="damaged"} == 1)
        labels: {severity: warning}
        annotations:
          summary: 'the archive of {{ $labels.instance }} has damaged or missing files'
          runbook: docs/operations/monitoring.md#graftdarchivedamaged
