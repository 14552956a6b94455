# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: cascade_failure
title: Recover several failed brokers, one at a time
severity: critical
owner: kafka-platform
description: |
  Recovers a cluster in which two or more brokers are down. The cause may still be present, and a starting broker adds
  replication load to the remaining ones. The runbook therefore waits until no more brokers fail, then starts one broker
  at a time and waits for it to serve and catch up.

  It does not pause while a start would restore writes. Such brokers are started first and together, like the combined
  nodes (broker and KRaft controller in one process) of a lost quorum. A broker that is unreachable, lacks its data or
  does not come back is escalated, and does not keep the others down. A broker with a shorter log waits until one with
  the longer log serves, because the first to start leads, and the others truncate their logs to match it.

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
    description: The percentage of down brokers above which recovery starts after 15s instead of 1m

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
  found: kafka_summary(steps.look.results)
  settled: kafka_summary(steps.look_again.results)
  at_the_end: kafka_summary(steps.look_at_the_end.results)
  left_to_other_runs: "at_the_end.starting + (run.unattended ? at_the_end.to_start : [])"
  settling: "size(found.urgent) > 0 ? duration('0s') : parameters.settle_time"
  session_left: settings.zookeeper_session_timeout + duration('3s') - settling
  # For the triggers. An unreachable broker is unknown, not down.
  shares_incidents: settings.one_runbook_per_incident
  down: brokers.filter(b, b.health == 'down' && (!shares_incidents || symptom(b, 'focus') in ['', 'brokers']))
  startable: brokers.filter(b, start_kind(b) == 'together')
  has_crashes: startable.exists(b, has_symptom(b, 'crashed'))

triggers:
  # Their service managers will not restart them, so there is nothing to wait for.
  - title: Brokers have crashed
    condition: has_crashes
    objection: start_objection(startable)
    for: 3s
    cooldown: 1h
    limit: 2 per 24h
  - title: More than the threshold of brokers are down
    condition: size(down) * 100 > parameters.threshold_percentage * size(brokers) && !has_crashes
    objection: start_objection(startable)
    for: 15s
    cooldown: 1h
    limit: 2 per 24h
  - title: At least two brokers are down
    condition: (size(down) >= 2 || size(startable) > 0) && !has_crashes
    objection: start_objection(startable)
    for: 1m
    cooldown: 1h
    limit: 2 per 24h
