# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: drain_broker
title: Move all replicas off a broker, throttled and keeping the spread over racks
severity: warning
owner: kafka-platform
description: |
  Moves each replica of one broker to the least loaded broker that keeps the partition's number of racks. No other
  replica moves. The broker keeps running, and Kafka still places new topics on it.

  If the run ends early, the moves continue under their throttle. Runbook clear_reassignment cancels them.

parameters:
  node: { type: string, description: The name of the broker in the configuration }
  throttle: { type: int, default: 50000000, description: The bytes per second that each broker may send or receive for the moves }
  copy_time: { type: duration, default: 12h, description: How long the moves may take }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  planned: steps.plan.results[0]

autonomy: observe                          # a planned change, never triggered automatically
deadline: 24h
locks: [reassignment]                      # not the cluster's lock, so that a broker that fails meanwhile is still started

properties:
  - before: { first: allow_moves, then: move }
  - before: { first: moves_end, then: remove_throttle }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 24h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: Find the broker
    set: { broker: "brokers.filter(b, b.name == parameters.node)" }
  - id: check
    title: Check the cluster
    probe: { targets: brokers, kafka: { ask: [replication, throttles] } }
    timeout: 10s
  - title: All partitions are fully replicated, and no move or throttle is active
    ensure: steps.check.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0 && r.reassigning == 0 && !r.throttled)
  - id: plan
    title: Plan the moves
    probe: { targets: broker, expect_targets: 1, kafka: { ask: [replication, drain] } }
    timeout: 1m
  - title: Is the broker empty?
    if: planned.hosted_replicas == 0
    then:
      - finish: { outcome: not_needed, message: the broker has no replicas }
  - title: Every replica has a broker to move to
    ensure: size(planned.drain_obstacles) == 0
    else:
      severity: warning
      escalate: "No replica of ${{ parameters.node }} was moved. Add a broker first: ${{ planned.drain_obstacles }}"
  - id: allow_moves
    title: Move the replicas?
    approve:
      message: |
        Move ${{ planned.drain_partitions }} of the ${{ planned.hosted_replicas }} replicas of ${{ parameters.node }} to the other brokers of ${{ cluster.name }}, at ${{ parameters.throttle }} bytes per second?
        Check first that their disks have room.
      from: [role:kafka_owner, role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: plan_again
    title: Plan again after the approval
    probe: { targets: broker, kafka: { ask: [replication, throttles, drain] } }
    timeout: 1m
  - title: The cluster and the plan are unchanged
    ensure: >-
      steps.plan_again.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0 && r.reassigning == 0 && !r.throttled
      && r.drain_plan == planned.drain_plan)
  # selfheal: allow RB0428 because the moves outlive a run that ends early, and must stay throttled
  - id: move
    title: Start the moves
    uses: [kafka-reassign-partitions]
    run:
      targets: broker
      command: [kafka-reassign-partitions, --reassignment-json-file, /dev/stdin, --execute, "--throttle=${{ parameters.throttle }}"]
      stdin: ${{ planned.drain_plan }}
      effect: moves_data
    require: quorum_is_up
    timeout: 10m
  - id: moves_end
    title: Wait until the moves have ended
    wait:
      targets: broker
      kafka: { ask: [replication] }
      until: result.reassigning == 0 && result.under_replicated == 0
      every: 10s
      consecutive: 2
    timeout: parameters.copy_time
    if_failed:
      escalate: >-
        The replicas of ${{ parameters.node }} are still moving, and the throttle is still set. Runbook clear_reassignment
        removes it after the moves, or cancels them. ${{ run.reason }}
  - id: remove_throttle
    title: Remove the throttle
    uses: [kafka-reassign-partitions]
    run:
      targets: broker
      command: [kafka-reassign-partitions, --reassignment-json-file, /dev/stdin, --verify]
      stdin: ${{ planned.drain_plan }}
      effect: changes
      repeat: safe
    require: quorum_is_up
    timeout: 10m
  - id: is_unthrottled
    title: Wait until no broker is throttled
    wait: { targets: brokers, kafka: { ask: [throttles] }, until: "!result.throttled" }
    timeout: 1m
  - id: count
    title: Count the replicas that remain
    probe: { targets: broker, kafka: { ask: [replication] } }
    timeout: 10s
  - title: The broker has no replicas
    ensure: steps.count.results.all(r, r.hosted_replicas == 0)
    else:
      severity: warning
      escalate: >-
        ${{ parameters.node }} still has ${{ steps.count.results[0].hosted_replicas }} replicas: one run moves at most 1,000,
        and new topics are still placed on it. Run this runbook again.
  - finish:
      outcome: succeeded
      message: "${{ parameters.node }} of ${{ cluster.name }} has no replicas after ${{ run.elapsed }}, and can be stopped."
