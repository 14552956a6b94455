# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_witnesses.yaml

given:
  cluster: { nodes: { witness1: { roles: witness }, witness2: { roles: witness } } }
  parameters: { brokers: "east1:9092,east2:9092", other_brokers: "west1:9092" }
  answers: [{ ssh: can-reach, exit_status: 1 }]
  start: { at: 10s }

cases:
  - case: no witness reaches the brokers for the whole period
    parameters: { period: 5m }
    expect: { outcome: succeeded, ends_after: 5m }

  - case: a short partition is not an isolation
    parameters: { period: 5m }
    answers: [{ ssh: can-reach, from: 1m, exit_status: 0 }]
    expect: { outcome: not_needed, ends_within: 2m }

  - case: one witness reaches the brokers
    answers: [{ ssh: can-reach, on: witness2, from: 1s, exit_status: 0 }]
    table:
      - { row: so they are not isolated, expect: { outcome: not_needed } }
      - { row: but they are not reachable either, parameters: { expect: reachable }, expect: { outcome: failed } }

  - case: a majority suffices
    cluster: { nodes: { witness3: { roles: witness } } }
    parameters: { period: 1m }
    table:
      - { row: the third is silent, answers: [{ ssh: can-reach, on: witness3, from: 1s, silent: true }] }
      - { row: the third reaches the brokers, answers: [{ ssh: can-reach, on: witness3, from: 1s, exit_status: 0 }] }
    expect: { outcome: succeeded, reason: witness3 }

  - case: a witness without a clear result confirms nothing
    table:
      - { row: it is silent, answers: [{ ssh: can-reach, on: witness2, from: 1s, silent: true }] }
      - { row: it reaches neither cluster, answers: [{ ssh: can-reach, on: witness2, from: 1s, exit_status: 2 }] }
    expect: { outcome: failed, reason: do not confirm }

  - case: wrong input is refused
    table:
      - { row: one witness, cluster: { nodes: { witness2: { roles: other } } }, expect: { reason: at least 2 nodes } }
      - { row: a broker without a port, parameters: { brokers: east1 }, expect: { reason: "HOST:PORT" } }
    expect: { outcome: failed, avoids: [ask] }

cannot_be_walked:
  - { step: is_valid, on: if_unknown, because: it reads only parameters and the configuration }
  - { step: watch, on: refused, because: an empty list of witnesses has been refused before }
  - { step: ask, on: refused, because: an empty list of witnesses has been refused before }
