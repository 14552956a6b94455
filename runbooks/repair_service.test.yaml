# yaml-language-server: $schema=../schemas/test.schema.json
tests: repair_service.yaml

given:
  cluster:
    roles: { web: { service: app, stateless: true } }
    nodes: { web1: { roles: web, service: app }, web2: { roles: web, service: app } }
  parameters: { node: web1 }
  durations: { command: 1s }
  people: { ada: { roles: sre, after: 1m } }
  start: { at: 10s }

cases:
  - case: a healthy service is left alone
    expect: { outcome: not_needed, commands: [], notices: [] }

  - case: a crashed service is started
    timeline: [{ at: 1s, kill: web1 }]
    answers: &crashed
      - { service: own, state: crashed, running: false, cause: it crashed }
      - { service: own, state: running, running: true, uptime: 1s, from: 11s }
    table:
      - row: manually
      - row: beside a dead host
        timeline: [{ at: 1s, cut: web2 }]
    expect:
      outcome: succeeded
      commands: [{ web1: start app }]
      notices: [{ severity: info, says: web1 is serving again }]
      ends_after: 30s

  - case: the daemon starts a crashed service alone
    watch: { unattended_repairs: true }
    start: on_trigger
    timeline: [{ at: 1m, kill: web1 }]
    answers:
      - { service: own, state: crashed, running: false, cause: it crashed, from: 1m }
      - { service: own, state: running, running: true, uptime: 1s, from: 1m6s }
    expect: { outcome: succeeded, commands: [{ web1: start app }], notices: [{ says: without an approval }] }

  - case: a repair that does not help is reported
    timeline: [{ at: 1s, kill: web1 }]
    answers: *crashed
    table:
      - row: the command fails
        commands: [{ step: start, fails: always }]
      - row: the command hangs
        commands: [{ step: start, hangs: always }]
      - row: the new process exits
        answers: [{ service: own, state: crashed, running: false, from: 11s500ms }]
        timeline: [{ at: 11s40ms, kill: web1 }]
        expect: { path: [..., serves, escalate], reason: crashed }
      - row: the new process never serves
        timeline: [{ at: 11s40ms, kill: web1 }]
        expect: { path: [..., serves, escalate], ends_after: 5m }
      - row: the service crashes again while it settles
        timeline: [{ at: 30s, kill: web1 }]
        expect: { path: [..., still_serves, ...] }
    expect: { outcome: escalated, commands: [{ web1: start app }], notices: [{ severity: critical }] }

  - case: a young process finishes starting
    timeline: [{ at: 1s, kill: web1 }, { at: 80s, start: web1 }]
    answers: [{ service: own, state: running, running: true, uptime: 5s }]
    expect: { outcome: not_needed, path: [..., let_it_start, ...], commands: [] }

  - case: a process that runs and does not serve is restarted only after a confirmation
    timeline: [{ at: 1s, kill: web1 }]
    answers: [{ service: own, state: running, running: true, uptime: 1h }]
    table:
      - row: confirmed
        expect: { outcome: succeeded, path: [..., confirm_restart, restart, ...], commands: [{ web1: restart app }] }
      - row: after its start time
        answers: [{ service: own, state: running, running: true, uptime: 5s, from: 1s }]
        expect: { outcome: succeeded, path: [..., let_it_start, ..., confirm_restart, ...], ends_after: 5m }
      - row: refused
        people: { ada: { answer: deny } }
        expect: &not_restarted { outcome: escalated, reason: was not restarted, commands: [] }
      - { row: unanswered, people: { ada: { answer: never } }, expect: *not_restarted }
      - row: the restart fails
        commands: [{ step: restart, fails: always }]
        expect: &failed { outcome: escalated, path: [..., restart, escalate] }
      - { row: the restart hangs, commands: [{ step: restart, hangs: always }], expect: *failed }

  - case: the approver of a triggered start is not asked again
    watch: { ask: { from: ["role:sre"] } }
    start: on_trigger
    timeline: [{ at: 1m, kill: web1 }]
    answers: [{ service: own, state: running, running: true, uptime: 1h }]
    expect:
      outcome: succeeded
      path: [..., does_the_restart_need_a_confirmation, restart, ...]
      commands: [{ web1: restart app }]

  - case: a service that did not crash is started only after a confirmation
    timeline: [{ at: 1s, kill: web1 }]
    table:
      - row: it was stopped
        answers: [{ service: own, state: stopped, running: false, cause: it is stopped }]
        expect: &started { outcome: succeeded, path: [..., confirm_start, start, ...], commands: [{ web1: start app }] }
      - { row: its manager cannot tell, expect: *started }
      - row: unanswered
        people: { ada: { answer: never } }
        expect: &not_started { outcome: escalated, reason: an operator may have stopped it, commands: [] }
      - { row: refused, people: { ada: { answer: deny } }, expect: *not_started }

  - case: an unreachable node is not restarted
    timeline: [{ at: 1s, cut: web1 }]
    expect: { outcome: escalated, commands: [], notices: [{ severity: critical, says: No action taken }] }

cannot_be_walked:
  - { step: does_the_restart_need_a_confirmation, on: unknown, because: a simulated node's age and hang are known }
