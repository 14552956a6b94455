# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_switch.yaml

given:
  cluster: { nodes: { control: { roles: failover_control } } }
  parameters: { datacenter: west }
  start: { at: 0s }

cases:
  - case: the consumers move first
    expect:
      outcome: succeeded
      commands:
        - { engine: selfheal failover switch consumers west 100 }
        - { engine: selfheal failover switch producers west 100 }

  - case: in a gradual move, the producers do not wait
    parameters: { gradual: true }
    expect:
      outcome: succeeded
      ends_after: 20m
      commands:
        - { engine: selfheal failover switch producers west 100 }
        - { engine: selfheal failover switch consumers west 10 }
        - { engine: selfheal failover switch consumers west 50 }
        - { engine: selfheal failover switch consumers west 100 }

  - case: a stage that fails ends the move
    settings: { switch_method: program }
    table:
      - { row: a key cannot be written, commands: [{ step: write_key, fails: always }] }
      - { row: writing a key hangs, commands: [{ step: write_key, hangs: always }] }
      - { row: the clients cannot be moved, commands: [{ step: run_program, fails: always }] }
    expect: { outcome: failed }

cannot_be_walked:
  - { step: each_stage, on: skipped, because: its list is never empty }
