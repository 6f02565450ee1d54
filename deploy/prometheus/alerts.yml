# Prometheus alert rules for one cluster. Facts about the whole cluster are taken from the leader, whose view is current.
groups:
  - name: tercet
    rules:
      - alert: TercetNoQuorum
        expr: max(tercet_raft_is_leader) == 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "No manager leads, so nothing can be changed or fail over."
      - alert: TercetManagerDown
        expr: up{job="tercet"} == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The manager at {{ $labels.instance }} does not answer."
      - alert: TercetNodeLost
        expr: max by (node, zone) (tercet_node_lost and on (instance) tercet_raft_is_leader == 1) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Node {{ $labels.node }} in zone {{ $labels.zone }} is lost."
      - alert: TercetDataPathBroken
        expr: max by (node, step) (tercet_data_path_broken and on (instance) tercet_raft_is_leader == 1) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "The data path of node {{ $labels.node }} fails at the step {{ $labels.step }}; run tercet doctor."
      - alert: TercetHostChanged
        expr: |
          max by (code, node) (tercet_problems{code=~"docker_network_missing|host_keeps_changing|host_unfit|node_address_missing"}
            and on (instance) tercet_raft_is_leader == 1) > 0
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Node {{ $labels.node }} has the problem {{ $labels.code }}; see tercet status."
      - alert: TercetLinkFailing
        expr: |
          max by (code, node) (tercet_problems{code=~"packets_dropped|node_certificate_invalid|node_rejected|database_replication_stalled"}
            and on (instance) tercet_raft_is_leader == 1) > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A link of node {{ $labels.node }} has the problem {{ $labels.code }}; see tercet status."
      - alert: TercetSiteDown
        expr: avg by (service, check) (tercet_uptime_up) < 0.5
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: "Most zones cannot reach {{ $labels.check }} of {{ $labels.service }}."
      - alert: TercetServiceDegraded
        expr: |
          max by (service) ((tercet_service_tasks_wanted - tercet_service_tasks_serving) and on (instance) tercet_raft_is_leader == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} lacks {{ $value }} tasks."
      - alert: TercetServiceErrors
        expr: |
          sum by (service) (rate(tercet_service_requests_total{code="5xx"}[5m]))
          / sum by (service) (rate(tercet_service_requests_total[5m])) > 0.05
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} answers {{ $value | humanizePercentage }} of its requests with 5xx."
      - alert: TercetCrashLoop
        expr: sum by (service) (increase(tercet_service_restarts_total[5m])) >= 3
        labels: {severity: warning}
        annotations:
          summary: "Tasks of {{ $labels.service }} keep failing."
      - alert: TercetOutOfMemory
        expr: sum by (service) (increase(tercet_service_oom_kills_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A task of {{ $labels.service }} was killed for lack of memory."
      - alert: TercetMemoryNearLimit
        expr: max by (service) (tercet_task_memory_bytes / tercet_task_memory_limit_bytes) > 0.9
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A task of {{ $labels.service }} uses {{ $value | humanizePercentage }} of its memory limit."
      - alert: TercetDatabaseDown
        expr: max by (database) (tercet_database_writable and on (instance) tercet_raft_is_leader == 1) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "Database {{ $labels.database }} takes no writes."
      - alert: TercetRedundancyLost
        expr: |
          max by (database) (tercet_database_replicated and on (instance) tercet_raft_is_leader == 1) == 0
          and max by (database) (max_over_time(tercet_database_replicated[7d])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Database {{ $labels.database }} has no second copy."
      - alert: TercetReplicationLag
        expr: |
          max by (database) (tercet_database_standby_lag_bytes and on (instance) tercet_raft_is_leader == 1) > 64 * 1024 * 1024
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The secondary of {{ $labels.database }} is {{ $value | humanize1024 }}B behind."
      - alert: TercetDatabaseWraparound
        expr: |
          max by (database) (tercet_database_findings{kind="wraparound"} and on (instance) tercet_raft_is_leader == 1) > 0
        labels: {severity: critical}
        annotations:
          summary: "Database {{ $labels.database }} is running out of transaction IDs; tercet status names the blocker."
      - alert: TercetDatabaseUnsafe
        expr: |
          max by (database, kind) (tercet_database_findings{kind!="wraparound"} and on (instance) tercet_raft_is_leader == 1) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Database {{ $labels.database }} has a finding of the kind {{ $labels.kind }}; see tercet status."
      - alert: TercetBackupRepositoryNotShared
        expr: max by (database, volume) (tercet_backup_repository_not_shared) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The nodes of {{ $labels.database }}{{ $labels.volume }} do not share its backup repository."
      - alert: TercetBackupFailed
        expr: |
          max by (database) (tercet_backup_failed + tercet_backup_drill_failed + 1 - tercet_backup_archiving) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A backup, a drill or WAL archiving of {{ $labels.database }} has failed."
      - alert: TercetVolumeBackupFailed
        expr: max by (volume) (tercet_backup_failed{volume!=""} + tercet_backup_drill_failed) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A backup or a drill of {{ $labels.volume }} has failed."
      - alert: TercetBackupBadPages
        expr: max by (database) (tercet_backup_bad_pages) > 0
        labels: {severity: critical}
        annotations:
          summary: "A backup of {{ $labels.database }} found pages with wrong checksums."
      - alert: TercetBackupOverdue
        expr: min by (database, volume) (tercet_backup_age_seconds) > 26 * 3600
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ or $labels.database $labels.volume }} is {{ $value | humanizeDuration }} old."
      - alert: TercetBackupMissed
        expr: min by (database, volume) (tercet_backup_overdue) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ or $labels.database $labels.volume }} lacks its first or a scheduled backup."
      - alert: TercetBackupWarning
        expr: min by (database, volume) (tercet_backup_warnings) > 0
        labels: {severity: warning}
        annotations:
          summary: "The last backup of {{ or $labels.database $labels.volume }} has a warning."
      - alert: TercetJobFailed
        expr: max by (service) (tercet_job_problems and on (instance) tercet_raft_is_leader == 1) > 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Job {{ $labels.service }} has failed or missed a run."
      - alert: TercetRestartDue
        expr: max by (code, node) (tercet_problems{code=~"restart_due|database_restart_pending"}) > 0
        for: 1d
        labels: {severity: warning}
        annotations:
          summary: "A restart has been due for a day; see tercet status."
      - alert: TercetCacheStale
        expr: max by (cache) (tercet_cache_stale_seconds and on (instance) tercet_raft_is_leader == 1) > 60
        labels: {severity: warning}
        annotations:
          summary: "Cache {{ $labels.cache }} lacks purges."
      - alert: TercetDiskFilling
        expr: tercet_disk_free_bytes / tercet_disk_size_bytes < 0.1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The disk of {{ $labels.use }} on {{ $labels.node }} has {{ $value | humanizePercentage }} free."
      - alert: TercetCertificateExpiring
        expr: tercet_certificate_expiry_timestamp_seconds - time() < 30 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of node {{ $labels.node }} expires within 30 days."
      - alert: TercetSiteCertificateExpiring
        expr: min by (service, check) (tercet_uptime_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: "The certificate of {{ $labels.check }} of {{ $labels.service }} expires within 14 days."
      - alert: TercetCertificateOrderFailing
        expr: max by (certificate) (tercet_stack_certificate_order_failures) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Orders of the certificate {{ $labels.certificate }} fail; see tercet certificate ls."
      - alert: TercetExportDropping
        expr: sum by (destination) (increase(tercet_export_dropped_total[10m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Managers drop {{ $labels.destination }}; check the receiver."
