# Tests of the alerts for damage, for `promtool test rules`. They need a week, and so long steps.
rule_files:
  - ../../../deploy/prometheus/alerts.yml
evaluation_interval: 1h

tests:
  - name: damage is found and repaired, and a pass never ends
    interval: 1h
    input_series:
      - {series: 'nokv_scrub_last_damage_timestamp_seconds{instance="a"}', values: 0 3600x170}
      - {series: 'nokv_scrub_damaged_files{instance="a"}', values: 0 1 1 0x170}
      - {series: 'nokv_scrub_pass_began_timestamp_seconds{instance="a"}', values: 0x170}
      - {series: 'nokv_scrub_pass_began_timestamp_seconds{instance="b"}', values: 1x170}
    promql_expr_test:
      - expr: &firing count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 0h
        exp_samples: []
      - expr: *firing
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="NokvDamageFound"}', value: 1}
          - {labels: '{alertname="NokvDamageNotRepaired"}', value: 1}
      - expr: *firing
        eval_time: 168h
        exp_samples: []
      - expr: *firing
        eval_time: 169h
        exp_samples: [{labels: '{alertname="NokvScrubStalled"}', value: 1}]
