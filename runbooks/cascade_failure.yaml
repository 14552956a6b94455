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
  does not come back is escalated, and does not keep the others down.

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
  found: steps.look.results
  to_start: >-
    steps.look_again.results.filter(r, r.start_position >= 0 && !(r.target.name in run.left_out)
    && (!run.unattended || r.objection == ''))
  started: "node in first ? first : [node]"
  is_down: "!(r.finding in ['', 'sick_leader', 'offline_directory', 'lagging'])"
  is_coming: "!is_down || r.finding == 'starting'"
  # An unattended run leaves the starts that need an approval, and new crashes, to the next run.
  remaining: steps.look_at_the_end.results.filter(r, is_down && (r.target in fallen || !run.unattended || r.repair != 'start'))
  # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
  session_expiry: settings.zookeeper_session_timeout + duration('3s')
  startable: brokers.filter(b, symptom(b, 'focus') == 'brokers' && symptom(b, 'repair') == 'start')
  has_crashes: startable.exists(b, has_symptom(b, 'crashed'))
  is_ours: >-
    !has_crashes && (size(startable) > 0 || !settings.one_runbook_per_incident || !brokers.exists(b, has_symptom(b, 'focus')))
  objections: startable.map(b, symptom(b, 'objection'))

triggers:
  # Their service managers will not restart them, so there is nothing to wait for.
  - title: Brokers have crashed
    condition: has_crashes
    objection: &objection "size(objections) == 0 || '' in objections ? '' : objections[0]"
    for: 3s
    cooldown: 1h
    limit: 2 per 24h
  # An unreachable broker is unknown, not down.
  - title: More than the threshold of brokers are down
    condition: size(brokers.filter(b, b.health == 'down')) * 100 > parameters.threshold_percentage * size(brokers) && is_ours
    objection: *objection
    for: 15s
    cooldown: 1h
    limit: 2 per 24h
  - title: At least two brokers are down
    condition: (size(brokers.filter(b, b.health == 'down')) >= 2 || size(startable) > 0) && is_ours
    objection: *objection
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
        probe: &assess { targets: brokers, kafka: { ask: [assessment] } }
        timeout: 20s
        if_failed: fail
      - title: Does every broker run?
        if: found.all(r, is_coming)
        then:
          - finish: { outcome: not_needed, message: every broker accepts connections or is starting }
      - title: The brokers have a quorum, or bring their own
        ensure: found.all(r, r.focus != 'quorum')
        else: >-
          No action taken on the brokers of ${{ cluster.name }}: a broker that starts without a quorum exits, and
          ${{ size(ensemble) > 0 ? 'ZooKeeper has' : 'its controllers have' }} no quorum. Restore it first with
          runbook ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
          ${{ found.filter(r, is_down).map(r, r.evidence).join('; ') }}
      - title: A start can help
        ensure: found.exists(r, r.repair == 'start')
        else: "No action taken on ${{ cluster.name }}, because no start can help: ${{ found.filter(r, is_down).map(r, r.evidence).join('; ') }}"
      - id: announce_start
        title: Announce the recovery
        when: "!run.unattended"
        notify:
          channels: [oncall]
          severity: critical
          message: >-
            Brokers ${{ found.filter(r, is_down).map(r, r.target) }} of ${{ cluster.name }} are down. A conservative
            recovery begins ${{ found.exists(r, r.repair == 'start' && r.restores_writes) ? 'now, because writes are refused'
            : 'in ' + string(parameters.settle_time) + ' if no other broker fails' }}.
      - title: Wait for further failures, and for the old ZooKeeper sessions to expire
        pause: >-
          [found.exists(r, r.repair == 'start' && r.restores_writes) ? duration('0s') : parameters.settle_time,
          size(ensemble) > 0 ? session_expiry : duration('0s')].max()
      - id: look_again
        title: Check the brokers again
        probe: *assess
        timeout: 20s
      - title: Have the brokers recovered on their own?
        if: steps.look_again.results.all(r, is_coming)
        then:
          - finish:
              outcome: not_needed
              severity: warning
              message: The brokers of ${{ cluster.name }} recovered on their own. No action taken.
      - title: No other broker has failed
        ensure: >-
          to_start.exists(r, r.restores_writes)
          || steps.look_again.results.filter(r, is_down).all(s, found.exists(r, r.target == s.target && is_down))
      - title: Order the brokers, those that restore writes first
        set:
          fallen: to_start.sortBy(r, r.start_position).map(r, r.target)
          first: to_start.filter(r, r.restores_writes).sortBy(r, r.start_position).map(r, r.target)
      - title: A broker can be started
        ensure: size(fallen) > 0
        else: "No action taken on ${{ cluster.name }}: ${{ steps.look_again.results.filter(r, is_down).map(r, r.objection).join('; ') }}"

  - id: recover_brokers
    title: Start the brokers, one at a time
    for_each: { as: node, in: fallen }
    steps:
      - id: take_load
        title: Give the recovered brokers time to take their load, unless writes are refused
        when: node != fallen[0] && !(node in first) && parameters.inter_recovery_delay > duration('0s')
        wait: { targets: node, kafka: { ask: [assessment] }, until: result.restores_writes, every: 10s }
        timeout: parameters.inter_recovery_delay
        if_timed_out: continue
      - id: check_broker
        title: Check the broker again
        when: node != fallen[0]
        probe: { targets: node, kafka: { ask: [assessment] } }
        timeout: 20s
      - id: start_broker
        title: Start the broker
        when: node == fallen[0] || steps.check_broker.results.all(r, r.repair == 'start' && (!run.unattended || r.objection == ''))
        run: { targets: node, service: kafka, do: start }
        # A broker that starts without a quorum exits, unless it is one of the voters.
        require: "quorum_is_up || 'kraft_controller' in node.roles"
        timeout: 2m
        retry: { attempts: 2, backoff: fixed, initial: 10s }
        if_failed: continue
        if_timed_out: continue
      - title: Can the broker serve yet?
        if: "!(node in first) || node == first[size(first) - 1]"
        then:
          - id: broker_recovers
            title: Wait until the cluster lists the broker as alive, or it has exited
            wait: { targets: started, kafka: { ask: [metadata, process] }, until: result.serving || result.exited, consecutive: 3 }
            timeout: parameters.validation_timeout   # includes log recovery after an unclean shutdown
            if_timed_out: continue
          # Only its own replicas count, because the cluster's counts may not improve until the last broker is back.
          # Partitions without a leader wait for their last in-sync replica, which may be on a later broker.
          - id: broker_catches_up
            title: Wait until its replicas are in sync
            when: steps.broker_recovers.succeeded
            wait:
              targets: started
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

  - title: Validate the cluster
    steps:
      - id: look_at_the_end
        title: Check every broker
        probe: *assess
        timeout: 20s
      - title: No broker remains down
        ensure: size(remaining) == 0
        else: >-
          ${{ remaining.map(r, r.evidence).join('; ') }}.
          ${{ remaining.exists(r, r.finding == 'empty_disk') ? 'For an empty disk, use runbook replace_broker_disk. ' : '' }}Brokers
          of ${{ cluster.name }} that serve again: ${{ steps.look_at_the_end.results.filter(r, r.target in fallen && !is_down).map(r, r.target) }}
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
          message: "${{ cluster.name }} has recovered after ${{ run.elapsed }}. Brokers started: ${{ fallen }}"
