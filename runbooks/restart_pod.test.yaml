# yaml-language-server: $schema=../schemas/test.schema.json
tests: restart_pod.yaml

given:
  cluster: { zookeeper: 3, brokers: 3 }
  parameters: { node: kafka2 }
  durations: { start_member: 3s, stop_member: 1s, start_broker: 20s, stop_broker: 10s, catch_up: 5s, command: 500ms }
  start: { at: 1m }

cases:
  - case: a broker is restarted
    table:
      - row: it is serving
        timeline: []
      - row: it is down
        timeline: [{ at: 1s, kill: kafka2 }]
      - row: it is down, and so is another one
        timeline: [{ at: 1s, kill: [kafka1, kafka2] }]
    expect: { outcome: succeeded, commands: [{ kafka2: restart kafka }], notices: [{ severity: info, says: was restarted }] }

  - case: a ZooKeeper member is restarted
    parameters: { node: zk1 }
    expect: { outcome: succeeded, commands: [{ zk1: restart zookeeper }] }

  - case: a controller is restarted
    cluster: { zookeeper: 0, brokers: 3, controllers: 3 }
    parameters: { node: controller2 }
    expect: { outcome: succeeded, commands: [{ controller2: restart kafka_controller }] }

  - case: a triggered run waits before it restarts a node
    parameters: { only_if_down: true }
    timeline: [{ at: 1s, kill: kafka2 }]
    expect: { outcome: succeeded, commands: [{ kafka2: restart kafka }], ends_after: 10m }

  - case: a node that recovers in time is left alone
    parameters: { only_if_down: true }
    timeline: [{ at: 1s, kill: kafka2 }, { at: 5m, start: kafka2 }]
    expect: { outcome: not_needed, commands: [], notices: [] }

  - case: a triggered run ends as soon as its trigger has resolved
    start: on_trigger
    watch: {}
    timeline: [{ at: 1s, kill: kafka2 }, { at: 3m, start: kafka2 }]
    expect: { outcome: not_needed, path: [..., give_it_time, ...], reason: the node has recovered, commands: [], ends_within: 5m }

  - case: no pod is restarted that the cluster cannot spare
    table:
      - row: the other members have no quorum
        parameters: { node: zk1 }
        timeline: [{ at: 1s, kill: zk2 }]
      - row: the other controllers have no quorum
        cluster: { zookeeper: 0, brokers: 3, controllers: 3 }
        parameters: { node: controller1 }
        timeline: [{ at: 1s, kill: controller2 }]
      - row: all brokers are down
        timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }]
      - row: partitions are under-replicated
        timeline: [{ at: 1s, kill: kafka1 }]
        expect: { notices: [{ severity: critical, says: under-replicated }] }
      - row: the node is unreachable
        timeline: [{ at: 1s, cut: kafka2 }]
        expect: { notices: [{ severity: critical, says: its state is unknown }] }
      - row: the node is still unreachable after the wait
        parameters: { only_if_down: true }
        timeline: [{ at: 1s, cut: kafka2 }]
        expect: { notices: [{ severity: critical, says: its state is unknown }] }
      - row: the node does not exist
        parameters: { node: web1 }
    expect: { outcome: escalated, commands: [] }

  - case: a restart that does not help is reported
    table:
      - row: the eviction is refused
        commands: [{ step: restart_broker, fails: always }]
      - row: the node crashes again
        timeline: [{ at: 110s, kill: kafka2 }]
        expect: { notices: [{ severity: critical, says: did not keep serving }] }
      - row: the node becomes unreachable
        timeline: [{ at: 110s, cut: kafka2 }]
    expect: { outcome: escalated, commands: [{ kafka2: restart kafka }] }

  - case: an eviction that fails or does not end is reported
    table:
      - row: a member's fails
        parameters: { node: zk1 }
        commands: [{ step: restart_member, fails: always }]
      - row: a member's does not end
        parameters: { node: zk1 }
        commands: [{ step: restart_member, hangs: always }]
      - row: a controller's fails
        cluster: { zookeeper: 0, brokers: 3, controllers: 3 }
        parameters: { node: controller1 }
        commands: [{ step: restart_controller, fails: always }]
      - row: a controller's does not end
        cluster: { zookeeper: 0, brokers: 3, controllers: 3 }
        parameters: { node: controller1 }
        commands: [{ step: restart_controller, hangs: always }]
      - row: a broker's does not end
        commands: [{ step: restart_broker, hangs: always }]
    expect: { outcome: escalated, notices: [{ severity: critical, says: Stopped at 'Restart the }] }

  - case: a run that exceeds its deadline is reported
    parameters: { only_if_down: true, patience: 4h }
    expect: { outcome: failed, commands: [], notices: [{ severity: critical, says: Failed at 'Give Kubernetes }] }

  - case: with one more dead host, a broker that is down is restarted
    timeline: [{ at: 1s, kill: kafka2 }, { at: 1s, cut: kafka1 }]
    expect: { outcome: succeeded, commands: [{ kafka2: restart kafka }], reason: Also check kafka1 }

cannot_be_walked:
  - step: every_partition_is_fully_replicated
    on: unknown
    because: a simulated broker that accepts connections also reports its partitions