autonomy: approve
mass_failure: true
fresh: 5s
deadline: 4h
locks: [{ name: cluster, sharing: borrows }]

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
        probe: &assess { targets: brokers, kafka: { ask: [assessment] } }
        timeout: 20s
        if_failed: fail
      - title: Does every broker run?
        if: found.all_run
        then:
          - finish: { outcome: not_needed, message: every broker accepts connections or is starting }
      - title: The brokers have a quorum, or bring their own
        ensure: "!found.lacks_quorum"
        else: >-
          No action taken on the brokers of ${{ cluster.name }}: a broker that starts without a quorum exits, and
          ${{ size(ensemble) > 0 ? 'ZooKeeper has' : 'its controllers have' }} no quorum. Restore it first with
          runbook ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
          ${{ found.faults }}
      - title: A start can help
        ensure: size(found.to_start) > 0
        else: "No action taken on ${{ cluster.name }}, because no start can help. ${{ found.faults }}"
      - id: announce_start
        title: Announce the recovery
        when: "!run.unattended"
        notify:
          channels: [oncall]
          severity: critical
          message: >-
            Brokers ${{ found.down }} of ${{ cluster.name }} are down. A conservative recovery begins
            ${{ size(found.urgent) > 0 ? 'now, because writes are refused'
            : 'in ' + string(parameters.settle_time) + ' if no other broker fails' }}.
      - id: settle
        title: Wait for further failures, unless writes are refused
        pause: settling
      # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
      - id: sessions_expire
        title: Wait until their old registrations in ZooKeeper are gone
        when: size(ensemble) > 0 && session_left > duration('0s')
        wait: { targets: found.to_start, kafka: { ask: [assessment] }, until: "!result.member", every: 1s }
        timeout: session_left
        if_timed_out: continue             # by then the sessions have expired, even if that cannot be read
      - id: look_again
        title: Check the brokers again
        probe: *assess
        timeout: 20s
      - title: Have the brokers recovered on their own?
        if: settled.all_run
        then:
          - finish:
              outcome: not_needed
              severity: warning
              message: The brokers of ${{ cluster.name }} recovered on their own. No action taken.
      - title: No other broker has failed
        ensure: size(settled.urgent) > 0 || settled.down.all(b, b in found.down)
        else: "No action taken on ${{ cluster.name }}, because brokers are still failing. ${{ settled.faults }}"
      # An unattended run leaves the starts that need an approval to the next run, which asks.
      - title: Select the brokers to start
        set:
          fallen: >-
            settled.to_start.filter(b, !(b.name in run.left_out) && !(run.unattended && b in settled.need_approval))
      - title: A broker can be started
        ensure: size(fallen) > 0
        else: "No action taken on ${{ cluster.name }}. ${{ settled.faults }} ${{ settled.objections }}"
      - title: Those that restore writes start first, and together
        set:
          first: fallen.filter(b, b in settled.urgent)
          second: fallen.filter(b, b in settled.urgent_next)

  - id: recover_brokers
    title: Start the brokers, one at a time
    for_each: { as: node, in: fallen, keep_going: true }
    steps:
      - id: take_load
        title: Give the recovered brokers time to take their load, unless writes are refused
        when: node != fallen[0] && !(node in first + second) && parameters.inter_recovery_delay > duration('0s')
        wait: { targets: node, kafka: { ask: [assessment] }, until: result.restores_writes, every: 10s }
        timeout: parameters.inter_recovery_delay
        if_timed_out: continue
      - id: check_broker
        title: Check the broker again
        when: node != fallen[0]
        probe: { targets: node, kafka: { ask: [assessment] } }
        timeout: 20s
      - id: before_start
        when: &is_to_start node == fallen[0] || node in kafka_summary(steps.check_broker.results).to_start
        call: { hook: before_start, with: { node: node } }
      - id: start_broker
        title: Start the broker
        when: *is_to_start
        run: { targets: node, service: kafka, do: start }
        # A broker that starts without a quorum exits, unless it is one of the voters.
        require: "quorum_is_up || 'kraft_controller' in node.roles"
        timeout: 2m
        retry: { attempts: 2, backoff: fixed, initial: 10s }
        if_failed: continue
        if_timed_out: continue
      - title: Can the broker serve yet?
        if: "node in first ? node == first[size(first) - 1] : !(node in second) || node == second[size(second) - 1]"
        then:
          - id: broker_recovers
            title: Wait until the cluster lists the broker as alive, or it has exited
            wait:
              targets: &started "node in first ? first : node in second ? second : [node]"
              kafka: { ask: [metadata, process] }
              until: result.serving || result.exited
              consecutive: 3
            timeout: parameters.validation_timeout   # includes log recovery after an unclean shutdown
            if_timed_out: continue
          # Only its own replicas count, because the cluster's counts may not improve until the last broker is back.
          # Partitions without a leader wait for their last in-sync replica, which may be on a later broker.
          - id: broker_catches_up
            title: Wait until its replicas are in sync
            when: steps.broker_recovers.succeeded && !(node in first && size(second) > 0)
            wait:
              targets: *started
              kafka: { ask: [replication] }
              until: "!result.answered || result.serving && result.lagging_replicas == 0"
              consecutive: 2
            timeout: parameters.validation_timeout
            if_timed_out:                  # catching up can take hours, so do not leave the other brokers down
              - id: tell_it_is_behind
                title: Warn that the broker is behind
                notify:
                  channels: [oncall]
                  severity: warning
                  message: >-
                    ${{ node }} of ${{ cluster.name }} has not caught up after ${{ parameters.validation_timeout }}
                    (replicas behind: ${{ steps.broker_catches_up.results.map(r, r.lagging_replicas) }}). The
                    recovery continues.
                next: continue

  - title: Validate the cluster
    steps:
      - id: look_at_the_end
        title: Check every broker
        probe: *assess
        timeout: 20s
      - title: No broker remains down, except those that another run starts
        ensure: at_the_end.down.all(b, b in left_to_other_runs && !(b in fallen))
        else: "${{ at_the_end.faults }} The run tried to start ${{ fallen }} of ${{ cluster.name }}."
      - id: validate_cluster
        title: Wait until the brokers serve and their replicas are in sync
        wait:
          targets: fallen
          kafka: { ask: [metadata, replication] }
          until: result.serving && result.lagging_replicas == 0 && result.offline_replicas == 0
          abort_if: "!result.answered || result.offline_replicas > 0"
          every: 10s
          consecutive: 3
        timeout: 30m
      - title: The quorum is still up      # brokers keep serving after it is lost
        ensure: quorum_is_up
      - finish:
          outcome: succeeded
          message: >-
            ${{ cluster.name }} has recovered after ${{ run.elapsed }}. Brokers started: ${{ fallen }}.
            ${{ at_the_end.faults }}
