# For 'promtool test rules': zone a is cut off, and its manager still shows the old state.
rule_files: [../../../deploy/prometheus/alerts.yml]
tests:
  - interval: 1m
    input_series:
      - {series: 'tercet_raft_is_leader{instance="a"}', values: 0x10}
      - {series: 'tercet_raft_is_leader{instance="b"}', values: 1x10}
      - {series: 'tercet_database_replicated{instance="a",database="shop"}', values: 1x10}
      - {series: 'tercet_database_replicated{instance="b",database="shop"}', values: 1 0x9}
      - {series: 'tercet_database_replicated{instance="b",database="single"}', values: 0x10}
      - {series: 'tercet_uptime_up{node="a",service="shop/web",check="home"}', values: 0x10}
      - {series: 'tercet_uptime_up{node="b",service="shop/web",check="home"}', values: 1x10}
      - {series: 'tercet_uptime_up{node="c",service="shop/web",check="home"}', values: 1x10}
    alert_rule_test:
      - {eval_time: 10m, alertname: TercetNoQuorum}
      - {eval_time: 10m, alertname: TercetSiteDown}
      - eval_time: 10m
        alertname: TercetRedundancyLost
        exp_alerts:
          - exp_labels: {severity: warning, database: shop}
            exp_annotations: {summary: Database shop has no second copy.}
  # A database and a volume share the metrics of backups.
  - interval: 1m
    input_series:
      - {series: 'tercet_backup_failed{instance="a",database="shop"}', values: 0x10}
      - {series: 'tercet_backup_drill_failed{instance="a",database="shop"}', values: 1x10}
      - {series: 'tercet_backup_age_seconds{instance="a",database="shop"}', values: 60x10}
      - {series: 'tercet_backup_failed{instance="a",volume="shop/uploads"}', values: 1x10}
      - {series: 'tercet_backup_drill_failed{instance="a",volume="shop/uploads"}', values: 0x10}
      - {series: 'tercet_backup_age_seconds{instance="a",volume="shop/uploads"}', values: 172800x10}
    alert_rule_test:
      - eval_time: 10m
        alertname: TercetVolumeBackupFailed
        exp_alerts:
          - exp_labels: {severity: warning, volume: shop/uploads}
            exp_annotations: {summary: A backup or a drill of shop/uploads has failed.}
      - eval_time: 10m
        alertname: TercetBackupOverdue
        exp_alerts:
          - exp_labels: {severity: warning, volume: shop/uploads}
            exp_annotations: {summary: The last backup of shop/uploads is 2d 0h 0m 0s old.}
