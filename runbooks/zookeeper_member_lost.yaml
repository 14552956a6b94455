# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: zookeeper_member_lost
title: Resynchronize a ZooKeeper member whose data is lost or damaged
severity: critical
owner: kafka-platform
description: |
  Resynchronizes one member of a healthy ensemble whose data is lost or damaged. Once its data directory is empty, the
  member fetches the data from the others.

  Wiping a member can destroy the last copy: if empty members formed the current quorum, the member that cannot join is
  the one with the data. The runbook therefore checks three things first: all other members are serving, they serve this
  cluster's data, and that data is no older than the member's own. Nothing is deleted; the old data is moved aside on
  the same disk.

parameters:
  member: { type: string, description: The name of the member in the configuration }

targets:
  ensemble: { role: zookeeper }

# If the run ends early, the member's directory may be half moved, so it stays stopped.
assume: { left_stopped: [ensemble] }

define:
  others: ensemble.filter(n, n.name != parameters.member)
  members: steps.look.results
  members_now: steps.look_again.results
  states: >-
    (steps.it_has_everything.outcome == '' ? members : steps.it_has_everything.results).map(r,
    r.problem != '' ? [r.target.name, r.problem] : !r.serving ? [r.target.name, 'not serving']
    : [r.target.name, r.mode, r.cluster_id, string(r.node_count) + ' znodes'])

autonomy: approve
deadline: 3h
locks: [cluster]

properties:
  - never: { step: start_member, unless: has_quorum(ensemble) }
  - never: { step: move_data_aside, unless: has_quorum(ensemble) }
  - before: { first: allow_rebuild, then: move_data_aside }
  - before: { first: still_so, then: move_data_aside }
  - at_most: { down_by_us: 1, of: ensemble }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 3h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
if_unknown:
  escalate: >-
    No action taken on ${{ parameters.member }}: the state of some members is unknown:
    ${{ problems(steps.look_again.succeeded ? members_now : members) }}
steps:
  - title: Find the member
    set: { lost: "ensemble.filter(n, n.name == parameters.member)" }
  - id: look
    title: Read the state and the disk of each member
    probe: &read_disks { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch, cluster_id] } }
    timeout: 1m
    if_failed: fail
  - title: Is the name wrong?
    if: size(lost) != 1
    then:
      - finish:
          outcome: failed
          severity: warning
          message: "No action taken: ${{ parameters.member }} is not a member of the ensemble."
  - title: Is the member serving?
    if: members.exists(r, r.target.name == parameters.member && r.serving)
    then:
      - finish: { outcome: not_needed, message: the member is serving }
  - title: The other members serve this cluster's data
    ensure: members.filter(r, r.target.name != parameters.member).all(r, r.serving && r.cluster_id == cluster.id)
    else: >-
      No action taken on ${{ parameters.member }}: some other members may not be serving this cluster's data. Run
      zookeeper_quorum_loss first. Expected cluster id '${{ cluster.id }}'; found: ${{ states }}

  - title: Does its directory still hold data?
    if: "!members.exists(r, r.target.name == parameters.member && r.data == 'lost')"
    then:
      - title: The serving members have the newest data
        ensure: "!members.exists(r, r.target.name == parameters.member && members.filter(s, s.serving).all(s, s.epoch < r.epoch))"
        else: >-
          No action taken: ${{ parameters.member }} has a later epoch than the serving members. The quorum may have
          formed without the data, and this may be the last copy. Stop the serving members and inspect every disk before
          you do anything else.
      - id: allow_rebuild
        title: Move the member's data aside?
        approve:
          message: |
            ${{ parameters.member }} is not serving (data ${{ members.filter(r, r.target.name == parameters.member).map(r, r.data).join(', ') }}). The other ${{ size(others) }} members serve this cluster's data.
            Stop it, move its data aside (nothing is deleted) and let it resynchronize?
          from: [role:sre]
          needed: 2
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      - id: look_again
        title: Read the disks after the approval
        probe: *read_disks
        timeout: 1m
      - title: Has the member recovered on its own?
        if: members_now.exists(r, r.target.name == parameters.member && r.serving)
        then:
          - finish:
              outcome: not_needed
              severity: warning
              message: ${{ parameters.member }} recovered on its own. No action taken.
      - id: still_so
        title: The members did not change during the approval
        ensure: >-
          members_now.filter(r, r.target.name != parameters.member).all(r, r.serving && r.cluster_id == cluster.id)
          && members_now.exists(r, r.target.name == parameters.member && members_now.exists(s, s.serving && s.epoch >= r.epoch))
      - title: Note the directory of its logs
        set: { logs: "members_now.filter(r, r.target.name == parameters.member)[0].log_dir" }
      - id: stop_member
        title: Stop the member
        run: { targets: lost, service: zookeeper, do: stop }
        require: others.all(n, n.serving)  # they must keep the quorum without it
        timeout: 2m
        verify: { zookeeper: { ask: [srvr] }, expect: "!result.answered" }
      - id: move_data_aside
        title: Rename version-2, and leave myid in place
        run:
          targets: lost
          script: |
            set -eu
            umask 077
            for folder in "$DATA" "$LOGS"; do
              if [ -d "$folder/version-2" ]; then
                mv -- "$folder/version-2" "$folder/version-2.before-$RUN"
              fi
            done
            # shellcheck disable=SC2012
            QUOTING_STYLE=literal ls -d -- "$DATA"/version-2.before-* "$LOGS"/version-2.before-* 2>/dev/null | sort -u
          env:
            RUN: ${{ run.id }}
            DATA: ${{ target.data_dir }}
            LOGS: ${{ logs }}
          effect: wipes
        require: has_quorum(ensemble) && others.all(n, n.serving)
        timeout: 5m

  - id: start_member
    title: Start the member
    run: { targets: lost, service: zookeeper, do: start }
    require: has_quorum(ensemble) && others.all(n, n.serving)
    timeout: 2m
    verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
  - id: it_has_everything
    title: Check that every member serves the same data
    wait:
      targets: ensemble
      zookeeper: { ask: [srvr, cluster_id] }
      until: >-
        size(zookeeper_summary(results).leaders) == 1
        && results.all(r, r.serving && r.cluster_id == cluster.id && r.node_count == results[0].node_count)
      every: 2s
      consecutive: 5
    timeout: 30m                           # a large snapshot takes time
    if_failed:
      escalate: >-
        ${{ parameters.member }} failed validation. Expected: one leader, all members serving cluster id
        '${{ cluster.id }}', and equal znode counts. Found: ${{ states }}
  - finish:
      outcome: succeeded
      message: >-
        ${{ parameters.member }} of ${{ cluster.name }} is serving again after ${{ run.elapsed }}.
        ${{ steps.move_data_aside.results.filter(r, r.stdout != '')
        .map(r, 'Its old data was moved to: ' + r.stdout).join(' ') }}
