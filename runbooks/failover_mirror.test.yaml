# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_mirror.yaml

given:
  cluster: { nodes: { mirror1: { roles: mirror, service: mirror_maker, datacenter: west } } }
  parameters: { datacenter: west }
  answers: [{ ssh: "true" }]
  start: { at: 10s }

cases:
  - case: the service is controlled
    table:
      - { row: ready, expect: { commands: [] } }
      - { row: its rights are unknown, answers: [{ service: mirror_maker, silent: true }], expect: { commands: [] } }
      - { row: stop, parameters: { action: stop }, expect: { commands: [{ mirror1: stop mirror_maker }] } }
      - { row: start, parameters: { action: start }, expect: { commands: [{ mirror1: start mirror_maker }] } }
    expect: { outcome: succeeded }

  - case: the service cannot be controlled
    table:
      - { row: no login, timeline: [{ at: 1s, cut: mirror1 }] }
      - { row: stop fails, parameters: { action: stop }, commands: [{ on: mirror1, fails: always }] }
      - { row: stop hangs, parameters: { action: stop }, commands: [{ on: mirror1, hangs: always }] }
      - { row: stop is in doubt, parameters: { action: stop }, commands: [{ on: mirror1, doubtful: always }] }
      - { row: start fails, parameters: { action: start }, commands: [{ on: mirror1, fails: always }] }
      - { row: start hangs, parameters: { action: start }, commands: [{ on: mirror1, hangs: always }] }
      - { row: start is in doubt, parameters: { action: start }, commands: [{ on: mirror1, doubtful: always }] }
    expect: { outcome: failed, path: [..., not_done] }

  - case: only the nodes that do not answer are left out
    cluster: { nodes: { mirror2: { roles: mirror, service: mirror_maker, datacenter: west } } }
    parameters: { action: stop, skip_unreachable: true }
    timeline: [{ at: 1s, cut: mirror1 }]
    table:
      - { row: a host }
      - row: a Connect worker
        cluster: { nodes: { mirror1: { roles: mirror, labels: { connect_url: "http://connect:8083", connectors: source } } } }
    expect: { outcome: succeeded, reason: the unreachable mirror1, commands: [{ mirror2: stop mirror_maker }] }

  - case: a host that answers must still stop
    cluster: { nodes: { mirror2: { roles: mirror, service: mirror_maker, datacenter: west } } }
    parameters: { action: stop, skip_unreachable: true }
    timeline: [{ at: 1s, cut: mirror1 }]
    table:
      - { row: it fails, commands: [{ on: mirror2, fails: always }] }
      - { row: it hangs, commands: [{ on: mirror2, hangs: always }] }
      - { row: it is in doubt, commands: [{ on: mirror2, doubtful: always }] }
    expect: { outcome: failed, reason: may still be running }

  - case: a check names the nodes that it leaves out
    parameters: { skip_unreachable: true }
    timeline: [{ at: 1s, cut: mirror1 }]
    expect: { outcome: not_needed, reason: mirror1 cannot be reached, commands: [] }

  - case: a dead host does not keep the others from starting
    cluster: { nodes: { mirror2: { roles: mirror, service: mirror_maker, datacenter: west } } }
    parameters: { action: start, skip_unreachable: true }
    timeline: [{ at: 1s, cut: mirror1 }]
    table:
      - { row: it starts, expect: { outcome: succeeded, commands: [{ mirror2: start mirror_maker }] } }
      - { row: it fails, commands: [{ on: mirror2, fails: always }], expect: &down { outcome: failed, reason: may not be running } }
      - { row: it hangs, commands: [{ on: mirror2, hangs: always }], expect: *down }
      - { row: it is in doubt, commands: [{ on: mirror2, doubtful: always }], expect: *down }

  - case: the login may not control the service
    answers: [{ service: mirror_maker, controllable: false }]
    expect: { outcome: failed, reason: cannot be controlled, commands: [] }

  - case: a connector is controlled through Kafka Connect
    cluster: { nodes: { mirror1: { roles: mirror, labels: { connect_url: "http://connect:8083", connectors: source } } } }
    parameters: { action: stop }
    answers: [{ http: /connectors/source/status, body: '{"connector": {"state": "RUNNING"}, "tasks": [{"state": "RUNNING"}]}' }]
    table:
      - { row: ready, parameters: { action: ready }, expect: { outcome: succeeded, commands: [] } }
      - { row: start, parameters: { action: start }, expect: { outcome: succeeded, reason: is started } }
      - row: it runs without a task
        parameters: { action: start }
        answers: [{ http: /connectors/source/status, from: 1s, body: &idle '{"connector": {"state": "RUNNING"}, "tasks": []}' }]
        expect: { outcome: failed, reason: may not be running }
      - row: its task fails soon after the start
        parameters: { action: start }
        answers: [{ http: /connectors/source/status, from: 12s, body: '{"connector": {"state": "RUNNING"}, "tasks": [{"state": "FAILED"}]}' }]
        expect: { outcome: failed, reason: may not be running }
      - row: the checkpoint connector has no group to follow
        cluster: { nodes: { mirror1: { roles: mirror, labels: { connect_url: "http://connect:8083", connectors: "source,checkpoint" } } } }
        parameters: { action: start }
        answers: [{ http: /connectors/checkpoint/status, body: *idle }]
        expect: { outcome: succeeded }
      - row: a checkpoint connector alone copies nothing
        cluster: { nodes: { mirror1: { roles: mirror, labels: { connect_url: "http://connect:8083", connectors: checkpoint } } } }
        parameters: { action: start }
        answers: [{ http: /connectors/checkpoint/status, body: *idle }]
        expect: { outcome: failed }
      - row: every connector is resumed although the first one gets no task
        cluster: { nodes: { mirror1: { roles: mirror, labels: { connect_url: "http://connect:8083", connectors: "source,heartbeat" } } } }
        parameters: { action: start }
        answers: [{ http: /connectors/source/status, from: 1s, body: *idle }, { http: /connectors/heartbeat/status, body: *idle }]
        expect: { outcome: failed, commands: [..., { engine: "PUT http://connect:8083/connectors/heartbeat/resume" }] }
      - row: an operator resumes it at once
        answers:
          - { http: /connectors/source/status, from: 20s, body: '{"connector": {"state": "STOPPED"}, "tasks": []}' }
          - { http: /connectors/source/status, from: 22s, body: *idle }
        expect: { outcome: failed, reason: may still be running }
      - row: stop
        answers: [{ http: /connectors/source/status, from: 20s, body: '{"connector": {"state": "STOPPED"}, "tasks": []}' }]
        expect: { outcome: succeeded, ends_after: 9s }
      - { row: its tasks keep running, expect: { outcome: failed, reason: may still be running } }
      - { row: it does not exist, answers: [{ http: /connectors/source/status, from: 1s, status: 404 }], expect: { outcome: failed } }
      - { row: Connect keeps rebalancing, answers: [{ http: /connectors/source/stop, status: 409 }], expect: { outcome: failed } }
      - { row: Connect is silent, answers: [{ http: /connectors/source/stop, silent: true }], expect: { outcome: failed } }

  - case: a datacenter without a mirror is refused
    cluster: { nodes: { mirror1: { roles: mirror, datacenter: east } } }
    expect: { outcome: failed, reason: no node of west has the role mirror }

  - case: a Connect cluster without connectors is refused
    cluster: { nodes: { mirror1: { roles: mirror, labels: { connect_url: "http://connect:8083" } } } }
    expect: { outcome: failed, reason: needs the label connectors }

cannot_be_walked:
  - { step: log_in, on: refused, because: &known it is skipped if there are no such hosts }
  - { step: read_rights, on: refused, because: *known }
  - { step: stop_service, on: refused, because: *known }
  - { step: start_service, on: refused, because: *known }
  - { step: reach_workers, on: refused, because: *known }
  - { step: reach_hosts, on: refused, because: *known }
  - { step: each_connector, on: refused, because: &listed the problem of a probe is always known }
  - { step: each_follows, on: refused, because: *listed }
  - { step: start_remaining_service, on: refused, because: *listed }
  - { step: stop_remaining_service, on: refused, because: *listed }
