# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: cascade_failure
title: Recover several failed brokers, one at a time
severity: critical
owner: kafka-platform
description: |
  Recovers a cluster in which two or more brokers are down. The cause may still be present, and a starting broker adds
  replication load to the remaining ones. The runbook therefore waits until no more brokers fail, then starts one broker
  at a time and waits for it to serve and catch up. It escalates at the first broker that does not come back.

  A combined node (broker and KRaft controller in one process) cannot serve until a majority of the controllers is
  running. If the quorum was lost with the brokers, the nodes that it needs are started first, with no pause between
  them.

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
  one_runbook_per_incident:
    type: bool
    default: false
    description: Whether all Kafka runbooks are watched, so that each trigger leaves the incidents of the others alone

targets:
  ensemble: { role: zookeeper }            # empty in a KRaft cluster, which has controllers instead
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  spare_voters: size(controllers) - quorum(controllers)
  fallen_voters: steps.look.results.filter(r, !r.open && 'kraft_controller' in r.target.roles)
  down: steps.look_again.results.filter(r, !r.open).map(r, r.target)
  started: "node in first ? first : [node]"
  # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
  session_expiry: settings.zookeeper_session_timeout + duration('3s')
  # A start helps neither a broker that is starting, nor one whose disk is full or empty.
  needs_start: "!has_symptom(b, 'starting') && !has_symptom(b, 'disk_full') && !has_symptom(b, 'empty_disk')"
  # Combined nodes get their quorum back from this runbook, and the others from their own.
  is_our_incident: >-
    !settings.one_runbook_per_incident || size(brokers.filter(b, b.health == 'down' && needs_start)) >= 2
    && (quorum_is_up || controllers.exists(n, 'kafka_broker' in n.roles))

triggers:
  # An unreachable broker is unknown, not down. Neither trigger fires while too many brokers are unknown.
  - title: More than the threshold of brokers are down
    condition: size(brokers.filter(b, b.health == 'down')) * 100 > parameters.threshold_percentage * size(brokers) && is_our_incident
    for: 15s
    cooldown: 1h
    limit: 2 per 24h
  - title: At least two brokers are down
    condition: size(brokers.filter(b, b.health == 'down')) >= 2 && is_our_incident
    for: 1m
    cooldown: 1h
    limit: 2 per 24h
autonomy: approve
mass_failure: true
fresh: 5s
deadline: 4h
locks: [cluster]

