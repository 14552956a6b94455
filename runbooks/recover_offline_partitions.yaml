# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: recover_offline_partitions
title: Bring offline partitions back by an unclean election, which loses records
severity: critical
owner: kafka-platform
description: |
  A partition is offline when all of its in-sync replicas are gone. If one of their brokers can return with its disk,
  start it instead: that loses nothing.

  Otherwise a replica that is out of sync must lead, and the records that it lacks are lost. Two approvers see the loss of
  each partition first. The election covers only those partitions, and unclean.leader.election.enable stays as it is.

parameters:
  offline_for: { type: duration, default: 2m, description: How long the trigger waits }

settings:
  kafka_bin: { type: string, default: /opt/kafka/bin, description: The directory of Kafka's command-line tools on the brokers }
  bootstrap: { type: string, default: "localhost:9092", description: "The bootstrap server for Kafka's tools, as reached from a broker" }
  command_config: { type: string, default: "", description: "A client properties file on the brokers, for a listener with SASL or TLS" }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  before: steps.assess.results[0]
  after: steps.assess_again.results[0]

triggers:
  # A broker that is down with its data, or whose disk is full, has a runbook that loses nothing.
  - title: Partitions are offline, and no broker that is down has its data
    condition: >-
      quorum_is_up && brokers.exists(b, b.serving && !has_symptom(b, 'unregistered') && has_symptom(b, 'offline_partitions'))
      && brokers.all(b, b.serving ? !has_symptom(b, 'unregistered') && !has_symptom(b, 'disk_full') : has_symptom(b, 'empty_disk'))
    for: parameters.offline_for
    cooldown: 30m
    limit: 3 per 24h
autonomy: approve
deadline: 2h
locks: [cluster]

properties:
  - before: { first: accept_loss, then: elect }
  - before: { first: assess_again, then: elect }
  - never: { step: elect, unless: quorum_is_up }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: ZooKeeper or the controllers have a quorum
    ensure: quorum_is_up
    else: "No action taken on ${{ cluster.name }}: no leader can be elected without a quorum. Restore the quorum first."
  - id: check
    title: Check the brokers
    probe: { targets: brokers, kafka: { ask: [metadata] } }
    timeout: 10s
  - title: A broker is serving
    ensure: steps.check.results.exists(r, r.serving)
  - title: Select the broker to ask
    set: { asked: "[steps.check.results.sortBy(r, r.problem != '')[0].target]" }
  - id: assess
    title: Find the offline partitions and their remaining replicas
    probe: &assessment { targets: asked, kafka: { ask: [replication, election] } }
    timeout: 1m
  - title: Does every partition have a leader?
    if: size(before.offline_partitions) == 0
    then:
      - finish: &online { outcome: not_needed, message: every partition has a leader }
  - title: An offline partition has a live replica
    ensure: size(before.election_losses) > 0
    else: >-
      No action taken on ${{ cluster.name }}: no live broker has a replica of ${{ before.unrecoverable_partitions }}. Start
      their broker. If its disk is lost, runbook replace_broker_disk brings them back empty.
  - id: accept_loss
    title: Elect replicas that are out of sync, and lose records?
    approve:
      message: |
        Offline partitions in ${{ cluster.name }}: ${{ before.offline }}. An unclean election brings these back, and loses acknowledged records for good:
        ${{ before.election_losses.join('\n') }}
        If a broker with an in-sync replica can return with its disk, deny this and start it: that loses nothing.
        Brokers with a problem: ${{ problems(steps.check.results) }}
      from: [role:kafka_owner, role:sre]
      needed: 2
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: assess_again
    title: Assess the partitions after the approval
    probe: *assessment
    timeout: 1m
  - title: Have they come back?
    if: size(after.offline_partitions) == 0
    then:
      - finish: *online
  - title: The loss is the one that was approved
    ensure: after.election_plan == before.election_plan && after.election_losses == before.election_losses
    else: >-
      No action taken on ${{ cluster.name }}: the offline partitions or their replicas changed during the approval. Run
      this runbook again to see the current loss.
  - id: elect
    title: Hold the unclean election
    run:
      targets: asked
      command:
        - sh
        - -c
        # selfheal: allow RB0404 because two approvers have seen the partitions and their loss
        - >-
          cat | "$1/kafka-leader-election.sh" --bootstrap-server "$2" ${3:+--admin.config "$3"}
          --election-type unclean --path-to-json-file /dev/stdin
        - unclean-election
        - ${{ settings.kafka_bin }}
        - ${{ settings.bootstrap }}
        - ${{ settings.command_config }}
      stdin: ${{ before.election_plan }}
      effect: moves_data
    require: quorum_is_up
    timeout: 5m
  - id: have_leaders
    title: Wait until these partitions have a leader
    wait: { targets: asked, kafka: { ask: [replication] }, until: result.offline <= before.offline - size(before.election_losses) }
    timeout: 5m
  - title: No other partition is offline
    ensure: steps.have_leaders.results.all(r, r.offline == 0)
    else: >-
      ${{ size(before.election_losses) }} partitions of ${{ cluster.name }} have a leader again, and lost records:
      ${{ before.election_losses }}. These are still offline: ${{ steps.have_leaders.results[0].offline_partitions }}.
      Run this runbook again, or replace_broker_disk if they have no live replica.
  - finish:
      outcome: succeeded
      severity: warning
      message: >-
        Every partition of ${{ cluster.name }} has a leader again, and records were lost. Tell the owners of these topics,
        whose consumers may need their offsets reset: ${{ before.election_losses }}
