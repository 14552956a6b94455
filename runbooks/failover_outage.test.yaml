# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_outage.yaml

given:
  cluster:
    brokers: { east1: { datacenter: east }, west1: { datacenter: west } }
    nodes: { witness1: { roles: witness }, witness2: { roles: witness } }
  parameters: { source: east, target: west, period: 5m }
  answers: [{ ssh: can-reach }, { failover: east, source_serving: false }]
  start: { at: 10s }

cases:
  - case: no witness reaches the cluster
    answers: [{ ssh: can-reach, from: 1s, exit_status: 1 }]
    table:
      - { row: both answer }
      - { row: one is dead, timeline: [{ at: 1s, cut: witness2 }] }
    expect: { outcome: succeeded, ends_after: 5m, avoids: [await_writes], commands: [] }

  - case: only Selfheal is cut off
    expect: { outcome: not_needed, reason: a witness reaches east }

  - case: the cluster hangs with open ports
    parameters: { may_hang: true }
    table:
      - { row: it stays down, expect: { outcome: succeeded, ends_after: 5m, path: [..., note_doubt] } }
      - { row: the period has passed, parameters: { period: 0s }, expect: { outcome: succeeded, path: [..., note_doubt] } }
      - row: it recovers
        answers: [{ failover: east, from: 2m, source_serving: true }]
        expect: { outcome: not_needed, reason: east takes writes again }
