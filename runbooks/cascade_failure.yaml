# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Recovers a cluster in which two or more brokers are down. The cause may still be present, and a starting broker adds
# replication load to the remaining ones. The runbook therefore waits until no more brokers fail, then starts one broker
# at a time and waits for it to serve and catch up. It escalates at the first broker that does not come back.
#
# A combined node (broker and KRaft controller in one process) cannot serve until a majority of the controllers is
# running. If the quorum was lost with the brokers, the nodes that it needs are started first, with no pause between
# them.
runbook: cascade_failure
title: Recover several failed brokers, one at a time
severity: critical
owner: kafka-platform

parameters:
  settle_time:
    type: duration
    default: 30s
    description: How long to wait for further failures before starting the first broker
  inter_recovery_delay:
    type: duration
    default: 120s
    description: The pause between validating one broker and starting the next
  validation_timeout:
    type: duration
    default: 300s
    description: How long a started broker may take to serve, and then to catch up
  threshold_percentage:
    type: int
    default: 50
    description: The percentage of down brokers above which recovery starts after 15s; two down brokers start it after 1m

settings:
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }

targets:
  ensemble: { role: zookeeper }            # empty in a KRaft cluster, which has controllers instead
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

triggers:
  # An unreachable broker is unknown, not down. Neither trigger fires while too many brokers are unknown.
  - condition: size(brokers.filter(b, b.health == 'down')) * 100 > parameters.threshold_percentage * size(brokers)
    for: 15s
    cooldown: 1h
    limit: 2 per 24h
  - condition: size(brokers.filter(b, b.health == 'down')) >= 2
    for: 1m
    cooldown: 1h
    limit: 2 per 24h
autonomy: approve
mass_failure: true
fresh: 5s
deadline: 4h
locks: [cluster]

properties:
  - never: { step: start_broker, unless: "size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - never:
      step: start_broker
      unless: >-
        size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers)
        || controllers.exists(n, 'kafka_broker' in n.roles)
  - at_most: { down_by_us: 0, of: brokers }
  - before: { first: announce_start, then: start_broker }
  - before: { first: look_again, then: start_broker }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 4h5m }
  - possible: { ends: succeeded }

