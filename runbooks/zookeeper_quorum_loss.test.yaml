# yaml-language-server: $schema=../schemas/test.schema.json
tests: zookeeper_quorum_loss.yaml

given:
  cluster:
    zookeeper: { zk1: {}, zk2: {}, zk3: {} }
    brokers: { kafka1: {}, kafka2: {} }
  people:
    ada: { roles: sre, after: 1m }
    bo: { roles: sre, after: 4m }
    cy: { roles: developer, after: 1s }
  durations:
    start_member: 3s
    stop_member: 1s
    start_broker: 20s
    stop_broker: 10s
    stop_broker_without_quorum: 10s        # the timelines below rely on this; one case uses the real duration
    catch_up: 20s
    election: 500ms
    command: 500ms
    probe: 10ms
    notice: 200ms
  answers: [{ ssh: try-backup }]
  start: { at: 10s }

cases:
  - case: the ending names the records that are lost
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    table:
      - row: with brokers
        answers: [{ kafka: { lost_records: the whole topic orders } }]
        expect: { outcome: succeeded, reason: "Committed records are lost: the whole topic orders" }
      - { row: without brokers, cluster: { brokers: 0 }, expect: { outcome: succeeded, reason: Every member is running } }

  - case: "example: two of three members lose their disks, and the quorum is rebuilt"
    timeline: [{ at: 20s, wipe: zk2 }, { at: 40s, wipe: zk3 }]
    start: on_trigger
    watch: { ask: { from: [role:sre] } }
    expect:
      outcome: succeeded
      commands:
        - { kafka1: stop kafka }
        - { kafka2: stop kafka }
        - ...
        - { zk2: start zookeeper }
        - { zk3: start zookeeper }
        - { kafka1: start kafka }
        - { kafka2: start kafka }
      ends_within: 15m

  # ── Choosing the kind of recovery ──
  - case: the ensemble has its quorum
    expect: { outcome: not_needed, reason: the ensemble has its quorum, commands: [], notices: [] }

  - case: no action is taken if there is a quorum and another member is unreachable
    timeline: [{ at: 1s, cut: zk3 }]
    expect:
      outcome: escalated
      commands: []
      notices: [{ to: oncall, severity: warning, says: has its quorum }]

  - case: a quorum that formed without the newest data
    cluster: { zookeeper: { zk3: { state: down, epoch: 9 } } }
    expect:
      outcome: escalated
      reason: "zk3 is down (epoch 9"
      commands: []

  - case: no action is taken on an unknown state
    timeline: [{ at: 1s, cut: [zk2, zk3] }]
    expect:
      outcome: escalated
      commands: []
      reason: "zk2 does not answer (timed out)"
      notices: [{ severity: critical, says: selfheal run builtin:zookeeper_hosts_lost }]

  - case: no member has data
    timeline: [{ at: 1s, wipe: [zk1, zk2, zk3] }]
    expect: { outcome: escalated, reason: no safe recovery is known for these, commands: [] }

  - case: an inventory without an ensemble
    cluster: { zookeeper: 0 }
    expect: { outcome: failed, path: [look] }

  # ── Members are down with their data intact ──
  - case: the trigger fires after thirty seconds without a quorum
    start: on_trigger
    timeline: [{ at: 20s, kill: zk2 }, { at: 40s, kill: zk3 }]
    expect: { outcome: succeeded, path: [look, ..., look_once_more, ..., start_members, ...] }

  - case: members that are down are started, and brokers are left alone
    seeds: 8
    durations: { start_member: { min: 1s, max: 20s }, election: { min: 200ms, max: 4s } }
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    expect:
      outcome: succeeded
      path: [look, ..., look_once_more, ..., start_members, start_member, member_joins, start_member, member_joins, validate_cluster_state, settle, sessions_expire, start_brokers, ...]
      commands: [{ zk2: start zookeeper }, { zk3: start zookeeper }]
      notices: [{ to: oncall, severity: info, says: has its quorum again }]

  - case: a member that does not come back is named, and does not keep the others down
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    table:
      - row: its command fails three times
        commands: [{ on: zk2, do: start, fails: always }]
      - row: its command hangs three times
        commands: [{ on: zk2, do: start, hangs: always }]
      - row: it hangs before it serves
        durations: { election: 1m }
        timeline: [{ at: 20s, hang: zk2 }]
      - row: it runs, and never serves
        probe_results: [{ step: member_joins, on: zk2, result: { answered: true, serving: false } }]
    expect: { outcome: escalated, reason: zk2, commands: [{ zk2: start zookeeper }, ..., { zk3: start zookeeper }] }

  - case: beside an empty member, no older copy is started without the newest
    timeline: [{ at: 1s, kill: [zk1, zk2] }, { at: 1s, wipe: zk3 }, { at: 2s, start: zk3 }]
    commands: [{ on: zk1, do: start, fails: always }]
    expect:
      outcome: escalated
      commands: [{ zk1: start zookeeper }, { zk1: start zookeeper }, { zk1: start zookeeper }]

  - case: a dead host is named, and does not stop the others
    timeline: [{ at: 1s, cut: zk3 }, { at: 1s, kill: zk2 }]
    table:
      - row: one member has crashed
        expect: { commands: [{ zk2: start zookeeper }] }
      - row: both others have
        timeline: [{ at: 1s, kill: zk1 }]
        expect: { commands: [{ zk1: start zookeeper }, { zk2: start zookeeper }] }
      - row: the trigger starts the run
        start: on_trigger
        expect: { commands: [{ zk2: start zookeeper }] }
    expect: { outcome: succeeded, notices: [{ says: zk3 does not answer }] }

  - case: beside a dead host, a majority of all voters must have data
    timeline: [{ at: 1s, cut: zk3 }, { at: 1s, wipe: zk2 }, { at: 1s, kill: zk1 }]
    table:
      - row: of three
      - row: of five, where a rebuild would be possible if the host were read
        cluster: { zookeeper: { zk4: {}, zk5: {} } }
        timeline: [{ at: 1s, wipe: [zk4, zk5] }]
    expect: { outcome: escalated, reason: zk3 does not answer, commands: [] }

  - case: the data of a member that hangs does not count, because an empty one would vote in its place
    timeline: [{ at: 1s, hang: zk2 }, { at: 1s, kill: zk1 }, { at: 1s, wipe: zk3 }, { at: 2s, start: zk3 }]
    expect: { outcome: escalated, reason: zk2 does not answer, commands: [] }

  - case: a member that was wiped and started once is no copy
    cluster: { zookeeper: { zk1: { state: down, data: stale }, zk2: { data: wiped }, zk3: { state: down } } }
    table:
      - row: the newest copy cannot be read
        timeline: [{ at: 1s, cut: zk3 }]
        expect: { reason: "zk2 runs but is not serving (data lost)" }
      - row: no rebuild is offered while it runs
        timeline: [{ at: 1s, wipe: zk3 }]
        expect: { reason: Stop ZooKeeper on, avoids: [allow_rebuild] }
    expect: { outcome: escalated, commands: [] }

  - case: the run asks before an election that could erase a copy
    table:
      - row: a later epoch has a shorter history
        cluster: { zookeeper: { zk1: { state: down, epoch: 4, zxid: 100 }, zk2: { state: down, zxid: 120 }, zk3: { state: down, zxid: 120 } } }
        people: { ada: { answer: deny } }
        expect: { outcome: escalated, reason: denied by ada, commands: [] }
      - row: empty members have met each other, and no one answers
        timeline: &met [{ at: 1s, kill: zk1 }, { at: 1s, wipe: [zk2, zk3] }, { at: 2s, start: [zk2, zk3] }, { at: 9s, kill: [zk2, zk3] }]
        people: { ada: { answer: never }, bo: { answer: never } }
        expect: { outcome: escalated, commands: [], harm: true }
      - row: an approver accepts it
        timeline: *met
        expect: { outcome: succeeded, commands: [{ zk1: script }, ..., { zk1: start zookeeper }, ...], harm: true }
      - row: a copy changes during the approval
        timeline: [{ at: 1s, kill: zk1 }, { at: 1s, wipe: [zk2, zk3] }, { at: 2s, start: [zk2, zk3] }, { at: 9s, kill: [zk2, zk3] }, { at: 30s, cut: zk1 }]
        expect: { outcome: escalated, reason: changed during the approval, commands: [], harm: true }
    expect: { path: [..., allow_election, ...] }

  - case: a stale majority is started only after an approval that names what was committed
    cluster: { zookeeper: { zk2: { state: down, data: restored }, zk3: { state: down, data: restored } } }
    timeline: [{ at: 0s, cut: zk1 }]
    table:
      - row: it is denied
        people: { ada: { answer: deny } }
        expect: { outcome: escalated, commands: [] }
      - row: it is granted
        expect: { outcome: succeeded, commands: [{ zk2: start zookeeper }, { zk3: start zookeeper }], harm: true }
    expect: { path: [..., allow_election, ...] }

  - case: no member is started if the backup of the copies fails
    cluster: { zookeeper: { zk1: { state: down, epoch: 4, zxid: 100 }, zk2: { state: down, zxid: 120 }, zk3: { state: down, zxid: 120 } } }
    table:
      - { row: it fails, commands: [{ step: back_up_copies, fails: always }] }
      - { row: it hangs, commands: [{ step: back_up_copies, hangs: always }] }
    expect: { outcome: escalated, commands: [{ zk2: script }] }

  - case: an observer does not count towards the majority that a started member waits for
    cluster: { zookeeper: { zk4: { observer: true } } }
    timeline: [{ at: 1s, kill: [zk1, zk2, zk3] }]
    expect: { outcome: succeeded, ends_within: 1m }

  - case: a disk with two different readings is not trusted
    durations: { probe: 1s }
    timeline: [{ at: 1s, kill: [zk2, zk3] }]
    table:
      - row: no majority has intact data in both readings
        timeline: [{ at: 11500ms, wipe: [zk2, zk3] }]
        expect: { path: [look, ..., look_once_more, ...], reason: two readings of the disks differ }
      - row: one of them stops responding
        timeline: [{ at: 11500ms, cut: [zk2, zk3] }]
        expect: { path: [look, ..., look_once_more, ...], reason: zk2 does not answer }
    expect: { outcome: escalated, commands: [] }

  - case: running members are given time to elect a leader
    timeline: [{ at: 1s, wipe: zk3 }]
    durations: { election: 5m }
    expect:
      outcome: succeeded
      path: [look, ..., look_once_more, ..., start_members, validate_cluster_state, ...]
      commands: []
      notices: [{ severity: info, says: "zk3 is down" }]

  - case: the run escalates if the members elect no leader
    timeline: [{ at: 1s, wipe: zk3 }]
    durations: { election: 20m }
    expect:
      outcome: escalated
      path: [look, ..., look_once_more, ..., start_members, validate_cluster_state, ...]
      commands: []
      notices: [{ severity: critical, says: "zk1 runs but is not serving" }]
      ends_after: 10m

  # ── A majority has lost its data ──
  - case: a majority has lost its data, and two approvers agree
    seeds: 8
    durations: { start_member: { min: 1s, max: 20s }, election: { min: 200ms, max: 4s } }
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    expect:
      outcome: succeeded
      path: [look, ..., tell_data_loss, allow_rebuild, look_again, ..., stop_kafka_brokers, back_up_data, start_holders, start_holder, trusted_member_answers, start_empty_members, start_empty_member, trusted_member_leads, start_other_members, start_other_empty_member, other_member_serves, validate_cluster_state, settle, sessions_expire, start_brokers, start_broker, ..., start_broker, ...]
      commands:
        - kafka1: stop kafka
        - kafka2: stop kafka
        - zk1: script
        - zk2: start zookeeper
        - zk3: start zookeeper
        - kafka1: start kafka
        - kafka2: start kafka

  - case: a run that the daemon starts stops the brokers together too
    durations: { stop_broker_without_quorum: 5m }
    timeline: [{ at: 20s, wipe: [zk2, zk3] }]
    start: on_trigger
    watch: { ask: { from: [role:sre] } }
    expect: { outcome: succeeded, ends_within: 13m }

  - case: brokers that take over 95 s to stop are waited for together
    seeds: 4
    durations: { stop_broker_without_quorum: { min: 95s, max: 105s } }
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    expect: { outcome: succeeded, ends_after: 6m30s, ends_within: 7m30s }

  - case: the last member with data is down, and is started first
    timeline: [{ at: 1s, kill: zk1 }, { at: 1s, wipe: [zk2, zk3] }]
    parameters: { stop_brokers: never }
    expect:
      outcome: succeeded
      path: [..., stop_kafka_brokers, back_up_data, ..., validate_cluster_state, settle, sessions_expire, start_brokers, ...]
      commands: [{ zk1: script }, { zk1: start zookeeper }, { zk2: start zookeeper }, { zk3: start zookeeper }]

  - case: of two members one lost its data
    cluster: { zookeeper: { zk3: { observer: true } } }
    timeline: [{ at: 1s, wipe: zk2 }]
    parameters: { stop_brokers: never }
    expect:
      outcome: succeeded
      path: [..., start_empty_members, start_empty_member, trusted_member_leads, start_other_members, validate_cluster_state, ...]

  - case: nothing is asked if the backup would fail
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    answers: [{ ssh: try-backup, from: 1s, exit_status: 1, stdout: cannot open log.1 }]
    expect: { outcome: escalated, reason: "zk1: cannot open log.1", avoids: [allow_rebuild], commands: [] }

  - case: another role approves
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    settings: { quorum_approver_role: developer }
    people: { ada: { answer: deny }, bo: { roles: developer } }
    expect: { outcome: succeeded }

  - case: without two approvals nothing is done
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    table:
      - row: the second approver denies
        people: { bo: { answer: deny } }
        expect: { reason: denied by bo }
      - row: the second approver does not answer
        people: { bo: { answer: never } }
        expect: { reason: 1 of 2 approvals, ends_after: 15m }
    expect: { outcome: escalated, path: [..., allow_rebuild, escalate], commands: [] }

  - case: the checks are repeated after the approval
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    table:
      - row: an empty member was started outside the run
        timeline: [{ at: 3m, kill: zk1 }, { at: 3m, start: zk2 }]
        expect: { path: [..., look_again, ...], reason: zk2 runs but is not serving (data lost) }
      - row: the member with the data becomes unreachable
        timeline: [{ at: 3m, cut: zk1 }]
        expect: { path: [..., look_again, ...], reason: zk1 does not answer }
    expect: { outcome: escalated, commands: [] }

  - case: a command of the rebuild that fails or hangs escalates
    timeline: [{ at: 1s, wipe: [zk2, zk3] }, { at: 3m, kill: zk1 }]
    table:
      - row: stopping a broker fails
        commands: [{ on: kafka1, step: stop_kafka_brokers, fails: always }]
        expect: { path: [..., stop_kafka_brokers, escalate] }
      - row: stopping a broker hangs
        commands: [{ on: kafka1, step: stop_kafka_brokers, hangs: always }]
        expect: { path: [..., stop_kafka_brokers, escalate] }
      - row: the backup fails
        commands: [{ on: zk1, step: back_up_data, fails: always }]
        expect: { path: [..., back_up_data, escalate] }
      - row: the backup hangs
        commands: [{ on: zk1, step: back_up_data, hangs: always }]
        expect: { path: [..., back_up_data, escalate] }
      - row: starting the holder fails
        commands: [{ on: zk1, step: start_holder, fails: always }]
        expect: { path: [..., start_holders, start_holder, escalate] }
      - row: starting the holder hangs
        commands: [{ on: zk1, step: start_holder, hangs: always }]
        expect: { path: [..., start_holders, start_holder, escalate] }
      - row: starting the first empty member fails
        commands: [{ on: zk2, step: start_empty_member, fails: always }]
        expect: { path: [..., start_empty_members, start_empty_member, escalate] }
      - row: starting the first empty member hangs
        commands: [{ on: zk2, step: start_empty_member, hangs: always }]
        expect: { path: [..., start_empty_members, start_empty_member, escalate] }
      - row: starting the other empty member fails
        commands: [{ on: zk3, step: start_other_empty_member, fails: always }]
        expect: { path: [..., start_other_members, start_other_empty_member, escalate] }
      - row: starting the other empty member hangs
        commands: [{ on: zk3, step: start_other_empty_member, hangs: always }]
        expect: { path: [..., start_other_members, start_other_empty_member, escalate] }
      - row: starting a broker fails
        commands: [{ on: kafka1, step: start_broker, fails: always }]
        expect: { path: [..., start_brokers, start_broker, escalate] }
      - row: starting a broker hangs
        commands: [{ on: kafka1, step: start_broker, hangs: always }]
        expect: { path: [..., start_brokers, start_broker, escalate] }
    expect:
      outcome: escalated
      notices: [..., { to: oncall, severity: critical, says: Stopped }]

  - case: a member with data is not started while an empty member is running
    timeline: [{ at: 1s, wipe: [zk2, zk3] }, { at: 3m, kill: zk1 }, { at: 4m15s, start: zk2 }]
    expect: { outcome: escalated, path: [..., start_holders, start_holder, escalate] }

  - case: the trusted member responds once and then crashes
    timeline: [{ at: 1s, wipe: [zk2, zk3] }, { at: 4m22s, kill: zk1 }]
    expect:
      outcome: escalated
      path: [..., start_holder, trusted_member_answers, escalate]
      commands: [{ kafka1: stop kafka }, { kafka2: stop kafka }, { zk1: script }]
      notices: [..., { severity: critical, says: Left behind }]

  - case: no empty member is started without the trusted one
    cluster: { zookeeper: { zk4: {}, zk5: {} } }
    timeline: [{ at: 1s, wipe: [zk2, zk3, zk4, zk5] }, { at: 4m23s, kill: zk1 }]
    expect: { outcome: escalated, path: [..., start_empty_members, ..., "start_empty_members[1]/start_empty_member", escalate] }

  - case: no leader is elected
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    durations: { election: 3m }
    expect: { outcome: escalated, path: [..., trusted_member_leads, escalate] }

  - case: no further member is started if the member with the data does not lead
    cluster: { zookeeper: { zk4: {}, zk5: {} } }
    timeline: [{ at: 1s, wipe: [zk2, zk3, zk4, zk5] }, { at: 4m33s, kill: zk1 }]
    expect: { outcome: escalated, path: [..., start_other_members, ..., "start_other_members[1]/start_other_empty_member", escalate] }

  - case: an empty member that does not join escalates
    timeline: [{ at: 1s, wipe: [zk2, zk3] }, { at: 4m32s, hang: zk3 }]
    expect: { outcome: escalated, path: [..., start_other_empty_member, other_member_serves, escalate] }

  - case: the brokers stay stopped if the quorum is lost again
    timeline: [{ at: 1s, wipe: [zk2, zk3] }, { at: 6m, kill: [zk1, zk2] }]
    parameters: { settle_time: 2m }
    expect:
      outcome: escalated
      path: [..., settle, sessions_expire, start_brokers, start_broker, escalate]
      notices: [..., { says: "Left behind" }]

  - case: brokers start only after their old sessions have expired, however short the settle time is
    timeline: [{ at: 1s, wipe: [zk2, zk3] }]
    parameters: { settle_time: 1s, broker_pause: 1s }
    table:
      - row: ZooKeeper says so
      - row: the registrations cannot be read
        probe_results: [{ step: sessions_expire, result: { answered: false } }]
    expect: { outcome: succeeded, ends_after: 5m25s }

  - case: members are started without an approval only if they have crashed
    watch: { unattended_repairs: true }
    timeline: [{ at: 1s, kill: [zk1, zk2] }]
    table:
      - row: they have
        answers: [{ service: own, state: crashed }]
        expect: { outcome: succeeded, notices: [{ severity: info }] }
      - row: they were stopped
        answers: [{ service: own, state: stopped }]
        expect: { outcome: escalated, reason: stopped on request, commands: [] }

cannot_be_walked:
  - { step: start_holders, on: skipped, because: the trusted member is always among the holders }
  - { step: start_empty_members, on: skipped, because: "if a majority has data, the run takes the other branch" }
  - { step: look_once_more, on: refused, because: a majority was readable }
  - { step: look_after_risk, on: refused, because: a majority was readable }
  - { step: back_up_copies, on: refused, because: a majority has its data }
