# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Diagnoses a lagging consumer group. The cause is usually in the consumers: they are down, blocked or rebalancing
# constantly. The runbook starts consumers that are down, and otherwise reports its findings to their owner.
#
# Findings and actions:
# - The group is not lagging: no action.
# - Partitions are offline or under-replicated: escalate to the runbook under_replicated_partitions.
# - The group is empty and its service is down: start the service, one host at a time.
# - The group is empty and its service is running: escalate, because the consumers cannot join.
# - The group rebalances for more than five minutes: escalate, because a restart would cause another rebalance.
# - The lag is shrinking: wait until the group has caught up.
# - The group consumes but the lag is not shrinking: escalate, because it needs more consumers or fewer records.
# - The group makes no progress: ask its owner for approval, then restart the consumers one at a time.
#
# The runbook never moves offsets, because the group would lose the skipped records.
runbook: consumer_lag
title: Diagnose a lagging consumer group, and start consumers that are down
severity: warning
owner: kafka-platform

parameters:
  group: { type: string, description: The consumer group }
  unit: { type: string, default: consumer.service, description: The systemd unit of the service 'consumer' }
  most: { type: int, default: 100000, description: "The highest acceptable total lag, in records" }
  window: { type: duration, default: 2m, description: The time between two measurements of the lag }
  catch_up: { type: duration, default: 2h, description: How long the group may take to catch up }

# Site-wide values. The configuration sets them once for all runbooks.
settings:
  kafka_bin: { type: string, default: /opt/kafka/bin, description: The directory of Kafka's command-line tools on the brokers }
  bootstrap: { type: string, default: "localhost:9092", description: "The bootstrap server for Kafka's tools, as reached from a broker" }
  command_config: { type: string, default: "", description: "A client properties file on the brokers, for a listener with SASL or TLS" }

targets:
  brokers: { role: kafka_broker }
  consumers: { role: consumer }            # the hosts of this group, which run the service 'consumer'

autonomy: approve
deadline: 4h
locks: [{ name: consumers, wait: 5m }]

properties:
  - before: { first: is_the_cluster_well, then: start_consumer }
  - before: { first: may_i_restart, then: restart_consumer }
  - never: { together: [restart_consumer, restart_consumer] }
  - never: { together: [start_consumer, restart_consumer] }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 5h }
  - possible: { ends: succeeded }

