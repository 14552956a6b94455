# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# The data disk of a broker is full, or nearly. A broker whose disk is full takes its log folder offline, or stops; and a restart heals
# nothing, it only reads all logs again and stops again. Replicas grow alike, so where one disk is full the next ones are close.
#
#   what is found                                  what is done
#   every data disk has room                       nothing
#   a disk has none, and keeps a reserve file      the reserve is given up, one broker at a time: room to breathe, no record lost
#   still no room, and the broker is down          nothing further: retention frees nothing on a stopped broker or an offline directory
#   still no room, and a topic was named           its owner is asked; its oldest records are let go, as many as the question says
#   still no room, and no topic was named          nothing further: a person gets the list of what takes the room
#   there is room again, and the broker is down    it is started, when all others serve
#   there is room, and a log directory is offline  the broker is restarted: only that brings the directory back
#
# Segment files are never deleted by hand: the broker has them open, and its index and its followers disagree afterwards. Letting
# records go is a loss, however old they are: so it needs a name, a number and somebody who owns them. What is set for that is set back on
# every way out.
runbook: broker_disk_full
title: Give a broker whose disk is full room again, without losing what nobody gave away
severity: critical
owner: kafka-platform

parameters:
  data_folder: { type: string, default: /var/lib/kafka, description: "The brokers' log.dirs, separated by commas" }
  full_at: { type: int, default: 90, description: At how many percent a disk counts as full }
  room_at: { type: int, default: 85, description: Below how many percent it has room again }
  reserve:
    type: string
    default: /var/lib/kafka/selfheal-reserve
    description: "A file that does nothing but take room, so that there is some to give (fallocate -l 20G); several are separated by commas"
  topic: { type: string, default: "", description: The topic whose oldest records may be let go if nothing else helps; empty for none }
  keep: { type: duration, default: 1d, description: "How much of it stays: what is older goes" }

