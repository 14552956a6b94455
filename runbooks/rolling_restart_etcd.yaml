# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: rolling_restart_etcd
title: Restart an etcd cluster one member at a time, the leader last
severity: warning
description: |
  Restarts every member of an etcd cluster, one at a time. The leader goes last, so that leadership changes only once.
  The run starts only if every member is healthy, and stops at the first member that does not come back.

parameters:
  between: { type: duration, default: 30s, description: The pause after each member is healthy again }

settings:
  etcdctl: { type: string, default: etcdctl, description: "The etcdctl program on the members, or a wrapper that adds TLS options and a login" }

targets:
  members: { role: etcd }

define:
  leader_status: "10"                      # the exit status of the step look on the leader
  leader_last: steps.look.results.sortBy(r, r.exit_status == leader_status).map(r, r.target)

autonomy: observe                          # a planned change, never triggered automatically
deadline: 4h
locks: [etcd]

assume:
  quorums: [etcd]
properties:
  - never: { step: restart_member, unless: "members.all(n, n.serving)" }
  - before: { first: look, then: restart_member }
  - at_most: { down_by_us: 1, of: members }
  - every_path: { notifies: oncall }
  - every_path: { ends_within: 4h5m }      # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

report_to: [oncall]
steps:
  - id: look
    title: Find the leader, and check each member's health
    probe:
      targets: members
      expect_targets: 3..9                 # a smaller cluster loses its quorum at any restart
      ssh:
        command:
          - sh
          - -c
          # Exits with 0 on a follower and 10 on the leader. '--cluster' also covers members that the inventory lacks.
          - |
            "$1" --endpoints "$2" endpoint health --cluster >&2 || exit 1
            status=$("$1" --endpoints "$2" endpoint status --write-out fields) || exit 1
            field() { printf '%s\n' "$status" | sed -n "s/^\"$1\" : //p"; }
            [ -n "$(field Leader)" ] || exit 1
            [ "$(field Leader)" != "$(field MemberID)" ] || exit 10
          - etcd-role
          - ${{ settings.etcdctl }}
          - &endpoint "${{ target.host.contains(':') ? '[' + target.host + ']' : target.host }}:${{ target.ports.main }}"
    timeout: 30s
  - title: The cluster has a leader and only healthy members   # restarting a member of a degraded one can lose the quorum
    ensure: steps.look.results.all(r, r.exit_status in [0, leader_status]) && steps.look.results.exists_one(r, r.exit_status == leader_status)
    else: &not_whole
      severity: warning
      escalate: >-
        No etcd member was restarted: the cluster must have one leader and only healthy members. Found:
        ${{ steps.look.results.map(r, r.target.name + ': ' + (r.problem != '' ? r.problem : r.exit_status == leader_status ? 'leader' :
        r.exit_status == 0 ? 'follower' : r.stderr.trim().split('\n').filter(line, !line.startsWith('{')).join('; '))) }}
    if_unknown: *not_whole
  - id: announce_start
    title: Announce the restart
    notify: { channels: [oncall], message: "Restarting the etcd members, the leader last: ${{ leader_last }}" }

  - id: roll
    title: Restart each member
    for_each: { as: member, in: leader_last }
    steps:
      - { id: before_stop, call: { hook: before_stop, with: { node: member } } }
      - id: restart_member
        title: Restart the member
        run: { targets: member, service: etcd, do: restart, hook: while_stopped }
        require: members.all(n, n.serving)
        timeout: 2m
      - id: it_is_back
        title: Wait until all members are healthy again
        wait:
          targets: member
          ssh: { command: ["${{ settings.etcdctl }}", --endpoints, *endpoint, endpoint, health, --cluster] }
          until: result.exit_status == 0 && members.all(n, n.serving)
          every: 1s
        timeout: 5m
      - { id: after_recovery, call: { hook: after_recovery, with: { node: member } } }
      - title: Let the clients return
        pause: parameters.between
  - finish: { outcome: succeeded, message: "All ${{ size(members) }} etcd members were restarted in ${{ run.elapsed }}." }
