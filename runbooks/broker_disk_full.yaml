# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: broker_disk_full
title: Free disk space on a broker, deleting records only with approval
severity: critical
owner: kafka-platform
description: |
  Frees space on brokers whose data disk is full or nearly full. A broker with a full disk takes the log directory
  offline or stops. A restart does not help until there is free space. Replicas grow at the same rate, so other disks
  are probably close to full too.

  The runbook never deletes segment files directly, because the broker's index and its followers would then disagree. It
  deletes records by lowering the topic's retention, and restores the retention however the run ends. It refuses a
  deletion that would free too little. With tiered storage it lowers only the local retention, which loses no records.

parameters:
  data_folder: { type: string, default: /var/lib/kafka, description: "The brokers' log.dirs, separated by commas; a broker's label log_dirs overrides it" }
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
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  measured: steps.look.results.filter(r, r.problem == '' && r.exit_status < 2)
  unmeasured: >-
    steps.look.results.filter(r, r.problem != '' || r.exit_status > 1)
    .map(r, r.target.name + ': ' + (r.problem != '' ? r.problem : r.stderr.trim()))
  also_check: unmeasured.map(p, ' Also check ' + p + '.').join('')
  all_are_measured: size(measured_brokers) == size(brokers)
  is_default_reserve: parameters.reserve == '/var/lib/kafka/selfheal-reserve'
  reserves: >-
    full.map(b, 'log_dirs' in b.labels && is_default_reserve
    ? b.labels.log_dirs.split(',').map(d, d + '/selfheal-reserve') : [parameters.reserve]).flatten().distinct()
  keep_ms: string(parameters.keep.getMilliseconds() + parameters.keep.getSeconds() * 1000)
  estimates: >-
    (steps.estimate_again.succeeded ? steps.estimate_again.results : steps.which_topic.results)
    .map(r, r.target.name + ': ' + (r.exit_status > 1 ? r.stdout + r.stderr : r.stdout).trim())
  topic: steps.read_topic.results[0]
  topic_now: steps.read_topic_again.results[0]
  is_tiered: topic.tiered
  setting: "is_tiered ? 'local.retention.ms' : 'retention.ms'"
  largest: "steps.what_takes_room.results.map(r, r.target.name + ': ' + r.stdout)"

triggers:
  - title: A broker's disk is full
    condition: brokers.exists(b, has_symptom(b, 'disk_full'))
    objection: "''"                        # an unattended run deletes only the reserve files, and starts only a crashed broker
    for: 1m
    cooldown: 1h
    limit: 3 per 24h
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

