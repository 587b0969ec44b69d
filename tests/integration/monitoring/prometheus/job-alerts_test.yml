# For promtool test rules: each alert fires when it should, and only then.
rule_files: [../../../../examples/prometheus/job-alerts.yml]
tests:
  - name: another machine takes over a failed run
    interval: 1m
    input_series:
      - {series: 'quorumlock_jobs_read_timestamp_seconds', values: 0+60x30}
      - {series: 'quorumlock_job_overdue{name="a"}', values: 0x30}
      - {series: 'quorumlock_job_failing{name="a"}', values: 1x2 0x27}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples: []

  - name: a job keeps failing
    interval: 1m
    input_series:
      - {series: 'quorumlock_jobs_read_timestamp_seconds', values: 0+60x30}
      - {series: 'quorumlock_job_overdue{name="a"}', values: 0x9 1x20}
      - {series: 'quorumlock_job_failing{name="a"}', values: 1x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuorumlockJobFailing"}', value: 1}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples:
          - {labels: '{alertname="QuorumlockJobFailing"}', value: 1}
          - {labels: '{alertname="QuorumlockJobOverdue"}', value: 1}

  - name: the file is no longer written
    interval: 1m
    input_series:
      - {series: 'quorumlock_jobs_read_timestamp_seconds', values: 0x30}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 22m
        exp_samples:
          - {labels: '{alertname="QuorumlockJobMetricsStale"}', value: 1}

  - name: the file was never written
    interval: 1m
    input_series: []
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - {labels: '{alertname="QuorumlockJobMetricsStale"}', value: 1}
