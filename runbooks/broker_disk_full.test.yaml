# yaml-language-server: $schema=../schemas/test.schema.json
tests: broker_disk_full.yaml

given:
  cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} }, brokers: { kafka1: {}, kafka2: {}, kafka3: {} } }
  timeline: [{ at: 20s, kill: kafka2 }]
  answers:
    - { ssh: has-room, stdout: "61 % used\n" }
    - { ssh: has-room, on: kafka2, from: 1s, exit_status: 1, stdout: "100 % used\n" }
    - { ssh: what-takes-room, stdout: "402110 /var/lib/kafka/orders-3" }
    - { ssh: topic-is-there }
  people:
    ada: { roles: sre, after: 10s }
    dana: { roles: [sre, kafka_owner], after: 4m }
  durations: { start_broker: 20s, stop_broker: 10s, catch_up: 20s, election: 500ms, command: 3s, probe: 10ms, notice: 200ms }
  start: { at: 1m }
  until: 6h

cases:
  # ── Disk usage ──
  - case: every data disk has free space
    answers: [{ ssh: has-room, from: 2s, stdout: "61 % used\n" }]
    expect: { outcome: not_needed, reason: every data disk has free space, commands: [], notices: [] }

  - case: a disk with unknown usage may be the full one
    answers: [{ ssh: has-room, on: kafka2, from: 2s, stdout: "61 % used\n" }]
    table:
      - row: the program gives no clear result
        answers: [{ ssh: has-room, on: kafka3, from: 1s, exit_status: 2 }]
      - row: the host does not respond
        answers: [{ ssh: has-room, on: kafka3, from: 1s, silent: true }]
    expect: { outcome: escalated, commands: [] }

  - case: an inventory without brokers
    cluster: { brokers: 0, nodes: { kafka2: { roles: mirror, service: kafka } } }
    expect: { outcome: failed, commands: [] }

  # ── The reserve file ──
  - case: the reserve is enough
    answers: [{ ssh: has-room, on: kafka2, from: 1m2s, stdout: "82 % used\n" }]
    table:
      - row: the stopped broker is started
        expect:
          path: [look, ..., what_takes_room, tell_what_is_full, give_up_reserves, give_up_reserve, look_for_room, ..., has_it_room, ..., session_expires, ..., start_brokers, start_broker, it_takes_connections, ..., look_at_directories, restart_brokers, all_replicas, ...]
          commands: [{ kafka2: script }, { kafka2: start kafka }]
      - row: a KRaft broker is started without a pause
        cluster: { zookeeper: 0, controllers: 3 }
        expect: { commands: [{ kafka2: script }, { kafka2: start kafka }] }
      - row: the broker is still running
        timeline: [{ at: 40s, start: kafka2 }]
        expect:
          path: [..., has_it_room, ..., look_at_directories, restart_brokers, all_replicas, ...]
          commands: [{ kafka2: script }]
    expect:
      outcome: succeeded
      notices: [{ to: oncall, severity: critical, says: Largest directories }, { severity: warning, says: Recreate the reserve file }]

  - case: the run escalates if the reserve cannot be deleted
    table:
      - row: the command fails
        commands: [{ on: kafka2, step: give_up_reserve, fails: always }]
      - row: the command hangs
        commands: [{ on: kafka2, step: give_up_reserve, hangs: always }]
    expect: { outcome: escalated, path: [..., give_up_reserve, escalate, ...] }

  - case: the disk usage is unknown after deleting the reserve
    parameters: { topic: orders }
    table:
      - row: the program gives no clear result
        answers: [{ ssh: has-room, on: kafka2, from: 1m2s, exit_status: 2 }]
      - row: the host does not respond
        answers: [{ ssh: has-room, on: kafka2, from: 1m2s, silent: true }]
    expect: { outcome: escalated, path: [..., look_for_room, ...] }

  - case: the run escalates if the disk is still full and no topic is set
    timeline: [{ at: 40s, start: kafka2 }]
    answers: [{ kafka_topic: "", no_retention: it does not exist }]
    expect:
      outcome: escalated
      reason: because the topic parameter is not set
      avoids: [which_topic]
      commands: [{ kafka2: script }]
      notices: [{ severity: critical }, { severity: critical, says: were not restarted }]

  - case: the topic check gives no result
    parameters: { topic: orders }
    timeline: [{ at: 40s, start: kafka2 }]
    table:
      - row: the program gives no clear result
        answers: [{ ssh: topic-is-there, from: 1s, exit_status: 2 }]
      - row: the probe times out
        answers: [{ ssh: topic-is-there, from: 1s, silent: true }]
    expect:
      outcome: escalated
      path: [..., which_topic, ...]
      reason: topic is on every full
      commands: [{ kafka2: script }]

  # ── Deleting records ──
  - case: no record is deleted where retention cannot free the disk
    parameters: { topic: orders }
    table:
      - row: the full broker is down
        expect: { notices: [..., { severity: critical, says: No records were deleted }] }
      - row: its log directory is offline
        timeline: [{ at: 40s, start: kafka2 }, { at: 1m1s, fail_directory: kafka2 }]
    expect:
      outcome: escalated
      reason: because a full broker is down or
      commands: [{ kafka2: script }]

  - case: a deletion that frees too little is refused
    parameters: { topic: orders }
    timeline: [{ at: 40s, start: kafka2 }]
    table:
      - row: before the approval
        answers: [{ ssh: topic-is-there, from: 1s, exit_status: 1, stdout: would free 3 KiB }]
        expect: { avoids: [may_records_go] }
      - { row: after the approval, answers: [{ ssh: topic-is-there, from: 3m, exit_status: 1, stdout: would free 3 KiB }] }
    expect: { outcome: escalated, reason: "kafka2: would free 3 KiB", commands: [{ kafka2: script }] }

  - case: the retention is lowered only if it deletes what the approver has seen
    parameters: { topic: orders }
    timeline: [{ at: 40s, start: kafka2 }]
    table:
      - row: the topic is compacted
        answers: [{ kafka_topic: orders, from: 1s, no_retention: its cleanup.policy is 'compact' }]
        expect: { reason: no retention applies to orders, avoids: [may_records_go] }
      - { row: it cannot be read, answers: [{ kafka_topic: orders, from: 1s, silent: true }] }
      - { row: it becomes tiered during the approval, answers: [{ kafka_topic: orders, from: 3m, tiered: true }] }
      - { row: it cannot be read after the approval, answers: [{ kafka_topic: orders, from: 3m, silent: true }] }
    expect: { outcome: escalated, commands: [{ kafka2: script }] }

  - case: of a tiered topic, the local retention is lowered
    parameters: { topic: orders }
    timeline: [{ at: 40s, start: kafka2 }]
    answers: [{ kafka_topic: orders, from: 1s, tiered: true }]
    commands: [{ step: set_retention_back, fails: always }]
    expect: { notices: [..., { says: The local retention of topic }, ...] }

  - case: a full broker that does not respond may be down
    parameters: { topic: orders }
    timeline: [{ at: 40s, start: kafka2 }, { at: 1m1s, hang: kafka2 }]
    expect: { outcome: escalated, reason: "'They are running with their log directories online' has no result" }

  - case: the topic's owner approves the deletion, and the retention is restored
    parameters: { topic: orders, keep: 12h }
    timeline: [{ at: 40s, start: kafka2 }]
    answers: [{ ssh: has-room, on: kafka2, from: 12m, stdout: "70 % used\n" }]
    table:
      - { row: ZooKeeper, cluster: { min_insync_replicas: 2 } }
      - { row: KRaft, cluster: { zookeeper: 0, controllers: 3 } }
      - { row: combined, cluster: { zookeeper: 0, controllers: combined } }
    expect:
      outcome: succeeded
      path: [..., which_topic, ..., may_records_go, who_serves, ..., do_they_still_run, ..., let_records_go, room_comes, has_it_room, ..., look_at_directories, restart_brokers, all_replicas, ..., quorum_for_retention, set_retention_back]
      commands: [{ kafka2: script }, { kafka1: script }, { kafka1: script }]

  - case: only the topic's owner can approve the deletion
    timeline: [{ at: 40s, start: kafka2 }]
    parameters: { topic: orders }
    table:
      - row: denied
        people: { dana: { answer: deny } }
      - row: the approval times out
        people: { dana: { answer: never } }
        expect: { ends_after: 30m }
      - row: the approver is not the owner
        people: { dana: { roles: sre } }
        expect: { ends_after: 30m }
    expect:
      outcome: escalated
      path: [..., may_records_go, escalate, ...]
      commands: [{ kafka2: script }]

  - case: the checks are repeated after the approval
    timeline: [{ at: 40s, start: kafka2 }]
    parameters: { topic: orders }
    table:
      - row: there is free space by now
        answers: [{ ssh: has-room, on: kafka2, from: 3m, stdout: "70 % used\n" }]
        expect: { outcome: succeeded, path: [..., has_it_room, ...] }
      - row: the full broker has stopped
        timeline: [{ at: 3m, kill: kafka2 }]
        expect: { outcome: escalated, reason: because a full broker is down or }
      - row: all brokers become unreachable
        timeline: [{ at: 3m, cut: [kafka1, kafka2, kafka3] }]
        expect: { outcome: escalated, reason: "'Must records still be deleted?' has no result" }
      - row: ZooKeeper has lost its quorum
        timeline: [{ at: 3m, kill: [zk1, zk2] }]
        expect: { outcome: escalated, path: [..., let_records_go, escalate, ...] }
    expect: { commands: [{ kafka2: script }] }

  - case: lowering the retention does not work
    timeline: [{ at: 40s, start: kafka2 }]
    parameters: { topic: orders }
    table:
      - row: it fails
        commands: [{ on: kafka1, step: let_records_go, fails: always }]
        expect: { path: [..., let_records_go, ..., quorum_for_retention, set_retention_back] }
      - row: it hangs
        commands: [{ on: kafka1, step: let_records_go, hangs: always }]
        expect: { path: [..., let_records_go, ..., quorum_for_retention, set_retention_back] }
      - row: the disk is still full after 30 minutes
        expect: { path: [..., let_records_go, room_comes, ..., quorum_for_retention, set_retention_back], reason: and the runbook cannot free more space }
    expect: { outcome: escalated, commands: [{ kafka2: script }, { kafka1: script }, { kafka1: script }] }

  - case: a failure to restore the retention is reported
    timeline: [{ at: 40s, start: kafka2 }]
    parameters: { topic: orders }
    answers: [{ ssh: has-room, on: kafka2, from: 12m, stdout: "70 % used\n" }]
    table:
      - row: it fails three times
        commands: [{ on: kafka1, step: set_retention_back, fails: always }]
      - row: it hangs three times
        commands: [{ on: kafka1, step: set_retention_back, hangs: always }]
    expect:
      path: [..., quorum_for_retention, set_retention_back, tell_retention]
      notices: [..., { to: oncall, severity: critical, says: delete its retention.ms }, ...]

  - case: the report names the topic's own retention
    timeline: [{ at: 40s, start: kafka2 }]
    parameters: { topic: orders }
    answers: [{ kafka_topic: orders, retention_ms: 9000, own_retention: true, tiered: false }]
    commands: [{ step: set_retention_back, fails: always }]
    expect: { notices: [..., { says: set retention.ms to 9000 }, ...] }

  - case: without a ZooKeeper quorum the retention is left to on-call
    parameters: { topic: orders }
    timeline: [{ at: 40s, start: kafka2 }, { at: 10m, kill: [zk1, zk2] }]
    expect: { path: [..., quorum_for_retention, tell_retention], notices: [..., { says: Restore it manually }, ...] }

  # ── An offline log directory ──
  - case: a broker with an offline log directory is restarted once there is free space
    timeline: [{ at: 40s, start: kafka2 }, { at: 1m1s, fail_directory: kafka2 }]
    answers: [{ ssh: has-room, on: kafka2, from: 1m2s, stdout: "82 % used\n" }]
    table:
      - row: only its own replicas are missing
        expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: restart kafka }] }
      - row: its command fails
        commands: [{ on: kafka2, do: restart, fails: always }]
        expect: { outcome: escalated, path: [..., restart_broker, escalate, ...] }
      - row: its command hangs
        commands: [{ on: kafka2, do: restart, hangs: always }]
        expect: { outcome: escalated, path: [..., restart_broker, escalate, ...] }
      - row: ZooKeeper has lost its quorum
        timeline: [{ at: 1m6s, kill: [zk1, zk2] }]
        expect: { outcome: escalated, commands: [{ kafka2: script }] }
      - row: it does not respond
        timeline: [{ at: 1m2s, hang: kafka2 }]
        expect: { outcome: escalated, path: [..., look_at_directories, escalate, ...] }

  - case: that restart needs an approval while replicas of other brokers are missing
    durations: { start_broker: 5s, catch_up: 5s }
    timeline: [{ at: 40s, start: kafka2 }, { at: 1m1s, fail_directory: [kafka2, kafka3] }]
    answers: [{ ssh: has-room, on: kafka2, from: 1m2s, stdout: "82 % used\n" }]
    table:
      - row: granted
        expect: { commands: [{ kafka2: script }, { kafka2: restart kafka }] }
      - row: denied
        people: { dana: { answer: deny } }
        expect: { commands: [{ kafka2: script }] }
      - row: unanswered
        people: { dana: { answer: never } }
        expect: { commands: [{ kafka2: script }] }
    expect: { path: [..., others_in_sync, may_i_restart, ...] }

  # ── Starting the broker ──
  - case: a failed start escalates
    answers: [{ ssh: has-room, on: kafka2, from: 1m2s, stdout: "82 % used\n" }]
    table:
      - row: the command fails
        commands: [{ on: kafka2, do: start, fails: always }]
        expect: { path: [..., start_broker, escalate, ...] }
      - row: the command hangs
        commands: [{ on: kafka2, do: start, hangs: always }]
        expect: { path: [..., start_broker, escalate, ...] }
      - row: another broker is not serving
        timeline: [{ at: 59s, kill: kafka3 }]
        expect: { path: [..., start_broker, escalate, ...] }
      - row: it accepts no connections
        durations: { start_broker: 2h }
        expect: { path: [..., start_broker, it_takes_connections, escalate, ...] }
      - row: replicas do not catch up
        durations: { catch_up: 2h }
        expect: { path: [..., all_replicas, escalate, ...] }
    expect: { outcome: escalated }

  - case: the broker's state is unknown
    answers: [{ ssh: has-room, on: kafka2, from: 1m2s, stdout: "82 % used\n" }]
    timeline: [{ at: 1m3s235ms, cut: kafka2 }]
    expect: { outcome: escalated, path: [..., has_it_room, ...], reason: "'Is one of them down?' has no result" }

  - case: no records are deleted while the state of the brokers is unknown
    parameters: { topic: orders }
    timeline: [{ at: 40s, start: kafka2 }, { at: 5m, cut: kafka3 }]
    expect: { outcome: escalated, path: [..., let_records_go, escalate, ...] }

  - case: a broker that exits at start is reported at once
    answers: [{ ssh: has-room, on: kafka2, from: 1m2s, stdout: "82 % used\n" }]
    timeline: [{ at: 1m35s, kill: kafka2 }]
    expect: { outcome: escalated, path: [..., start_broker, it_takes_connections, escalate, ...], ends_within: 1m }

  - case: without an approval the reserve is deleted, and only a crashed broker is started
    watch: { unattended_repairs: true }
    cluster: { brokers: { kafka2: { labels: { log_dirs: /var/lib/kafka } } } }
    answers: [{ ssh: has-room, on: kafka2, from: 1m2s, stdout: "82 % used\n" }]
    table:
      - row: it has crashed
        answers: [{ service: own, state: crashed }]
        expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: start kafka }], notices: [{ severity: warning }] }
      - row: it was stopped
        answers: [{ service: own, state: stopped }]
        expect: { outcome: escalated, reason: stopped on request, commands: [{ kafka2: script }] }
      - row: its restart is approved
        timeline: [{ at: 40s, start: kafka2 }, { at: 1m1s, fail_directory: kafka2 }]
        expect: { outcome: succeeded, commands: [{ kafka2: script }, { kafka2: restart kafka }] }
      - row: its restart is denied
        timeline: [{ at: 40s, start: kafka2 }, { at: 1m1s, fail_directory: kafka2 }]
        people: { ada: { answer: deny } }
        expect: { outcome: escalated, commands: [{ kafka2: script }] }
      - row: its restart is not answered
        timeline: [{ at: 40s, start: kafka2 }, { at: 1m1s, fail_directory: kafka2 }]
        people: { ada: { answer: never }, dana: { answer: never } }
        expect: { outcome: escalated, commands: [{ kafka2: script }] }

  - case: with one more dead host, the full disk is freed
    timeline: [{ at: 1s, cut: kafka3 }]
    table:
      - row: its broker is started
        answers: [&freed { ssh: has-room, on: kafka2, from: 1m22s, stdout: "82 % used\n" }]
        expect: { commands: [{ kafka2: script }, { kafka2: start kafka }] }
      - row: its broker is not started while a partition is offline
        answers: [*freed, { kafka: { offline: 1 } }]
        expect: { commands: [{ kafka2: script }] }
      - row: its broker is not started while the partitions are unknown
        answers: [*freed]
        timeline: [{ at: 1m30s, hang: kafka1 }]
        probe_results: [{ step: session_expires, result: { answered: false } }]
        expect: { commands: [{ kafka2: script }] }
      - row: records are deleted after an approval
        parameters: { topic: orders }
        timeline: [{ at: 40s, start: kafka2 }]
        answers: [{ ssh: has-room, on: kafka2, from: 10m, stdout: "82 % used\n" }]
        expect: { commands: [{ kafka2: script }, { kafka1: script }, { kafka1: script }] }
    expect: { outcome: escalated, reason: "kafka3: timed out" }

cannot_be_walked:
  - { step: give_up_reserves, on: skipped, because: is_any_full leads here only if a disk is full }
  - { step: session_expires, on: refused, because: it runs only if a port is known to be closed }
  - { step: start_brokers, on: [skipped, refused], because: down_or_not leads here only if a port is known to be closed }
  - { step: restart_brokers, on: refused, because: look_at_directories waits until the offline replicas are known }
  - { step: set_retention_back, on: refused, because: it runs only if let_records_go had a target }
  - { step: read_topic, on: refused, because: it runs only if a broker is still full }
  - { step: read_topic_again, on: refused, because: it runs only if a broker is still full }