report_to: [oncall]
if_failed: escalate
steps:
  - title: Find the full disks
    steps:
      - id: look
        title: Check disk usage
        uses: [files]
        probe:
          targets: brokers
          ssh:
            command:
              - sh
              - -c
              - &room |
                # shellcheck disable=SC2086 # $folders is split at its commas.
                set -f; IFS=,; most=-1
                folders=$(host_paths "$1") || exit 2
                for folder in $folders; do
                  used=$(df -P -- "$folder" | sed -n '2s/.* \([0-9][0-9]*\)% .*/\1/p') || exit 2
                  case $used in '' | *[!0-9]*) exit 2 ;; esac
                  [ "$used" -le "$most" ] || { most=$used; fullest=$folder; }
                done
                [ "$most" -ge 0 ] || exit 2
                echo "$most % used ($fullest)"
                [ "$most" -lt "$2" ]
              - has-room                       # exit 0: all disks are below the limit; 1: at least one is not; other: unknown
              - &log_dirs "${{ 'log_dirs' in target.labels ? target.labels.log_dirs : parameters.data_folder }}"
              - ${{ string(parameters.full_at) }}
        timeout: 20s
        if_failed: fail
      - title: Does every disk have free space?
        if: size(measured) == size(brokers) && measured.all(r, r.exit_status == 0)
        then:
          - finish: { outcome: not_needed, message: every data disk has free space }
      - title: A full disk was found       # an unreachable broker may be the full one
        ensure: measured.exists(r, r.exit_status == 1)
        else: >-
          No action taken on ${{ cluster.name }}: some disks could not be measured. Check the parameter data_folder and the
          label log_dirs. ${{ unmeasured }}
      - title: Select the full brokers
        set:
          full: measured.filter(r, r.exit_status == 1).sortBy(r, r.target.name).map(r, r.target)
          measured_brokers: brokers.filter(b, measured.exists(r, r.target == b))
      - id: what_takes_room
        title: List the largest directories
        uses: [files]
        probe:
          targets: full
          ssh:
            command:
              - sh
              - -c
              - |
                # shellcheck disable=SC2086 # $folders is split at its commas.
                set -f; IFS=,
                folders=$(host_paths "$1") || exit 2
                df -P -- $folders
                # The largest entries in MiB. These are usually partitions, but may be heap dumps or system logs.
                du -xam --max-depth=1 -- $folders 2>/dev/null | sort -rn | head -n 12
                # Files beside a log directory can fill its disk too. The root file system is too large to search.
                for folder in $folders; do
                  top=$(stat -c %m -- "$folder/.") || continue
                  [ "$top" != / ] || top=$(dirname -- "$folder")
                  timeout 20 du -xam --max-depth=1 --exclude="${folder%/}" -- "$top" 2>/dev/null
                done | sort -rn | uniq | head -n 6
              - what-takes-room
              - *log_dirs
        timeout: 2m
      - id: tell_what_is_full
        title: Report what uses the space
        when: "!run.unattended"
        notify:
          channels: [oncall]
          severity: critical
          message: >-
            Data disks of ${{ cluster.name }} are full: ${{ measured.map(r, r.target.name + ' ' + r.stdout.trim()) }}. Largest directories:
            ${{ largest }}

  - title: Free space without losing records
    steps:
      - id: give_up_reserves
        title: Delete the reserve files
        for_each: { as: node, in: full }
        steps:
          - id: give_up_reserve
            title: Delete the broker's reserve file
            uses: [files]
            run:
              targets: node
              script: |
                set -euf; IFS=,
                # Delete only regular files with the configured names.
                for file in $RESERVE; do
                  file=$(host_paths "$file") || continue
                  if [ -f "$file" ] && [ ! -L "$file" ]; then
                    rm -- "$file"
                    echo "removed the reserve file $file"
                  else
                    echo "the reserve file $file does not exist"
                  fi
                done
              env:
                RESERVE: >-
                  ${{ 'log_dirs' in target.labels && is_default_reserve
                  ? target.labels.log_dirs.split(',').map(d, d + '/selfheal-reserve').join(',') : parameters.reserve }}
              effect: changes
              repeat: safe                     # deleting a file twice is harmless
            timeout: 1m
      - id: look_for_room
        title: Check disk usage again
        uses: [files]
        probe:
          targets: full
          ssh: &has_room
            command: [sh, -c, *room, has-room, *log_dirs, "${{ string(parameters.room_at) }}"]
        timeout: 20s

  - title: Is a disk still full?
    if: "!steps.look_for_room.results.all(r, r.answered && r.exit_status == 0)"
    then:
      - title: The disk was measured
        ensure: steps.look_for_room.results.exists(r, r.answered && r.exit_status == 1)
      - title: Select the brokers that are still full
        set: { still_short: "steps.look_for_room.results.filter(r, r.exit_status != 0).map(r, r.target)" }
      - id: do_they_run
        title: Check the full brokers
        probe: { targets: still_short, kafka: { ask: [replication] } }
        timeout: 10s
      - title: They are running with their log directories online
        ensure: steps.do_they_run.results.all(r, r.serving && r.offline_replicas == 0)
        else: &retention_cannot_help >-
          The disks of ${{ still_short }} in ${{ cluster.name }} are still full. No records were deleted, because a full
          broker is down or has an offline log directory. Kafka applies no retention there, so only the other brokers
          would lose records. Enlarge the disk or move files that are not Kafka's, then run this runbook again.${{ also_check }} Largest
          directories: ${{ largest }}
      - id: read_topic
        title: Read the topic's retention
        probe: &read_topic { targets: "still_short.slice(0, 1)", kafka_topic: { topic: "${{ parameters.topic }}" } }
        timeout: 1m
      - title: A lower retention deletes records of the topic
        ensure: topic.no_retention == ''
        else: >-
          The disks of ${{ full }} in ${{ cluster.name }} are still full, and the runbook cannot free more space, because
          ${{ parameters.topic == '' ? 'the topic parameter is not set'
          : 'no retention applies to ' + parameters.topic + ': ' + topic.no_retention }}. The brokers were not
          restarted, because a restart fails on a full disk. Free space manually.${{ also_check }} Largest directories: ${{ largest }}
      - id: which_topic
        title: Estimate the space that a lower retention frees
        uses: [kafka-configs, files]
        probe: &estimate
          targets: still_short
          ssh:
            command:
              - sh
              - -c
              - |
                # No one is asked to approve a deletion that the tool cannot carry out.
                run_tool kafka-configs --entity-type topics --entity-name "$1" --describe >/dev/null || exit 2
                topic=$1 limit=$3 cutoff=$(($(date +%s) * 1000 + 999 - $4))
                folders=$(host_paths "$2") || exit 2
                # Kafka deletes a partition's segments in order, up to the first with a record that is to be kept. The time
                # index of a closed segment ends with its highest timestamp.
                expired() {
                  for segment in "$1"/*.log; do
                    file=$(stat -c '%Y %b' -- "$segment" 2>/dev/null) || continue
                    newest=$(tail -c 12 -- "${segment%.log}.timeindex" 2>/dev/null | od -A n -N 8 -t x1 | tr -d ' \n')
                    case $newest in '' | 0000000000000000 | [!0]*) newest=${file% *}000 ;; *) newest=$((0x$newest)) ;; esac
                    [ "$newest" -lt "$cutoff" ] || break
                    echo "blocks ${file#* }"
                  done
                }
                printf '%s\n' "$folders" | tr , '\n' | while read -r folder; do
                  { ls -- "$folder" >/dev/null && table=$(df -Pk -- "$folder"); } || { echo "unreadable $folder"; continue; }
                  printf '%s\n' "$table" | sed -nE '2s/.*( [0-9]+ +[0-9]+ +-?[0-9]+ +[0-9]+% )/disk -\1/p'
                  for partition in "$folder/$topic"-*; do
                    case ${partition#"$folder/$topic"-} in '' | *[!0-9]*) continue ;; esac
                    if [ -r "$partition" ]; then echo partition; else echo "unreadable $partition"; fi
                    expired "$partition"
                  done
                done | awk -v topic="topic '$topic'" -v limit="$limit" '
                  function size(kib) { return kib < 10240 ? sprintf("%d KiB", kib) : sprintf("%d MiB", kib / 1024) }
                  $1 == "unreadable" { print; status = 2 }
                  # df rounds its percentage up.
                  $1 == "disk" { disk = $7; if ($6 + 0 >= limit) needed[disk] = $4 - ($4 + $5) * (limit - 1) / 100 }
                  $1 == "partition" { partitions[disk]++ }
                  $1 == "blocks" { freed[disk] += $2 / 2 }
                  END {
                    if (status) exit status
                    for (disk in needed) {
                      if (!partitions[disk]) print topic " has no partition on " disk
                      else print topic " would free " size(freed[disk]) " on " disk ", and " size(needed[disk]) " are needed"
                      if (freed[disk] < needed[disk]) status = 1
                    }
                    exit status
                  }'
              - topic-is-there                 # exit 0: it frees enough on every full disk; 1: it does not; other: unknown
              - ${{ parameters.topic }}
              - *log_dirs
              - ${{ string(parameters.room_at) }}
              - ${{ keep_ms }}
        timeout: 5m
      - title: The topic is on every full disk, and frees enough
        ensure: steps.which_topic.results.all(r, r.answered && r.exit_status == 0)
        else: &no_room
          escalate: >-
            The disks of ${{ full }} in ${{ cluster.name }} are still full, and the runbook cannot free more space. The
            brokers were not restarted, because a restart fails on a full disk. Free space manually.${{ also_check }} ${{ run.reason }}
            ${{ estimates.join(' ') }} Largest directories: ${{ largest }}
      - id: may_records_go
        title: Delete the oldest records of a topic?
        approve:
          message: |
            Full disks, without a reserve file: ${{ steps.look_for_room.results.map(r, r.target.name + ' ' + r.stdout.trim()).join(', ') }}.
            Delete ${{ is_tiered ? 'local' : 'all' }} records of '${{ parameters.topic }}' older than ${{ parameters.keep }}?
            ${{ is_tiered ? 'They stay in remote storage, and only uploaded segments free space.' : 'Risk: consumers that have not read them lose them.' }}
            ${{ estimates.join('\n') }}
          from: [role:kafka_owner]
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      # The approval can take 30 minutes, and a full broker may have stopped in that time.
      - id: who_serves
        title: Check disk usage after the approval
        uses: [files]
        probe: { targets: still_short, ssh: *has_room }
        timeout: 20s
      - title: Must records still be deleted?
        if: "!steps.who_serves.results.all(r, r.answered && r.exit_status == 0)"
        then:
          - id: estimate_again
            title: Estimate the space again
            uses: [kafka-configs, files]
            probe: *estimate
            timeout: 5m
          - title: The deletion still frees enough
            ensure: steps.estimate_again.results.all(r, r.answered && r.exit_status == 0)
            else: >-
              The disks of ${{ still_short }} in ${{ cluster.name }} are still full. No records were deleted, because the
              estimate changed during the approval: ${{ estimates }}
          - id: do_they_still_run
            title: Check the full brokers again
            probe: { targets: still_short, kafka: { ask: [replication] } }
            timeout: 10s
          - title: The full brokers are still running
            ensure: steps.do_they_still_run.results.all(r, r.serving && r.offline_replicas == 0)
            else: *retention_cannot_help
          - id: read_topic_again
            title: Read the retention that is to be restored
            probe: *read_topic
            timeout: 1m
          - title: The topic is still as the approver has seen it
            ensure: topic_now.no_retention == '' && topic_now.tiered == is_tiered
          - id: let_records_go
            title: Lower the topic's retention
            uses: [kafka-configs]
            require: still_short.all(b, b.serving) && quorum_is_up
            run:
              # The tool writes files, so prefer a host with free space.
              targets: measured_brokers.filter(b, b.serving).sortBy(b, b in full).slice(0, 1)
              script: run_tool kafka-configs --entity-type topics --entity-name "$TOPIC" --alter --add-config "$SETTING=$KEEP"
              env: { TOPIC: "${{ parameters.topic }}", SETTING: "${{ setting }}", KEEP: "${{ keep_ms }}" }
              effect: moves_data           # tells the guard rails that this step can lose data and needs the approval above
            timeout: 2m
          # Brokers check retention every five minutes (log.retention.check.interval.ms), and delete files a minute later.
          - id: room_comes
            title: Wait for free space
            uses: [files]
            wait:
              targets: still_short
              ssh: *has_room
              until: result.answered && result.exit_status == 0
              every: 30s
              consecutive: 2
            timeout: 30m
            if_failed: *no_room

  - title: Bring the brokers back
    steps:
      - id: has_it_room
        title: Check whether any of these brokers is down
        probe: { targets: full, tcp: { port: broker } }
        timeout: 10s
      - title: Is one of them down?
        if: steps.has_it_room.results.exists(r, !r.open)
        then:
          # A broker that starts while its old ZooKeeper session is alive exits with NodeExists.
          - id: session_expires
            title: Wait until its old registration in ZooKeeper is gone
            when: size(ensemble) > 0
            wait: { targets: "steps.has_it_room.results.filter(r, !r.open).map(r, r.target)", kafka: { ask: [assessment] }, until: "!result.member", every: 1s }
            timeout: settings.zookeeper_session_timeout + duration('3s')
            if_timed_out: continue         # by then the session has expired, even if that cannot be read
          - id: look_for_offline
            title: Look for offline partitions, whose last copy may be on a lost host
            when: "!all_are_measured"
            probe: { targets: measured_brokers, kafka: { ask: [replication] } }
            timeout: 30s
          - title: The start cannot make a stale replica lead
            ensure: all_are_measured || steps.look_for_offline.results.exists(r, r.serving && r.offline == 0)
            else: &may_be_stale
              escalate: >-
                ${{ full }} of ${{ cluster.name }} have free disk space again, but were not started: partitions may be
                offline, with their last copy on another broker. Use runbook cascade_failure.${{ also_check }}
            if_unknown: *may_be_stale
          - id: start_brokers
            title: Start the brokers that are down
            for_each: { as: idle, in: "steps.has_it_room.results.filter(r, !r.open).map(r, r.target)" }
            steps:
              - id: start_broker
                title: Start the broker
                run: { targets: idle, service: kafka, do: start }
                require: measured_brokers.filter(b, !full.exists(f, f == b)).all(b, b.serving) && quorum_is_up
                timeout: 2m
              - id: it_takes_connections
                title: Wait until it accepts connections
                wait:
                  targets: idle
                  kafka: { ask: [metadata, process] }
                  until: result.answered
                  abort_if: result.exited
                  every: 10s
                  consecutive: 2
                timeout: 1h                # log recovery after an unclean shutdown can be slow
      - title: Every disk was measured     # a restart needs all other brokers
        ensure: all_are_measured
        else: >-
          ${{ full }} of ${{ cluster.name }} are running with free disk space again, but other disks could not be measured:
          ${{ unmeasured }}. No running broker was restarted, so a log directory may still be offline. Recreate the reserve files.
      # A broker with several log directories takes the full one offline and keeps running. Only a restart brings it back.
      - id: look_at_directories
        title: Check for offline log directories
        wait: { targets: full, kafka: { ask: [replication] }, until: result.serving && result.offline_replicas >= 0 }
        timeout: 5m
      - id: restart_brokers
        title: Restart the brokers that have one
        for_each:
          as: broken
          in: steps.look_at_directories.results.filter(r, r.offline_replicas > 0).map(r, r.target)
        steps:
          - id: allow_restart
            title: Restart the broker, in a run that began without an approval?
            when: run.unattended
            approve:
              message: |
                ${{ broken }} has free disk space again, but a log directory stays offline until a restart. Restart the broker?
              from: [role:sre]
              timeout: 30m
              on_timeout: refused
              channels: [oncall]
          - id: others_in_sync
            title: Wait until only this broker's replicas are out of sync
            wait:
              targets: broken
              kafka: { ask: [replication] }
              until: result.serving && result.under_replicated <= result.lagging_replicas
              consecutive: 2
            timeout: 10m
            if_timed_out:
              - id: may_i_restart
                title: Restart the broker although other brokers have replicas out of sync?
                approve:
                  message: |
                    A log directory of ${{ broken }} in ${{ cluster.name }} is offline, and only a restart brings it back.
                    Other brokers also have replicas out of sync (${{ steps.others_in_sync.results[0].under_replicated }} partitions are under-replicated).
                    Some partitions may refuse writes or go offline during the restart. Restart the broker?
                  from: [role:kafka_owner]
                  timeout: 30m
                  on_timeout: refused
                  channels: [oncall]
          - id: restart_broker
            title: Restart the broker
            run: { targets: broken, service: kafka, do: restart }
            require: brokers.all(b, b.serving) && quorum_is_up
            timeout: 30m                   # it recovers the logs of the offline directory
            verify: { kafka: { ask: [metadata, process] }, expect: result.serving, abort_if: result.exited, every: 5s }
      - id: all_replicas
        title: Wait until all partitions are fully replicated
        wait:
          targets: brokers
          kafka: { ask: [metadata, replication] }
          until: results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
          every: 30s
          consecutive: 3
        timeout: 1h

  - finish:
      outcome: succeeded
      severity: warning
      message: >-
        ${{ full }} of ${{ cluster.name }} have free disk space again after ${{ run.elapsed }}. The disks will fill up
        again unless you add space, shorten the retention or write fewer records. Recreate the reserve files:
        ${{ reserves }}

# Always restore the retention. Otherwise the topic would keep losing records.
finally:
  - title: Was the retention lowered?
    if: "!(steps.let_records_go.outcome in ['', 'skipped', 'refused'])"
    then:
      - title: Restore the retention
        steps:
          # Without a ZooKeeper quorum each call of kafka-configs.sh blocks a request handler of a broker.
          - id: quorum_for_retention
            title: Wait for a ZooKeeper quorum
            when: size(ensemble) > 0
            wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: "results.exists(r, r.serving)" }
            timeout: 15m
          - id: set_retention_back
            title: Set the topic's retention back
            uses: [kafka-configs]
            run:
              targets: steps.let_records_go.results.map(r, r.target)
              script: |
                set -eu
                alter() { run_tool kafka-configs --entity-type topics --entity-name "$TOPIC" --alter "$@"; }
                # The tool refuses to delete a setting that the topic does not have, so it is always set first.
                alter --add-config "$SETTING=$OLD"
                [ "$IS_OWN" = true ] || alter --delete-config "$SETTING"
              env:
                TOPIC: ${{ parameters.topic }}
                SETTING: ${{ setting }}
                OLD: ${{ string(topic_now.retention_ms) }}
                IS_OWN: ${{ string(topic_now.own_retention) }}
              effect: changes
              repeat: safe                         # restoring twice is harmless
            timeout: 2m
            retry: { attempts: 3, backoff: exponential, initial: 10s }
            deadline: 30m                  # also limits the wait for a command in doubt; the run's deadline does not apply here
        if_failed:
          - id: tell_retention
            title: Report that the retention is still low
            notify:
              channels: [oncall]
              severity: critical
              message: >-
                The ${{ is_tiered ? 'local ' : '' }}retention of topic '${{ parameters.topic }}' could not be restored and may still be ${{ parameters.keep }}.
                Restore it manually, or Kafka will keep deleting its records:
                ${{ topic_now.own_retention ? 'set ' + setting + ' to ' + string(topic_now.retention_ms) : 'delete its ' + setting }}.