# The configuration says what is so at this site, for all runbooks at once.
settings:
  kafka_bin: { type: string, default: /opt/kafka/bin, description: Where the brokers keep Kafka's own programs }
  bootstrap: { type: string, default: "localhost:9092", description: "The listener that these programs ask, as a broker itself reaches it" }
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
    title: Which disks are full?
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
          - has-room                       # exit 0: less is used on every disk · 1: as much or more on one · anything else: cannot tell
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
      - if_unknown: cannot_tell            # one that nobody reaches may be the one that is full
  - id: which_are_full
    set: { full: "steps.look.results.filter(r, r.exit_status == 1).sortBy(r, r.target.name).map(r, r.target)" }

  # ── What takes the room, before anything is moved: the answer is half the cure. ──
  - id: what_takes_room
    title: What takes the room?
    probe:
      targets: full
      ssh:
        command:
          - sh
          - -c
          - |
            set -f; IFS=,
            df -P -- $1
            # The twelve largest partitions in MiB; a heap dump or a log of the system on the same disk would be here, too.
            du -xm --max-depth=1 -- $1 2>/dev/null | sort -rn | head -n 12
          - what-takes-room
          - ${{ parameters.data_folder }}
    timeout: 2m
  - id: tell_what_is_full
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Data disks of ${{ cluster.name }} are full: ${{ steps.look.results.map(r, r.target.name + ' ' + r.stdout.trim()) }}.
        What takes the room: ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}

  # ── Room that costs nothing: the reserve. ──
  - id: give_up_reserves
    for_each: { as: node, in: full, stop_after_failures: 1 }
    steps:
      - id: give_up_reserve
        run:
          targets: "[node]"
          script: |
            set -euf; IFS=,
            # Only a plain file of the name that was agreed on: nothing else on this disk may go.
            for file in $RESERVE; do
              if [ -f "$file" ] && [ ! -L "$file" ]; then
                rm -- "$file"
                echo "removed the reserve $file"
              else
                echo "there is no reserve $file"
              fi
            done
          env: { RESERVE: "${{ parameters.reserve }}" }
          effect: changes
          repeat: safe                     # a file that is gone stays gone
        timeout: 1m
    if_failed: hand_over
  - id: look_for_room
    title: Have they room now?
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

  # ── Room that costs records: by name, by number, by whoever owns them. ──
  - id: which_are_short
    set: { still_short: "steps.look_for_room.results.filter(r, r.exit_status != 0).map(r, r.target)" }
  - id: do_they_run
    title: Do the full brokers run, with their log directories online?
    probe: { targets: still_short, kafka: { ask: [replication] } }
    timeout: 10s
  - id: can_retention_help
    choose:
      - when: steps.do_they_run.results.all(r, r.serving && r.offline_replicas == 0)
        next: which_topic
      - otherwise: retention_cannot_help
      - if_unknown: cannot_tell
  - id: which_topic
    title: Was a topic named, and has it records on the full disks?
    probe:
      targets: still_short
      ssh:
        command:
          - sh
          - -c
          - |
            [ -n "$4" ] || { echo "no topic was named"; exit 1; }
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
          - topic-is-there                 # exit 0: it is on every full disk · 1: it is not, or none was named · anything else: cannot tell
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
    title: Let the oldest records of a topic go?
    approve:
      message: |
        Disks of ${{ cluster.name }} are full, and there is no reserve left:
        ${{ steps.look_for_room.results.map(r, r.target.name + ' ' + r.stdout.trim()) }}
        Let all records of topic '${{ parameters.topic }}' go that are older than ${{ parameters.keep }}? They are lost for everybody who
        has not read them. The topic's own retention is set back afterwards.
        What takes the room: ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}
      from: [role:kafka_owner]
      needed: 1
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_failed: hand_over
  # The answer may have taken half an hour, in which a full broker may have stopped.
  - id: who_serves
    title: Is it still needed?
    probe:
      targets: still_short
      ssh: { command: [sh, -c, *room, has-room, "${{ parameters.data_folder }}", "${{ string(parameters.room_at) }}"] }
    timeout: 20s
  - id: do_they_still_run
    title: Can it still help?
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
      targets: "brokers.filter(b, b.serving).sortBy(b, b in full).slice(0, 1)"   # it writes a file, so a host with room comes first
      script: |
        set -eu
        umask 077
        folder="$HOME/.selfheal/retention-$RUN"
        mkdir -p "$folder"
        # What the topic itself had, if it had anything: it is put back from this file.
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
      effect: moves_data                   # to the guard rails: something that can lose data, and needs the approval above
    timeout: 2m
    if_failed: hand_over
  # Brokers look every five minutes (log.retention.check.interval.ms), and remove files a minute after that.
  - id: room_comes
    title: Do they get room?
    wait:
      targets: still_short
      ssh: { command: [sh, -c, *room, has-room, "${{ parameters.data_folder }}", "${{ string(parameters.room_at) }}"] }
      until: result.answered && result.exit_status == 0
      every: 30s
      consecutive: 2
    timeout: 30m
    if_failed: no_room

  # ── Room again: now, and only now, a start helps. ──
  - id: has_it_room
    title: Is any of them down?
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
        timeout: 1h                        # its logs were not closed in order: it reads them first
    if_failed: hand_over

  # ── A broker with several log directories takes the full one offline and keeps running. Only a restart brings it back. ──
  - id: look_at_directories
    title: Is a log directory offline?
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
        title: The only replicas that are missing are its own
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
        title: Restart it although replicas of other brokers are missing?
        approve:
          message: |
            A log directory of ${{ broken }} in ${{ cluster.name }} is offline, and only a restart brings it back. Replicas of other
            brokers are missing, too (${{ steps.others_in_sync.results[0].under_replicated }} partitions are under-replicated), so some
            partitions may refuse writes or go offline during the restart. Restart it?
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
    title: Every partition has all of its replicas, and the disks keep their room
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
        ${{ full }} of ${{ cluster.name }} have room again after ${{ run.elapsed }}. What filled them goes on: more disk, a shorter
        retention or fewer records are for a person to decide. Put the reserve back: ${{ parameters.reserve }}
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out ──
  - id: retention_cannot_help
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ still_short }} of ${{ cluster.name }} have no room. No records were deleted, because a full broker is down or has an offline log
        directory: Kafka applies no retention there, so only the other brokers would lose records. Enlarge the disk or move files that
        are not Kafka's, then run this runbook again.
        What takes the room: ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}
  - id: stop_without_retention
    finish: { outcome: escalated, message: a full broker is down or has an offline log directory }

  - id: no_room
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ full }} of ${{ cluster.name }} have no room, and nothing further may be let go. They are not restarted: a restart fails for want
        of room. ${{ run.reason }} ${{ steps.which_topic.results.map(r, r.stdout.trim()).join(' ') }}
        What takes the room: ${{ steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout) }}
  - id: stop_without_room
    finish: { outcome: escalated, message: there is no room left to give }

  - id: cannot_tell
    notify: { channels: [oncall], severity: critical, message: "Nothing further was done to the disks of ${{ cluster.name }}: ${{ run.reason }}" }
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: every data disk has room }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }

# The shorter retention must not outlive the run: forgotten, it eats the topic for good.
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
        # Without the file nothing was changed: it is written first.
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
      repeat: safe                         # setting it back twice is setting it back
    timeout: 2m
    retry: { attempts: 3, backoff: exponential, initial: 10s }
    deadline: 30m                          # also for a doubt that nobody settles: the run's own does not reach here
    if_failed: tell_retention
  - id: over
    finish: { outcome: succeeded }
  - id: tell_retention
    notify:
      channels: [oncall]
      severity: critical
      message: "The retention of topic '${{ parameters.topic }}' is still ${{ parameters.keep }}: set it back by hand, or its records keep going."
