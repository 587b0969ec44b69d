# Alert rules for Prometheus (docs/operations/monitoring.md). Adapt `for` and the bounds to your own rates.
groups:
  - name: quorumlock
    rules:
      - alert: QuorumlockLockLost
        expr: increase(quorumlock_holds_total{outcome="lost"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A lock was lost while its holder worked.
          description: The holder had to stop. Look for failed renewals, slow servers and pauses of the process.
      - alert: QuorumlockOutlivedLease
        expr: increase(quorumlock_executes_total{outcome="outlived"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A function under a lock kept running after the lock had expired.
          description: Only a fencing token protects what it wrote then. Use a longer TTL, or check the stop token.
      - alert: QuorumlockNoQuorum
        expr: sum without (outcome, group) (rate(quorumlock_acquires_total{outcome=~"no_quorum|timed_out|rejected_by_server"}[5m])) > 0.1 * sum without (outcome, group) (rate(quorumlock_acquires_total[5m]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: More than a tenth of the acquires get no quorum.
          description: Too few servers can grant locks. Run quorumlock doctor.
      - alert: QuorumlockNodeSilent
        expr: sum without (step, vote) (rate(quorumlock_node_answers_total{vote=~"failed|unknown"}[5m])) > 0.5 * sum without (step, vote) (rate(quorumlock_node_answers_total[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.node }} fails or does not reply to more than half of its requests.
          description: Locks work while the others are a majority. After a restart, a node grants nothing until its quarantine is over.
      - alert: QuorumlockRenewalsFail
        expr: sum without (outcome, group) (rate(quorumlock_extends_total{renewal="true",outcome!="ok"}[5m])) > 0.1 * sum without (outcome, group) (rate(quorumlock_extends_total{renewal="true"}[5m]))
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: More than a tenth of the renewals fail.
          description: They are retried until the lock expires. Run quorumlock doctor.
      - alert: QuorumlockNodeSlow
        expr: histogram_quantile(0.99, sum without (instance) (rate(quorumlock_node_round_trip_seconds_bucket[5m]))) > 0.1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The node {{ $labels.node }} takes more than 100 ms for one request in a hundred.
          description: Beyond node_timeout (TTL / 20, at most 500 ms) it counts as unresponsive.
      - alert: QuorumlockWaitsLong
        expr: histogram_quantile(0.95, sum without (instance) (rate(quorumlock_wait_seconds_bucket[10m]))) > 30
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: One acquire in twenty waits longer than 30 s.
          description: Somebody holds a lock for long. See quorumlock list --longer-than 10m.
      - alert: QuorumlockUndosOwed
        expr: quorumlock_undo_pending > 100
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: Many keys cannot be deleted, because a node does not reply.
          description: The keys of failed attempts stay there until they expire.
      - alert: QuorumlockLockBroken
        expr: increase(quorumlock_breaks_total{outcome="ok"}[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: A lock was taken away from its holder.
          description: The log line or the span DistributedLock.Break says by whom.
      - alert: QuorumlockTelemetryDropped
        expr: increase(quorumlock_dropped_events_total[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: The observer is too slow; the other figures are too small.
