# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: abort_hanging_transaction
title: Abort transactions that block consumers and that no coordinator will end
severity: warning
owner: kafka-platform
description: |
  A hanging transaction is open in a partition although its coordinator does not know it. It never times out. Consumers
  with isolation.level=read_committed cannot read past it, and compaction stops there.

  The runbook aborts only transactions that still hang after the approval. One that a producer can still commit is left alone.

parameters:
  hanging_for: { type: duration, default: 5m, description: How long the trigger waits }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  cluster_is_up: brokers.all(b, b.serving && !(symptom(b, 'focus') in ['quorum', 'brokers', 'nodes']))
  also_check: problems(steps.reach.results).map(p, ' Also check ' + p + '.').join('')
  # A probe names only the first 100 entries of a list.
  hanging: steps.check.results.map(r, r.hanging_transactions.slice(0, [100, size(r.hanging_transactions)].min())).flatten()
  still_hanging: >-
    steps.check_again.results.map(r, r.hanging_transactions.slice(0, [100, size(r.hanging_transactions)].min())).flatten()
    .filter(t, t in hanging)

triggers:
  - title: A transaction hangs
    condition: cluster_is_up && brokers.exists(b, has_symptom(b, 'hanging_transaction'))
    for: parameters.hanging_for
    cooldown: 30m
    limit: 6 per 24h
autonomy: approve
deadline: 2h
locks: [transactions]

properties:
  - before: { first: allow_abort, then: abort }
  - before: { first: check_again, then: abort }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h5m }
  - possible: { ends: succeeded }
assume:
  nodes: { brokers: 1 }                    # each broker adds lists of transactions, and no other behaviour

report_to: [oncall]
if_failed: escalate
steps:
  - id: reach
    title: Connect to the brokers
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 5s
  - title: Select the brokers that answer
    set: { reachable: "brokers.filter(b, steps.reach.results.exists(r, r.target == b && r.problem == '' && r.open))" }
  - title: A broker is reachable
    ensure: size(reachable) > 0
    else: No transaction of ${{ cluster.name }} was aborted, because no broker is reachable.${{ also_check }}
  - id: check
    title: Look for hanging transactions
    probe: &transactions { targets: reachable, kafka: { ask: [transactions] } }
    timeout: 30s
  - title: A transaction hangs, or every broker was asked
    ensure: size(hanging) > 0 || size(reachable) == size(brokers)
    else: No transaction hangs on the reachable brokers of ${{ cluster.name }}.${{ also_check }}
  - title: Does every transaction have a coordinator?
    if: size(hanging) == 0
    then:
      - finish: &none { outcome: not_needed, message: no transaction is hanging }
  - id: allow_abort
    title: Abort the hanging transactions?
    approve:
      message: |
        These transactions of ${{ cluster.name }} are open, and no coordinator will end them (topic, partition, first offset):
        ${{ hanging }}
        Abort them? Consumers with read_committed then continue, and skip the records of these transactions.
      from: [role:kafka_owner, role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: check_again
    title: Look again after the approval
    probe: *transactions
    timeout: 30s
  - title: Have they ended?
    if: size(still_hanging) == 0
    then:
      - finish: *none
  - id: abort
    title: Abort each transaction
    uses: [kafka-transactions]
    run:
      targets: reachable.slice(0, 1)
      script: |
        while read -r topic partition offset; do
          run_tool kafka-transactions abort --topic="$topic" --partition "$partition" --start-offset "$offset" || exit
        done <<END
        $TRANSACTIONS
        END
      env: { TRANSACTIONS: "${{ still_hanging.join('\\n') }}" }
      effect: moves_data
    require: quorum_is_up
    timeout: 15m
  - id: they_are_closed
    title: Wait until they are closed
    wait:
      targets: reachable
      kafka: { ask: [transactions] }
      until: "!result.hanging_transactions.slice(0, [100, size(result.hanging_transactions)].min()).exists(t, t in still_hanging)"
    timeout: 5m
  - finish:
      outcome: succeeded
      message: "Aborted in ${{ cluster.name }} (topic, partition, first offset): ${{ still_hanging }}.${{ also_check }}"
