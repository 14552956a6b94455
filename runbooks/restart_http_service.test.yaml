# yaml-language-server: $schema=../schemas/test.schema.json
tests: restart_http_service.yaml

given:
  cluster: { nodes: { web1: { roles: web, service: web }, web2: { roles: web, service: web } } }
  parameters: { node: web1 }
  answers: [{ http: /health, status: 200 }]
  durations: { command: 1s }
  start: { at: 10s }

cases:
  - case: a healthy service is left alone
    expect: { outcome: not_needed, commands: [], notices: [] }

  - case: an unhealthy service is restarted
    table:
      - row: its process has died
        timeline: [{ at: 1s, kill: web1 }]
      - row: its manager reports a crash
        timeline: [{ at: 1s, kill: web1 }]
        answers: [{ service: web, state: crashed, running: false }]
      - row: it answers with a server error
        answers: [{ http: /health, status: 503, from: 1s }, { http: /health, status: 200, from: 15s }]
    expect:
      outcome: succeeded
      commands: [{ web1: restart web }]
      notices: [{ severity: info, says: web1 was restarted }]
      ends_after: 30s

  - case: a wrong path is no reason to restart
    answers: [{ http: /health, status: 404, from: 1s }]
    expect: { outcome: escalated, commands: [], notices: [{ severity: warning, says: status 404 }] }

  - case: an unreachable node is not restarted
    timeline: [{ at: 1s, cut: web1 }]
    expect: { outcome: escalated, commands: [], notices: [{ severity: critical, says: its state is unknown }] }

  - case: a restart that does not help is reported
    timeline: [{ at: 1s, kill: web1 }]
    table:
      - row: the command fails
        commands: [{ step: restart, fails: always }]
      - row: the service answers with errors
        answers: [{ http: /health, status: 500, from: 1s }]
      - row: the service crashes again
        timeline: [{ at: 30s, kill: web1 }]
        expect: { path: [..., still_healthy] }
    expect:
      outcome: failed
      commands: [{ web1: restart web }]
      notices: [{ severity: critical, says: Failed at }]

  - case: a node without the role is refused
    parameters: { node: db1 }
    expect: { outcome: failed, path: [look], commands: [] }

  - case: a stopped service is started only after a confirmation
    timeline: [{ at: 1s, kill: web1 }]
    answers: [{ service: web, state: stopped, running: false }]
    people: { ada: { roles: sre, after: 1m } }
    table:
      - row: confirmed
        expect: { outcome: succeeded, path: [..., confirm_start, restart, ...], commands: [{ web1: restart web }] }
      - row: refused
        people: { ada: { answer: deny } }
        expect: &not_started { outcome: escalated, reason: an operator may have stopped it, commands: [] }
      - { row: unanswered, people: { ada: { answer: never } }, expect: *not_started }

  - case: with one more dead host, the service is restarted
    timeline: [{ at: 1s, kill: web1 }, { at: 1s, cut: web2 }]
    expect: { outcome: succeeded, commands: [{ web1: restart web }] }

  - case: a young process gets its start time
    timeline: [{ at: 1s, kill: web1 }]
    answers: [{ service: web, state: running, running: true, uptime: 48s }]
    table:
      - row: it becomes healthy
        timeline: [{ at: 32s, start: web1 }]
        expect: { outcome: not_needed, commands: [] }
      - row: it does not
        expect: { outcome: succeeded, commands: [{ web1: restart web }], ends_after: 252s }

  - case: a hung service is restarted only after a confirmation
    timeline: [{ at: 1s, hang: web1 }]
    people: { ada: { roles: sre, after: 1m } }
    table:
      - row: confirmed
        expect: { outcome: succeeded, path: [..., confirm_restart, restart, ...], commands: [{ web1: restart web }] }
      - row: refused
        people: { ada: { answer: deny } }
        expect: { outcome: escalated, reason: "hangs, and was not restarted", commands: [] }
      - { row: unanswered, people: { ada: { answer: never } }, expect: { outcome: escalated, commands: [] } }
      - row: its process is gone
        answers: [{ service: web, state: crashed, running: false }]
        expect: { outcome: escalated, reason: its state is unknown, commands: [] }

  - case: the approver of a triggered start is not asked again about a hang
    watch: { ask: { from: ["role:sre"] } }
    start: on_trigger
    timeline: [{ at: 1m, kill: web1 }]
    answers:
      - { service: web, state: running, running: true, uptime: 1h }
      - { http: /health, silent: true, from: 2m }
      - { http: /health, status: 200, from: 2m42s }
    people: { ada: { roles: sre, after: 1m } }
    expect: { outcome: succeeded, commands: [{ web1: restart web }], ends_within: 2m }

  - case: a service that is stopped during its start time is not started without a confirmation
    timeline: [{ at: 1s, kill: web1 }]
    answers:
      - { service: web, state: running, running: true, uptime: 48s }
      - { service: web, state: stopped, running: false, from: 1m }
    people: { ada: { roles: sre, answer: deny } }
    expect: { outcome: escalated, path: [..., let_it_start, ..., confirm_start, ...], commands: [] }

cannot_be_walked:
  - { step: has_answered, on: "false", because: the condition is true or unknown }
