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
  - title: Is the port open?
    if: steps.look.results.all(r, r.open)
    then:
      - finish: { outcome: not_needed }
    if_unknown: continue
  - id: start_it
    run: { targets: "ensemble.filter(n, n.name == parameters.member)", service: zookeeper, do: start }
    timeout: 1m
