# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_clients.yaml

given:
  cluster:
    nodes:
      app1: { roles: kafka_consumer, service: kafka_client }
      app2: { roles: [kafka_consumer, kafka_producer], service: kafka_client }
      control1: { roles: failover_control }
  settings: { switch_method: file }
  parameters: { action: switch, datacenter: west, bootstrap_servers: "west1:9092" }
  answers: [{ ssh: can-switch }, { ssh: client-runs }]
  start: { at: 10s }

cases:
  - case: clients that follow the keys need nothing
    settings: { switch_method: key }
    expect: { outcome: not_needed, commands: [] }

  - case: the files are checked
    parameters: { action: ready }
    table:
      - { row: all are writable, expect: { outcome: succeeded } }
      - { row: one is missing, answers: [{ ssh: can-switch, on: app2, from: 1s, exit_status: 1 }], expect: { outcome: failed, reason: app2 } }
    expect: { commands: [] }

  - case: each stage restarts only its own nodes
    table:
      - { row: the first, parameters: { share: 10 }, expect: { commands: [{ app1: script }, { app1: restart kafka_client }] } }
      - { row: an empty one, parameters: { previous_share: 10, share: 50 }, expect: { commands: [] } }
      - { row: the last, parameters: { previous_share: 50 }, expect: { commands: [{ app2: script }, { app2: restart kafka_client }] } }
      - { row: the producers, parameters: { clients: producers }, expect: { commands: [{ app2: script }, { app2: restart kafka_client }] } }
    expect: { outcome: succeeded }

  - case: the name of a cluster is enough
    parameters: { bootstrap_servers: "" }
    answers: [{ failover: west, target_servers: "west1:9095" }]
    expect: { outcome: succeeded }

  - case: a node that fails stops the stage
    table:
      - { row: writing fails, commands: [{ step: write_file, fails: always }] }
      - { row: writing hangs, commands: [{ step: write_file, hangs: always }] }
      - { row: the restart fails, commands: [{ step: restart_client, fails: always }] }
      - { row: the restart hangs, commands: [{ step: restart_client, hangs: always }] }
      - { row: the client does not work, answers: [{ ssh: client-runs, from: 1s, exit_status: 3 }] }
    expect: { outcome: failed, avoids: ["each_client[1]/write_file"] }

  - case: a node that does not answer is left out on request
    parameters: { skip_unreachable: true }
    timeline: [{ at: 1s, cut: app1 }]
    answers: [{ ssh: "true" }]
    expect: { outcome: succeeded, reason: except for the unreachable app1, commands: [{ app2: script }, { app2: restart kafka_client }] }

  - case: the site's program switches the clients
    settings: { switch_method: program }
    table:
      - { row: it succeeds, expect: { outcome: succeeded, commands: [{ control1: /opt/failover/switch consumers west 100 }] } }
      - { row: it fails, commands: [{ on: control1, fails: always }], expect: { outcome: failed } }
      - { row: it hangs, commands: [{ on: control1, hangs: always }], expect: { outcome: failed } }
      - { row: it is in doubt, commands: [{ on: control1, doubtful: always }], expect: { outcome: failed } }

  - case: wrong input is refused
    table:
      - { row: a share above 100, parameters: { share: 101 } }
      - { row: all clients at once, parameters: { clients: all } }
      - { row: no brokers, parameters: { bootstrap_servers: "" }, answers: [{ failover: west, silent: true }] }
      - { row: no producer, parameters: { clients: producers }, cluster: { nodes: { app2: { roles: kafka_consumer } } } }
      - { row: no control node, settings: { switch_method: program }, cluster: { nodes: { control1: { roles: other } } } }
    expect: { outcome: failed, path: [..., invalid], commands: [] }

cannot_be_walked:
  - { step: route, on: if_unknown, because: a probe without a problem has the addresses }
  - { step: inspect, on: refused, because: an empty list of nodes has been refused before }
  - { step: run_program, on: refused, because: an empty list of nodes has been refused before }
  - { step: restart_client, on: refused, because: the loop's node is always a consumer or a producer }
