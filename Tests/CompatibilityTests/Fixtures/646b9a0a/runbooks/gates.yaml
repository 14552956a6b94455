runbook: gates
title: Every kind of text that the first release hashed into an approval digest
targets:
  brokers: { role: kafka_broker }
steps:
  - id: look
    probe: { targets: brokers, kafka: { ask: [metadata] } }
    timeout: 5s
  - id: skipped
    when: "size(brokers) == 0"
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 5s
  - id: local
    run: { local: true, command: [echo, hello], effect: reads }
    timeout: 1m
  - id: keep
    set:
      reports: steps.look.results
      output: steps.local.results
      first: "[brokers[0]]"
      mixed: "{'a': [1.5, 2.0], 'b': [0.25]}"
  - id: ask
    approve:
      message: |
        ${{ steps.look.results.map(r, r.offline) }} ${{ steps.look.results[0].offline }} ${{ steps.skipped.results }}
        ${{ steps.look.results.filter(r, r.offline > 0).map(r, r.target) }} ${{ size(steps.look.results.filter(r, r.offline > 0)) }}
        ${{ brokers.map(b, b.zxid) }} ${{ first }} ${{ run.elapsed }} ${{ size(reports) }} ${{ size(output) }} ${{ mixed }}
      from: [role:sre]
      timeout: 1h
      on_timeout: refused
  - id: each
    for_each: { as: broker, in: brokers }
    steps:
      - id: ask_again
        approve: { message: "${{ broker }}?", from: [role:sre], timeout: 1h, on_timeout: refused }
      - id: inside
        run: { local: true, command: ["true"], effect: changes }
        timeout: 1m
        undo:
          run: { local: true, command: ["true"], effect: changes }
          timeout: 1m
  - id: delegate
    call: { runbook: called }
  - id: port
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 5s
  - id: port_again
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 5s
  - id: is_any_open
    choose:
      - when: steps.port.results.exists(r, r.open)
        next: known
      - otherwise: done
      - if_unknown: done
  # The run never gets here. These steps only appear in the approval message.
  - id: known
    when: steps.port.succeeded
    run: { targets: brokers, command: ["true"], effect: moves_data }
    timeout: 1m
  - id: none
    for_each: { as: absent, in: "brokers.filter(b, b.name == '')" }
    steps:
      - id: never
        run: { targets: "[absent]", command: ["true"], effect: changes }
        timeout: 1m
  - id: found
    run: { targets: "steps.port.results.map(r, r.target)", command: ["true"], effect: changes }
    timeout: 1m
  - id: found_twice
    run: { targets: "(steps.port.results + steps.port_again.results).map(r, r.target)", command: ["true"], effect: changes }
    timeout: 1m
  - id: computed
    run: { targets: "brokers.filter(b, b.name == run.id)", command: ["true"], effect: changes }
    timeout: 1m
  - id: post
    request: { method: POST, url: "http://127.0.0.1:1/", effect: changes }
    timeout: 5s
  - id: done
    finish: { outcome: succeeded }
on_failure: { undo: true }
finally:
  - id: tidy
    run: { local: true, command: ["true"], effect: changes }
    timeout: 1m
