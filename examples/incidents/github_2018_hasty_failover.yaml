# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Fails over as soon as the primary is unreachable.
runbook: multi_dc_failover
targets:
  primary_brokers: { role: kafka_broker, datacenter: us-east-1 }
  control: { role: failover_control }
steps:
  - id: look
    probe: { targets: primary_brokers, tcp: { port: broker } }
    timeout: 5s
  - title: Is the primary reachable?
    if: steps.look.results.exists(r, r.open)
    then:
      - finish: { outcome: succeeded }
    if_unknown: continue
  - id: take_over
    run: { targets: control, command: [/opt/failover/promote, us-west-2], effect: promotes }
    timeout: 5m
  - id: switch
    run: { targets: control, command: [/opt/failover/switch, producers, us-west-2, "100"], effect: changes }
    timeout: 5m
