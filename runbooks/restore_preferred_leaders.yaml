# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: restore_preferred_leaders
title: Give partitions back to their preferred leaders
severity: info
owner: kafka-platform
description: |
  A broker that was restarted leads no partition until a preferred election is held, so the other brokers carry its load.
  The runbook holds that election. It loses no records, and clients follow the new leaders within seconds.

parameters:
  displaced_for:
    type: duration
    default: 10m
    description: How long the trigger waits; Kafka's own rebalancing runs every five minutes

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  found: steps.check.results
  displaced: "found.filter(r, r.displaced_leaders > 0).map(r, r.target.name + ': ' + string(r.displaced_leaders))"

triggers:
  - title: Partitions are not led by their preferred leaders
    condition: brokers.exists(b, has_symptom(b, 'displaced_leaders')) && !brokers.exists(b, has_symptom(b, 'focus') || has_symptom(b, 'reassigning'))
    objection: "''"                        # the repair loses nothing, and takes nothing down
    for: parameters.displaced_for
    cooldown: 1h
    limit: 6 per 24h
autonomy: approve
deadline: 30m
locks: [cluster]

properties:
  - never: { step: elect, unless: quorum_is_up }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 35m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - id: check
    title: Read the state of the partitions
    probe: { targets: brokers, kafka: { ask: [replication] } }
    timeout: 10s
  # A broker that is still catching up should not take on more load.
  - title: All partitions are fully replicated
    ensure: found.all(r, r.serving && r.under_replicated == 0 && r.offline == 0 && r.reassigning == 0)
    else:
      severity: warning
      escalate: >-
        No leader of ${{ cluster.name }} was changed: a broker is not serving, or partitions are under-replicated or being
        moved. ${{ problems(found).join('; ') }}
  - title: Does every partition have its preferred leader?
    if: found.all(r, r.displaced_leaders == 0)
    then:
      - finish: { outcome: not_needed, message: every partition has its preferred leader }
  - id: elect
    title: Elect the preferred leaders
    uses: [kafka-leader-election]
    run:
      targets: brokers.slice(0, 1)
      script: run_tool kafka-leader-election --election-type preferred --all-topic-partitions
      effect: changes
      repeat: safe
    require: quorum_is_up
    timeout: 5m
  - id: leaders_are_back
    title: Wait until the preferred replicas lead
    wait: { targets: brokers, kafka: { ask: [replication] }, until: result.displaced_leaders == 0 }
    timeout: 5m
  - finish:
      outcome: succeeded
      message: "The partitions of ${{ cluster.name }} have their preferred leaders again. Returned to ${{ displaced }}"
