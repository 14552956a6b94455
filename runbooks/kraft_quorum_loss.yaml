# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Restores a leader among the controllers of a KRaft cluster. Without one, brokers keep serving with their last
# metadata, but no partition leader can be elected, in-sync replica sets cannot change, and a restarted broker cannot
# rejoin. The runbook therefore never touches a running broker.
#
# A controller that is down is started only if it has its metadata log. Two empty controllers would elect one of
# themselves, and the cluster would lose every topic. Kafka refuses to start on an unformatted directory, and this
# runbook never formats one. A combined node (broker and controller in one process) is started like any other
# controller.
#
# Findings and actions:
# - The controllers have a leader: no action.
# - A majority is running without a leader: escalate. The cause is their network, disks or certificates.
# - Enough controllers have their log to form a majority: back up all logs, then start them, newest log first.
# - A majority has lost its log: escalate, because Kafka has no tool for this case.
# - A controller is unreachable: it does not count as down, because it may still be serving brokers.
runbook: kraft_quorum_loss
title: Restore the KRaft controller quorum from the existing metadata logs
severity: critical
owner: kafka-platform

parameters:
  metadata_folder: { type: string, default: /var/lib/kafka, description: The controllers' metadata.log.dir }
  backup_folder: { type: string, default: /var/backups/selfheal, description: The directory in which each controller keeps the backup of its log }
  settle_time: { type: duration, default: 2m, description: How long the new leader must remain stable }

targets:
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

triggers:
  - condition: size(controllers.filter(n, n.health == 'down')) * 2 >= size(controllers) && size(controllers) > 0
    for: 1m                                # an election takes seconds, a restart less than a minute
    cooldown: 30m
    limit: 2 per 24h
autonomy: approve
mass_failure: true
deadline: 2h
locks: [cluster]

properties:
  - before: { first: [is_it_lost, may_i_start, copy_logs], then: start_controller }
  - at_most: { down_by_us: 0, of: controllers }
  - at_most: { down_by_us: 0, of: brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 3h }
  - possible: { ends: succeeded }

steps:
  - id: look
    title: Check which controllers are running and which one leads
    probe: { targets: controllers, kafka: { ask: [quorum] } }
    timeout: 10s
  - id: is_it_lost
    title: Check whether the quorum has a leader
    choose:
      # Too many controllers are down for a majority, whatever the others report.
      - when: size(steps.look.results.filter(r, !r.answered)) > size(controllers) - quorum(controllers)
        next: look_at_disks
      - when: steps.look.results.exists(r, r.serving && r.quorum_leader >= 0)
        next: not_needed
      - otherwise: running_without_leader
      - if_unknown: cannot_tell            # unknown does not mean down

  # ── Inspect the disks over SSH, because a stopped controller cannot be queried ──
  - id: look_at_disks
    title: Check which controllers have their metadata log
    probe:
      targets: controllers
      ssh:
        command:
          - sh
          - -c
          - |
            cd -- "$1" || exit 2
            [ -f meta.properties ] || { echo "it was never formatted"; exit 1; }
            newest=$(ls __cluster_metadata-0 2>/dev/null | grep '^[0-9]*\.log$' | sort | tail -n 1)
            [ -n "$newest" ] || { echo "it has no metadata log"; exit 1; }
            # Print the epoch, the active segment and its size, padded so that the newest log sorts last.
            epoch=$(sed -n 's/.*"leaderEpoch" *: *\([0-9]*\).*/\1/p' __cluster_metadata-0/quorum-state 2>/dev/null)
            printf 'epoch %010d segment %s size %014d\n' "${epoch:-0}" "${newest%.log}" "$(wc -c <"__cluster_metadata-0/$newest")"
          - metadata-log                   # exit 0: the log exists, and stdout is sortable; 1: no log; other: unknown
          - ${{ parameters.metadata_folder }}
    timeout: 20s
  - id: can_it_be_started
    choose:
      - when: size(steps.look_at_disks.results.filter(r, r.answered && r.exit_status == 0)) >= quorum(controllers)
        next: who_is_started
      - when: size(steps.look_at_disks.results.filter(r, r.answered && r.exit_status == 1)) > size(controllers) - quorum(controllers)
        next: logs_are_lost
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  - id: who_is_started
    set:
      # Sort by the output of 'metadata-log': highest epoch first, then longest log.
      order: >-
        steps.look_at_disks.results.filter(r, r.answered && r.exit_status == 0
        && steps.look.results.exists(l, l.target == r.target && !l.answered))
        .sortBy(r, r.target.name).sortBy(r, r.stdout).reverse().map(r, r.target)
      holders: steps.look_at_disks.results.filter(r, r.answered && r.exit_status == 0).map(r, r.target)

  - id: may_i_start
    title: Start the controllers that are down?
    approve:
      message: |
        The controllers of ${{ cluster.name }} have no leader; ${{ steps.look.results.filter(r, !r.answered).map(r, r.target) }} are down.
        Back up the metadata logs and start ${{ order }}, one at a time in this order? No running broker is touched, and nothing is formatted.
        Metadata logs: ${{ steps.look_at_disks.results.map(r, r.target.name + ': ' + r.stdout.trim()) }}
      from: [role:sre]
      needed: 1
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: hand_over
  - id: look_again
    title: Check that nothing changed during the approval
    probe: { targets: controllers, kafka: { ask: [quorum] } }
    timeout: 10s
  - id: still_lost
    choose:
      - when: >-
          size(steps.look_again.results.filter(r, !r.answered)) > size(controllers) - quorum(controllers)
          && order.all(n, steps.look_again.results.exists(r, r.target == n && !r.answered))
        next: copy_logs
      - when: steps.look_again.results.exists(r, r.serving && r.quorum_leader >= 0)
        next: came_back
      - otherwise: hand_over
      - if_unknown: cannot_tell

  - id: copy_logs
    title: Back up the log of every controller that has one
    run:
      targets: holders
      script: |
        set -eu
        umask 077
        folder="$BACKUP/$NODE-$RUN"
        mkdir -p "$BACKUP"
        # A controller without a leader replaces quorum-state at every election round, and tar fails on a directory that
        # changes while it is read. So tar gets the log's files by name, and quorum-state is copied separately. An
        # unfinished backup starts over; a finished one is kept.
        if [ ! -e "$folder/complete" ]; then
          rm -rf "$folder"
          mkdir "$folder"
          (
            cd -- "$DATA"
            set -- meta.properties
            for file in __cluster_metadata-0/*; do
              case $file in */quorum-state* | *.tmp | *.part | *.deleted) ;; *) set -- "$@" "$file" ;; esac
            done
            tar -cf - "$@"
          ) >"$folder/metadata.tar"
          state="$DATA/__cluster_metadata-0/quorum-state"
          [ ! -e "$state" ] || cat -- "$state" >"$folder/quorum-state"
          tar -tf "$folder/metadata.tar" >"$folder/list"
          grep -q '__cluster_metadata-0/.*\.log$' "$folder/list"
          (cd "$folder" && sha256sum metadata.tar >sum)
          sync
          : >"$folder/complete"
        fi
        (cd "$folder" && sha256sum -c sum >/dev/null)
        wc -c <"$folder/metadata.tar"
      env:
        BACKUP: ${{ parameters.backup_folder }}
        RUN: ${{ run.id }}
        NODE: ${{ target.name }}
        DATA: ${{ parameters.metadata_folder }}
      effect: changes
      batch: { size: 1, max_failures: 0 }
    timeout: 10m
    retry: { attempts: 3, backoff: fixed, initial: 5s }
    if_failed: hand_over

  - id: start_controllers
    title: Start the controllers that are down, newest log first
    for_each:
      as: node
      in: order
      stop_after_failures: 1
    steps:
      - id: start_controller
        run: { targets: "[node]", service: kafka_controller, do: start }
        timeout: 1m
        retry: { attempts: 2, backoff: fixed, initial: 10s }
      - id: it_answers
        wait: { targets: "[node]", kafka: { ask: [quorum] }, until: result.answered, every: 2s, consecutive: 3 }
        timeout: 5m
    if_failed: hand_over

  - id: they_have_a_leader
    title: Wait for a leader with a majority in sync
    wait:
      targets: controllers
      kafka: { ask: [quorum] }
      # Only the leader reports which voters are in sync.
      until: results.exists(r, r.serving && r.quorum_leader >= 0 && r.synced_voters >= quorum(controllers))
      every: 2s
      consecutive: 5
    timeout: 10m
    if_failed: hand_over
  - id: settle
    pause: parameters.settle_time
  - id: it_holds
    title: Check that there is still a leader
    wait:
      targets: controllers
      kafka: { ask: [quorum] }
      until: results.exists(r, r.serving && r.quorum_leader >= 0 && r.synced_voters >= quorum(controllers))
      every: 5s
      consecutive: 3
    timeout: 5m
    if_failed: hand_over
  # Brokers that failed in the meantime could not rejoin without a leader. Report them, and leave them to other
  # runbooks.
  - id: look_at_brokers
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
    if_failed: announce
  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        The controllers of ${{ cluster.name }} have a leader again after ${{ run.elapsed }}. Still down:
        ${{ steps.it_holds.results.filter(r, !r.answered).map(r, r.target) }}. Unhealthy brokers (use runbook
        under_replicated_partitions for one, cascade_failure for several): ${{ steps.look_at_brokers.results.filter(r,
        !r.serving || r.under_replicated > 0).map(r, r.target) }}
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out ──
  - id: logs_are_lost
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        A majority of the controllers of ${{ cluster.name }} has lost its metadata log:
        ${{ steps.look_at_disks.results.map(r, r.target.name + ': ' + r.stdout.trim()) }}. Nothing was started, because
        empty controllers would elect one of themselves and the cluster would lose its topics. Do not restart brokers or
        format disks. Back up every remaining __cluster_metadata-0 and get expert help: Kafka has no supported recovery
        for this case.
  - id: stop_at_lost_logs
    finish: { outcome: escalated, message: a majority of metadata logs is lost }

  - id: running_without_leader
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on the controllers of ${{ cluster.name }}:
        ${{ steps.look.results.filter(r, r.answered).map(r, r.target) }} are running but have no leader, so starting or
        restarting them would not help. Check the network between them, their certificates and their disks. Do not
        restart any broker: it would stay down.
  - id: stop_without_leader
    finish: { outcome: escalated, message: a majority of the controllers is running without a leader }

  - id: came_back
    notify: { channels: [oncall], severity: warning, message: "The controllers of ${{ cluster.name }} have a leader again. No action taken." }
  - id: nothing_to_do
    finish: { outcome: not_needed, message: the controllers recovered on their own }

  - id: cannot_tell
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on the controllers of ${{ cluster.name }}: the state of some controllers is unknown:
        ${{ steps.look.results.filter(r, r.problem != '').map(r, r.target.name + ': ' + r.problem) }}. Check the network
        between them, their certificates and their disks. Do not restart any broker: it would stay down. Details:
        ${{ run.reason }}
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Stopped at ${{ run.step }}: ${{ run.reason }}. Do not restart any broker of ${{ cluster.name }} while its
        controllers have no leader.
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the controllers have a leader }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
