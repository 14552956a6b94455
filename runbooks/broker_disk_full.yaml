# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Frees space on brokers whose data disk is full or nearly full. A broker with a full disk takes the log directory
# offline or stops. A restart does not help until there is free space. Replicas grow at the same rate, so other disks
# are probably close to full too.
#
# Findings and actions:
# - Every data disk has free space: no action.
# - A full disk has a reserve file: delete the file, one broker at a time. No records are lost.
# - Still full, and the broker is down: escalate. Retention frees nothing on a stopped broker or an offline directory.
# - Still full, and 'topic' is set: ask the topic's owner for approval, then delete its oldest records.
# - Still full, and 'topic' is not set: escalate with a list of the largest directories.
# - Space was freed, and the broker is down: start it if all other brokers are serving.
# - Space was freed, and a log directory is offline: restart the broker to bring the directory back.
#
# The runbook never deletes segment files directly, because the broker's index and its followers would then disagree. It
# deletes records by lowering the topic's retention, and restores the retention however the run ends.
runbook: broker_disk_full
title: Free disk space on a broker, deleting records only with approval
severity: critical
owner: kafka-platform

parameters:
  data_folder: { type: string, default: /var/lib/kafka, description: "The brokers' log.dirs, separated by commas" }
  full_at: { type: int, default: 90, description: The disk usage in percent at which a disk counts as full }
  room_at: { type: int, default: 85, description: The disk usage in percent below which a disk has enough free space again }
  reserve:
    type: string
    default: /var/lib/kafka/selfheal-reserve
    description: A placeholder file that can be deleted to free space (fallocate -l 20G); separate several with commas
  topic: { type: string, default: "", description: The topic whose oldest records may be deleted as a last resort; empty for none }
  keep: { type: duration, default: 1d, description: How much of that topic to keep; older records are deleted }

