# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: restart_pod
title: Restart the pod of one node, if that is safe for the cluster
severity: warning
owner: kafka-platform
description: |
  Restarts one broker, ZooKeeper member or KRaft controller by evicting its pod. It needs no SSH.

  Kubernetes restarts a container that has crashed, and a restarted broker may need minutes to recover its logs. A
  triggered run therefore waits before it evicts a pod. The eviction respects the pod's disruption budget.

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

define:
  node_serves: (ensemble + controllers + brokers).all(n, n.name != parameters.node || n.serving)
  other_controllers_suffice: has_quorum(controllers, parameters.node)
  problem: >-
    size(member) > 0 ? steps.check_member.results[0].problem
    : size(controller) > 0 ? steps.check_controller.results[0].problem : steps.check_partitions.results[0].problem
  also_check: problems((ensemble + controllers + brokers).distinct()).map(p, ' Also check ' + p + '.').join('')

triggers:
  - title: A member, controller or broker is down
    for_each: { as: node, in: ensemble + controllers + brokers }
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

report_to: [oncall]
if_failed: escalate
steps:
  - title: Find the node
    set:
      member: ensemble.filter(n, n.name == parameters.node)
      broker: brokers.filter(n, n.name == parameters.node)
      # A combined node is restarted as a broker.
      controller: controllers.filter(n, n.name == parameters.node && !('kafka_broker' in n.roles))
  - id: give_it_time
    title: Give Kubernetes and the node time to recover
    when: parameters.only_if_down && !run.trigger_resolved
    pause: parameters.patience
  - title: The node is a broker, a ZooKeeper member or a controller
    ensure: size(member + broker + controller) > 0
    else:
      severity: warning
      escalate: "No action taken on ${{ parameters.node }}: it is not a broker, a ZooKeeper member or a controller."
  - title: Has the node recovered?         # the trigger also resolves if the node was removed, as by a scale-down
    if: run.trigger_resolved || (parameters.only_if_down && node_serves)
    then:
      - finish: { outcome: not_needed, message: "the node has recovered${{ run.trigger_resolved ? ' or was removed' : '' }}" }
    if_unknown: &unknown
      escalate: >-
        No action taken on ${{ parameters.node }}: its state is unknown.
        ${{ problems(member + broker + controller) }}

  - title: Is it a ZooKeeper member?
    if: size(member) > 0
    then:
      - id: check_member
        title: Record its state, which the restart erases
        probe: { targets: member, zookeeper: { ask: [srvr] } }
        timeout: 10s
      - id: restart_member
        title: Restart the member, if the others have a quorum without it
        run: { targets: member, service: zookeeper, do: restart }
        require: has_quorum(ensemble, parameters.node)
        timeout: 10m
        verify: { zookeeper: { ask: [srvr] }, expect: result.serving, every: 2s }
  - title: Is it a dedicated controller?
    if: size(member) == 0 && size(controller) > 0
    then:
      - id: check_controller
        title: Record its state, which the restart erases
        probe: { targets: controller, kafka: { ask: [quorum] } }
        timeout: 10s
      - id: restart_controller
        title: Restart the controller, if the others have a quorum without it
        run: { targets: controller, service: kafka_controller, do: restart }
        require: other_controllers_suffice
        timeout: 10m
        verify: { kafka: { ask: [quorum] }, expect: result.serving, every: 2s }
  - title: Is it a broker?
    if: size(member + controller) == 0
    then:
      - id: check_partitions
        title: Check its partitions
        probe: { targets: broker, kafka: { ask: [metadata, replication] } }
        timeout: 10s
      - title: Is the broker serving?      # then it may hold the only current replica of a partition
        if: brokers.exists(b, b.name == parameters.node && b.serving)
        then:
          - title: Every partition is fully replicated
            ensure: steps.check_partitions.results.all(r, !r.serving || (r.under_replicated == 0 && r.offline == 0))
            else:
              escalate: >-
                No action taken on ${{ parameters.node }}: it is serving, and a restart could take partitions offline
                (${{ steps.check_partitions.results[0].under_replicated }} under-replicated,
                ${{ steps.check_partitions.results[0].offline }} offline). See runbook under_replicated_partitions.
            if_unknown:
              escalate: >-
                No action taken on ${{ parameters.node }}: the state of its partitions is unknown.
                ${{ problems(steps.check_partitions.results) }}
        if_unknown: *unknown
      - id: restart_broker
        title: Restart the broker
        run: { targets: broker, service: kafka, do: restart }
        # A broker that starts without a quorum blocks and exits. One that is down may be restarted while others are down too.
        require: >-
          (brokers.all(b, b.name == parameters.node || b.serving) || (broker.all(b, !b.serving) && brokers.exists(b, b.serving)))
          && (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || other_controllers_suffice)
        timeout: 30m                       # the new pod may have to recover its logs
        verify: { kafka: { ask: [metadata] }, expect: result.serving, every: 5s }

  - id: settle
    title: Let the node settle
    pause: parameters.settle_time
  - title: The node is still serving
    ensure: node_serves
    else: &failed_again
      escalate: The pod of ${{ parameters.node }} was restarted, but the node did not keep serving for ${{ parameters.settle_time }}.
    if_unknown: *failed_again
  - finish:
      outcome: succeeded
      message: >-
        The pod of ${{ parameters.node }} in ${{ cluster.name }} was restarted, and the node is serving.${{ also_check }}
        ${{ problem == '' ? '' : 'Before the restart: ' + problem }}
