# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: restart_service
title: Start or restart the service of one node, if that is safe for the cluster
severity: warning
owner: kafka-platform
description: |
  Starts or restarts the service of a single node. A restart of the wrong node or at the wrong moment causes harm, so
  the runbook checks the rest of the cluster first and saves diagnostics before it acts.

  An open port does not count as success. A member must serve this cluster's data, and the cluster must list a broker
  as alive.

parameters:
  node: { type: string, description: The name of the node in the configuration }
  settle_time:
    type: duration
    default: 30s
    description: How long the service must stay healthy for the repair to count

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
  other_members_suffice: has_quorum(ensemble, parameters.node)
  other_controllers_suffice: has_quorum(controllers, parameters.node)
  servers: (ensemble + controllers + brokers).distinct()
  dedicated_controllers: controllers.filter(n, !('kafka_broker' in n.roles))
  # The chosen node is the first target of each assessment.
  found: steps.look_at_brokers.results[0]
  rechecked: steps.check_broker_again.results[0]
  repaired: steps.assess_again.results[0]
  assessed: kafka_summary(steps.look_at_brokers.results)
  others: kafka_summary(steps.look_at_brokers.results.slice(1, size(brokers)))
  all_others_respond: size(others.responding) == size(brokers) - 1
  broker_is_down: found.finding in ['crashed', 'stopped', 'down', 'starting', 'stopping', 'crash_loop', 'full_disk']
  # A node can be both a broker and a member. If both are down, the broker comes first.
  is_member: size(member) > 0 && (size(broker) == 0 || found.finding_role == 'zookeeper')
  member_may_follow: repaired.finding_role == 'zookeeper' && repaired.repair == 'start' && !repaired.needs_backup
  metadata_label: "'metadata_dir' in chosen[0].labels ? 'metadata_dir' : 'log_dirs'"
  partitions: steps.does_the_broker_serve.results[0]
  needs_backup: steps.compare_records.succeeded && steps.compare_records.results[0].needs_backup
  backup: >-
    steps.back_up_member.succeeded ? steps.back_up_member.results[0].stdout
    : steps.back_up_controller.succeeded ? steps.back_up_controller.results[0].stdout : ''

triggers:
  # Its service manager will not restart it, so there is nothing to wait for.
  - title: A node has crashed
    for_each: { as: node, in: servers }
    condition: has_symptom(node, 'crashed') && start_kind(node) == 'alone'
    parameters: { node: node.name }
    objection: symptom(node, 'objection')
    for: 3s
    cooldown: 10m
    limit: 6 per 24h
  - title: A ZooKeeper member is down while the quorum holds
    for_each: { as: node, in: ensemble }
    condition: node.health == 'down' && !has_symptom(node, 'crashed') && has_quorum(ensemble)
    parameters: { node: node.name }
    objection: symptom(node, 'objection')
    for: 30s                               # give the node's service manager time to restart it
    cooldown: 10m
    limit: 6 per 24h
  - title: A controller is down while the quorum holds
    for_each: { as: node, in: dedicated_controllers }
    condition: node.health == 'down' && !has_symptom(node, 'crashed') && has_quorum(controllers)
    parameters: { node: node.name }
    objection: symptom(node, 'objection')
    for: 30s
    cooldown: 10m
    limit: 6 per 24h
  - title: A broker is down
    for_each: { as: node, in: brokers }
    condition: node.health == 'down' && !has_symptom(node, 'crashed') && start_kind(node) in ['alone', 'unassessed']
    parameters: { node: node.name }
    objection: symptom(node, 'objection')
    for: 1m
    cooldown: 10m
    limit: 6 per 24h
  - title: A broker hangs, is unregistered, or has dropped its followers
    for_each: { as: node, in: brokers }
    condition: >-
      symptom(node, 'repair') == 'restart' && ['hung', 'unregistered', 'sick_leader'].exists(s, has_symptom(node, s))
    parameters: { node: node.name }
    objection: symptom(node, 'objection')
    for: 1m
    cooldown: 10m
    limit: 6 per 24h
  # Log recovery can be slow. The run waits for the broker, and reports it if it does not come up.
  - title: A broker is still starting
    for_each: { as: node, in: brokers }
    condition: node.health == 'down' && has_symptom(node, 'starting')
    parameters: { node: node.name }
    for: 30m
    cooldown: 10m
    limit: 6 per 24h
  - title: One of several brokers is down, and cascade_failure may not be watched
    for_each: { as: node, in: brokers }
    condition: node.health == 'down' && start_kind(node) == 'together' && !settings.one_runbook_per_incident
    parameters: { node: node.name }
    objection: symptom(node, 'objection')
    for: 1m
    cooldown: 10m
    limit: 6 per 24h
  # The health of a node with both roles is that of its member.
  - title: A broker is down on the node of a ZooKeeper member
    for_each: { as: node, in: brokers }
    condition: "'zookeeper' in node.roles && !has_symptom(node, 'crashed') && start_kind(node) == 'alone'"
    parameters: { node: node.name }
    objection: symptom(node, 'objection')
    for: 1m
    cooldown: 10m
    limit: 6 per 24h
