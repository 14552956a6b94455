# yaml-language-server: $schema=../schemas/test.schema.json
# The tests of upgrade_web.yaml: selfheal test examples/upgrade_web.test.yaml
tests: upgrade_web.yaml

given:
  cluster:
    nodes:
      web1: { roles: web, service: nginx }
      web2: { roles: web, service: nginx }
  start: { at: 10s }
  people: { ada: { roles: sre, after: 1m, inputs: { ticket: CHG-7 } } }

cases:
  - case: each server is back in the load balancer before the next is drained
    expect:
      outcome: succeeded
      commands:
        - { web1: lbctl drain }
        - { web1: upgrade-site --ticket CHG-7 }
        - { web1: lbctl undrain }
        - { web2: lbctl drain }
        - { web2: upgrade-site --ticket CHG-7 }
        - { web2: lbctl undrain }

  - case: nothing is sent unless the notice is posted
    table:
      - row: the operator cannot post it
        people: { ada: { answer: deny } }
        expect: { reason: ada cannot do it }
      - row: the step times out
        people: { ada: { answer: never } }
        expect: { reason: not confirmed in time, ends_after: 1h }
    expect: { outcome: failed, commands: [] }

  - case: an operator decides what follows a failed upgrade
    commands: [{ step: upgrade, on: web1, fails: 1, says: no space left }]
    table:
      - row: retry
        people: { ada: { if_asked: retry } }
        expect: { outcome: succeeded, path: [..., "each[0]/upgrade", "each[0]/upgrade#retry1", "cleanup/each[0]/drain", ...] }
      - row: skip
        people: { ada: { if_asked: skip } }
        expect: { outcome: succeeded, path: [..., "each[0]/upgrade", "cleanup/each[0]/drain", "each[1]/drain", ...] }
      - row: abort
        expect: { outcome: failed, path: [..., "each[0]/upgrade", "cleanup/each[0]/drain"], reason: ada chose to abort }

  - case: an unanswered question aborts
    commands: [{ step: upgrade, hangs: always }]
    people: { ada: { at_gates: { upgrade: never } } }
    expect: { outcome: failed, path: [..., "cleanup/each[0]/drain"], reason: not answered in time, ends_after: 35m }

  - case: a drain that has failed has no cleanup
    commands: [{ step: drain, fails: always }]
    expect: { outcome: failed, commands: [{ web1: lbctl drain }] }

  - case: a drain that has timed out is cleaned up
    commands: [{ step: drain, hangs: always }]
    expect: { outcome: failed, commands: [{ web1: lbctl drain }, { web1: lbctl undrain }] }

  - case: a server that stays drained stops the loop and escalates
    table:
      - row: the server is down
        timeline: [{ at: 1s, kill: web1 }]
        expect: { reason: "the cleanup of 'Drain the server' for web1 (1 of 2) was refused" }
      - row: the command fails
        commands: [{ step: cleanup/drain, fails: always }]
        expect: { reason: "the cleanup of 'Drain the server' for web1 (1 of 2) failed" }
      - row: the command hangs
        commands: [{ step: cleanup/drain, hangs: always }]
        expect: { reason: "the cleanup of 'Drain the server' for web1 (1 of 2) timed out" }
    expect: { outcome: escalated, path: [..., "cleanup/each[0]/drain"] }

cannot_be_walked:
  - { step: each, on: skipped, because: the run does not start without web servers }