properties:
  - never: { step: start_broker, unless: "size(ensemble) == 0 || has_quorum(ensemble)" }
  - never:
      step: start_broker
      unless: size(controllers) == 0 || has_quorum(controllers) || controllers.exists(n, 'kafka_broker' in n.roles)
  - at_most: { down_by_us: 0, of: brokers }
  - before: { first: announce_start, then: start_broker }
  - before: { first: look_again, then: start_broker }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 4h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: Assess the failure
    steps:
      - id: look
        title: Check every broker before changing anything
        probe: { targets: brokers, tcp: { port: broker } }
        timeout: 10s
        if_failed: fail
      - title: Does every broker accept connections?
        if: steps.look.results.all(r, r.open)
        then:
          - finish: { outcome: not_needed, message: every broker accepts connections }
      - title: Must the quorum be up before the brokers start?
        if: size(controllers) == 0 || size(fallen_voters) <= spare_voters
        then:
          - title: ZooKeeper or the controllers have a quorum
            ensure: quorum_is_up
            else: >-
              No action taken on the brokers of ${{ cluster.name }}: a broker that starts without a quorum exits, and
              ${{ size(ensemble) > 0 ? 'ZooKeeper has' : 'its controllers have' }} no quorum. Restore it first with
              runbook ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
      - id: announce_start
        title: Announce the recovery
        notify:
          channels: [oncall]
          severity: critical
          message: >-
            Brokers ${{ steps.look.results.filter(r, !r.open).map(r, r.target) }} of ${{ cluster.name }} are down. A
            conservative recovery, one broker at a time, begins in ${{ parameters.settle_time }} if no other broker fails.
      - title: Wait for further failures
        pause: "size(ensemble) > 0 ? [parameters.settle_time, session_expiry].max() : parameters.settle_time"
      - id: look_again
        title: Check the brokers again
        probe: { targets: brokers, tcp: { port: broker } }
        timeout: 10s
      - title: Have the brokers recovered on their own?
        if: steps.look_again.results.all(r, r.open)
        then:
          - finish:
              outcome: not_needed
              severity: warning
              message: The brokers of ${{ cluster.name }} recovered on their own. No action taken.
      - title: No other broker has failed
        ensure: steps.look.results.filter(r, r.open).all(r, steps.look_again.results.exists(s, s.target == r.target && s.open))
    if_unknown:                            # an unreachable broker may still be serving clients
      escalate: >-
        No action taken on ${{ cluster.name }}: too many nodes are unreachable, so their state is unknown. Check the
        network. Details: ${{ run.reason }}

  - title: Recover the brokers
    steps:
      # An empty broker could be elected as a leader, and the other replicas would then be truncated to match. A disk that
      # cannot be checked may be empty too.
      - id: find_empty_disks
        title: Look for empty log directories
        when: down.exists(b, 'log_dirs' in b.labels)
        probe: { targets: "down.filter(b, 'log_dirs' in b.labels)", kafka_storage: {} }
        timeout: 1m
      - title: Select the brokers with an empty disk, which are not started
        set:
          empty: "steps.find_empty_disks.succeeded ? steps.find_empty_disks.results.filter(r, r.problem != '' || !r.has_data).map(r, r.target) : []"
      - title: Select the combined nodes that a controller majority needs
        set:
          first: >-
            cel.bind(voters, down.filter(b, 'kraft_controller' in b.roles),
            size(voters) == 0 ? voters : voters.filter(b, !(b in empty))
            .slice(0, math.least(size(voters) - size(voters.filter(b, b in empty)), math.greatest(0, size(voters) - spare_voters))))
      - title: Order the brokers that are down, those nodes first
        set: { fallen: "down.filter(b, !(b in empty)).sortBy(b, b.name).sortBy(b, !(b in first))" }
      - id: recover_brokers
        title: Start the brokers, one at a time
        for_each: { as: node, in: fallen }
        steps:
          - title: Give the recovered brokers time to take their load
            when: node != fallen[0] && !(node in first)
            pause: parameters.inter_recovery_delay
          - id: start_broker
            title: Start the broker
            run: { targets: node, service: kafka, do: start }
            # A broker that starts without a quorum exits. The run also stops if another broker has failed since.
            require: >-
              node in first ? brokers.filter(b, !(b in fallen + empty)).all(b, b.answered)
              : quorum_is_up && brokers.filter(b, !(b in empty) && (!(b in fallen) || b in first || b.name < node.name)).all(b, b.serving)
            timeout: 2m
            retry: { attempts: 2, backoff: fixed, initial: 10s }
          - title: Can the broker serve yet?
            if: "!(node in first) || node == first[size(first) - 1]"
            then:
              - id: broker_recovers
                title: Wait until the cluster lists the broker as alive
                wait: { targets: started, kafka: { ask: [metadata, process] }, until: result.serving, abort_if: result.exited, consecutive: 3 }
                timeout: parameters.validation_timeout   # includes log recovery after an unclean shutdown
              # Only its own replicas count, because the cluster's counts may not improve until the last broker is back.
              # Partitions without a leader wait for their last in-sync replica, which may be on a later broker.
              - id: broker_catches_up
                title: Wait until its replicas are in sync
                wait:
                  targets: started
                  kafka: { ask: [replication] }
                  until: result.serving && result.lagging_replicas == 0
                  consecutive: 2
                timeout: parameters.validation_timeout
                if_timed_out:              # catching up can take hours, so do not leave the other brokers down
                  - id: tell_it_is_behind
                    title: Warn that the broker is behind
                    notify:
                      channels: [oncall]
                      severity: warning
                      message: >-
                        ${{ node }} of ${{ cluster.name }} has not caught up after ${{ parameters.validation_timeout }}
                        (replicas behind: ${{ steps.broker_catches_up.results.map(r, r.lagging_replicas) }}). The
                        recovery continues if it is still serving.

  - title: Validate the cluster
    steps:
      - title: No broker has an empty disk
        ensure: size(empty) == 0
        else: >-
          ${{ empty }} of ${{ cluster.name }} were not started, because they may not have their data:
          ${{ steps.find_empty_disks.results.filter(r, r.target in empty).map(r, r.target.name + ': ' + (r.problem != '' ? r.problem : r.details)) }}.
          For an empty disk, use runbook replace_broker_disk. Brokers started: ${{ fallen }}
      - id: validate_cluster
        title: Wait until all brokers serve and all partitions are fully replicated
        wait:
          targets: brokers
          kafka: { ask: [metadata, replication] }
          until: results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
          every: 10s
          consecutive: 3
        timeout: 30m
      - title: The quorum is still up      # brokers keep serving after it is lost
        ensure: quorum_is_up
      - finish:
          outcome: succeeded
          message: "${{ cluster.name }} has recovered after ${{ run.elapsed }}. Brokers started: ${{ fallen }}"
