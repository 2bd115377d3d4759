# Tests of the alerts for old backups, for `promtool test rules`. They have a file of their own,
# because 26 hours in steps of 5 seconds would take a minute.
rule_files:
  - ../../../deploy/prometheus/alerts.yml
evaluation_interval: 5m

tests:
  # The tests begin at the Unix time 0.
  - name: backups get old, but only where there has been one
    interval: 5m
    input_series:
      - {series: 'nokv_pd_last_backup_timestamp_seconds{job="nokv-pd", instance="a"}', values: 600x320}
      - {series: 'nokv_pd_last_backup_timestamp_seconds{job="other-pd", instance="b"}', values: 0x320}
      - {series: 'nokv_gateway_last_backup_timestamp_seconds{instance="c"}', values: 600x320}
      - {series: 'nokv_gateway_last_backup_timestamp_seconds{instance="d"}', values: 0x320}
      - {series: 'nokv_gateway_last_backup_timestamp_seconds{instance="e"}', values: 3600x320}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 26h5m
        exp_samples: []
      - expr: *firing
        eval_time: 26h15m
        exp_samples:
          - {labels: '{alertname="NokvBackupOld"}', value: 1}
          - {labels: '{alertname="NokvDatabaseBackupOld"}', value: 1}

  - name: the first scheduled backup is late
    interval: 5m
    input_series:
      - {series: 'nokv_pd_last_backup_timestamp_seconds{backups="scheduled", instance="a"}', values: 0x100 stale}
      - {series: 'nokv_pd_last_backup_timestamp_seconds{backups="scheduled", instance="b"}', values: _x101 0x215 95000x5}
    promql_expr_test:
      - {expr: *firing, eval_time: 25h55m, exp_samples: []}
      - {expr: *firing, eval_time: 26h5m, exp_samples: [{labels: '{alertname="NokvBackupMissing"}', value: 1}]}
      - {expr: *firing, eval_time: 26h35m, exp_samples: []}

  - name: a continuous backup stops, and is forgotten
    interval: 5m
    input_series:
      - {series: 'nokv_pd_continuous_backup_timestamp_seconds{instance="a"}', values: 0 298 598 598 598 0}
    promql_expr_test:
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - {expr: *firing, eval_time: 20m, exp_samples: [{labels: '{alertname="NokvBackupLags"}', value: 1}]}
      - {expr: *firing, eval_time: 25m, exp_samples: []}
