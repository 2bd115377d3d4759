# Tests of deploy/prometheus/alerts.yml with three members of PD, for `promtool test rules`.
rule_files:
  - ../../../deploy/prometheus/alerts.yml
evaluation_interval: 5s

tests:
  - name: one member of three is down
    interval: 5s
    input_series:
      - {series: 'up{job="nokv-pd", instance="a"}', values: 1x20}
      - {series: 'up{job="nokv-pd", instance="c"}', values: 0x20}
      - {series: 'nokv_pd_is_leader{job="nokv-pd", instance="a"}', values: 1x20}
      - {series: 'nokv_pd_is_leader{job="nokv-pd", instance="b"}', values: 0x20}
      - {series: 'nokv_pd_has_leader{job="nokv-pd", instance="a"}', values: 1x20}
      - {series: 'nokv_pd_voters{job="nokv-pd", instance="a"}', values: 3x20}
      - {series: 'nokv_pd_spare_voters{job="nokv-pd", instance="a"}', values: 0x20}
      - {series: 'nokv_pd_member_up{job="nokv-pd", instance="a", member="3"}', values: 0x20}
      - {series: 'nokv_pd_member_up{job="nokv-pd", instance="b", member="3"}', values: 0x20}
    promql_expr_test:
      - expr: &firing count by (alertname, member, store) (ALERTS{alertstate="firing"})
        eval_time: 90s
        exp_samples:
          - {labels: '{alertname="NokvPdMemberDown", member="3"}', value: 1}
          - {labels: '{alertname="NokvPdNoSpareVoter"}', value: 1}

  - name: a member that is cut off doesn't blame the others
    interval: 5s
    input_series:
      - {series: 'nokv_ready{job="nokv-pd", instance="a"}', values: 1x20}
      - {series: 'nokv_ready{job="nokv-pd", instance="c"}', values: 0x20}
      - {series: 'nokv_pd_is_leader{job="nokv-pd", instance="a"}', values: 1x20}
      - {series: 'nokv_pd_is_leader{job="nokv-pd", instance="c"}', values: 0x20}
      - {series: 'nokv_pd_has_leader{job="nokv-pd", instance="a"}', values: 1x20}
      - {series: 'nokv_pd_has_leader{job="nokv-pd", instance="c"}', values: 0x20}
      - {series: 'nokv_pd_member_up{job="nokv-pd", instance="a", member="3"}', values: 0x20}
      - {series: 'nokv_pd_member_up{job="nokv-pd", instance="c", member="1"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 90s
        exp_samples:
          - {labels: '{alertname="NokvPdMemberDown", member="3"}', value: 1}

  - name: two members of three are down
    interval: 5s
    input_series:
      - {series: 'up{job="nokv-pd", instance="a"}', values: 1x20}
      - {series: 'up{job="nokv-pd", instance="b"}', values: 0x20}
      - {series: 'nokv_ready{job="nokv-pd", instance="a"}', values: 0x20}
      - {series: 'nokv_pd_has_leader{job="nokv-pd", instance="a"}', values: 0x20}
    promql_expr_test:
      - expr: *firing
        eval_time: 20s
        exp_samples:
          - {labels: '{alertname="NokvPdNoLeader"}', value: 1}
          - {labels: '{alertname="NokvPdNotReady"}', value: 1}

  - name: a single PD needs no spare voter
    interval: 5s
    input_series:
      - {series: 'up{job="nokv-pd", instance="a"}', values: 1x20 0x10}
      - {series: 'nokv_pd_is_leader{job="nokv-pd", instance="a"}', values: 1x20 stale}
      - {series: 'nokv_pd_voters{job="nokv-pd", instance="a"}', values: 1x20 stale}
      - {series: 'nokv_pd_spare_voters{job="nokv-pd", instance="a"}', values: 0x20 stale}
    promql_expr_test:
      - expr: *firing
        eval_time: 90s
        exp_samples: []
      - expr: *firing
        eval_time: 130s
        exp_samples:
          - {labels: '{alertname="NokvPdDown"}', value: 1}

  - name: a member has a wrong clock and a disk that hangs
    interval: 5s
    input_series:
      - series: nokv_pd_member_clock_ahead_seconds{job="nokv-pd", instance="a", member="2"}
        values: -30+0x20
      - series: nokv_pd_member_clock_ahead_seconds{job="nokv-pd", instance="b", member="2"}
        values: -30+0x20
      - series: nokv_pd_member_disk_wait_seconds{job="nokv-pd", instance="a", member="2"}
        values: 0+5x20
    promql_expr_test:
      - expr: *firing
        eval_time: 90s
        exp_samples:
          - {labels: '{alertname="NokvPdClockWrong", member="2"}', value: 1}
          - {labels: '{alertname="NokvPdDiskHangs", member="2"}', value: 1}

  - name: a new leader doesn't restart the time of an alert
    interval: 5s
    input_series:
      - series: nokv_pd_store_replicas_left_behind{job="nokv-pd", instance="a", store="4"}
        values: 2x100 stale
      - series: nokv_pd_store_replicas_left_behind{job="nokv-pd", instance="b", store="4"}
        values: _x103 2x100
    promql_expr_test:
      - expr: *firing
        eval_time: 16m
        exp_samples:
          - {labels: '{alertname="NokvReplicaLeftBehind", store="4"}', value: 1}

  - name: a cluster stays closed through a change of the leader
    interval: 5s
    input_series:
      - {series: 'nokv_pd_restore_running{job="nokv-pd", instance="a"}', values: 1x400 stale}
      - {series: 'nokv_pd_restore_running{job="nokv-pd", instance="b"}', values: _x403 1x400}
    promql_expr_test:
      - {expr: *firing, eval_time: 59m, exp_samples: []}
      - expr: *firing
        eval_time: 61m
        exp_samples:
          - {labels: '{alertname="NokvClusterClosed"}', value: 1}

  - name: only a cluster of three stores should have one to spare
    interval: 10s
    input_series:
      - {series: 'nokv_pd_spare_stores{namespace="three", instance="a"}', values: 0x200}
      - {series: 'nokv_pd_store_up{namespace="three", instance="a", store="1"}', values: 1x200}
      - {series: 'nokv_pd_store_up{namespace="three", instance="a", store="2"}', values: 1x200}
      - {series: 'nokv_pd_store_up{namespace="three", instance="a", store="3"}', values: 1x200}
      - {series: 'nokv_pd_spare_stores{namespace="one", instance="b"}', values: 0x200}
      - {series: 'nokv_pd_store_up{namespace="one", instance="b", store="1"}', values: 1x200}
    promql_expr_test:
      - expr: *firing
        eval_time: 31m
        exp_samples:
          - {labels: '{alertname="NokvNoSpareStore"}', value: 1}
