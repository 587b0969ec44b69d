# Alert rules for the metrics of `quorumlock jobs --prometheus` (docs/operations/jobs.md).
groups:
  - name: quorumlock-jobs
    rules:
      - alert: QuorumlockJobOverdue
        expr: max by (name) (quorumlock_job_overdue) == 1
        labels: {severity: critical}
        annotations:
          summary: The job {{ $labels.name }} has not succeeded in time.
          description: See quorumlock jobs NAME. If the job is retired, add --forget.
      - alert: QuorumlockJobFailing
        expr: max by (name) (quorumlock_job_failing) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The last run of the job {{ $labels.name }} failed.
          description: No other machine has succeeded since. See quorumlock jobs NAME.
      - alert: QuorumlockJobMetricsStale
        expr: time() - quorumlock_jobs_read_timestamp_seconds > 900 or absent(quorumlock_jobs_read_timestamp_seconds)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The metrics of the jobs are missing, or older than 15 minutes.
          description: quorumlock jobs --prometheus fails or does not run, so the other job alerts cannot fire.