steps:
  # ── Check the cluster first: restarting a consumer does not help if its partition has no leader ──
  - id: look_at_brokers
    title: Check that all brokers are serving and every partition has a leader
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: cluster_or_consumers
    choose:
      - when: steps.look_at_brokers.results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
        next: is_the_cluster_well
      - when: steps.look_at_brokers.results.exists(r, !r.serving || r.offline > 0 || r.under_replicated > 0)
        next: the_cluster_first
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  - id: is_the_cluster_well
    set: { asked: "brokers.slice(0, 1)" }

  # ── Measure the lag and read the group's state ──
  - id: lag
    title: Measure the lag
    probe:
      targets: asked
      ssh:
        command:
          - sh
          - -c
          - &lag |
            # Sums the lag of all partitions with a committed offset ('-' means none). The sum plus $6 must not exceed
            # $5.
            table=$("$1/kafka-consumer-groups.sh" --bootstrap-server "$2" ${3:+--command-config "$3"} --describe --group "$4") || exit 2
            printf '%s\n' "$table" | awk -v most="$5" -v less="${6:-0}" '
              $1 == "GROUP" { for (i = 1; i <= NF; i++) if ($i == "LAG") column = i; next }
              column && $column ~ /^[0-9]+$/ { rows++; sum += $column }
              END { if (rows == 0) exit 3; printf "%.0f\n", sum; exit sum + less > most }'
          - lag-within                     # exit 0: within the limit; 1: above it, and stdout has the lag; other: unknown
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
          - ${{ parameters.group }}
          - ${{ string(parameters.most) }}
    timeout: 1m
  - id: is_it_behind
    choose:
      - when: steps.lag.results.all(r, r.answered && r.exit_status == 0)
        next: not_needed
      - when: steps.lag.results.all(r, r.answered && r.exit_status == 1)
        next: who_is_in_it
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  - id: who_is_in_it
    title: Check that the group has members and is stable
    probe:
      targets: asked
      ssh:
        command:
          - sh
          - -c
          - |
            table=$("$1/kafka-consumer-groups.sh" --bootstrap-server "$2" ${3:+--command-config "$3"} --describe --state --group "$4") || exit 2
            printf '%s\n' "$table"
            case $table in
              *" Stable "*) exit 0 ;;
              *" Empty "* | *" Dead "*) exit 1 ;;
              *Rebalance* | *Assigning* | *Reconciling*) exit 4 ;;
              *) exit 2 ;;
            esac
          - group-state                    # exit 0: stable; 1: empty; 4: rebalancing; other: unknown
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
          - ${{ parameters.group }}
    timeout: 1m
  - id: what_keeps_it
    choose:
      - when: steps.who_is_in_it.results.all(r, r.answered && r.exit_status == 0)
        next: let_it_work
      - when: steps.who_is_in_it.results.all(r, r.answered && r.exit_status == 1)
        next: service_of_consumers
      - when: steps.who_is_in_it.results.all(r, r.answered && r.exit_status == 4)
        next: settles
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  # ── The group is rebalancing, which usually takes less than a minute ──
  - id: settles
    title: Wait until the group is stable
    wait:
      targets: asked
      ssh:
        command:
          - sh
          - -c
          - '"$1/kafka-consumer-groups.sh" --bootstrap-server "$2" ${3:+--command-config "$3"} --describe --state --group "$4" | grep -q " Stable "'
          - group-is-stable
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
          - ${{ parameters.group }}
      until: result.exit_status == 0
      every: 30s
      consecutive: 2
    timeout: 5m
    if_failed: never_settles

  # ── The group has members: check its progress ──
  #
  # The lag must shrink by at least one record. A stuck group on an idle topic keeps the same lag.
  - id: let_it_work
    pause: parameters.window
  - id: lag_again
    title: Check whether the lag is shrinking
    probe:
      targets: asked
      ssh:
        command:
          - sh
          - -c
          - *lag
          - lag-shrinks                    # exit 0: less than before; 1: the same or more; other: unknown
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
          - ${{ parameters.group }}
          - "${{ steps.lag.results[0].stdout.trim() }}"
          - "1"
    timeout: 1m
  - id: does_it_shrink
    choose:
      - when: steps.lag_again.results.all(r, r.answered && r.exit_status == 0)
        next: tell_it_catches_up
      - when: steps.lag_again.results.all(r, r.answered && r.exit_status == 1)
        next: does_it_read
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  - id: tell_it_catches_up
    notify:
      channels: [oncall]
      severity: info
      message: >-
        The lag of group ${{ parameters.group }} fell from ${{ steps.lag.results.map(r, r.stdout.trim()) }} to
        ${{ steps.lag_again.results.map(r, r.stdout.trim()) }} records. The group is catching up on its own, and the run
        keeps monitoring it.
    next: catches_up

  - id: does_it_read
    title: Check whether the group commits offsets
    probe:
      targets: asked
      ssh:
        command:
          - sh
          - -c
          - |
            # Compare the sum of the committed offsets at two points in time.
            committed() {
              "$1/kafka-consumer-groups.sh" --bootstrap-server "$2" ${3:+--command-config "$3"} --describe --group "$4" | awk '
                $1 == "GROUP" { for (i = 1; i <= NF; i++) if ($i == "CURRENT-OFFSET") column = i; next }
                column && $column ~ /^[0-9]+$/ { rows++; sum += $column }
                END { if (rows == 0) exit 3; printf "%.0f\n", sum }'
            }
            before=$(committed "$@") || exit 2
            sleep 30
            after=$(committed "$@") || exit 2
            echo "$before records committed, and $after after 30 seconds"
            [ "$before" != "$after" ]
          - commits-move                   # exit 0: the offsets move; 1: they do not; other: unknown
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
          - ${{ parameters.group }}
    timeout: 2m
  - id: slow_or_stuck
    choose:
      - when: steps.does_it_read.results.all(r, r.answered && r.exit_status == 0)
        next: too_slow
      - when: steps.does_it_read.results.all(r, r.answered && r.exit_status == 1)
        next: any_hosts
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  # ── The group is stuck: only its owner knows whether records can safely be processed again ──
  - id: any_hosts
    choose:
      - when: size(consumers) == 0
        next: not_ours
      - otherwise: may_i_restart
      - if_unknown: cannot_tell
  - id: may_i_restart
    title: Restart the consumers of the group?
    approve:
      message: |
        Group ${{ parameters.group }} is ${{ steps.lag_again.results.map(r, r.stdout.trim()) }} records behind and is not committing offsets:
        ${{ steps.does_it_read.results.map(r, r.stdout) }}
        Restart its consumers, one host at a time? They will read uncommitted records again.
        A restart does not help if they are stuck on a record that they cannot process.
      from: [role:sre, role:kafka_owner]
      needed: 1
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_failed: hand_over
  - id: restart_consumers
    for_each: { as: host, in: consumers, pause: 30s, stop_after_failures: 1 }
    steps:
      - id: restart_consumer
        run: { targets: "[host]", service: consumer, do: restart }
        require: brokers.all(b, b.serving)
        timeout: 5m
      - id: it_runs_again
        wait: { targets: "[host]", ssh: { command: [systemctl, is-active, "${{ parameters.unit }}"] }, until: result.exit_status == 0, every: 5s }
        timeout: 2m
    if_failed: hand_over
    next: catches_up

  # ── The group is empty ──
  - id: service_of_consumers
    choose:
      - when: size(consumers) == 0
        next: not_ours
      - otherwise: do_they_run
      - if_unknown: cannot_tell
  - id: do_they_run
    title: Check whether the consumer service is running
    probe: { targets: consumers, ssh: { command: [systemctl, is-active, "${{ parameters.unit }}"] } }
    timeout: 10s
  - id: down_or_shut_out
    choose:
      - when: steps.do_they_run.results.exists(r, r.answered && r.exit_status == 3)
        next: start_consumers
      - when: steps.do_they_run.results.all(r, r.answered && r.exit_status == 0)
        next: shut_out
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  - id: start_consumers
    for_each:
      as: idle
      in: steps.do_they_run.results.filter(r, r.exit_status == 3).map(r, r.target)
      pause: 30s                           # each consumer that joins causes a rebalance
      stop_after_failures: 1
    steps:
      - id: start_consumer
        run: { targets: "[idle]", service: consumer, do: start }
        require: brokers.all(b, b.serving)
        timeout: 2m
        retry: { attempts: 3, backoff: exponential, initial: 10s, max: 1m, jitter: true }
      - id: it_runs
        wait:
          targets: "[idle]"
          ssh: { command: [systemctl, is-active, "${{ parameters.unit }}"] }
          until: result.exit_status == 0
          every: 5s
          consecutive: 3
        timeout: 2m
    if_failed: hand_over

  # ── Success means that the lag is gone, not only that a process is running ──
  - id: catches_up
    title: Wait until the group has caught up
    wait:
      targets: asked
      ssh:
        command:
          - sh
          - -c
          - *lag
          - lag-within
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
          - ${{ parameters.group }}
          - ${{ string(parameters.most) }}
      until: result.exit_status == 0
      every: 1m
      consecutive: 3
    timeout: parameters.catch_up
    if_failed: hand_over
  - id: announce
    notify: { channels: [oncall], severity: info, message: "Group ${{ parameters.group }} has caught up after ${{ run.elapsed }}." }
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out ──
  - id: the_cluster_first
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        No action taken on group ${{ parameters.group }}: brokers of ${{ cluster.name }} are down, or partitions are
        under-replicated. Run the runbook under_replicated_partitions first.
  - id: stop_for_cluster
    finish: { outcome: escalated, message: the cluster is unhealthy }

  - id: never_settles
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        Group ${{ parameters.group }} keeps rebalancing. Its members may exceed 'max.poll.interval.ms' between polls, or
        keep joining and leaving. Nothing was restarted, because that would cause another rebalance.
        ${{ steps.who_is_in_it.results.map(r, r.stdout) }}
  - id: stop_unsettled
    finish: { outcome: escalated, message: the group keeps rebalancing }

  - id: too_slow
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        Group ${{ parameters.group }} is consuming but not catching up: its lag went from
        ${{ steps.lag.results.map(r, r.stdout.trim()) }} to ${{ steps.lag_again.results.map(r, r.stdout.trim()) }}
        records. It needs more members (at most one per partition), faster members, or fewer records.
  - id: stop_too_slow
    finish: { outcome: escalated, message: the group consumes no faster than records arrive }

  - id: shut_out
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        Group ${{ parameters.group }} has no members, although its service is running on ${{ consumers }}. Check the
        service's log for expired credentials, a missing group permission or a wrong group name.
  - id: stop_shut_out
    finish: { outcome: escalated, message: the service is running but has not joined its group }

  - id: not_ours
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        Group ${{ parameters.group }} is ${{ steps.lag.results.map(r, r.stdout.trim()) }} records behind, but the
        configuration has no host with the role 'consumer'. Ask the group's owner to investigate.
        ${{ steps.who_is_in_it.results.map(r, r.stdout) }}
  - id: stop_not_ours
    finish: { outcome: escalated, message: the group's hosts are not in the configuration }

  - id: cannot_tell
    notify: { channels: [oncall], severity: warning, message: "No action taken on group ${{ parameters.group }}, because a check gave no clear result: ${{ run.reason }}" }
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the group is not lagging }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
