# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: failover_outage
title: Confirm that a cluster's outage is real and lasts
description: |
  Changes nothing. A failure of Selfheal's own link must not cause a failover, so it asks the witnesses. If they do not
  confirm the outage, it returns that doubt for the approver.

  This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
severity: critical
owner: kafka-platform

parameters:
  source: { type: string, description: The cluster that takes no writes from Selfheal or its datacenter }
  target: { type: string, description: The other cluster or its datacenter }
  period: { type: duration, default: 0s, description: How long the outage must last }
  may_hang: { type: bool, default: false, description: Whether it may be down although the witnesses connect to it }

deadline: 24h

assume: { caller_notifies: true, summarized: [failover_witnesses] }

define:
  source: parameters.source

steps:
  - title: Begin without doubts
    set: { doubts: "[]" }
  - id: ask_witnesses
    title: Wait for the witnesses to reach the cluster
    call:
      runbook: failover_witnesses
      with: { datacenter: source, other_datacenter: parameters.target, period: parameters.period }
    if_failed: [set: { doubts: "['Risk: ' + run.reason + '.']" }]
  - title: Do the witnesses reach it?
    if: steps.ask_witnesses.outcome == 'not_needed'
    then:
      - title: Is only Selfheal cut off?
        if: "!parameters.may_hang"
        then: [finish: { outcome: not_needed, message: "a witness reaches ${{ source }}" }]
      # An open port proves nothing: brokers hang, and a proxy accepts connections for dead ones.
      - id: await_writes
        title: Wait for the cluster to take writes
        when: parameters.period > run.elapsed
        wait:
          failover: { source: "${{ source }}", target: "${{ parameters.target }}" }
          until: result.source_serving
          every: 10s
        timeout: parameters.period - run.elapsed + duration('1s')
        if_timed_out: note_doubt
      - title: Has it recovered?
        if: steps.await_writes.succeeded
        then: [finish: { outcome: not_needed, message: "${{ source }} takes writes again" }]
      - id: note_doubt
        title: Note the doubt for the approver
        set: { doubts: "['Risk: the witnesses still connect to ' + source + ', so its clients may be writing.']" }

outputs:
  doubts: { type: list, value: doubts }
  has_recovered: { type: bool, value: steps.await_writes.succeeded }
