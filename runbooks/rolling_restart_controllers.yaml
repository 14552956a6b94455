# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: rolling_restart_controllers
title: Restart the KRaft controllers one at a time, the leader last
severity: warning
owner: kafka-platform
description: |
  Restarts every dedicated controller, one at a time. The leader goes last, so that there is only one election. Each
  restart waits until all voters follow the leader, and the run stops at the first controller that does not come back.

parameters:
  between: { type: duration, default: 30s, description: The pause after a controller is back }

targets:
  controllers: { role: kraft_controller }

define:
  found: steps.check.results
  leader_last: found.sortBy(r, r.target.name).sortBy(r, r.controller).map(r, r.target)

autonomy: observe                          # a planned change, never triggered automatically
deadline: 4h
locks: [cluster]

properties:
  - never: { step: restart_controller, unless: "controllers.all(n, n.serving)" }
  - at_most: { down_by_us: 1, of: controllers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 4h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: The cluster has dedicated controllers
    ensure: size(controllers) > 0 && !controllers.exists(n, 'kafka_broker' in n.roles)
    else:
      severity: warning
      escalate: >-
        No controller of ${{ cluster.name }} was restarted: it has none, or some are brokers too. Use runbook
        rolling_restart_kafka for combined nodes, and rolling_restart_zookeeper for ZooKeeper.
  - id: check
    title: Find the leader
    probe: { targets: controllers, expect_targets: 3..100, kafka: { ask: [quorum] } }
    timeout: 10s
  - title: Every controller is serving     # restarting a voter of a degraded quorum can lose the quorum
    ensure: found.all(r, r.serving) && found.exists_one(r, r.controller)
    else: &degraded
      severity: warning
      escalate: "No controller of ${{ cluster.name }} was restarted: some may not be serving. ${{ problems(found).join('; ') }}"
    if_unknown: *degraded
  - title: Announce the restart
    notify:
      channels: [oncall]
      message: "Restarting the controllers of ${{ cluster.name }}, the leader last: ${{ leader_last }}"

  - id: roll
    title: Restart each controller
    for_each: { as: controller, in: leader_last }
    steps:
      - { id: before_stop, call: { hook: before_stop, with: { node: controller } } }
      - id: restart_controller
        title: Restart the controller
        run: { targets: controller, service: kafka_controller, do: restart, hook: while_stopped }
        require: controllers.all(n, n.serving)
        timeout: 10m
        verify: { kafka: { ask: [quorum, process] }, expect: result.answered, abort_if: result.exited, every: 5s }
      - id: all_follow
        title: Wait until all voters follow the leader
        wait: { targets: controllers, kafka: { ask: [quorum] }, until: result.serving, every: 2s, consecutive: 3 }
        timeout: 10m
      - { id: after_recovery, call: { hook: after_recovery, with: { node: controller } } }
      - title: Let the brokers reconnect
        pause: parameters.between

  - id: still_serving
    title: Check that every controller is still serving
    wait: { targets: controllers, kafka: { ask: [quorum] }, until: result.serving, every: 2s }
    timeout: 1m
  - finish:
      outcome: succeeded
      message: All ${{ size(controllers) }} controllers of ${{ cluster.name }} were restarted in ${{ run.elapsed }}.
