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
