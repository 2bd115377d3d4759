# Tests of the alerts for faults and for pods that are gone, for `promtool test rules`.
rule_files:
  - ../../../deploy/prometheus/alerts.yml
evaluation_interval: 10s

tests:
  - name: one cluster loses its last pods for a while, and another one only replaces them
    interval: 10s
    input_series:
      - {series: 'up{job="nokv-gateway", namespace="lost", instance="a"}', values: 1x3 stale}
      - {series: 'up{job="nokv-gateway", namespace="lost", instance="b"}', values: _x60 1x10}
      - {series: 'up{job="nokv-pd", namespace="lost", instance="c"}', values: 1x3 stale _x55 1x10}
      - {series: 'up{job="nokv-gateway", namespace="fine", instance="d", pod="d"}', values: 1x3 stale}
      - {series: 'up{job="nokv-gateway", namespace="fine", instance="e", pod="e"}', values: _x3 1x70}
      - {series: 'up{job="nokv-pd", namespace="no-gateways", instance="f"}', values: 1x70}
    promql_expr_test:
      - expr: &firing count by (alertname, namespace, store, cause) (ALERTS{alertstate="firing"})
        eval_time: 1m
        exp_samples: &gone
          - {labels: '{alertname="NokvGatewayNotReady", namespace="lost"}', value: 1}
          - {labels: '{alertname="NokvPdDown", namespace="lost"}', value: 1}
      - {expr: *firing, eval_time: 9m, exp_samples: *gone}
      - {expr: *firing, eval_time: 11m, exp_samples: []}

  - name: a lasting fault has one alert, also if only PD knows of it
    interval: 10s
    input_series:
      - {series: 'nokv_health_fault{job="nokv-gateway", cause="no_pd"}', values: 0x4 1 1 0x6}
      - {series: 'nokv_health_fault{job="nokv-store", cause="cpu_starved"}', values: 1x8 0x4}
      - {series: 'nokv_pd_store_fault{store="1", cause="cpu_starved"}', values: 1x8 stale}
      - {series: 'nokv_pd_store_fault{store="2", cause="not_accepting"}', values: 1x8 stale}
      - {series: 'nokv_pd_store_fault{store="2", cause="probe_fails"}', values: 1x8 stale}
      - {series: 'nokv_pd_store_probe_failing{store="2"}', values: 1x8 0x4}
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="NokvProcessUnhealthy", cause="cpu_starved"}', value: 1}
          - {labels: '{alertname="NokvStoreUnhealthy", store="2", cause="not_accepting"}', value: 1}
          - {labels: '{alertname="NokvStoreFailing", store="2"}', value: 1}
      - {expr: *firing, eval_time: 2m, exp_samples: []}

  - name: a problem of the status is an alert, and a warning is none
    interval: 10s
    input_series:
      - {series: 'nokv_pd_health_level{namespace="warning"}', values: 1x40}
      - {series: 'nokv_pd_health_level{namespace="problem"}', values: 2x40}
    promql_expr_test:
      - expr: *firing
        eval_time: 6m
        exp_samples: [{labels: '{alertname="NokvClusterUnhealthy", namespace="problem"}', value: 1}]

  - name: a stuck watch and a slow consumer each have one alert
    interval: 10s
    input_series:
      - {series: 'nokv_store_watch_stuck_seconds{store="1"}', values: 0+10x30 0x9}
      - {series: 'nokv_store_watch_lag_seconds{store="1"}', values: 0+10x30 1x9}
      - {series: 'nokv_store_watch_stuck_seconds{store="2"}', values: 0x40}
      - {series: 'nokv_store_watch_lag_seconds{store="2"}', values: 0+10x30 1x9}
    promql_expr_test:
      - {expr: *firing, eval_time: 50s, exp_samples: []}
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="NokvWatchStuck", store="1"}', value: 1}
          - {labels: '{alertname="NokvWatchLags", store="2"}', value: 1}
      - {expr: *firing, eval_time: 6m, exp_samples: []}
