# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Treats an open port as healthy.
runbook: zookeeper_member_lost
parameters:
  member: { type: string }
targets: { ensemble: { role: zookeeper } }
steps:
  - id: look
    probe: { targets: "ensemble.filter(n, n.name == parameters.member)", tcp: { port: client } }
  - id: is_it_open
    choose:
      - when: steps.look.results.all(r, r.open)
        next: all_is_well
      - otherwise: start_it
      - if_unknown: start_it
  - id: all_is_well
    finish: { outcome: not_needed }
  - id: start_it
    run: { targets: "ensemble.filter(n, n.name == parameters.member)", service: zookeeper, do: start }
    timeout: 1m