autonomy: approve
deadline: 2h
locks: [{ name: cluster, sharing: yields }]

properties:
  - before: { first: ask_about_broker, then: restart_broker }
  - never: { step: restart_member, unless: other_members_suffice }
  - never: { step: restart_controller, unless: other_controllers_suffice }
  - never: { step: start_broker, unless: "size(ensemble) == 0 || has_quorum(ensemble)" }
  - never: { step: start_broker, unless: "size(controllers) == 0 || has_quorum(controllers)" }
  - never: { step: restart_broker, unless: "size(ensemble) == 0 || has_quorum(ensemble)" }
  - never: { step: restart_broker, unless: "size(controllers) == 0 || has_quorum(controllers)" }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h5m }      # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: Find the node
    set:
      chosen: servers.filter(n, n.name == parameters.node)
      # A node needs only the service of its own role. A combined node is started as a broker.
      member: ensemble.filter(n, n.name == parameters.node)
      broker: brokers.filter(n, n.name == parameters.node)
      controller: dedicated_controllers.filter(n, n.name == parameters.node)
  - title: The node has a known service
    ensure: size(chosen) > 0
    else:
      severity: warning
      escalate: "No action taken on ${{ parameters.node }}: it is not a ZooKeeper member, a controller or a broker."

  - id: look_at_brokers
    title: Assess the cluster
    when: size(broker) > 0 || run.unattended
    probe: { targets: (chosen + brokers).distinct(), kafka: { ask: [assessment] } }
    timeout: 20s
  - title: Is the fault of an unattended run over, or one for another runbook?
    if: run.unattended && !(chosen[0] in assessed.repairable_alone)
    then:
      - finish: { outcome: not_needed, message: "no start or restart of this node alone helps now" }

  - title: Is it a ZooKeeper member?
    if: is_member
    then:
      - id: look_at_member
        title: Read its state and its disk
        probe: { targets: member, expect_targets: 1, zookeeper: { ask: [srvr, disk_epoch] } }
        timeout: 1m
      - title: Is the member serving?
        if: steps.look_at_member.results[0].serving
        then: &healthy
          - finish: { outcome: not_needed, message: the service is healthy }
      - title: The member's data is intact   # otherwise it needs the runbook zookeeper_member_lost
        ensure: steps.look_at_member.results[0].data == 'intact'
    else:
      - title: Is it a dedicated controller?
        if: size(controller) > 0
        then:
          - id: check_controller
            title: Read its state
            probe: { targets: controller, kafka: { ask: [quorum] } }
            timeout: 10s
          - title: Is the controller serving?
            if: steps.check_controller.results[0].serving
            then: *healthy
          - title: The other controllers have a quorum
            ensure: other_controllers_suffice
            else: &quorum_first >-
              No action taken on ${{ parameters.node }}: a node that starts or restarts now could not join the cluster,
              because ${{ size(ensemble) > 0 ? 'ZooKeeper has no quorum' : 'the controllers have no leader' }}. Restore
              the quorum first with runbook ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
        else:
          - title: ZooKeeper or the controllers have a quorum
            ensure: quorum_is_up
            else: *quorum_first
          # An empty broker could be elected as a leader, and the other replicas would then be truncated to match.
          - title: The broker is reachable, and has its data
            ensure: "!(found.finding in ['unreachable', 'empty_disk', 'unknown_data'])"
            else: "No action taken on ${{ parameters.node }}. ${{ assessed.faults }}"
          - title: Another broker runs, and for a restart all others do
            ensure: "broker_is_down ? size(brokers) == 1 || size(others.responding) > 0 : all_others_respond"
            else: &not_this_one >-
              No action taken on ${{ parameters.node }}: other brokers are down, or another broker's replicas are out of
              sync. Use runbook cascade_failure to start several brokers, or under_replicated_partitions to find the
              broker that is out of sync. ${{ others.faults }}
          - title: Does the broker run, without a fault that a restart repairs?
            if: "!broker_is_down && found.repair != 'restart'"
            then:
              - id: does_the_broker_serve
                title: Read its state
                probe: { targets: broker, kafka: { ask: [metadata, replication] } }
                timeout: 10s
              - title: Is the broker serving?
                if: steps.does_the_broker_serve.results[0].serving
                then:
                  - title: Are its partitions healthy?
                    if: partitions.under_replicated == 0 && partitions.offline == 0
                    then: *healthy
                    else:
                      - finish: { outcome: escalated, message: *not_this_one }
                    if_unknown: continue
                if_unknown: continue       # a hung broker does not answer, and its restart needs an approval

  - id: keep_evidence
    title: Save diagnostics before a restart erases them
    run:
      targets: chosen
      script: |
        set -u +e
        umask 077
        folder="${BECOME_STATE_DIR:-$HOME/.selfheal}/evidence/$RUN"
        mkdir -p "$folder" || exit 1
        # Only the evidence of the last 20 runs is kept.
        # shellcheck disable=SC2012 # This script chooses the names.
        QUOTING_STYLE=literal ls -t "${folder%/*}" | tail -n +21 |
          while read -r old; do rm -rf "${folder%/*}/${old:?}"; done
        { date; uptime; df -P; ps -eo pid,ppid,stat,etime,rss,args; } >"$folder/host" 2>&1
        ! command -v journalctl >/dev/null || journalctl --no-pager --lines 2000 >"$folder/journal" 2>&1
        for log in "$DATA"/*.log "$DATA"/*.out; do
          [ ! -f "$log" ] || tail -n 2000 "$log" >"$folder/${log##*/}"
        done
        echo "$folder"
      env: { RUN: "${{ run.id }}", DATA: "${{ target.data_dir != '' ? target.data_dir : '/nonexistent' }}" }
      effect: changes
    timeout: 1m
    if_failed: continue
    if_in_doubt: continue

  - id: compare_records
    title: Compare a voter's records with those of its quorum
    when: is_member || chosen[0] in controllers
    probe: { targets: chosen, kafka: { ask: [assessment] } }
    timeout: 20s
  # The start of this voter would erase records, and so needs an approval too.
  - id: back_up_controller
    title: Back up the controller's metadata log
    when: "!is_member && needs_backup"
    uses: [files]
    run:
      targets: chosen
      script: |
        set -eu
        umask 077
        unset TAR_OPTIONS
        [ -n "$DATA" ] || { echo "add the label metadata_dir, with the path of its log, to the node" >&2; exit 1; }
        folder="${BECOME_STATE_DIR:-$HOME/.selfheal}/backups/$RUN"
        mkdir -p "$folder"
        DATA=$(host_paths "${DATA%%,*}")
        tar -cf "$folder/metadata.tar" -C "$DATA" __cluster_metadata-0
        sync
        echo "$folder"
      env:
        RUN: ${{ run.id }}
        DATA: "${{ metadata_label in target.labels ? target.labels[metadata_label] : '' }}"
      effect: changes
      repeat: safe
    timeout: 10m

  - title: Is a ZooKeeper member to be repaired?
    choose:
      - { when: is_member, next: repair_member }
      - otherwise: repair_controller
      - if_unknown: escalate

  # Kafka refuses to start a controller whose metadata log is gone, and this runbook formats nothing.
  - id: repair_controller
    title: Is a controller to be repaired?
    if: size(controller) > 0
    then:
      - title: Is the controller down?
        if: "!steps.check_controller.results[0].answered"
        then:
          - id: start_controller
            title: Start the controller, which is down
            run: { targets: controller, service: kafka_controller, do: start }
            require: has_quorum(controllers)
            timeout: 2m
            retry: { attempts: 2, backoff: fixed, initial: 10s }
            verify: { kafka: { ask: [quorum, process] }, expect: result.serving, abort_if: result.exited, every: 2s }
            if_refused: &controller_refused
              escalate: >-
                The service of ${{ parameters.node }} was not started: ${{ run.reason }}. This needs a quorum of the
                other controllers, SSH access and the service 'kafka_controller'.
        else:
          # selfheal: allow RB0436 because keep_evidence has saved them
          - id: restart_controller
            title: Restart the controller, which responds but is not serving
            run: { targets: controller, service: kafka_controller, do: restart }
            require: other_controllers_suffice
            timeout: 5m
            verify: { kafka: { ask: [quorum, process] }, expect: result.serving, abort_if: result.exited, every: 2s }
            if_refused: *controller_refused
      - title: Let the controller settle
        pause: parameters.settle_time
      - id: controller_still_serves
        title: Check that it is still serving
        wait: { targets: controller, kafka: { ask: [quorum] }, until: result.serving, every: 2s, consecutive: 3 }
        timeout: 1m
        next: look_at_the_end

  - title: Is the broker down?
    if: broker_is_down
    then:
      # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
      - id: session_expires
        title: Wait until its old registration in ZooKeeper is gone
        when: size(ensemble) > 0
        wait:
          targets: broker
          kafka: { ask: [metadata, process, assessment] }
          until: "!result.member || !result.registered"
          every: 1s
        timeout: settings.zookeeper_session_timeout + duration('3s')
        if_timed_out: continue         # by then the session has expired, even if that cannot be read
      - id: start_broker
        title: Start the broker, which is down
        run: { targets: broker, service: kafka, do: start }
        # A broker that starts without a quorum blocks and exits. The run also stops if all other brokers have failed.
        require: quorum_is_up && (size(brokers) == 1 || brokers.exists(b, b != chosen[0] && b.serving))
        timeout: 10m                   # after an unclean shutdown the port opens when the logs are recovered
        retry: { attempts: 2, backoff: fixed, initial: 30s }
        verify: { kafka: { ask: [metadata, process] }, expect: result.serving, abort_if: result.exited, every: 5s }
    else:
      - id: ask_about_broker
        title: Restart a broker that is still running?
        when: "!run.unattended_repairs"
        approve:
          message: >-
            ${{ parameters.node }} of ${{ cluster.name }}
            ${{ found.finding == 'sick_leader'
            ? 'has dropped its followers. A restart takes its partitions offline, so check its network and disk first.'
            : 'is running but not serving. It may be recovering its logs, and a restart would start that over.' }}
            Restart it?
          from: [role:sre]
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      - id: check_broker_again
        title: Read its state again, because it may have recovered during the wait
        probe: { targets: broker, kafka: { ask: [metadata, assessment] } }
        timeout: 20s
      - title: Has the broker recovered?
        if: rechecked.serving && rechecked.finding != 'sick_leader'
        then:
          - finish:
              outcome: not_needed
              severity: info
              message: ${{ parameters.node }} has recovered, and was not restarted.
        if_unknown: continue
      - id: restart_broker
        title: Restart the broker
        run: { targets: broker, service: kafka, do: restart }
        # The approval may be 30 minutes old, so repeat the checks.
        require: quorum_is_up && brokers.all(b, b == chosen[0] || b.serving)
        timeout: 10m                   # SIGTERM needs time to flush logs
        verify: { kafka: { ask: [metadata, process] }, expect: result.serving, abort_if: result.exited, every: 5s }
  - title: Let the broker settle
    pause: parameters.settle_time
  - id: broker_still_serves
    title: Check that the cluster still lists it as alive
    wait: { targets: broker, kafka: { ask: [metadata] }, until: result.serving, consecutive: 3 }
    timeout: 5m
  - id: assess_again
    title: Assess the broker again
    probe: { targets: broker, kafka: { ask: [assessment] } }
    timeout: 20s
  - title: Its log directories are online
    ensure: repaired.finding != 'offline_directory'
    else: >-
      ${{ parameters.node }} of ${{ cluster.name }} is serving again, but ${{ repaired.evidence }}.
      Its log has the error.

  # Without a quorum the start order matters, so zookeeper_quorum_loss handles that case.
  - id: repair_member
    title: Does the node have a ZooKeeper member to repair?
    if: is_member || size(member) > 0 && member_may_follow
    then:
      - title: Is the member down?
        if: "!is_member || !steps.look_at_member.results[0].answered"
        then:
          - id: back_up_member
            title: Back up the member's data
            when: is_member && needs_backup
            run:
              targets: member
              script: |
                set -eu
                umask 077
                unset TAR_OPTIONS
                folder="${BECOME_STATE_DIR:-$HOME/.selfheal}/backups/$RUN"
                mkdir -p "$folder"
                tar -chf "$folder/data.tar" -C "$DATA" ./version-2
                [ "$LOGS" = "$DATA" ] || tar -chf "$folder/log.tar" -C "$LOGS" ./version-2
                sync
                echo "$folder"
              env:
                RUN: ${{ run.id }}
                DATA: ${{ target.data_dir }}
                LOGS: ${{ steps.look_at_member.results[0].log_dir }}
              effect: changes
              repeat: safe
            timeout: 10m
          - id: start_member
            title: Start the member, which is down with its data intact
            run: { targets: member, service: zookeeper, do: start }
            require: has_quorum(ensemble)
            timeout: 1m
            retry: { attempts: 3, backoff: exponential, initial: 5s, max: 1m, jitter: true }
            verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
        else:
          # selfheal: allow RB0436 because keep_evidence has saved them
          - id: restart_member
            title: Restart the member, which responds but is not serving
            run: { targets: member, service: zookeeper, do: restart }
            require: other_members_suffice
            timeout: 2m
            verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: member_serves
        title: Wait until it serves this cluster's data
        wait:
          targets: member
          zookeeper: { ask: [srvr, cluster_id] }
          until: result.serving && result.cluster_id == cluster.id
          every: 2s
          consecutive: 3
        timeout: 5m
      - title: Let the member settle
        pause: parameters.settle_time
      - id: member_still_serves
        title: Check that it is still serving
        wait: { targets: member, zookeeper: { ask: [srvr] }, until: result.serving, every: 2s, consecutive: 3 }
        timeout: 1m

  - id: look_at_the_end
    title: Find the other nodes that are down
    probe: { targets: servers, kafka: { ask: [assessment] } }
    timeout: 20s
  - finish:
      outcome: succeeded
      message: >-
        ${{ parameters.node }} of ${{ cluster.name }} is serving
        ${{ run.unattended ? 'again, without an approval. The fault: ' + found.evidence : 'again' }}.
        ${{ kafka_summary(steps.look_at_the_end.results).faults }}
        ${{ steps.keep_evidence.succeeded && steps.keep_evidence.results[0].stdout.trim() != ''
        ? 'Diagnostics from before the repair: ' + steps.keep_evidence.results[0].stdout.trim() : '' }}
        ${{ backup == '' ? '' : 'Its quorum lacked some of its records. Their backup: ' + backup.trim() }}
