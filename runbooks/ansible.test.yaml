# yaml-language-server: $schema=../schemas/test.schema.json
tests: ansible.yaml

given:
  cluster:
    zookeeper: { zk1: {}, zk2: {}, zk3: {} }
    brokers: { kafka1: {}, kafka2: {}, kafka3: {} }
    nodes: { web1: { roles: web } }
  parameters: { playbook: /etc/ansible/heal.yml, nodes: kafka1 }
  people: { ada: { roles: sre, after: 1m } }
  durations: { command: 5s, start_member: 3s, start_broker: 20s }
  start: { at: 1m }

cases:
  - case: a playbook runs on several nodes, and each result is reported
    parameters: { nodes: "kafka1,web1" }
    commands: [{ step: play, stdout: "PLAY RECAP ***\nkafka1   : ok=2 failed=0\nweb1     : ok=3 failed=0\n" }]
    expect:
      outcome: succeeded
      commands: [{ engine: script }, { engine: script }]
      notices: [{ severity: info, says: "web1 : ok=3 failed=0" }]

  - case: a playbook that does not succeed fails the run
    table:
      - row: a host fails
        commands: [{ step: play, exit_status: 2, stdout: "kafka1   : ok=0 failed=1\n" }]
        expect: { notices: [{ severity: critical, says: "kafka1 : ok=0 failed=1" }] }
      - { row: it hangs, commands: [{ step: play, hangs: always }], expect: { ends_after: 30m } }
    expect: { outcome: failed, path: [..., play, ...] }

  - case: the run's deadline limits the timeout
    parameters: { timeout: 1d }
    commands: [{ step: play, hangs: always }]
    until: 1d
    expect: { outcome: failed, path: [..., play], ends_within: 12h5m }

  - case: a playbook in doubt is not repeated
    commands: [{ step: play, doubtful: always }]
    expect: { outcome: escalated, path: [..., play, escalate], commands: [{ engine: script }, { engine: script }] }

  - case: the playbook does not run unless the limit matches exactly
    table:
      - { row: other hosts match, commands: [{ step: check_limit, fails: always }] }
      - { row: the inventory hangs, commands: [{ step: check_limit, hangs: always }] }
    expect: { outcome: escalated, avoids: [play] }

  - case: invalid nodes are refused
    table:
      - { row: none, parameters: { nodes: [] } }
      - { row: two nodes to recover, parameters: { nodes: "kafka1,kafka2", recover: true } }
    expect: { outcome: escalated, commands: [], notices: [{ severity: warning, says: No playbook was run }] }

  # ── Recovery. The simulator does not read the playbook, so the timeline starts the node. ──
  - case: a node that has recovered is left alone
    parameters: { recover: true }
    expect: { outcome: not_needed, commands: [], notices: [] }

  - case: an unreachable node is left alone
    parameters: { recover: true }
    table:
      - { row: from the start, timeline: [{ at: 1s, cut: kafka1 }] }
      - row: after the first check
        durations: { command: 15s }
        timeline: [{ at: 1s, kill: kafka1 }, { at: 62s, cut: kafka1 }]
    expect: { outcome: escalated, avoids: [play] }

  - case: a repaired node must serve
    parameters: { recover: true }
    table:
      - { row: a broker, timeline: [{ at: 1s, kill: kafka1 }, { at: 80s, start: kafka1 }] }
      - { row: one of two brokers, timeline: [{ at: 1s, kill: [kafka1, kafka2] }, { at: 80s, start: kafka1 }] }
      - { row: a member, parameters: { nodes: zk3 }, timeline: [{ at: 1s, kill: zk3 }, { at: 80s, start: zk3 }] }
    expect: { outcome: succeeded }

  - case: a node that stays down is reported
    parameters: { recover: true }
    table:
      - { row: a broker, timeline: [{ at: 1s, kill: kafka1 }], expect: { path: [..., broker_serves, escalate] } }
      - row: a member
        parameters: { nodes: zk3 }
        timeline: [{ at: 1s, kill: zk3 }]
        expect: { path: [..., member_serves, escalate] }
    expect: { outcome: escalated }

  - case: a node is not repaired while others are down
    parameters: { recover: true }
    table:
      - { row: all other brokers, timeline: [{ at: 1s, kill: [kafka1, kafka2, kafka3] }] }
      - { row: the quorum, timeline: [{ at: 1s, kill: [kafka1, zk1, zk2] }] }
      - { row: another member, parameters: { nodes: zk3 }, timeline: [{ at: 1s, kill: [zk2, zk3] }] }
    expect: { outcome: escalated, path: [..., play, escalate], commands: [{ engine: script }] }

  - case: a broker that responds needs an approval
    parameters: { recover: true, nodes: kafka3 }
    cluster: { zookeeper: 0, brokers: { kafka1: { controller: true }, kafka2: { controller: true }, kafka3: { controller: true } } }
    timeline: [{ at: 1s, kill: [kafka1, kafka2] }]
    table:
      - { row: granted, expect: { path: [..., ask_about_broker, play, ...] } }
      - { row: denied, people: { ada: { answer: deny } }, expect: { avoids: [play] } }
      - { row: unanswered, people: { ada: { answer: never } }, expect: { avoids: [play] } }
    expect: { outcome: escalated }

  - case: the trigger passes the node after five minutes
    start: on_trigger
    timeline: [{ at: 1s, kill: kafka2 }, { at: 7m, start: kafka2 }]
    expect: { outcome: succeeded, path: [..., play, member_serves, broker_serves, ...] }
