# yaml-language-server: $schema=../schemas/test.schema.json
tests: restart_connect_tasks.yaml

given:
  cluster:
    brokers: 3
    controllers: 3
    nodes: { connect1: { roles: kafka_connect, ports: { main: 8083 } }, connect2: { roles: kafka_connect, ports: { main: 8083 } } }
  answers:
    - http: &list /connectors?expand=status
      body: >-
        {"idle": {"status": {"connector": {"state": "PAUSED"}, "tasks": []}},
        "mirror": {"status": {"connector": {"state": "RUNNING"},
        "tasks": [{"state": "RUNNING"}, {"state": "FAILED", "trace": "RecordTooLargeException\n\tat Producer.send"}]}}}
    - { http: &restart "/connectors/mirror/restart?includeTasks=true&onlyFailed=true", status: 202 }
  start: { at: 10s }

cases:
  - case: the failed task is restarted
    answers: [{ http: *list, from: 20s, body: &running '{"mirror": {"status": {"connector": {"state": "RUNNING"}, "tasks": [{"state": "RUNNING"}]}}}' }]
    table:
      - { row: through the first worker }
      - { row: through a worker that is up, timeline: [{ at: 1s, kill: connect1 }] }
    expect: { outcome: succeeded, notices: [{ says: "mirror: RecordTooLargeException" }] }

  - case: everything is running
    answers: [{ http: *list, from: 1s, body: *running }]
    expect: { outcome: not_needed, avoids: [restart_each] }

  - case: a task that fails again is reported with its error
    expect: { outcome: escalated, reason: "mirror: RecordTooLargeException" }

  - case: a failure of Connect is reported
    table:
      - { row: no worker is up, timeline: [{ at: 1s, kill: [connect1, connect2] }] }
      - { row: the listing is refused, answers: [{ http: *list, from: 1s, status: 401 }] }
      - { row: the listing times out, answers: [{ http: *list, from: 1s, silent: true }] }
      - { row: the restart is refused, answers: [{ http: *restart, from: 1s, status: 409 }] }
      - { row: the restart times out, answers: [{ http: *restart, from: 1s, silent: true }] }
      - { row: the second listing is refused, answers: [{ http: *list, from: 20s, status: 500 }] }
      - { row: the second listing times out, answers: [{ http: *list, from: 20s, silent: true }] }
    expect: { outcome: escalated }

  - case: with one more dead host, the task is restarted through another worker
    timeline: [{ at: 1s, cut: connect1 }]
    answers: [{ http: *list, from: 20s, body: *running }]
    expect: { outcome: succeeded, reason: Also check connect1 }

cannot_be_walked:
  - { step: restart_each, on: skipped, because: the run has ended if nothing has failed }
