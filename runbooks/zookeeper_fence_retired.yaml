# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: zookeeper_fence_retired
title: Fence retired ZooKeeper members that have returned
severity: critical
owner: kafka-platform
description: |
  Stops ZooKeeper on hosts that zookeeper_hosts_lost retired and that have returned, and keeps it from starting again. Old members that
  are a majority of the old ensemble elect a leader among themselves, and serve stale data to any client that still lists them.

  The data stays on the disk, because it may hold writes that the new ensemble lacks.

settings:
  zookeeper_config:
    type: string
    default: /etc/zookeeper/conf/zoo.cfg
    description: The path of zoo.cfg on the members; a node's label zookeeper_config overrides it

targets:
  ensemble: { role: zookeeper }
  retired: { role: retired_zookeeper }

define:
  serving: steps.probe_members.results.filter(r, r.problem == '' && r.serving).map(r, r.target)
  # These hosts answer, but Selfheal cannot log in to them.
  unfenced: >-
    steps.log_in_to_retired.results.filter(r, r.problem != ''
    && steps.probe_retired.results.exists(s, s.target == r.target && s.problem in ['', 'connection refused']))
  fenced: >-
    'Fenced ' + returned.map(n, n.name).join(', ') + ' of ' + cluster.name + ': ZooKeeper is stopped and myid is renamed'
    + ' to myid.retired. The data is unchanged. Remove these hosts from zookeeper.connect, and restart any broker that'
    + ' connected to them.'
  also_check: problems(steps.probe_members.results).map(p, ' Also check ' + p + '.').join('')

triggers:
  - title: A retired member answers
    condition: retired.exists(n, n.answered)
    for: 10s
    cooldown: 1m
    limit: 6 per 24h
autonomy: approve
mass_failure: true                         # retired hosts that are down must not delay it
deadline: 30m
locks: [{ name: cluster, wait: 10m }]

assume:
  nodes: { retired: 2 }
  begin: { retired: [up, down, cut], ensemble: [up, down] }
  left_stopped: [retired]
  full_stop: [retired]

properties:
  - before: { first: check_membership, then: disable_start }
  - before: { first: disable_start, then: stop_retired }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 35m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed:
  escalate: &stopped >-
    Fencing on ${{ cluster.name }} stopped: ${{ run.reason }}. Retired members may still serve clients.
steps:
  - title: Are there no retired hosts?
    if: size(retired) == 0
    then:
      - finish: { outcome: not_needed, message: no retired host answers }
  - id: probe_retired
    title: Connect to the retired hosts
    probe: { targets: retired, tcp: { port: main } }
    timeout: 3s
  - id: log_in_to_retired
    title: Log in to the retired hosts
    probe: { targets: retired, ssh: { command: ["true"] } }
    timeout: 3s
  - title: Select the hosts that have returned
    set: { returned: "steps.log_in_to_retired.results.filter(r, r.problem == '').map(r, r.target)" }
  - title: Is no retired host reachable over SSH?
    if: size(returned) == 0
    then:
      - title: No retired host answers without a login
        ensure: size(unfenced) == 0
        else: >-
          A retired host of ${{ cluster.name }} answers, but Selfheal cannot log in to fence it. Power it off or
          disconnect it. ${{ problems(unfenced) }}
      - finish: { outcome: not_needed, message: no retired host answers }

  # Until zookeeper_hosts_lost has rewritten the membership, the hosts that return are part of the real quorum.
  - id: probe_members
    title: Read the state of the new ensemble
    probe: { targets: ensemble, zookeeper: { ask: [srvr] } }
    if_failed: fail
  - title: The new ensemble has its quorum
    ensure: zookeeper_summary(steps.probe_members.results).majority_serves
    else: &no_quorum
      escalate: >-
        Did not fence ${{ returned }}: the new ensemble of ${{ cluster.name }} has no quorum, so they may be the only one.
        Members serving: ${{ size(serving) }} of ${{ size(ensemble) }}.
    if_unknown: *no_quorum
  - id: check_membership
    title: Check that the ensemble no longer lists the retired hosts
    run:
      targets: serving
      script: |
        set -eu
        # shellcheck disable=SC2153 # CONFIG is set by env.
        config=$(tr -d ' \t' <"$CONFIG")
        if printf '%s\n' "$config" | grep -Eq "^(dynamicConfigFile|server\.($RETIRED_IDS))="; then
          echo "$CONFIG still lists a retired host or uses dynamicConfigFile; fence only after zookeeper_hosts_lost has succeeded" >&2
          exit 1
        fi
      env:
        CONFIG: ${{ target.labels.?zookeeper_config.orValue(settings.zookeeper_config) }}
        RETIRED_IDS: ${{ retired.map(n, string(n.id)).join('|') }}
      effect: reads

  - id: disable_start
    title: Rename myid, without which a member does not start
    run:
      targets: returned
      script: |
        set -eu
        cd "${DATA:?the node has no data_dir in the configuration}"
        [ -e myid ] || [ -e myid.retired ] || { echo "$DATA has no myid; correct data_dir, or mount the disk" >&2; exit 1; }
        [ ! -e myid ] || mv myid myid.retired
        sync
      env: { DATA: "${{ target.data_dir }}" }
      effect: changes
      repeat: safe                         # a second execution finds nothing to rename
    retry: { attempts: 2 }
  - id: stop_retired
    title: Stop ZooKeeper on those hosts
    run: { targets: returned, service: zookeeper, do: stop }
    timeout: 2m
    verify: { tcp: { port: main }, expect: "!result.open" }
  - title: No other retired host answers
    ensure: size(unfenced) == 0
    else: >-
      ${{ fenced }} Another retired host answers, but Selfheal cannot log in to fence it. Power it off or disconnect it.
      ${{ problems(unfenced) }}
  - finish: { outcome: succeeded, severity: warning, message: "${{ fenced }}${{ also_check }}" }

on_failure:
  - finish: { outcome: failed, message: *stopped }
