# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: free_disk_space
title: Delete old files from one directory if its file system is too full
severity: warning
description: |
  Deletes old files from one directory after an approval, if its file system is too full. It deletes only regular files
  that match the pattern and the age, follows no symbolic link below the directory, and stays on the directory's file system.
  It refuses a pattern that matches data of Kafka, ZooKeeper or etcd.

parameters:
  node: { type: string, description: The name of the node in the configuration }
  directory: { type: string, description: "The absolute path of the directory to clean, with its subdirectories" }
  pattern: { type: string, description: "The names of the files to delete, as a shell pattern such as *.log.gz" }
  older_than: { type: duration, default: 7d, description: Files that were modified more recently are kept }
  max_used_percent: { type: int, default: 80, description: The usage of the file system above which files are deleted }

targets:
  host: { nodes: ["${{ parameters.node }}"] }

define:
  usage: steps.measure.results[0].stdout.trim()
  minutes: (parameters.older_than + duration('59.999s')).getMinutes()   # rounded up
  measure_error: "steps.measure.results.map(r, r.problem != '' ? r.problem : r.stderr.trim())[0]"
  listing_error: "steps.list_files.results.map(r, r.problem != '' ? r.problem : r.stderr.trim())[0]"

autonomy: observe                          # only an operator or a calling runbook can say which files may go
deadline: 2h

properties:
  - before: { first: may_i, then: delete_files }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h }
  - possible: { ends: succeeded }

report_to: [oncall]
steps:
  - id: measure
    title: Check the parameters and measure the file system
    probe:
      targets: host
      ssh:
        command:
          - sh
          - -c
          - |
            refuse() { echo "$1" >&2; exit 2; }
            case $1 in /*) ;; *) refuse "'directory' must be an absolute path" ;; esac
            case $2 in '' | */*) refuse "'pattern' must be a file name without '/'" ;; esac
            # shellcheck disable=SC2015
            [ "$3" -ge 0 ] && [ "$3" -le 99 ] || refuse "'max_used_percent' must be from 0 to 99"
            cd -P "$1" || exit 2
            # shellcheck disable=SC3013 # dash, bash and BusyBox all have -ef.
            [ ! . -ef / ] || refuse "'directory' must not be the root directory"
            used=$(df -P . | sed -n '2s/.* \([0-9][0-9]*\)% .*/\1/p')
            [ -n "$used" ] || refuse "df does not report the usage of $1"
            echo "$used% used"
            [ "$used" -le "$3" ]
          - has-room
          - ${{ parameters.directory }}
          - ${{ parameters.pattern }}
          - ${{ parameters.max_used_percent }}
    timeout: 30s
  - title: Does the file system have room?
    if: steps.measure.results.all(r, r.exit_status == 0)
    then:
      - finish: { outcome: not_needed, message: "${{ usage }}" }
    if_unknown: &not_measured
      severity: warning
      escalate: "No file was deleted on ${{ parameters.node }}: ${{ measure_error }}"
  - title: The parameters are valid
    ensure: steps.measure.results.all(r, r.exit_status == 1)
    else: *not_measured

  - id: list_files
    title: Count the files that would be deleted
    probe:
      targets: host
      ssh:
        command:
          - sh
          - -c
          - |
            cd -P "$1" || exit 2
            # Data is recognized by its layout, because a container's directory has another name on the host.
            data=$(find "$PWD" -xdev -type f -name "$2" -printf '%h\n' | uniq | while IFS= read -r path; do
              while [ "$path" != "${path%/*}" ]; do
                case $path in */version-2 | */member/wal | */member/snap) echo "$path"; exit ;; esac
                [ ! -e "$path/meta.properties" ] || { echo "$path"; exit; }
                path=${path%/*}
              done
            done)
            [ -z "$data" ] || { echo "$2 matches files in $data, which has the data of Kafka, ZooKeeper or etcd" >&2; exit 3; }
            find . -xdev -type f -name "$2" -mmin "+$3" -printf '%k %P\n' | awk '
              { kib += $1; if (NR <= 5) { sub(/^[0-9]+ /, ""); names = names (NR > 1 ? ", " : "") $0 } }
              END { if (NR == 0) exit 1; printf "%d files, %.1f MiB: %s%s\n", NR, kib / 1024, names, (NR > 5 ? ", ..." : "") }'
          - old-files
          - ${{ parameters.directory }}
          - ${{ parameters.pattern }}
          - ${{ minutes }}
    timeout: 5m
  - title: The pattern matches no data
    ensure: steps.list_files.results.all(r, r.problem != '' || r.exit_status != 3)
    else:
      escalate: >-
        No file was deleted on ${{ parameters.node }}: ${{ listing_error }}. Name another directory or pattern. For a
        broker, run broker_disk_full.
  - title: There are files to delete
    ensure: steps.list_files.results.all(r, r.exit_status == 0)
    else: &no_files
      escalate: >-
        ${{ parameters.directory }} on ${{ parameters.node }} is ${{ usage }}, but no file was found that matches
        ${{ parameters.pattern }} and is older than ${{ parameters.older_than }}. ${{ listing_error }}
    if_unknown: *no_files
  - id: may_i
    title: Delete the files?
    approve:
      message: >-
        ${{ parameters.directory }} on ${{ parameters.node }} is ${{ usage }}. Delete its files that match
        ${{ parameters.pattern }} and are older than ${{ parameters.older_than }}? Found
        ${{ steps.list_files.results[0].stdout.trim() }}
      from: [role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_refused: { escalate: "No file was deleted on ${{ parameters.node }}: ${{ run.reason }}", severity: warning }

  - id: delete_files
    title: Delete the files
    run:
      targets: host
      script: |
        set -eu
        # shellcheck disable=SC3013 # dash, bash and BusyBox all have -ef.
        [ ! "$DIRECTORY" -ef / ] || exit 2
        find "$DIRECTORY/" -xdev -type f -name "$PATTERN" -mmin "+$MINUTES" -delete -print
      env:
        DIRECTORY: ${{ parameters.directory }}
        PATTERN: ${{ parameters.pattern }}
        MINUTES: ${{ minutes }}
      effect: changes                      # 'wipes' would mean that the node loses its service's data and goes down
      repeat: safe                         # a second run deletes no other files, and a full disk has no room for a receipt
    timeout: 15m
    if_in_doubt: continue
  - id: measure_again
    title: Measure the file system again
    probe:
      targets: host
      ssh:
        command:
          - sh
          - -c
          - |
            used=$(df -P "$1" | sed -n '2s/.* \([0-9][0-9]*\)% .*/\1/p')
            echo "$used% used"
            [ "$used" -le "$2" ]
          - room-left
          - ${{ parameters.directory }}
          - ${{ parameters.max_used_percent }}
    timeout: 30s
  - title: The file system has room
    ensure: steps.measure_again.results.all(r, r.exit_status == 0)
    else: &still_full
      escalate: >-
        ${{ parameters.directory }} on ${{ parameters.node }} may still be too full after the cleanup:
        ${{ steps.measure_again.results.map(r, r.problem != '' ? r.problem : r.stdout.trim())[0] }}. Look for other large
        files, and for deleted files that a process still has open.
    if_unknown: *still_full
  - finish:
      outcome: succeeded
      message: >-
        Deleted ${{ parameters.pattern }} older than ${{ parameters.older_than }} from ${{ parameters.directory }} on
        ${{ parameters.node }}. Before: ${{ usage }}. Now: ${{ steps.measure_again.results[0].stdout.trim() }}.