# Site-wide values. The configuration sets them once for all runbooks.
settings:
  kafka_bin: { type: string, default: /opt/kafka/bin, description: The directory of Kafka's command-line tools on the brokers }
  bootstrap: { type: string, default: "localhost:9092", description: "The bootstrap server for Kafka's tools, as reached from a broker" }
  command_config: { type: string, default: "", description: "A client properties file on the brokers, for a listener with SASL or TLS" }
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

autonomy: approve
deadline: 4h
locks: [cluster]

properties:
  - before: { first: what_takes_room, then: give_up_reserve }
  - before: { first: may_records_go, then: let_records_go }
  - before: { first: tell_what_is_full, then: give_up_reserve }
  - before: { first: has_it_room, then: start_broker }
  - before: { first: has_it_room, then: restart_broker }
  - at_most: { down_by_us: 1, of: brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 5h15m }
  - possible: { ends: succeeded }

steps:
  - id: look
    title: Check disk usage
    probe:
      targets: brokers
      ssh:
        command:
          - sh
          - -c
          - &room |
            set -f; IFS=,; most=-1
            for folder in $1; do
              used=$(df -P -- "$folder" | awk 'NR == 2 { sub(/%/, "", $5); print $5 }') || exit 2
              case $used in '' | *[!0-9]*) exit 2 ;; esac
              [ "$used" -le "$most" ] || { most=$used; fullest=$folder; }
            done
            [ "$most" -ge 0 ] || exit 2
            echo "$most % used ($fullest)"
            [ "$most" -lt "$2" ]
          - has-room                       # exit 0: all disks are below the limit; 1: at least one is not; other: unknown
          - ${{ parameters.data_folder }}
          - ${{ string(parameters.full_at) }}
    timeout: 20s
  - id: is_any_full
    choose:
      - when: steps.look.results.all(r, r.answered && r.exit_status == 0)
        next: not_needed
      - when: steps.look.results.exists(r, r.answered && r.exit_status == 1) && steps.look.results.all(r, r.exit_status < 2)
        next: which_are_full
      - otherwise: cannot_tell
      - if_unknown: cannot_tell            # an unreachable broker may be the full one
  - id: which_are_full
    set: { full: "steps.look.results.filter(r, r.exit_status == 1).sortBy(r, r.target.name).map(r, r.target)" }

  # ── Record what uses the space before changing anything ──
  - id: what_takes_room
    title: List the largest directories
    probe:
      targets: full
      ssh:
        command:
          - sh
          - -c
          - |
            set -f; IFS=,
            df -P -- $1
            # The twelve largest directories in MiB. These are usually partitions, but may hold heap dumps or system
            # logs.
            du -xm --max-depth=1 -- $1 2>/dev/null | sort -rn | head -n 12
          - what-takes-room
          - ${{ parameters.data_folder }}
    timeout: 2m
  - id: tell_what_is_full
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Data disks of ${{ cluster.name }} are full:
        ${{ steps.look.results.map(r, r.target.name + ' ' + r.stdout.trim()) }}. Largest directories:
        ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}

  # ── Free space without losing records: delete the reserve file ──
  - id: give_up_reserves
    for_each: { as: node, in: full, stop_after_failures: 1 }
    steps:
      - id: give_up_reserve
        run:
          targets: "[node]"
          script: |
            set -euf; IFS=,
            # Delete only regular files with the configured names.
            for file in $RESERVE; do
              if [ -f "$file" ] && [ ! -L "$file" ]; then
                rm -- "$file"
                echo "removed the reserve file $file"
              else
                echo "the reserve file $file does not exist"
              fi
            done
          env: { RESERVE: "${{ parameters.reserve }}" }
          effect: changes
          repeat: safe                     # deleting a file twice is harmless
        timeout: 1m
    if_failed: hand_over
  - id: look_for_room
    title: Check disk usage again
    probe:
      targets: full
      ssh: { command: [sh, -c, *room, has-room, "${{ parameters.data_folder }}", "${{ string(parameters.room_at) }}"] }
    timeout: 20s
  - id: is_there_room
    choose:
      - when: steps.look_for_room.results.all(r, r.answered && r.exit_status == 0)
        next: has_it_room
      - when: steps.look_for_room.results.exists(r, r.answered && r.exit_status == 1)
        next: which_are_short
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  # ── Free space by deleting records, with the approval of the topic's owner ──
  - id: which_are_short
    set: { still_short: "steps.look_for_room.results.filter(r, r.exit_status != 0).map(r, r.target)" }
  - id: do_they_run
    title: Check that the full brokers are running with their log directories online
    probe: { targets: still_short, kafka: { ask: [replication] } }
    timeout: 10s
  - id: can_retention_help
    choose:
      - when: steps.do_they_run.results.all(r, r.serving && r.offline_replicas == 0)
        next: which_topic
      - otherwise: retention_cannot_help
      - if_unknown: cannot_tell
  - id: which_topic
    title: Check that the topic has partitions on the full disks
    probe:
      targets: still_short
      ssh:
        command:
          - sh
          - -c
          - |
            [ -n "$4" ] || { echo "the topic parameter is not set"; exit 1; }
            topics=$("$1/kafka-topics.sh" --bootstrap-server "$2" ${3:+--command-config "$3"} --list) || exit 2
            printf '%s\n' "$topics" | grep -Fqx -- "$4" || { echo "there is no topic '$4'"; exit 1; }
            set -f; IFS=,
            for folder in $5; do
              used=$(df -P -- "$folder" | awk 'NR == 2 { sub(/%/, "", $5); print $5 }')
              [ "$used" -ge "$6" ] || continue
              names=$(ls -- "$folder") || exit 2
              printf '%s\n' "$names" | sed -n 's/-[0-9][0-9]*$//p' | grep -Fqx -- "$4" ||
                { echo "topic '$4' has no partition in $folder"; exit 1; }
            done
          - topic-is-there                 # exit 0: it is on every full disk; 1: it is not, or no topic is set; other: unknown
          - ${{ settings.kafka_bin }}
          - ${{ settings.bootstrap }}
          - ${{ settings.command_config }}
          - ${{ parameters.topic }}
          - ${{ parameters.data_folder }}
          - ${{ string(parameters.room_at) }}
    timeout: 1m
  - id: may_any_go
    choose:
      - when: steps.which_topic.results.all(r, r.answered && r.exit_status == 0)
        next: may_records_go
      - when: steps.which_topic.results.all(r, r.answered && r.exit_status == 1)
        next: no_room
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  - id: may_records_go
    title: Delete the oldest records of a topic?
    approve:
      message: |
        Disks of ${{ cluster.name }} are full, and no reserve file is left:
        ${{ steps.look_for_room.results.map(r, r.target.name + ' ' + r.stdout.trim()) }}
        Delete all records of topic '${{ parameters.topic }}' that are older than ${{ parameters.keep }}?
        Consumers that have not read them lose them. The topic's retention is restored afterwards.
        Largest directories: ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}
      from: [role:kafka_owner]
      needed: 1
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_failed: hand_over
  # The approval can take 30 minutes, and a full broker may have stopped in that time.
  - id: who_serves
    title: Check that the disks are still full
    probe:
      targets: still_short
      ssh: { command: [sh, -c, *room, has-room, "${{ parameters.data_folder }}", "${{ string(parameters.room_at) }}"] }
    timeout: 20s
  - id: do_they_still_run
    title: Check that the full brokers are still running
    probe: { targets: still_short, kafka: { ask: [replication] } }
    timeout: 10s
  - id: still_full
    choose:
      - when: steps.who_serves.results.all(r, r.answered && r.exit_status == 0)
        next: has_it_room
      - when: steps.do_they_still_run.results.all(r, r.serving && r.offline_replicas == 0)
        next: let_records_go
      - otherwise: retention_cannot_help
      - if_unknown: cannot_tell
  - id: let_records_go
    require: >-
      still_short.all(b, b.serving)
      && (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
    run:
      targets: "brokers.filter(b, b.serving).sortBy(b, b in full).slice(0, 1)"   # the script writes a file, so prefer a host with free space
      script: |
        set -eu
        umask 077
        folder="$HOME/.selfheal/retention-$RUN"
        mkdir -p "$folder"
        # Save the topic's own retention, if it has one, so that it can be restored.
        if [ ! -e "$folder/before" ]; then
          "$BIN/kafka-configs.sh" --bootstrap-server "$SERVER" ${CONFIG:+--command-config "$CONFIG"} \
            --entity-type topics --entity-name "$TOPIC" --describe >"$folder/all"
          sed -n 's/^ *retention\.ms=\(-\{0,1\}[0-9][0-9]*\).*/\1/p' "$folder/all" >"$folder/part"
          mv "$folder/part" "$folder/before"
        fi
        "$BIN/kafka-configs.sh" --bootstrap-server "$SERVER" ${CONFIG:+--command-config "$CONFIG"} \
          --entity-type topics --entity-name "$TOPIC" --alter --add-config "retention.ms=$KEEP"
      env:
        RUN: ${{ run.id }}
        BIN: ${{ settings.kafka_bin }}
        SERVER: ${{ settings.bootstrap }}
        CONFIG: ${{ settings.command_config }}
        TOPIC: ${{ parameters.topic }}
        KEEP: ${{ string(parameters.keep.getMilliseconds() + parameters.keep.getSeconds() * 1000) }}
      effect: moves_data                   # tells the guard rails that this step can lose data and needs the approval above
    timeout: 2m
    if_failed: hand_over
  # Brokers check retention every five minutes (log.retention.check.interval.ms), and delete files a minute later.
  - id: room_comes
    title: Wait for free space
    wait:
      targets: still_short
      ssh: { command: [sh, -c, *room, has-room, "${{ parameters.data_folder }}", "${{ string(parameters.room_at) }}"] }
      until: result.answered && result.exit_status == 0
      every: 30s
      consecutive: 2
    timeout: 30m
    if_failed: no_room

  # ── There is free space again, so a start can succeed ──
  - id: has_it_room
    title: Check whether any of these brokers is down
    probe: { targets: full, tcp: { port: broker } }
    timeout: 10s
  - id: down_or_not
    choose:
      - when: steps.has_it_room.results.all(r, r.open)
        next: look_at_directories
      - when: steps.has_it_room.results.exists(r, !r.open)
        next: session_expires
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
  - id: session_expires
    when: size(ensemble) > 0
    pause: settings.zookeeper_session_timeout + duration('3s')
  - id: start_brokers
    for_each:
      as: idle
      in: steps.has_it_room.results.filter(r, !r.open).map(r, r.target)
      stop_after_failures: 1
    steps:
      - id: start_broker
        run: { targets: "[idle]", service: kafka, do: start }
        require: >-
          brokers.filter(b, !full.exists(f, f == b)).all(b, b.serving)
          && (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
          && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
        timeout: 2m
      - id: it_takes_connections
        wait: { targets: "[idle]", tcp: { port: broker }, until: result.open, every: 10s, consecutive: 2 }
        timeout: 1h                        # log recovery after an unclean shutdown can be slow
    if_failed: hand_over

  # A broker with several log directories takes the full one offline and keeps running. Only a restart brings it back.
  - id: look_at_directories
    title: Check for offline log directories
    wait: { targets: full, kafka: { ask: [replication] }, until: result.serving && result.offline_replicas >= 0, every: 5s }
    timeout: 5m
    if_failed: hand_over
  - id: restart_brokers
    for_each:
      as: broken
      in: steps.look_at_directories.results.filter(r, r.offline_replicas > 0).map(r, r.target)
      stop_after_failures: 1
    steps:
      - id: others_in_sync
        title: Wait until only this broker's replicas are out of sync
        wait:
          targets: "[broken]"
          kafka: { ask: [replication] }
          until: result.serving && result.under_replicated <= result.lagging_replicas
          every: 5s
          consecutive: 2
        timeout: 10m
        if_timed_out: may_i_restart
        next: restart_broker
      - id: may_i_restart
        title: Restart the broker although other brokers have replicas out of sync?
        approve:
          message: |
            A log directory of ${{ broken }} in ${{ cluster.name }} is offline, and only a restart brings it back.
            Other brokers also have replicas out of sync (${{ steps.others_in_sync.results[0].under_replicated }} partitions are under-replicated).
            Some partitions may refuse writes or go offline during the restart. Restart the broker?
          from: [role:kafka_owner]
          needed: 1
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      - id: restart_broker
        run: { targets: "[broken]", service: kafka, do: restart }
        require: >-
          brokers.all(b, b.serving)
          && (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
          && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
        timeout: 30m                       # it recovers the logs of the offline directory
        verify: { kafka: { ask: [metadata] }, expect: result.serving, every: 5s }
    if_failed: hand_over

  - id: all_replicas
    title: Wait until all partitions are fully replicated
    wait:
      targets: brokers
      kafka: { ask: [metadata, replication] }
      until: results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
      every: 30s
      consecutive: 3
    timeout: 1h
    if_failed: hand_over
  - id: announce
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ full }} of ${{ cluster.name }} have free disk space again after ${{ run.elapsed }}. The disks will fill up
        again unless you add space, shorten the retention or write fewer records. Recreate the reserve file:
        ${{ parameters.reserve }}
  - id: done
    finish: { outcome: succeeded }

  # ── Escalations and other endings ──
  - id: retention_cannot_help
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The disks of ${{ still_short }} in ${{ cluster.name }} are still full. No records were deleted, because a full
        broker is down or has an offline log directory. Kafka applies no retention there, so only the other brokers
        would lose records. Enlarge the disk or move files that are not Kafka's, then run this runbook again. Largest
        directories: ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}
  - id: stop_without_retention
    finish: { outcome: escalated, message: a full broker is down or has an offline log directory }

  - id: no_room
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The disks of ${{ full }} in ${{ cluster.name }} are still full, and the runbook cannot free more space. The
        brokers were not restarted, because a restart fails on a full disk. Free space manually. ${{ run.reason }}
        ${{ steps.which_topic.results.map(r, r.stdout.trim()).join(' ') }} Largest directories:
        ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}
  - id: stop_without_room
    finish: { outcome: escalated, message: no more disk space can be freed }

  - id: cannot_tell
    notify: { channels: [oncall], severity: critical, message: "No further action taken on the disks of ${{ cluster.name }}, because a check gave no clear result: ${{ run.reason }}" }
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: every data disk has free space }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }

