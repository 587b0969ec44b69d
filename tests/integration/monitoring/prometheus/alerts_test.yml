# For promtool test rules: each alert fires when it should, and only then.
rule_files: [../../../../examples/prometheus/alerts.yml]
tests:
  - name: one failed call among many
    interval: 1m
    input_series:
      - {series: 'quorumlock_acquires_total{outcome="ok"}', values: 0+60x20}
      - {series: 'quorumlock_acquires_total{outcome="no_quorum"}', values: 1x9 2x10}
      - {series: 'quorumlock_waits_total{outcome="ok"}', values: 0+60x20}
      - {series: 'quorumlock_waits_total{outcome="cancelled"}', values: 0+60x20}
      - {series: 'quorumlock_waits_total{outcome="contended"}', values: 1x9 2x10}
      - {series: 'quorumlock_undo_pending', values: 3x20}
      - {series: 'quorumlock_extends_total{outcome="ok",renewal="true"}', values: 0+60x20}
      - {series: 'quorumlock_extends_total{outcome="no_quorum",renewal="true"}', values: 1x9 2x10}
      - {series: 'quorumlock_node_answers_total{node="a",step="acquire",vote="granted"}', values: 0+60x20}
      - {series: 'quorumlock_node_answers_total{node="a",step="acquire",vote="failed"}', values: 1x9 2x10}
      - {series: 'quorumlock_wait_seconds_bucket{le="0.01"}', values: 0+60x20}
      - {series: 'quorumlock_wait_seconds_bucket{le="60"}', values: 0+60x20}
      - {series: 'quorumlock_wait_seconds_bucket{le="+Inf"}', values: 0+60x20}
      - {series: 'quorumlock_node_round_trip_seconds_bucket{node="a",le="0.01"}', values: 0+60x20}
      - {series: 'quorumlock_node_round_trip_seconds_bucket{node="a",le="60"}', values: 0+60x20}
      - {series: 'quorumlock_node_round_trip_seconds_bucket{node="a",le="+Inf"}', values: 0+60x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples: []

  - name: most calls fail
    interval: 1m
    input_series:
      - {series: 'quorumlock_acquires_total{outcome="ok"}', values: 0+60x20}
      - {series: 'quorumlock_acquires_total{outcome="no_quorum"}', values: 0+100x20}
      - {series: 'quorumlock_extends_total{outcome="ok",renewal="true"}', values: 0+60x20}
      - {series: 'quorumlock_extends_total{outcome="no_quorum",renewal="true"}', values: 0+100x20}
      - {series: 'quorumlock_node_answers_total{node="a",step="acquire",vote="granted"}', values: 0+60x20}
      - {series: 'quorumlock_node_answers_total{node="a",step="acquire",vote="failed"}', values: 0+100x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 13m
        exp_samples:
          - {labels: '{alertname="QuorumlockNoQuorum"}', value: 1}
          - {labels: '{alertname="QuorumlockNodeSilent"}', value: 1}
          - {labels: '{alertname="QuorumlockRenewalsFail"}', value: 1}

  - name: slow servers and holders
    interval: 1m
    input_series:
      - {series: 'quorumlock_wait_seconds_bucket{le="0.01"}', values: 0x20}
      - {series: 'quorumlock_wait_seconds_bucket{le="60"}', values: 0+60x20}
      - {series: 'quorumlock_wait_seconds_bucket{le="+Inf"}', values: 0+60x20}
      - {series: 'quorumlock_node_round_trip_seconds_bucket{node="a",le="0.01"}', values: 0x20}
      - {series: 'quorumlock_node_round_trip_seconds_bucket{node="a",le="60"}', values: 0+60x20}
      - {series: 'quorumlock_node_round_trip_seconds_bucket{node="a",le="+Inf"}', values: 0+60x20}
      - {series: 'quorumlock_undo_pending', values: 101x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - {labels: '{alertname="QuorumlockNodeSlow"}', value: 1}
          - {labels: '{alertname="QuorumlockUndosOwed"}', value: 1}
          - {labels: '{alertname="QuorumlockWaitsLong"}', value: 1}

  - name: events that matter once
    interval: 1m
    input_series:
      - {series: 'quorumlock_holds_total{outcome="lost"}', values: 0x4 1x20}
      - {series: 'quorumlock_executes_total{outcome="outlived"}', values: 0x4 1x20}
      - {series: 'quorumlock_dropped_events_total', values: 0x4 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuorumlockLockLost"}', value: 1}
          - {labels: '{alertname="QuorumlockOutlivedLease"}', value: 1}
          - {labels: '{alertname="QuorumlockTelemetryDropped"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []

  - name: an idle service sees a restart, and then loses two servers
    interval: 1m
    input_series:
      - {series: 'quorumlock_nodes', values: 3x30}
      - {series: 'quorumlock_quorum', values: 2x30}
      - {series: 'quorumlock_nodes_ready', values: 3 2 2 3 3 2x9 1x9 3x5}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuorumlockNodeDown"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="QuorumlockQuorumLost"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 26m
        exp_samples: []

  - name: a waiter behind a holder, and then without servers
    interval: 1m
    input_series:
      - {series: 'quorumlock_oldest_wait_seconds', values: 0+60x20}
      - {series: 'quorumlock_quorum', values: 2x20}
      - {series: 'quorumlock_nodes_ready', values: 3x9 1x10}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuorumlockLockStuck"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="QuorumlockQuorumLost"}', value: 1}

  - name: every wait fails
    interval: 1m
    input_series:
      - {series: 'quorumlock_waits_total{outcome="contended"}', values: 0 1x11 2+2x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="QuorumlockWaitsFail"}', value: 1}

  - name: 160 waits fail among many for other locks
    interval: 1m
    input_series:
      - {series: 'quorumlock_waits_total{outcome="ok"}', values: 0+60000x20}
      - {series: 'quorumlock_waits_total{outcome="contended"}', values: 0 0 80 160x17}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuorumlockWaitsFail"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []

  - name: a standby takes over, and later nobody does
    interval: 1m
    input_series:
      - {series: 'quorumlock_leader{name="a",instance="1"}', values: 1x2 0x20}
      - {series: 'quorumlock_leader{name="a",instance="2"}', values: 0x3 1x5 0x10}
      - {series: 'quorumlock_leader{name="b",instance="2"}', values: 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {labels: '{alertname="QuorumlockNoLeader"}', value: 1}

  - name: all candidates die, while another namespace has a leader
    interval: 1m
    input_series:
      - {series: 'quorumlock_leader{name="a",namespace="live"}', values: 1x4 stale}
      - {series: 'quorumlock_leader{name="a",namespace="test"}', values: 1x120}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - {labels: '{alertname="QuorumlockNoLeader"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="QuorumlockNoLeader"}', value: 1}