steps:
  - id: look
    title: Check every broker before changing anything
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 10s

  - id: who_is_down
    choose:
      - when: steps.look.results.all(r, r.open)
        next: not_needed
      - when: >-
          size(steps.look.results.filter(r, !r.open && 'kraft_controller' in r.target.roles)) > size(controllers) - quorum(controllers)
          && size(controllers) > 0
        next: announce_start               # starting these nodes restores the quorum
      - when: >-
          (size(ensemble) > 0 && size(ensemble.filter(n, n.serving)) < quorum(ensemble))
          || (size(controllers) > 0 && size(controllers.filter(n, n.serving)) < quorum(controllers))
        next: quorum_first
      - otherwise: announce_start
      - if_unknown: cannot_tell            # an unreachable broker may still be serving clients

  - id: announce_start
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Brokers ${{ steps.look.results.filter(r, !r.open).map(r, r.target) }} of ${{ cluster.name }} are down. A
        conservative recovery, one broker at a time, begins in ${{ parameters.settle_time }} if no other broker fails.

  # A broker that starts while its old ZooKeeper session is alive exits with NodeExists, so the pause is at least that long.
  - id: settle
    title: Wait for further failures
    pause: >-
      size(ensemble) > 0 && parameters.settle_time < settings.zookeeper_session_timeout + duration('3s')
      ? settings.zookeeper_session_timeout + duration('3s') : parameters.settle_time

  - id: look_again
    title: Check that no other broker has failed
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 10s

  - id: still_falling
    choose:
      - when: steps.look_again.results.all(r, r.open)
        next: back_by_themselves
      - when: steps.look.results.filter(r, r.open).all(r, steps.look_again.results.exists(s, s.target == r.target && s.open))
        next: needed_voters
      - otherwise: hand_over
      - if_unknown: cannot_tell

  - id: needed_voters
    title: Select the combined nodes needed for a controller majority
    set:
      first: >-
        cel.bind(down, steps.look_again.results.filter(r, !r.open && 'kraft_controller' in r.target.roles).map(r, r.target),
        size(down) == 0 ? down : down.slice(0, math.greatest(0, size(down) - (size(controllers) - quorum(controllers)))))
  - id: fallen_brokers
    title: List the down brokers, those nodes first and then by name
    set:
      fallen: steps.look_again.results.filter(r, !r.open).map(r, r.target).sortBy(b, b.name).sortBy(b, !(b in first))

  - id: recover_brokers
    title: Recover the brokers, one at a time
    for_each:
      as: node
      in: fallen
      serial: 1
      stop_after_failures: 1
    steps:
      - id: wait_between
        title: Give the recovered brokers time to take their load
        when: node != fallen[0] && !(node in first)
        pause: parameters.inter_recovery_delay

      - id: start_broker
        run: { targets: "[node]", service: kafka, do: start }
        # A broker that starts without a quorum exits. The run also stops if another broker has failed since the last
        # check.
        require: >-
          node in first ? brokers.filter(b, !(b in fallen)).all(b, b.answered)
          : (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
          && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
          && brokers.filter(b, !(b in fallen) || b in first || b.name < node.name).all(b, b.serving)
        timeout: 2m
        retry: { attempts: 2, backoff: fixed, initial: 10s }

      # The timeout includes log recovery after an unclean shutdown.
      - id: broker_recovers
        title: Wait until the cluster lists the broker as alive
        when: "!(node in first) || node == first[size(first) - 1]"
        wait:
          targets: "node in first ? first : [node]"
          kafka: { ask: [metadata] }
          until: result.serving
          every: 5s
          consecutive: 3
        timeout: parameters.validation_timeout

      # Check only this broker's replicas, because cluster-wide counts may not improve until the last broker is back.
      # Partitions without a leader do not count: they wait for their last in-sync replica, which may be on a later
      # broker.
      - id: broker_catches_up
        title: Wait until its replicas are in sync
        when: "!(node in first) || node == first[size(first) - 1]"
        wait:
          targets: "node in first ? first : [node]"
          kafka: { ask: [replication] }
          until: result.serving && result.lagging_replicas == 0
          every: 5s
          consecutive: 2
        timeout: parameters.validation_timeout
        if_timed_out: tell_it_is_behind

      # Catching up can take hours, so do not leave the other brokers down for that long.
      - id: tell_it_is_behind
        when: steps.broker_catches_up.outcome == 'timed_out'
        notify:
          channels: [oncall]
          severity: warning
          message: >-
            ${{ node }} of ${{ cluster.name }} has not caught up after ${{ parameters.validation_timeout }} (replicas
            behind: ${{ steps.broker_catches_up.results.map(r, r.lagging_replicas) }}). The recovery continues if it is
            still serving.
    if_failed: hand_over

  - id: validate_cluster
    title: Check that all brokers are serving and all partitions are online and fully replicated
    wait:
      targets: brokers
      kafka: { ask: [metadata, replication] }
      until: results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
      every: 10s
      consecutive: 3
    timeout: 30m
    if_failed: hand_over

  # Brokers keep serving after the quorum is lost, so check the quorum separately.
  - id: is_the_quorum_there
    choose:
      - when: >-
          (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
          && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
        next: announce
      - otherwise: hand_over
      - if_unknown: hand_over

  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: "${{ cluster.name }} has recovered after ${{ run.elapsed }}. Brokers started: ${{ fallen }}"
  - id: done
    finish: { outcome: succeeded }

  - id: back_by_themselves
    notify:
      channels: [oncall]
      severity: warning
      message: The brokers of ${{ cluster.name }} recovered on their own. No action taken.
  - id: nothing_to_do
    finish: { outcome: not_needed, message: the brokers recovered on their own }

  - id: quorum_first
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on the brokers of ${{ cluster.name }}:
        ${{ size(ensemble) > 0 ? 'ZooKeeper has' : 'its controllers have' }} no quorum, and a broker that starts without
        one exits. Restore the quorum first with runbook
        ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
  - id: stop_before_quorum
    finish: { outcome: escalated, message: ZooKeeper or the controllers have no quorum }

  - id: cannot_tell
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ cluster.name }}: too many nodes are unreachable, so their state is unknown. Check the
        network. Details: ${{ run.reason }}
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: every broker accepts connections }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
