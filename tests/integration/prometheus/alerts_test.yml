# For promtool test rules: each alert fires when it should, and only then.
rule_files: [../../../examples/prometheus/alerts.yml]
tests:
  - name: one failed call among many
    interval: 1m
    input_series:
      - {series: 'quorumlock_acquires_total{outcome="ok"}', values: 0+60x20}
      - {series: 'quorumlock_acquires_total{outcome="no_quorum"}', values: 1x9 2x10}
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
      - {series: 'quorumlock_breaks_total{outcome="ok"}', values: 0x4 1x20}
      - {series: 'quorumlock_dropped_events_total', values: 0x4 1x20}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuorumlockLockBroken"}', value: 1}
          - {labels: '{alertname="QuorumlockLockLost"}', value: 1}
          - {labels: '{alertname="QuorumlockOutlivedLease"}', value: 1}
          - {labels: '{alertname="QuorumlockTelemetryDropped"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples: []
