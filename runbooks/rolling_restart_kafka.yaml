# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: rolling_restart_kafka
title: Restart the brokers one at a time, the active controller last
severity: warning
owner: kafka-platform
description: |
  Restarts every broker, one at a time. The active controller goes last, so that the controller role moves only once.

  Each restart takes one replica of many partitions offline. The next broker is therefore restarted only after all
  partitions have been fully replicated for a while; an open port or a running process does not show that. The run stops
  at the first broker that does not come back.

  A broker that was killed recovers its logs at startup, and its port stays closed until it has finished. It gets 30
  minutes for this and is not restarted, because recovery would start over.

parameters:
  between:
    type: duration
    default: 1m
    description: The pause after a broker is back, so that clients can reconnect before the next restart
  canary:
    type: string
    default: ""
    description: A program on the brokers that exits 0 while clients are healthy; empty for none
  allow_blocked_writes:
    type: bool
    default: false
    description: >-
      Restart even if some partitions need all replicas (min.insync.replicas), so that acks=all writes fail during each
      restart

# Site-wide values. The configuration sets them once for all runbooks.
settings:
  kafka_bin:
    type: string
    default: /opt/kafka/bin
    description: The directory of Kafka's command-line tools on the brokers
  bootstrap:
    type: string
    default: localhost:9092
    description: The bootstrap server for Kafka's tools, as reached from a broker
  command_config: { type: string, default: "", description: "A client properties file on the brokers, for a listener with SASL or TLS" }

targets:
  ensemble: { role: zookeeper }            # empty in a KRaft cluster, which has controllers instead
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  found: steps.look.results
  controller_last: found.sortBy(r, r.target.name).sortBy(r, r.controller).map(r, r.target)

autonomy: observe                          # a planned change, never triggered automatically
fresh: 5s
deadline: 12h
locks: [cluster]

properties:
  - never: { step: restart_broker, unless: "brokers.all(b, b.serving)" }
  - never: { step: restart_broker, unless: "size(ensemble) == 0 || has_quorum(ensemble)" }
  - before: { first: nothing_is_moved, then: restart_broker }
  - at_most: { down_by_us: 1, of: brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 12h }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: Check the cluster
    if_unknown:
      severity: warning
      escalate: >-
        No broker of ${{ cluster.name }} was restarted: its reassignments or min.insync.replicas are unknown. The cluster
        needs a quorum, and the probe's user needs DESCRIBE on the cluster and DESCRIBE_CONFIGS on its topics.
        ${{ problems(found) }}
    steps:
      - id: look
        title: Find the controller, and read the state of the partitions
        probe:
          targets: brokers
          expect_targets: 3..1000          # with two, each restart leaves partitions with a single replica
          kafka: { ask: [metadata, replication, min_isr] }
        timeout: 10s
        if_failed: fail
      - title: All partitions are fully replicated
        ensure: found.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
        else: &not_whole
          severity: warning
          escalate: >-
            No broker of ${{ cluster.name }} was restarted: some partitions may be under-replicated (see runbook
            under_replicated_partitions). ${{ found.filter(r, !r.serving).map(r, r.target.name + ' is not serving. ').join('') }}Under-replicated
            partitions: ${{ found.filter(r, r.answered).map(r, r.under_replicated).max() }}. ${{ problems(found).join('; ') }}
        if_unknown: *not_whole
      - title: No partition is being moved # a restart would delay the reassignment
        ensure: found.all(r, r.reassigning == 0)
        else:
          severity: warning
          escalate: >-
            No broker of ${{ cluster.name }} was restarted: ${{ found.map(r, r.reassigning).max() }} partitions are being moved.
            To list them, run kafka-reassign-partitions from ${{ settings.kafka_bin }} with --bootstrap-server ${{ settings.bootstrap }} --list
            ${{ settings.command_config == '' ? '' : '--command-config ' + settings.command_config }}
      - title: Every partition accepts writes with one replica offline
        ensure: parameters.allow_blocked_writes || found.all(r, r.need_all_replicas == 0)
        else:
          severity: warning
          escalate: >-
            No broker of ${{ cluster.name }} was restarted: ${{ found.map(r, r.need_all_replicas).max() }} partitions need all
            of their replicas (min.insync.replicas), so each restart would block their acks=all writes. Lower
            min.insync.replicas, or accept that with --param allow_blocked_writes=true.

  - id: warn_of_single_replicas
    title: Name the topics that have one replica
    when: found.exists(r, size(r.single_replica_topics) > 0)
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        These topics of ${{ cluster.name }} have partitions with one replica, which are offline while their broker restarts:
        ${{ found[0].single_replica_topics }}. To stop the roll: selfheal cancel ${{ run.id }}
  - id: nothing_is_moved
    title: Announce the restart
    notify:
      channels: [oncall]
      message: "Restarting the brokers of ${{ cluster.name }}, the controller last: ${{ controller_last }}"
  - id: roll
    title: Restart each broker
    for_each: { as: broker, in: controller_last }
    steps:
      # The cluster must have recovered from the last restart: three successful probes in a row, ten seconds apart.
      - id: everything_in_sync
        title: Wait until all brokers are serving and all partitions are fully replicated
        wait:
          targets: brokers
          kafka: { ask: [metadata, replication] }
          until: results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0 && r.reassigning == 0)
          every: 10s
          consecutive: 3
        timeout: 30m
      - { id: before_stop, call: { hook: before_stop, with: { node: broker } } }
      - id: restart_broker
        title: Restart the broker
        run: { targets: broker, service: kafka, do: restart, hook: while_stopped }
        # A broker that starts without a quorum blocks and exits. No broker is restarted while another one is down.
        require: brokers.all(b, b.serving) && quorum_is_up
        timeout: 30m                       # it hands over leadership and flushes its logs, and then loads them again
        verify: { kafka: { ask: [metadata, process] }, expect: result.serving, abort_if: result.exited, every: 5s }
      - id: it_is_in_sync
        title: Wait until its replicas have caught up
        wait:
          targets: brokers
          kafka: { ask: [metadata, replication] }
          until: results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
          every: 10s
          consecutive: 3
        timeout: 30m
      - { id: after_recovery, call: { hook: after_recovery, with: { node: broker } } }
      - title: Let the clients return
        pause: parameters.between
      - id: clients_are_served
        title: Check that clients are healthy
        when: parameters.canary != ''
        wait: { targets: broker, ssh: { command: ["${{ parameters.canary }}"] }, until: result.exit_status == 0, every: 10s, consecutive: 3 }
        timeout: 5m
  - finish:
      outcome: succeeded
      message: >-
        All ${{ size(brokers) }} brokers of ${{ cluster.name }} were restarted in ${{ run.elapsed }}. Partition
        leadership returns to the preferred brokers within five minutes, unless 'auto.leader.rebalance.enable' is off.
