# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: rolling_restart_zookeeper
title: Restart the ensemble one member at a time, the leader last
severity: warning
owner: kafka-platform
description: |
  Restarts every member of an ensemble, one at a time. The leader goes last, so that there is only one election. The run
  starts only if every member is serving, and stops at the first member that does not come back.

parameters:
  between:
    type: duration
    default: 30s
    description: How long the ensemble must stay healthy after each restart

targets:
  ensemble: { role: zookeeper }

define:
  leader_last: steps.look.results.sortBy(r, r.target.name).sortBy(r, r.mode == 'leader').map(r, r.target)

autonomy: observe                          # a planned change, never triggered automatically
deadline: 4h
locks: [cluster]

properties:
  - never: { step: restart_member, unless: "ensemble.all(n, n.serving)" }
  - before: { first: look, then: restart_member }
  - at_most: { down_by_us: 1, of: ensemble }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 4h }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - id: look
    title: Find the leader
    probe: { targets: ensemble, zookeeper: { ask: [srvr, cluster_id] } }
    timeout: 10s
    if_failed: fail
  - title: Every member is serving         # restarting a member of a degraded ensemble can lose the quorum
    ensure: >-
      steps.look.results.all(r, r.serving && r.cluster_id == cluster.id)
      && size(zookeeper_summary(steps.look.results).leaders) == 1
    else: &not_whole
      severity: warning
      escalate: >-
        No member of ${{ cluster.name }} was restarted: some members may not be serving. Expected: one leader and
        cluster id '${{ cluster.id }}'. Found: ${{ steps.look.results.map(r, r.problem != '' ? [r.target.name,
        r.problem] : r.serving ? [r.target.name, r.mode, r.cluster_id, string(r.node_count) + ' znodes'] :
        [r.target.name, 'not serving']) }}
    if_unknown: *not_whole
  - id: announce_start
    title: Announce the restart
    notify:
      channels: [oncall]
      message: "Restarting the members of ${{ cluster.name }}, the leader last: ${{ leader_last }}"

  - id: roll
    title: Restart each member
    for_each: { as: member, in: leader_last }
    steps:
      - { id: before_stop, call: { hook: before_stop, with: { node: member } } }
      - id: restart_member
        title: Restart the member
        run: { targets: member, service: zookeeper, do: restart, hook: while_stopped }
        require: ensemble.all(n, n.serving)
        timeout: 2m
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: it_is_back
        title: Wait until all members are serving again
        wait:
          targets: ensemble
          zookeeper: { ask: [srvr, cluster_id] }
          until: results.all(r, r.serving && r.cluster_id == cluster.id) && size(zookeeper_summary(results).leaders) == 1
          every: 2s
          consecutive: 3
        timeout: 5m
      - { id: after_recovery, call: { hook: after_recovery, with: { node: member } } }
      - title: Let the clients return
        pause: parameters.between

  - id: still_whole
    title: Check that every member serves the same data
    wait:
      targets: ensemble
      zookeeper: { ask: [srvr, cluster_id] }
      until: >-
        results.all(r, r.serving && r.cluster_id == cluster.id) && size(zookeeper_summary(results).leaders) == 1
        && results.all(r, r.node_count == results[0].node_count)
      every: 2s
      consecutive: 3
    timeout: 5m
  - finish:
      outcome: succeeded
      message: All ${{ size(ensemble) }} members of ${{ cluster.name }} were restarted in ${{ run.elapsed }}.
