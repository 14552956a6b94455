# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Restarts one broker, ZooKeeper member or KRaft controller by evicting its pod. It needs no SSH.
#
# Kubernetes restarts a container that has crashed, and a restarted broker may need minutes to recover its logs. A
# triggered run therefore waits before it evicts a pod. The eviction respects the pod's disruption budget.
runbook: restart_pod
title: Restart the pod of one node, if that is safe for the cluster
severity: warning
owner: kafka-platform

parameters:
  node: { type: string, description: The name of the node in the configuration }
  only_if_down:
    type: bool
    default: false
    description: Wait for 'patience', and restart the pod only if the node is still not serving. Triggers set this.
  patience:
    type: duration
    default: 10m
    description: How long a node that is down may take to recover; longer than a broker's log recovery
  settle_time:
    type: duration
    default: 30s
    description: How long the node must stay healthy for the repair to count

targets:
  ensemble: { role: zookeeper }            # empty in a KRaft cluster, which has controllers instead
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

triggers:
  - for_each: { as: node, in: ensemble + controllers + brokers }
    condition: node.health == 'down'
    parameters: { node: node.name, only_if_down: "true" }
    for: 1m
    cooldown: 30m
    limit: 4 per 24h
autonomy: automatic
deadline: 3h
locks: [cluster]

assume:
  begin: { ensemble: [up, down], controllers: [up, down], brokers: [up, down] }
properties:
  - at_most: { down_by_us: 1, of: brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - possible: { ends: succeeded }

steps:
  - id: which_node
    set:
      member: ensemble.filter(n, n.name == parameters.node)
      broker: brokers.filter(n, n.name == parameters.node)
      # A combined node is restarted as a broker.
      controller: controllers.filter(n, n.name == parameters.node && !('kafka_broker' in n.roles))
  - id: give_it_time
    title: Give Kubernetes and the node time to recover
    when: parameters.only_if_down && !run.trigger_resolved
    pause: parameters.patience
  - id: which_kind
    choose:
      - when: size(member + broker + controller) == 0
        next: unknown_node
      - when: run.trigger_resolved         # also if the node was removed, as by a scale-down
        next: resolved
      - when: >-
          parameters.only_if_down
          && (ensemble + controllers + brokers).all(n, n.name != parameters.node || n.serving)
        next: not_needed
      - when: size(member) > 0
        next: check_member
      - when: size(controller) > 0
        next: check_controller
      - otherwise: check_partitions
      - if_unknown: state_unknown

  # ── A voter is restarted only if the others have a quorum without it ──
  - id: check_member
    title: Record its state, which the restart erases
    probe: { targets: member, zookeeper: { ask: [srvr] } }
    timeout: 10s
  - id: note_member
    set: { problem: "steps.check_member.results[0].problem" }
  - id: restart_member
    run: { targets: member, service: zookeeper, do: restart }
    require: size(ensemble.filter(n, n.serving && n.name != parameters.node)) >= quorum(ensemble)
    timeout: 10m
    verify: { zookeeper: { ask: [srvr] }, expect: result.serving, every: 2s }
    if_failed: hand_over
    next: settle
  - id: check_controller
    title: Record its state, which the restart erases
    probe: { targets: controller, kafka: { ask: [quorum] } }
    timeout: 10s
  - id: note_controller
    set: { problem: "steps.check_controller.results[0].problem" }
  - id: restart_controller
    run: { targets: controller, service: kafka_controller, do: restart }
    require: size(controllers.filter(n, n.serving && n.name != parameters.node)) >= quorum(controllers)
    timeout: 10m
    verify: { kafka: { ask: [quorum] }, expect: result.serving, every: 2s }
    if_failed: hand_over
    next: settle

  # ── A broker that is serving may hold the only current replica of a partition ──
  - id: check_partitions
    probe: { targets: broker, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: note_broker
    set: { problem: "steps.check_partitions.results[0].problem" }
  - id: is_it_needed_by_partitions
    choose:
      - when: brokers.all(b, b.name != parameters.node || !b.serving)
        next: restart_broker
      - when: steps.check_partitions.results.all(r, !r.serving || (r.under_replicated == 0 && r.offline == 0))
        next: restart_broker
      - otherwise: not_replicated
      - if_unknown: not_replicated
  - id: restart_broker
    run: { targets: broker, service: kafka, do: restart }
    # A broker that starts without a quorum blocks and exits. One that is down may be restarted while others are down too.
    require: >-
      (brokers.all(b, b.name == parameters.node || b.serving) || (broker.all(b, !b.serving) && brokers.exists(b, b.serving)))
      && (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving && n.name != parameters.node)) >= quorum(controllers))
    timeout: 30m                           # the new pod may have to recover its logs
    verify: { kafka: { ask: [metadata] }, expect: result.serving, every: 5s }
    if_failed: hand_over

  - id: settle
    pause: parameters.settle_time
  - id: is_it_still_serving
    choose:
      - when: (ensemble + controllers + brokers).all(n, n.name != parameters.node || n.serving)
        next: announce
      - otherwise: failed_again
      - if_unknown: failed_again
  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        The pod of ${{ parameters.node }} in ${{ cluster.name }} was restarted, and the node is serving.
        ${{ problem == '' ? '' : 'Before the restart: ' + problem }}
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out ──
  - id: unknown_node
    notify:
      channels: [oncall]
      severity: warning
      message: "No action taken on ${{ parameters.node }}: it is not a broker, a ZooKeeper member or a controller."
  - id: stop_for_unknown_node
    finish: { outcome: escalated, message: the node is unknown }

  - id: state_unknown
    notify:
      channels: [oncall]
      severity: critical
      message: "No action taken on ${{ parameters.node }}: its state is unknown."
  - id: stop_for_unknown_state
    finish: { outcome: escalated, message: the node's state is unknown }

  - id: not_replicated
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ parameters.node }}: it accepts connections, and some partitions may be under-replicated, so
        a restart could take them offline. See runbook under_replicated_partitions.
  - id: stop_for_partitions
    finish: { outcome: escalated, message: some partitions may be under-replicated }

  - id: failed_again
    notify:
      channels: [oncall]
      severity: critical
      message: "The pod of ${{ parameters.node }} was restarted, but the node did not keep serving for ${{ parameters.settle_time }}."
  - id: stop_after_restart
    finish: { outcome: escalated, message: the node did not keep serving }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }} of ${{ parameters.node }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the node has recovered }
  - id: resolved
    finish: { outcome: not_needed, message: the node has recovered or was removed }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
