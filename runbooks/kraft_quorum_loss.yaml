# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: kraft_quorum_loss
title: Restore the KRaft controller quorum from the existing metadata logs
severity: critical
owner: kafka-platform
description: |
  Restores a leader among the controllers of a KRaft cluster. Without one, brokers keep serving with their last
  metadata, but no partition leader can be elected, in-sync replica sets cannot change, and a restarted broker cannot
  rejoin. The runbook therefore never touches a running broker.

  A controller that is down is started only if its metadata log has a record. Two empty controllers would elect one of
  themselves, and the cluster would lose every topic. This runbook never formats a directory. A combined node (broker
  and controller in one process) is started like any other controller.

parameters:
  metadata_folder: { type: string, default: /var/lib/kafka, description: The controllers' metadata.log.dir }
  backup_folder:
    type: string
    default: /var/backups/selfheal
    description: The directory in which each controller keeps the backup of its log
  settle_time: { type: duration, default: 2m, description: How long the new leader must remain stable }

settings:
  quorum_approver_role: { type: string, default: sre, description: The role that approves the recovery of a quorum }

targets:
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  found: kraft_summary(steps.look.results)
  after_approval: kraft_summary(steps.look_again.results)
  assessed: kafka_summary(steps.assess.results)
  disks: kraft_log_summary(steps.look_at_disks.results, found.reachable)
  disks_again: kraft_log_summary(steps.look_at_disks_again.results, found.reachable)
  # The assessment has the same risk if the controllers' labels name their directories.
  log_risk: "assessed.data_risks.contains(disks.data_risk) ? '' : disks.data_risk"
  unable: steps.try_backup.results.filter(r, r.problem == '' && r.exit_status != 0)
  # For the triggers.
  down: controllers.filter(n, n.health == 'down')
  has_crashes: controllers.exists(n, has_symptom(n, 'crashed') && start_kind(n) == 'quorum')
  advice: >-
    'Check the network between them, their certificates and disks. Do not restart any broker: it would stay down.'

triggers:
  # Their service managers will not restart them, so there is nothing to wait for.
  - title: Controllers have crashed, and the quorum is lost
    condition: has_crashes
    objection: start_objection(controllers)
    for: 3s
    cooldown: 30m
    limit: 2 per 24h
  - title: At least half of the controllers are down
    condition: size(down) * 2 >= size(controllers) && size(controllers) > 0 && !has_crashes
    objection: start_objection(controllers)
    for: 1m                                # an election takes seconds, a restart less than a minute
    cooldown: 30m
    limit: 2 per 24h
autonomy: approve
mass_failure: true
deadline: 2h
locks: [{ name: cluster, sharing: borrows }]

properties:
  - before: { first: [is_it_lost, may_i_start, copy_logs], then: start_controller }
  - at_most: { down_by_us: 0, of: controllers }
  - at_most: { down_by_us: 0, of: brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 3h }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed:
  escalate: >-
    The recovery has stopped: ${{ run.reason }}. Do not restart any broker of ${{ cluster.name }} while its
    controllers have no leader.
steps:
  - title: Assess the quorum
    steps:
      - id: look
        title: Check which controllers are running and which one leads
        probe: { targets: controllers, kafka: { ask: [quorum] } }
        timeout: 10s
        if_failed: fail
      - id: is_it_lost
        title: Is a majority of the controllers running?
        if: found.majority_runs || found.has_leader
        then:
          - title: The controllers have a leader
            ensure: found.has_leader
            else: >-
              No action taken on the controllers of ${{ cluster.name }}: a majority is running but has no leader, so
              starting or restarting them would not help. ${{ found.faults }} ${{ advice }}
          - finish: { outcome: not_needed, message: the controllers have a leader }
      # A stopped controller cannot be queried, so its disk is read over SSH.
      - id: look_at_disks
        title: Check which controllers have their metadata log
        probe: &read_logs { targets: controllers, kraft_log: { directory: "${{ parameters.metadata_folder }}" } }
        timeout: 20s
      - title: A majority has not lost its log
        ensure: "!disks.majority_is_empty"
        else: >-
          A majority of the controllers of ${{ cluster.name }} has lost its metadata log. ${{ disks.report }}
          Nothing was started, because empty controllers would elect one of themselves and the cluster would lose its
          topics. Do not restart brokers or format disks. Back up every remaining __cluster_metadata-0 and get expert
          help: Kafka has no supported recovery for this case.
      - title: A majority is known to have its log
        ensure: disks.majority_has_data
        else: >-
          No action taken on the controllers of ${{ cluster.name }}: the state of some controllers is unknown.
          ${{ found.faults }} ${{ disks.report }} ${{ advice }}
      - title: Order the controllers that are down, newest log first
        set:
          holders: disks.with_data
          stopped: disks.with_data.filter(n, n in found.down)
      - title: Leave out the controllers that are held
        set:
          order: stopped.filter(n, !(n.name in run.left_out))
      - id: try_backup
        title: Check that the logs can be backed up
        uses: [files]
        probe:
          targets: holders
          ssh:
            command:
              - sh
              - -c
              - |
                folder=$1
                exec 2>&1
                fail() { echo "$1"; exit 1; }
                for tool in tar sha256sum; do command -v "$tool" >/dev/null || fail "the host has no $tool"; done
                while [ ! -e "$folder" ]; do folder=$(dirname -- "$folder"); done
                [ -w "$folder/." ] || fail "$(id -un) cannot write to $folder"
                data=$(host_paths "$2") || exit 1
                cd -- "$data" || exit 1
                for file in meta.properties __cluster_metadata-0/*; do
                  case $file in *.tmp | *.part | *.deleted) continue ;; esac
                  head -c 1 "$file" >/dev/null || exit 1
                done
              - try-backup
              - ${{ parameters.backup_folder }}
              - ${{ parameters.metadata_folder }}
        timeout: 20s
      # Without an answer the start is still offered, because the backup itself stops the run before any start.
      - title: No backup is known to fail
        ensure: size(unable) == 0
        else: >-
          No action taken on the controllers of ${{ cluster.name }}: the recovery begins with a backup, which would
          fail. Correct this, or the parameter backup_folder, and run this runbook again.
          ${{ unable.map(r, r.target.name + ': ' + r.stdout.trim()).join('; ') }}
      - id: assess
        title: Find out why they are down, and what their start risks
        probe: { targets: order, kafka: { ask: [assessment] } }
        timeout: 20s
      - id: may_i_start
        title: Start the controllers that are down?
        when: "!run.unattended_repairs || size(assessed.need_approval) > 0 || disks.data_risk != ''"
        approve:
          message: >-
            ${{ log_risk }} ${{ assessed.data_risks }} The controllers of ${{ cluster.name }} have no leader, so no
            partition can elect one. ${{ size(holders) }} of ${{ size(controllers) }} are known to have their
            metadata log. Start the stopped ones, newest log first?
          from: ["role:${{ settings.quorum_approver_role }}"]
          timeout: 15m
          on_timeout: refused
          channels: [oncall]
      - id: look_again
        title: Check the controllers after the approval
        probe: { targets: controllers, kafka: { ask: [quorum] } }
        timeout: 10s
      - title: Did anything change during the approval?
        if: after_approval.has_leader || after_approval.down != found.down
        then:
          - title: The controllers have a leader again
            ensure: after_approval.has_leader
            else: >-
              The controllers of ${{ cluster.name }} changed during the approval, and have no leader.
              ${{ after_approval.faults }} ${{ advice }}
          - finish:
              outcome: not_needed
              severity: warning
              message: The controllers of ${{ cluster.name }} have a leader again. No action taken.
      # One wrong reading could start an empty controller.
      - id: look_at_disks_again
        title: Read the logs a second time
        probe: *read_logs
        timeout: 20s
      - title: Both readings find the logs
        ensure: holders.all(n, n in disks_again.with_data) && disks_again.data_risk == disks.data_risk
        else: >-
          No action taken on the controllers of ${{ cluster.name }}: two readings differ. ${{ disks_again.report }}
          ${{ advice }}

  - title: Restore the quorum
    steps:
      - id: copy_logs
        title: Back up the log of every controller that has one
        uses: [files]
        run:
          targets: holders
          script: |
            set -eu
            umask 077
            unset TAR_OPTIONS
            DATA=$(host_paths "$DATA")
            folder="$BACKUP/$NODE-$RUN"
            mkdir -p "$BACKUP"
            # A controller without a leader replaces quorum-state at every election round, and tar fails on a directory
            # that changes while it is read. So tar gets the log's files by name, and quorum-state is copied separately.
            # An unfinished backup starts over; a finished one is kept.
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
        timeout: 10m
        retry: { attempts: 3, backoff: fixed, initial: 5s }
      - id: start_controllers
        title: Start the controllers that are down, newest log first
        for_each: { as: node, in: order, keep_going: true }
        steps:
          - { id: before_start, call: { hook: before_start, with: { node: node } } }
          - id: start_controller
            title: Start the controller
            run: { targets: node, service: kafka_controller, do: start }
            # Without the newest log, even a held one, an older one and an empty controller could form the quorum.
            require: size(holders) == size(controllers) || node == stopped[0] || stopped[0].answered
            timeout: 1m
            retry: { attempts: 2, backoff: fixed, initial: 10s }
          - id: it_answers
            title: Wait until it responds
            wait: { targets: node, kafka: { ask: [quorum] }, until: result.answered, every: 2s, consecutive: 3 }
            timeout: 5m

  - title: Validate the quorum
    steps:
      - id: they_have_a_leader
        title: Wait for a leader with a majority in sync
        wait:
          targets: controllers
          kafka: { ask: [quorum] }
          until: kraft_summary(results).is_in_sync
          every: 2s
          consecutive: 5
        timeout: 10m
      - title: Let the leader settle
        pause: parameters.settle_time
      - id: it_holds
        title: Check that there is still a leader
        wait:
          targets: controllers
          kafka: { ask: [quorum] }
          until: kraft_summary(results).is_in_sync
          consecutive: 3
        timeout: 5m
      # Brokers that failed in the meantime could not rejoin without a leader. Other runbooks repair them.
      - id: look_at_brokers
        title: Find the nodes that are still down
        probe: { targets: (controllers + brokers).distinct(), kafka: { ask: [assessment] } }
        timeout: 20s
      - finish:
          outcome: succeeded
          message: >-
            The controllers of ${{ cluster.name }} have a leader again after ${{ run.elapsed }}.
            ${{ kafka_summary(steps.look_at_brokers.results).faults }}
