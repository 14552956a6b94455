runbook: roll
title: A guard, and a hook inside the drain of each node
targets:
  brokers: { role: kafka_broker }
steps:
  - id: all_down
    ensure: brokers.all(n, !n.serving)
  - id: each
    for_each: { as: broker, in: brokers }
    steps:
      - id: drain
        run: { local: true, command: [sh, -c, &do 'echo $0 $* >>"${FIXTURE_LEDGER:?}"', drain, "${{ broker.name }}"], effect: changes, drains: broker }
      - id: work
        call: { hook: work, with: { node: broker } }
      - id: undrain
        run: { local: true, command: [sh, -c, *do, undrain, "${{ broker.name }}"], effect: changes, returns: broker }
