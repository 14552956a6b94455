# promtool test rules alerts.test.yml
rule_files: [alerts.yml]
evaluation_interval: 1m

tests:
  - name: a daemon is unreachable
    interval: 1m
    input_series:
      - { series: 'up{job="selfheal",instance="a"}', values: 1 1 0 0 0 }
    alert_rule_test:
      - { alertname: KafkaHealingSystemDown, eval_time: 2m }
      - alertname: KafkaHealingSystemDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { job: selfheal, instance: a, severity: critical }
            exp_annotations: { summary: "Prometheus cannot reach the Selfheal daemon." }

  - name: the scrape target disappears
    interval: 1m
    input_series:
      - { series: 'up{job="selfheal",instance="a"}', values: 1 1 stale }
    alert_rule_test:
      - { alertname: KafkaHealingSystemDown, eval_time: 1m }
      - alertname: KafkaHealingSystemDown
        eval_time: 4m
        exp_alerts:
          - exp_labels: { job: selfheal, severity: critical }
            exp_annotations: { summary: "Prometheus cannot reach the Selfheal daemon." }

  - name: the heartbeat stops
    interval: 1m
    input_series:
      - { series: 'selfheal_heartbeat_timestamp_seconds', values: 0+60x5 300x10 }
    alert_rule_test:
      - { alertname: SelfhealStalled, eval_time: 7m }
      - alertname: SelfhealStalled
        eval_time: 10m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "The daemon's monitoring has made no progress for two minutes. Restart it." }

  - name: a takeover is no alert, but a lasting loss of the leader is
    interval: 1m
    input_series:
      - { series: 'selfheal_leader{instance="a"}', values: 1 0 0 0 0 0 0 }
      - { series: 'selfheal_leader{instance="b"}', values: 0 0 1 1 0 0 0 }
    alert_rule_test:
      - { alertname: SelfhealNoLeader, eval_time: 3m }
      - alertname: SelfhealNoLeader
        eval_time: 6m
        exp_alerts:
          - exp_labels: { severity: critical }
            exp_annotations: { summary: "No instance is the leader, so healing has stopped. Run 'selfheal cluster status'." }

  - name: a slow command is no alert, but a failed one is
    interval: 1m
    input_series:
      - { series: 'kafka_healing_recovery_attempts_total{node_id="k1"}', values: 0x60 1x19 2x60 }
      - { series: 'kafka_healing_recovery_success_total{node_id="k1"}', values: 0x70 1x70 }
    alert_rule_test:
      - { alertname: HighRecoveryFailureRate, eval_time: 95m }
      - alertname: HighRecoveryFailureRate
        eval_time: 115m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Only 50% of the recovery commands of the last hour succeeded." }

  - name: the first failed run is reported
    interval: 1m
    input_series:
      - { series: 'selfheal_runs_total{runbook="restart_service",outcome="failed"}', values: 0x5 1x5 }
      - { series: 'selfheal_runs_total{runbook="restart_service",outcome="succeeded"}', values: 0+1x10 }
    alert_rule_test:
      - { alertname: SelfhealRunFailed, eval_time: 5m }
      - alertname: SelfhealRunFailed
        eval_time: 7m
        exp_alerts:
          - exp_labels: { runbook: restart_service, outcome: failed, severity: warning }
            exp_annotations: { summary: "A run of restart_service ended as failed. Run 'selfheal runs'." }

  - name: an approval is not answered
    interval: 1m
    input_series:
      - { series: 'selfheal_open_runs{state="waiting_for_approval"}', values: 0 1x15 }
      - { series: 'selfheal_open_runs{state="running"}', values: 1x16 }
    alert_rule_test:
      - { alertname: SelfhealApprovalPending, eval_time: 10m }
      - alertname: SelfhealApprovalPending
        eval_time: 12m
        exp_alerts:
          - exp_labels: { state: waiting_for_approval, severity: warning }
            exp_annotations: { summary: "A run has been waiting for approval for ten minutes. Run 'selfheal runs'." }

  - name: a run waits in doubt
    interval: 1m
    input_series:
      - { series: 'selfheal_open_runs{state="in_doubt"}', values: 0 1x5 }
    alert_rule_test:
      - { alertname: SelfhealRunInDoubt, eval_time: 2m }
      - alertname: SelfhealRunInDoubt
        eval_time: 4m
        exp_alerts:
          - exp_labels: { state: in_doubt, severity: critical }
            exp_annotations: { summary: "The result of a command is unknown. Check its host, then run 'selfheal settle'." }

  - name: a run has ended in doubt
    interval: 1m
    input_series:
      - { series: 'selfheal_open_runs{state="ended_in_doubt"}', values: 0 1x5 }
    alert_rule_test:
      - { alertname: SelfhealRunInDoubt, eval_time: 2m }
      - alertname: SelfhealRunInDoubt
        eval_time: 4m
        exp_alerts:
          - exp_labels: { state: ended_in_doubt, severity: critical }
            exp_annotations: { summary: "The result of a command is unknown. Check its host, then run 'selfheal settle'." }

  - name: a channel keeps failing
    interval: 1m
    input_series:
      - { series: 'selfheal_channel_failing{channel="oncall"}', values: 1 1 0 1x10 }
    alert_rule_test:
      - { alertname: SelfhealNotificationsFailing, eval_time: 6m }
      - alertname: SelfhealNotificationsFailing
        eval_time: 9m
        exp_alerts:
          - exp_labels: { channel: oncall, severity: critical }
            exp_annotations: { summary: "Deliveries to the channel oncall are failing. Run 'selfheal notify queue'." }

  - name: a notification expires
    interval: 1m
    input_series:
      - { series: 'selfheal_notice_deliveries_total{channel="oncall",result="expired"}', values: 0x5 1x5 }
      - { series: 'selfheal_notice_deliveries_total{channel="oncall",result="delivered"}', values: 0+1x10 }
    alert_rule_test:
      - { alertname: SelfhealNotificationExpired, eval_time: 5m }
      - alertname: SelfhealNotificationExpired
        eval_time: 7m
        exp_alerts:
          - exp_labels: { channel: oncall, result: expired, severity: warning }
            exp_annotations: { summary: "A notification to the channel oncall was never delivered. Run 'selfheal notify queue'." }

  - name: a node is down and then unknown
    interval: 1m
    input_series:
      - { series: 'kafka_healing_node_health_status{node_id="k1"}', values: 1 0x8 -1x10 }
      - { series: 'kafka_healing_node_health_status{node_id="k2"}', values: 1x20 }
    alert_rule_test:
      - { alertname: SelfhealNodeUnhealthy, eval_time: 15m }
      - alertname: SelfhealNodeUnhealthy
        eval_time: 17m
        exp_alerts:
          - exp_labels: { node_id: k1, severity: warning }
            exp_annotations: { summary: "k1 has been down or unknown for 15 minutes. Run 'selfheal why'." }

  - name: a freeze is forgotten
    interval: 1m
    input_series:
      - { series: 'selfheal_frozen', values: 1x250 }
    alert_rule_test:
      - { alertname: SelfhealFrozen, eval_time: 239m }
      - alertname: SelfhealFrozen
        eval_time: 241m
        exp_alerts:
          - exp_labels: { severity: warning }
            exp_annotations: { summary: "Healing has been frozen for four hours. Run 'selfheal unfreeze' if the freeze is no longer needed." }