# Always restore the retention. Otherwise the topic would keep losing records.
finally:
  # Without a ZooKeeper quorum each call of kafka-configs.sh blocks a request handler of a broker.
  - id: quorum_for_retention
    when: "size(ensemble) > 0 && !(steps.let_records_go.outcome in ['', 'skipped', 'refused'])"
    wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: "results.exists(r, r.serving)", every: 5s }
    timeout: 15m
    if_failed: tell_retention
  - id: set_retention_back
    when: "!(steps.let_records_go.outcome in ['', 'skipped', 'refused'])"
    run:
      targets: steps.let_records_go.results.map(r, r.target)
      script: |
        set -eu
        before="$HOME/.selfheal/retention-$RUN/before"
        # The file is written before the change, so without it there is nothing to restore.
        [ -e "$before" ] || exit 0
        old=$(cat "$before")
        if [ -n "$old" ]; then
          set -- --add-config "retention.ms=$old"
        else
          set -- --delete-config retention.ms
        fi
        "$BIN/kafka-configs.sh" --bootstrap-server "$SERVER" ${CONFIG:+--command-config "$CONFIG"} \
          --entity-type topics --entity-name "$TOPIC" --alter "$@"
        rm -rf "$HOME/.selfheal/retention-$RUN" || true
      env:
        RUN: ${{ run.id }}
        BIN: ${{ settings.kafka_bin }}
        SERVER: ${{ settings.bootstrap }}
        CONFIG: ${{ settings.command_config }}
        TOPIC: ${{ parameters.topic }}
      effect: changes
      repeat: safe                         # restoring twice is harmless
    timeout: 2m
    retry: { attempts: 3, backoff: exponential, initial: 10s }
    deadline: 30m                          # also limits the wait for a command in doubt; the run's deadline does not apply here
    if_failed: tell_retention
  - id: over
    finish: { outcome: succeeded }
  - id: tell_retention
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The retention of topic '${{ parameters.topic }}' could not be restored and is still ${{ parameters.keep }}.
        Restore it manually, or Kafka will keep deleting its records.
