# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_fence.yaml

given:
  cluster: { nodes: { router1: { roles: fence }, router2: { roles: fence }, control1: { roles: failover_control } } }
  parameters: { datacenter: east, brokers: "east1:9092" }
  answers: [{ ssh: can-fence }, { ssh: is-fenced }]
  start: { at: 10s }

cases:
  - case: a check changes nothing
    table: [{ row: ready }, { row: check, parameters: { action: check } }]
    expect: { outcome: succeeded, commands: [] }

  - case: the fence is installed and then checked
    parameters: { action: fence }
    table: [{ row: by the firewall }, { row: by a program, settings: { fence_method: program } }]
    expect: { outcome: succeeded, path: [..., fence, inspect, ...] }

  - case: the name of a cluster is enough
    parameters: { action: fence, brokers: "" }
    table:
      - row: all its listeners must be blocked
        answers:
          - { failover: east, source_addresses: ["east1:9092", "east1:9095"] }
          - { ssh: is-fenced, from: 1s, exit_status: 2, stderr: "east1:9095 is not blocked" }
        expect: { outcome: failed, reason: "brokers=east1:9092,east1:9095" }
      - { row: they are unknown, answers: [{ failover: east, silent: true }], expect: { outcome: failed, commands: [] } }

  - case: a fence that one node does not confirm has failed
    parameters: { action: fence }
    table:
      - { row: it is missing, answers: [{ ssh: is-fenced, on: router2, from: 1s, exit_status: 1 }] }
      - { row: the node is silent, answers: [{ ssh: is-fenced, on: router2, from: 1s, silent: true }] }
    expect: { outcome: failed, reason: "east may accept writes: router2" }

  - case: the fence is also tried from a client's place
    parameters: { action: fence }
    cluster: { nodes: { app1: { roles: test_client } } }
    table:
      - { row: it is refused, answers: [{ ssh: open-listeners }], expect: { outcome: succeeded, reason: as app1 confirmed } }
      - { row: it connects, answers: [{ ssh: open-listeners, stdout: "east1:9092" }], expect: { outcome: failed, reason: app1 still connects } }
      - { row: it was lost with the datacenter, answers: [{ ssh: open-listeners, silent: true }], expect: { outcome: succeeded } }

  - case: a cluster whose topics still grow is not fenced
    parameters: { action: fence }
    answers: [{ failover: east, written_topics: [orders], writes: "These topics still grow: orders" }]
    expect: { outcome: failed, reason: "east takes writes although its fence is in place. These topics still grow: orders" }

  - case: nor is one that answers and cannot be measured
    parameters: { action: fence }
    table:
      - row: its login fails
        answers: [{ failover: east, writes_unknown: true, writes: "Its writes were not measured: the login failed" }]
      - { row: the measurement does not end, answers: [{ failover: east, silent: true }] }
    expect: { outcome: failed, reason: "east may take writes although its fence is in place" }

  - case: the brokers that answer are fenced too
    parameters: { action: fence }
    settings: { fence_brokers: true }
    cluster: { nodes: { east1: { roles: kafka_broker, datacenter: east }, east2: { roles: kafka_broker, datacenter: east } } }
    answers: [{ ssh: "true" }]
    table:
      - { row: all do, expect: { outcome: succeeded, path: [..., change_broker, ..., change_broker, ...] } }
      - { row: one is lost, answers: [{ ssh: "true", on: east2, silent: true }], expect: { outcome: succeeded, reason: unreachable east2 } }
      - { row: one fails, commands: [{ on: east1, fails: always }], expect: { outcome: failed, path: [..., not_done] } }
      - { row: one hangs, commands: [{ on: east1, hangs: always }], expect: { outcome: failed, path: [..., not_done] } }

  - case: the fence is removed
    parameters: { action: unfence }
    answers: [{ ssh: is-fenced, from: 1s, exit_status: 1 }]
    expect: { outcome: succeeded, reason: east is not fenced }

  - case: a command does not succeed
    table:
      - { row: fence fails, parameters: { action: fence }, commands: [{ on: router1, fails: always }] }
      - { row: fence hangs, parameters: { action: fence }, commands: [{ on: router1, hangs: always }] }
      - { row: fence is in doubt, parameters: { action: fence }, commands: [{ on: router1, doubtful: always }] }
      - { row: unfence fails, parameters: { action: unfence }, commands: [{ on: router1, fails: always }] }
      - { row: unfence hangs, parameters: { action: unfence }, commands: [{ on: router1, hangs: always }] }
      - { row: unfence is in doubt, parameters: { action: unfence }, commands: [{ on: router1, doubtful: always }] }
    expect: { outcome: failed, path: [..., not_done] }

  - case: wrong input is refused, and never reaches nft
    parameters: { action: fence }
    table:
      - { row: no firewall, cluster: { nodes: { router1: { roles: other }, router2: { roles: other } } } }
      - { row: no control node, settings: { fence_method: program }, cluster: { nodes: { control1: { roles: other } } } }
      - { row: a datacenter with a space, parameters: { datacenter: us east } }
      - { row: a broker without a port, parameters: { brokers: east1 } }
      - { row: a host name is allowed, settings: { fence_allow: mirror1 } }
    expect: { outcome: failed, path: [..., invalid], commands: [] }

cannot_be_walked:
  - { step: route, on: if_unknown, because: a probe without a problem has the addresses }
  - { step: reach_brokers, on: refused, because: it is skipped if there are no brokers }
  - { step: change_broker, on: refused, because: its target is the loop's element }
