# Alert rules for Selfheal; see docs/production/observability.md. The first rule expects the scrape job to be named 'selfheal'.
groups:
  - name: selfheal
    rules:
      - alert: KafkaHealingSystemDown
        expr: up{job="selfheal"} == 0 or absent(up{job="selfheal"})
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Prometheus cannot reach the Selfheal daemon.

      - alert: SelfhealStalled
        expr: time() - selfheal_heartbeat_timestamp_seconds > 120
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The daemon's monitoring has made no progress for two minutes. Restart it.

      - alert: SelfhealNoLeader
        expr: max without (instance, pod) (selfheal_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: No instance is the leader, so healing has stopped. Run 'selfheal cluster status'.

      # A command counts as an attempt when it starts, so 'for' leaves it time to end.
      - alert: HighRecoveryFailureRate
        expr: |
          sum without (instance, pod, node_id, action_type) (increase(kafka_healing_recovery_success_total[1h]))
            / sum without (instance, pod, node_id, action_type) (increase(kafka_healing_recovery_attempts_total[1h])) < 0.8
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: Only {{ $value | humanizePercentage }} of the recovery commands of the last hour succeeded.

      - alert: SelfhealRunFailed
        expr: sum without (instance, pod) (increase(selfheal_runs_total{outcome=~"failed|escalated|stopped"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: A run of {{ $labels.runbook }} ended as {{ $labels.outcome }}. Run 'selfheal runs'.

      - alert: SelfhealApprovalPending
        expr: selfheal_open_runs{state="waiting_for_approval"} > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: A run has been waiting for approval for ten minutes. Run 'selfheal runs'.

      - alert: SelfhealRunInDoubt
        expr: selfheal_open_runs{state=~"in_doubt|ended_in_doubt"} > 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: The result of a command is unknown. Check its host, then run 'selfheal settle'.

      - alert: SelfhealNotificationsFailing
        expr: selfheal_channel_failing == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: Deliveries to the channel {{ $labels.channel }} are failing. Run 'selfheal notify queue'.

      - alert: SelfhealNotificationExpired
        expr: increase(selfheal_notice_deliveries_total{result="expired"}[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: A notification to the channel {{ $labels.channel }} was never delivered. Run 'selfheal notify queue'.

      - alert: SelfhealNodeUnhealthy
        expr: kafka_healing_node_health_status < 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.node_id }} has been down or unknown for 15 minutes. Run 'selfheal why'."

      - alert: SelfhealFrozen
        expr: selfheal_frozen == 1
        for: 4h
        labels: { severity: warning }
        annotations:
          summary: Healing has been frozen for four hours. Run 'selfheal unfreeze' if the freeze is no longer needed.
