# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Fails over without checking for data loss.
runbook: multi_dc_failover
targets:
  control: { role: failover_control }
steps:
  - id: take_over
    run: { targets: control, command: [/opt/failover/promote, us-west-2], effect: promotes }
    timeout: 5m
  - id: switch
    run: { targets: control, command: [/opt/failover/switch, producers, us-west-2, "100"], effect: changes }
    timeout: 5m
