# Alert rules for Prometheus (docs/operations/monitoring.md). Adapt `for` and the bounds to your own rates.
groups:
  - name: quorumlock
    rules:
      - alert: QuorumlockLockLost
        expr: increase(quorumlock_holds_total{outcome="lost"}[10m]) > 0
        labels: {severity: critical}
        annotations:
          summary: A lock was lost while its holder worked.
          description: Another client may have held it at the same time. The holder's log says whether the lock expired (look for slow servers and pauses) or was removed, as by quorumlock break.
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
      - alert: QuorumlockQuorumLost
        expr: quorumlock_nodes_ready < quorumlock_quorum
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Too few servers are ready for {{ $labels.instance }} to get a lock.
          description: Run quorumlock doctor on that machine.
      - alert: QuorumlockNodeDown
        # Once this is a lost quorum, the rule above fires instead. A rolling restart has pauses in which all are ready.
        expr: quorumlock_nodes_ready < quorumlock_nodes and quorumlock_nodes_ready >= quorumlock_quorum
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: A server of {{ $labels.instance }} is not ready.
          description: Locks still work. quorumlock doctor names the server.
      - alert: QuorumlockNoLeader
        # It looks back, because dead candidates have no series. Add any label that separates elections of the same name.
        expr: max by (namespace, name) (max_over_time(quorumlock_leader[1d])) unless max by (namespace, name) (quorumlock_leader) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: Nobody leads {{ $labels.name }}.
          description: See quorumlock leader NAME, and the logs of the candidates. If the election is retired, silence this for a day.
      - alert: QuorumlockLockStuck
        expr: quorumlock_oldest_wait_seconds > 300 and quorumlock_nodes_ready >= quorumlock_quorum
        labels: {severity: warning}
        annotations:
          summary: A call in {{ $labels.instance }} has waited for a lock for more than 5 minutes.
          description: Its holder may hang. See quorumlock list --longer-than 5m.
      - alert: QuorumlockWaitsFail
        # The bound is a tenth of the waits, within 5 to 100, so that busy locks cannot hide one that is stuck.
        expr: sum without (outcome) (increase(quorumlock_waits_total{outcome!~"ok|cancelled|closed"}[10m])) > clamp(0.1 * sum without (outcome) (increase(quorumlock_waits_total[10m])), 5, 100)
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Calls in {{ $labels.instance }} keep waiting for a lock in vain.
          description: Its holder may hang, or the waits are too short. See quorumlock list --longer-than 1m.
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
      - alert: QuorumlockTelemetryDropped
        expr: increase(quorumlock_dropped_events_total[10m]) > 0
        labels: {severity: info}
        annotations:
          summary: The observer is too slow; the other figures are too small.
