# Tests of the alerts for TLS and users, for `promtool test rules`.
rule_files:
  - ../../../deploy/prometheus/alerts.yml
evaluation_interval: 1m

tests:
  # The tests begin at the Unix time 0. The first certificate expires after 14 days and 10 minutes.
  - name: a certificate expires soon, until it is renewed
    interval: 1m
    input_series:
      - {series: 'nokv_tls_certificate_expiry_timestamp_seconds{certificate="own"}', values: 1210200x19 9000000x10}
      - {series: 'nokv_tls_certificate_expiry_timestamp_seconds{certificate="authority"}', values: 9000000x30}
    promql_expr_test:
      - expr: &firing count by (alertname, certificate) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: *firing
        eval_time: 11m
        exp_samples: [{labels: '{alertname="NokvCertificateExpiring", certificate="own"}', value: 1}]
      - {expr: *firing, eval_time: 21m, exp_samples: []}

  - name: an expired authority raises an alert although the metrics can no longer be read
    interval: 1m
    input_series:
      - {series: 'nokv_tls_certificate_expiry_timestamp_seconds{certificate="authority"}', values: 570x9 stale _x20 9000000}
    promql_expr_test:
      - expr: *firing
        eval_time: 30m
        exp_samples: [{labels: '{alertname="NokvCertificateExpired", certificate="authority"}', value: 1}]
      - {expr: *firing, eval_time: 32m, exp_samples: []}

  - name: a reload may fail for a moment, and a few sign-ins may fail
    interval: 1m
    input_series:
      - {series: nokv_tls_reload_failing, values: 0 1 1 0x7 1x10}
      - {series: nokv_sign_in_failures_total, values: 0+5x10 100+50x10}
    promql_expr_test:
      - {expr: *firing, eval_time: 2m, exp_samples: []}
      - {expr: *firing, eval_time: 10m, exp_samples: []}
      - expr: *firing
        eval_time: 18m
        exp_samples:
          - {labels: '{alertname="NokvTlsReloadFailing"}', value: 1}
          - {labels: '{alertname="NokvSignInsFailing"}', value: 1}

  - name: a certificate of 20 minutes counts only when it is overdue, and not after its pod is deleted
    interval: 1m
    input_series:
      - {series: 'up{job="nokv-store"}', values: 1x17 stale}
      - {series: 'nokv_tls_certificate_expiry_timestamp_seconds{job="nokv-store", certificate="own"}', values: 1200x17 stale}
      - {series: 'nokv_tls_certificate_renewal_timestamp_seconds{job="nokv-store", certificate="own"}', values: 900x17 stale}
    promql_expr_test:
      - {expr: *firing, eval_time: 14m, exp_samples: []}
      - expr: *firing
        eval_time: 16m
        exp_samples: [{labels: '{alertname="NokvCertificateExpiring", certificate="own"}', value: 1}]
      - {expr: *firing, eval_time: 25m, exp_samples: []}
