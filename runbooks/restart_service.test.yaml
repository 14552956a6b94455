# yaml-language-server: $schema=../schemas/test.schema.json
tests: restart_service.yaml

given:
  cluster:
    zookeeper: { zk1: {}, zk2: {}, zk3: {} }
    brokers: { kafka1: {}, kafka2: {}, kafka3: {} }
  parameters: { node: zk3 }
  people:
    ada: { roles: sre, after: 5m }
    cy: { roles: developer, after: 1s }
  durations:
    start_member: 3s
    stop_member: 1s
    start_broker: 20s
    stop_broker: 10s
    catch_up: 20s
    election: 500ms
    command: 500ms
    probe: 10ms
    notice: 200ms
  start: { at: 10s }

cases:
  - case: "example: a broker fails under high load, and is started when the load has dropped"
    timeline: [{ at: 1m, kill: kafka2 }]
    start: on_trigger
    watch:
      ask: { from: [role:sre] }
      load: { above: 80, readings: [{ at: 0s, value: 92 }, { at: 5m, value: 70 }] }
    commands: [{ step: keep_evidence, stdout: "/home/ops/.selfheal/evidence/rehearsal\n" }]
    expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: start kafka }] }

  - case: no run starts while the load stays above its limit
    timeline: [{ at: 1m, kill: kafka2 }]
    start: on_trigger
    watch:
      ask: { from: [role:sre] }
      load: { above: 80, readings: [{ at: 0s, value: 92 }] }
    until: 20m
    expect: { outcome: not_started, reason: "the cluster load is 92, above 80", commands: [] }

  - case: a node that is not a member, a controller or a broker
    parameters: { node: web1 }
    expect:
      outcome: escalated
      commands: []
      notices: [{ severity: warning, says: No action taken on web1 }]

  # ── Members ──
  - case: a member that is serving
    expect:
      outcome: not_needed
      path: [..., look_at_member, ...]
      reason: the service is healthy
      commands: []
      notices: []

  - case: a member that is down is started
    timeline: [{ at: 1s, kill: zk3 }]
    expect:
      outcome: succeeded
      path: [..., look_at_member, ..., keep_evidence, ..., start_member, member_serves, ..., member_still_serves, ...]
      commands: [{ zk3: script }, { zk3: start zookeeper }]
      notices: [{ severity: info, says: is serving again }]
      ends_after: 30s
      ends_within: 2m

  - case: the run continues if diagnostics cannot be saved
    timeline: [{ at: 1s, kill: zk3 }]
    table:
      - row: it fails
        commands: [{ on: zk3, step: keep_evidence, fails: 1 }]
      - row: it hangs
        commands: [{ on: zk3, step: keep_evidence, hangs: 1 }]
      - row: it is in doubt
        commands: [{ on: zk3, step: keep_evidence, doubtful: 1 }]
    expect: { outcome: succeeded, path: [..., keep_evidence, ..., start_member, ...] }

  - case: a member that is not simply down escalates
    table:
      - row: its data is gone
        timeline: [{ at: 1s, wipe: zk3 }]
      - row: it is unreachable
        timeline: [{ at: 1s, cut: zk3 }]
    expect:
      outcome: escalated
      commands: []

  - case: starting a member does not work
    timeline: [{ at: 1s, kill: zk3 }]
    table:
      - row: fails three times
        commands: [{ on: zk3, do: start, fails: always }]
        expect: { path: [..., start_member, escalate] }
      - row: hangs three times
        commands: [{ on: zk3, do: start, hangs: always }]
        expect: { path: [..., start_member, escalate] }
      - row: it crashes again
        timeline: [{ at: 30s, kill: zk3 }]
        expect: { path: [..., start_member, member_serves, ..., member_still_serves, escalate] }
    expect: { outcome: escalated, notices: [{ severity: critical, says: zk3 }] }

  - case: without a quorum no member is started here
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    expect: { outcome: escalated, path: [..., start_member, escalate], commands: [{ zk3: script }] }

  - case: a member that responds but is not serving is restarted
    # Its data is newer than what the others serve, so it cannot follow them, and a restart does not help.
    cluster: { zookeeper: { zk3: { state: down, epoch: 9 } } }
    timeline: [{ at: 1s, start: zk3 }]
    table:
      - row: the restart does not help
        expect:
          path: [..., restart_member, member_serves, escalate]
          commands: [{ zk3: script }, { zk3: restart zookeeper }]
      - row: its command fails
        commands: [{ on: zk3, do: restart, fails: always }]
        expect: { path: [..., restart_member, escalate] }
      - row: its command hangs
        commands: [{ on: zk3, do: restart, hangs: always }]
        expect: { path: [..., restart_member, escalate] }
      - row: the others have no quorum without it
        timeline: [{ at: 10s300ms, kill: zk2 }]
        expect: { path: [..., restart_member, escalate], commands: [{ zk3: script }] }
    expect: { outcome: escalated }

  - case: a member is started while another one is down
    cluster: { zookeeper: 5 }
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    expect: { outcome: succeeded, commands: [{ zk3: script }, { zk3: start zookeeper }] }

  # ── Dedicated controllers ──
  - case: a controller is started only if it is down and the others have a leader
    cluster: { zookeeper: 0, controllers: 3 }
    parameters: { node: controller3 }
    table:
      - row: it is serving
        expect: { outcome: not_needed, commands: [] }
      - row: it is down
        timeline: [{ at: 1s, kill: controller3 }]
        expect: { outcome: succeeded, commands: [{ controller3: script }, { controller3: start kafka_controller }] }
      - row: the others have no leader
        timeline: [{ at: 1s, kill: [controller2, controller3] }]
        expect: { outcome: escalated, commands: [], notices: [{ severity: critical, says: runbook kraft_quorum_loss }] }
      - row: it is unreachable
        timeline: [{ at: 1s, cut: controller3 }]
        expect: { outcome: escalated, commands: [] }

  - case: starting a controller does not work
    cluster: { zookeeper: 0, controllers: 3 }
    parameters: { node: controller3 }
    timeline: [{ at: 1s, kill: controller3 }]
    table:
      - row: its command fails
        commands: [{ on: controller3, do: start, fails: always }]
      - row: its command hangs
        commands: [{ on: controller3, do: start, hangs: always }]
      - row: another controller fails in the meantime
        timeline: [{ at: 10s300ms, kill: controller2 }]
        expect: { commands: [{ controller3: script }] }
      - row: it crashes again
        timeline: [{ at: 40s, kill: controller3 }]
        expect: { path: [..., controller_still_serves, escalate] }
    expect: { outcome: escalated, notices: [{ severity: critical, says: controller3 }] }

  - case: a controller that responds but is not serving is restarted
    cluster: { zookeeper: 0, controllers: 3 }
    parameters: { node: controller3 }
    timeline: [{ at: 1s, isolate: controller3 }]
    table:
      - row: it rejoins
        timeline: [{ at: 20s, heal: controller3 }]
        expect: { outcome: succeeded, commands: [{ controller3: script }, { controller3: restart kafka_controller }] }
      - row: its command fails
        commands: [{ on: controller3, do: restart, fails: always }]
        expect: { outcome: escalated, path: [..., restart_controller, escalate] }
      - row: its command hangs
        commands: [{ on: controller3, do: restart, hangs: always }]
        expect: { outcome: escalated, path: [..., restart_controller, escalate] }
      - row: the others have no quorum without it
        timeline: [{ at: 10s300ms, kill: controller2 }]
        expect: { outcome: escalated, commands: [{ controller3: script }] }

  # ── Brokers ──
  - case: a broker is started while another one is down or unreachable
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, kill: kafka3 }]
    table:
      - row: down
        timeline: [{ at: 1s, kill: kafka2 }]
      - row: unreachable
        timeline: [{ at: 1s, cut: kafka2 }]
    expect: { outcome: succeeded, commands: [{ kafka3: script }, { kafka3: start kafka }] }

  - case: a broker that is serving
    parameters: { node: kafka3 }
    expect:
      outcome: not_needed
      path: [..., look_at_brokers, ..., does_the_broker_serve, ...]
      reason: the service is healthy
      commands: []

  - case: a broker that is down is started
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, kill: kafka3 }]
    expect:
      outcome: succeeded
      path: [..., look_at_brokers, ..., keep_evidence, ..., session_expires, start_broker, ..., broker_still_serves, ...]
      commands: [{ kafka3: script }, { kafka3: start kafka }]

  - case: an unreachable broker is not touched
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, cut: kafka3 }]
    expect: { outcome: escalated, reason: may still be serving clients, commands: [] }

  - case: starting a broker does not work
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, kill: kafka3 }]
    table:
      - row: fails twice
        commands: [{ on: kafka3, do: start, fails: always }]
        expect: { path: [..., start_broker, escalate] }
      - row: hangs twice
        commands: [{ on: kafka3, do: start, hangs: always }]
        expect: { path: [..., start_broker, escalate] }
      - row: it crashes again
        timeline: [{ at: 55s, kill: kafka3 }]
        expect: { path: [..., start_broker, ..., broker_still_serves, escalate] }
      - row: the other brokers fail in the meantime
        timeline: [{ at: 10s200ms, kill: [kafka1, kafka2] }]
        expect: { path: [..., start_broker, escalate], commands: [{ kafka3: script }] }
      - row: ZooKeeper has no quorum
        timeline: [{ at: 2s, kill: [zk1, zk2] }]
        expect: { reason: a node that starts or restarts now, commands: [] }
    expect: { outcome: escalated }

  - case: a broker that was just killed is started once its ZooKeeper session has expired
    table:
      - row: the other brokers confirm it
        parameters: { node: kafka3 }
        timeline: [{ at: 9s, kill: kafka3 }]
      - row: the registrations cannot be read
        parameters: { node: kafka3 }
        timeline: [{ at: 9s, kill: kafka3 }]
        probe_results: [{ step: session_expires, result: { answered: false } }]
      - row: there is no other broker
        cluster: { brokers: 1 }
        parameters: { node: kafka1 }
        timeline: [{ at: 9s, kill: kafka1 }]
    expect: { outcome: succeeded, ends_within: 2m }

  - case: no broker is restarted while the controllers run without a leader
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, hang: kafka3 }]
    table:
      - row: dedicated controllers
        cluster: { zookeeper: 0, controllers: 3 }
        timeline: [{ at: 2s, isolate: [controller1, controller2, controller3] }]
      - row: combined nodes
        cluster: { zookeeper: 0, controllers: combined }
        timeline: [{ at: 2s, isolate: [kafka1, kafka2] }]
    expect: { outcome: escalated, commands: [], notices: [{ severity: critical, says: runbook kraft_quorum_loss }] }

  - case: a combined node that is down is started
    parameters: { node: kafka3 }
    cluster: { zookeeper: 0, controllers: combined }
    timeline: [{ at: 1s, kill: kafka3 }]
    expect: { outcome: succeeded, commands: [{ kafka3: script }, { kafka3: start kafka }] }

  - case: a broker that responds but is not serving is restarted after an approval
    parameters: { node: kafka3 }
    timeline: [{ at: 10s5ms, hang: kafka3 }]
    answers: [{ kafka: { finding: "", repair: "" } }]   # the cluster has not dropped it yet
    expect:
      outcome: succeeded
      path: [..., look_at_brokers, ..., does_the_broker_serve, ..., keep_evidence, ..., ask_about_broker, ..., restart_broker, ..., broker_still_serves, ...]
      commands: [{ kafka3: script }, { kafka3: restart kafka }]
      ends_after: 5m

  - case: no action is taken if the problem is not limited to this broker
    parameters: { node: kafka3 }
    table:
      - row: another one is down
        timeline: [{ at: 1s, kill: kafka2 }]
        expect: { path: [..., look_at_brokers, ...] }
      - row: all are down
        timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }]
        expect: { path: [..., look_at_brokers, ...] }
      - row: it is serving, and partitions are under-replicated
        answers: [{ kafka: { under_replicated: 4, offline: 0 } }]
    expect: { outcome: escalated, commands: [], notices: [{ severity: critical, says: cascade_failure }] }

  - case: a broker of a cluster without ZooKeeper
    parameters: { node: kafka3 }
    cluster:
      zookeeper: 0
      nodes:
        controller1: { roles: kraft_controller, service: kafka_controller }
        controller2: { roles: kraft_controller, service: kafka_controller }
        controller3: { roles: kraft_controller, service: kafka_controller }
    timeline: [{ at: 1s, kill: kafka3 }]
    table:
      - row: its controllers have a leader
        expect: { outcome: succeeded, commands: [{ kafka3: script }, { kafka3: start kafka }] }
      - row: its controllers have none
        timeline: [{ at: 1s, kill: [controller1, controller2] }]
        expect: { outcome: escalated, commands: [] }

  - case: success is not reported for a broker that accepts connections but never responds
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, kill: kafka3 }, { at: 55s, hang: kafka3 }]
    expect: { outcome: escalated, path: [..., start_broker, ..., broker_still_serves, escalate] }

  - case: a broker that fails between two probes needs an approval
    parameters: { node: kafka3 }
    timeline: [{ at: 10s15ms, kill: kafka3 }]
    expect: { outcome: succeeded, path: [..., keep_evidence, ..., ask_about_broker, ..., restart_broker, ...] }

  - case: a broker that responds is not restarted
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, hang: kafka3 }]
    table:
      - row: denied
        people: { ada: { answer: deny } }
        expect: { path: [..., ask_about_broker, escalate], commands: [{ kafka3: script }] }
      - row: nobody answers
        people: { ada: { answer: never } }
        expect: { path: [..., ask_about_broker, escalate], commands: [{ kafka3: script }], ends_after: 30m }
      - row: another broker fails during the approval
        timeline: [{ at: 2m, kill: kafka2 }]
        expect: { path: [..., restart_broker, escalate], commands: [{ kafka3: script }] }
      - row: its command fails
        commands: [{ on: kafka3, do: restart, fails: always }]
        expect: { path: [..., restart_broker, escalate] }
      - row: its command hangs
        commands: [{ on: kafka3, do: restart, hangs: always }]
        expect: { path: [..., restart_broker, escalate] }
    expect: { outcome: escalated }

  - case: a broker that recovers during the approval is not restarted
    parameters: { node: kafka3 }
    timeline: [{ at: 1s, hang: kafka3 }, { at: 1m, heal: kafka3 }]
    expect: { outcome: not_needed, path: [..., ask_about_broker, check_broker_again, ...], commands: [{ kafka3: script }] }

  - case: a start is in doubt, and no operator settles it
    timeline: [{ at: 1s, kill: zk3 }, { at: 10s900ms, cut: zk3 }]
    commands: [{ on: zk3, do: start, doubtful: always }]
    expect:
      outcome: failed
      path: [..., start_member]
      ends_after: 2h

  - case: a broker with an empty disk is not started
    cluster: { brokers: { kafka2: { labels: { log_dirs: /var/lib/kafka } } } }
    parameters: { node: kafka2 }
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - { row: it is empty, answers: [{ kafka_storage: log_dirs, has_data: false }], expect: { reason: replace_broker_disk } }
      - { row: it cannot be checked, answers: [{ kafka_storage: log_dirs, silent: true }], expect: { reason: may not have } }
    expect: { outcome: escalated, avoids: [start_broker] }

  - case: a broker that has dropped its followers is restarted after an approval
    parameters: { node: kafka2 }
    answers: [{ kafka: { finding: sick_leader, repair: restart, evidence: kafka2 has dropped its followers }, on: kafka2 }]
    expect: { outcome: succeeded, path: [..., ask_about_broker, ..., restart_broker, ...] }

  - case: a broker that comes back with an offline log directory is reported
    parameters: { node: kafka2 }
    timeline: [{ at: 1s, kill: kafka2 }, { at: 1m, fail_directory: kafka2 }]
    expect: { outcome: escalated, reason: in an offline log directory, commands: [{ kafka2: script }, { kafka2: start kafka }] }

  - case: a dead host is named, and does not stop the start of another node
    timeline: [{ at: 1s, cut: kafka1 }]
    table:
      - { row: a member, timeline: [{ at: 1s, kill: zk3 }], expect: { commands: [..., { zk3: start zookeeper }] } }
      - row: a broker
        parameters: { node: kafka3 }
        timeline: [{ at: 1s, kill: kafka3 }]
        expect: { commands: [..., { kafka3: start kafka }] }
    expect: { outcome: succeeded, notices: [{ says: kafka1 does not answer }] }

  # ── Without an approval ──
  - case: a node is started without an approval only if it has crashed
    watch: { unattended_repairs: true }
    cluster: { brokers: { kafka2: { labels: { log_dirs: /var/lib/kafka } } } }
    parameters: { node: kafka2 }
    timeline: [{ at: 1s, kill: kafka2 }]
    table:
      - row: a broker has crashed
        answers: [{ service: own, state: crashed }]
        expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: start kafka }], notices: [{ severity: info }] }
      - row: it was stopped
        answers: [{ service: own, state: stopped }]
        expect: { outcome: escalated, reason: stopped on request, commands: [{ kafka2: script }] }
      - row: that is unknown
        expect: { outcome: escalated, reason: does not say whether it crashed, commands: [{ kafka2: script }] }
      - row: another broker has crashed too
        timeline: [{ at: 1s, kill: kafka3 }]
        expect: { outcome: not_needed, commands: [] }

  - case: a broker is restarted without an approval once the cluster has dropped it
    watch: { unattended_repairs: true }
    parameters: { node: kafka2 }
    timeline: [{ at: 1s, hang: kafka2 }]
    start: { at: 1m }
    table:
      - row: it still hangs
        expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: restart kafka }], notices: [{ severity: info }] }
      - row: it is stopped while the diagnostics are saved
        durations: { command: 10s }
        timeline: [{ at: 1m8s, kill: kafka2 }]
        expect: { outcome: escalated, reason: was not restarted without an approval, commands: [{ kafka2: script }] }

  - case: a voter whose records the quorum lacks is backed up first
    answers: [{ kafka: { needs_backup: true }, while: [down] }]
    table:
      - row: a member
        timeline: &member_down [{ at: 1s, kill: zk3 }]
        expect: { outcome: succeeded, commands: [{ zk3: script }, { zk3: script }, { zk3: start zookeeper }] }
      - row: its backup fails
        timeline: *member_down
        commands: [{ step: back_up_member, fails: always }]
        expect: { outcome: escalated, avoids: [start_member] }
      - row: its backup hangs
        timeline: *member_down
        commands: [{ step: back_up_member, hangs: always }]
        expect: { outcome: escalated, avoids: [start_member] }

  - case: a controller whose records the quorum lacks is backed up first
    cluster:
      zookeeper: 0
      nodes:
        c1: { roles: kraft_controller, service: kafka_controller }
        c2: { roles: kraft_controller, service: kafka_controller }
        c3: { roles: kraft_controller, service: kafka_controller, labels: { metadata_dir: /var/lib/kafka } }
    parameters: { node: c3 }
    timeline: [{ at: 1s, kill: c3 }]
    answers: [{ kafka: { needs_backup: true }, while: [down] }]
    table:
      - row: it succeeds
        expect: { outcome: succeeded, commands: [{ c3: script }, { c3: script }, { c3: start kafka_controller }] }
      - row: it fails
        commands: [{ step: back_up_controller, fails: always }]
        expect: { outcome: escalated, avoids: [start_controller] }
      - row: it hangs
        commands: [{ step: back_up_controller, hangs: always }]
        expect: { outcome: escalated, avoids: [start_controller] }

cannot_be_walked:
  - { step: look_at_the_end, on: refused, because: the chosen node is always a target }
  - { step: compare_records, on: refused, because: the chosen node is always a target }
  - { step: look_at_brokers, on: refused, because: the chosen node is always a target }
  - step: are_its_partitions_healthy
    on: unknown
    because: a simulated broker that serves also reports its partitions
  - { step: look_at_member, on: refused, because: two nodes cannot have one name }
  - { step: is_a_zookeeper_member_to_be_repaired, on: if_unknown, because: an earlier step has decided the same condition }
  - { step: back_up_member, on: refused, because: the chosen node is always a target }
  - { step: back_up_controller, on: refused, because: the chosen node is always a target }
