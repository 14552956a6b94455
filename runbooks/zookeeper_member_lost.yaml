# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Resynchronizes one member of a healthy ensemble whose data is lost or damaged. Once its data directory is empty, the
# member fetches the data from the others.
#
# Wiping a member can destroy the last copy: if empty members formed the current quorum, the member that cannot join is
# the one with the data. The runbook therefore checks three things first: all other members are serving, they serve this
# cluster's data, and that data is no older than the member's own. Nothing is deleted; the old data is moved aside on
# the same disk.
runbook: zookeeper_member_lost
title: Resynchronize a ZooKeeper member whose data is lost or damaged
severity: critical
owner: kafka-platform

parameters:
  member: { type: string, description: The name of the member in the configuration }

targets:
  ensemble: { role: zookeeper }

autonomy: approve
deadline: 3h
locks: [cluster]

properties:
  - never: { step: start_member, unless: "size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - never: { step: move_data_aside, unless: "size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - before: { first: allow_rebuild, then: move_data_aside }
  - before: { first: still_so, then: move_data_aside }
  - at_most: { down_by_us: 1, of: ensemble }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 3h5m }
  - possible: { ends: succeeded }

steps:
  - id: which_member
    set:
      lost: ensemble.filter(n, n.name == parameters.member)
      others: ensemble.filter(n, n.name != parameters.member)

  - id: look
    title: Read the state and the disk of each member
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch, cluster_id] } }
    timeout: 10s
  - id: what_is_it
    choose:
      - when: size(lost) != 1
        next: no_such_member
      - when: steps.look.results.exists(r, r.target.name == parameters.member && r.serving)
        next: not_needed
      - when: >-
          !steps.look.results.filter(r, r.target.name != parameters.member)
          .all(r, r.serving && r.cluster_id == cluster.id)
        next: others_first
      - when: steps.look.results.exists(r, r.target.name == parameters.member && r.data == 'lost')
        next: start_member                 # the directory is already empty, and the others have a quorum
      - when: >-
          steps.look.results.exists(r, r.target.name == parameters.member
          && steps.look.results.filter(s, s.serving).all(s, s.epoch < r.epoch))
        next: last_copy
      - otherwise: allow_rebuild
      - if_unknown: cannot_tell

  # ── Moving data aside needs two approvals ──
  - id: allow_rebuild
    approve:
      message: |
        ${{ parameters.member }} of ${{ cluster.name }} is not serving. The other ${{ size(others) }} members are serving this cluster's data.
        Stop it, move its data aside (nothing is deleted) and let it resynchronize from the others?
        Data on each member: ${{ steps.look.results.map(r, r.target.name + ': ' + r.data + (r.serving ? ', serving' : ', not serving')) }}
      from: [role:sre]
      needed: 2
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_refused: hand_over
  - id: look_again
    title: Check that nothing changed during the approval
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch, cluster_id] } }
    timeout: 10s
  - id: still_so
    choose:
      - when: steps.look_again.results.exists(r, r.target.name == parameters.member && r.serving)
        next: came_back
      - when: >-
          steps.look_again.results.filter(r, r.target.name != parameters.member)
          .all(r, r.serving && r.cluster_id == cluster.id)
          && steps.look_again.results.exists(r, r.target.name == parameters.member
          && steps.look_again.results.exists(s, s.serving && s.epoch >= r.epoch))
        next: stop_member
      - otherwise: hand_over
      - if_unknown: cannot_tell

  - id: stop_member
    run: { targets: lost, service: zookeeper, do: stop }
    require: ensemble.filter(n, n.name != parameters.member).all(n, n.serving)      # the others must keep the quorum without it
    timeout: 2m
    verify: { zookeeper: { ask: [srvr] }, expect: "!result.answered" }
    if_failed: hand_over

  # Renames only 'version-2', with the run's id as a suffix. 'myid' stays in place.
  - id: move_data_aside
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
        ls -d -- "$DATA"/version-2.before-* "$LOGS"/version-2.before-* 2>/dev/null | sort -u
      env:
        RUN: ${{ run.id }}
        DATA: ${{ target.data_dir }}
        LOGS: ${{ target.log_dir }}
      effect: wipes
    require: >-
      size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
      && ensemble.filter(n, n.name != parameters.member).all(n, n.serving)
    timeout: 5m
    if_failed: hand_over

  - id: start_member
    run: { targets: lost, service: zookeeper, do: start }
    require: >-
      size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
      && ensemble.filter(n, n.name != parameters.member).all(n, n.serving)
    timeout: 2m
    verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over

  - id: it_has_everything
    title: Check that every member serves the same data
    wait:
      targets: ensemble
      zookeeper: { ask: [srvr, cluster_id] }
      until: >-
        results.exists_one(r, r.mode == 'leader')
        && results.all(r, r.serving && r.cluster_id == cluster.id && r.node_count == results[0].node_count)
      every: 2s
      consecutive: 5
    timeout: 30m                           # a large snapshot takes time
    if_failed: not_validated

  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        ${{ parameters.member }} of ${{ cluster.name }} is serving again after ${{ run.elapsed }}. Its old data, if any,
        was moved to: ${{ steps.move_data_aside.results.map(r, r.stdout) }}
  - id: done
    finish: { outcome: succeeded }

  - id: last_copy
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken: ${{ parameters.member }} has a later epoch than the serving members. The quorum may have formed
        without the data, and this may be the last copy. Stop the serving members and inspect every disk before you do
        anything else.
  - id: stop_at_last_copy
    finish: { outcome: escalated, message: the member that is not serving has the newest data }

  - id: others_first
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ parameters.member }}: some other members may not be serving this cluster's data. Run
        zookeeper_quorum_loss first. Expected cluster id '${{ cluster.id }}'; found: ${{ steps.look.results.map(r,
        r.problem != '' ? [r.target.name, r.problem] : r.serving ? [r.target.name, r.mode, r.cluster_id,
        string(r.node_count) + ' znodes'] : [r.target.name, 'not serving']) }}
  - id: stop_for_others
    finish: { outcome: escalated, message: some other members are not serving }

  - id: cannot_tell
    notify:
      channels: [oncall]
      severity: critical
      message: &unknown >-
        No action taken on ${{ parameters.member }}: the state of some members is unknown:
        ${{ (steps.look_again.succeeded ? steps.look_again.results : steps.look.results)
        .filter(r, r.problem != '').map(r, r.target.name + ': ' + r.problem) }}
  - id: stop_unseen
    finish: { outcome: escalated, message: *unknown }

  - id: not_validated
    notify:
      channels: [oncall]
      severity: critical
      message: &invalid >-
        Stopped at it_has_everything. Expected: one leader, all members serving cluster id '${{ cluster.id }}', and equal znode counts. Found:
        ${{ steps.it_has_everything.results.map(r, r.problem != '' ? [r.target.name, r.problem]
        : r.serving ? [r.target.name, r.mode, r.cluster_id, string(r.node_count) + ' znodes'] : [r.target.name, 'not serving']) }}
  - id: stop_not_validated
    finish: { outcome: escalated, message: *invalid }

  - id: no_such_member
    notify:
      channels: [oncall]
      severity: warning
      message: "No action taken: ${{ parameters.member }} is not a member of the ensemble."
  - id: stop_unnamed
    finish: { outcome: failed, message: no such member }

  - id: came_back
    notify: { channels: [oncall], severity: warning, message: "${{ parameters.member }} recovered on its own. No action taken." }
  - id: nothing_to_do
    finish: { outcome: not_needed, message: the member recovered on its own }

  - id: hand_over
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Stopped at ${{ run.step }}: ${{ run.step == 'still_so' ? 'the members changed during the approval' : run.reason }}
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the member is serving }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
