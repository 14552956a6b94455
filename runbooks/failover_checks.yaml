# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: failover_checks
title: Check the witnesses, the fence, the mirror and the clients before a move
description: |
  Changes nothing. It makes every check and returns all findings, so that an operator can fix them together.

  This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
severity: critical
owner: kafka-platform

parameters:
  source: { type: string, description: The cluster that clients leave or its datacenter }
  target: { type: string, description: The cluster that takes over or its datacenter }
  is_planned: { type: bool, default: false, description: Whether the move goes on to mirror the target }
  is_outage: { type: bool, default: false, description: Whether the source is lost; other hosts may be lost with it }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs }

assume: { caller_notifies: true, summarized: [failover_witnesses, failover_fence, failover_mirror, failover_clients] }

define:
  # The witnesses must reach the cluster that is active when the run ends.
  watched: "parameters.is_planned ? parameters.target : parameters.source"
  other: "parameters.is_planned ? parameters.source : parameters.target"

steps:
  - title: Begin without findings
    set: { obstacles: "[]", risks: "[]" }
  - title: Check that the witnesses reach the brokers
    when: "!parameters.is_outage"
    call:
      runbook: failover_witnesses
      with: { datacenter: watched, other_datacenter: other, expect: "'reachable'" }
    if_failed: &note_obstacle [set: { obstacles: "obstacles + [run.reason]" }]
  - title: Check that the active cluster can be fenced
    call: { runbook: failover_fence, with: { datacenter: parameters.source, site_folder: parameters.site_folder } }
    if_failed: *note_obstacle
  - id: reach_mirror
    title: Check that the mirror can be controlled
    call: { runbook: failover_mirror, with: { datacenter: parameters.target, skip_unreachable: parameters.is_outage } }
    if_failed: *note_obstacle
  - title: Check that the mirror in the other direction can be controlled
    when: parameters.is_planned
    call: { runbook: failover_mirror, with: { datacenter: parameters.source } }
    if_failed: *note_obstacle
  - title: Check that the clients can be switched
    call:
      runbook: failover_clients
      with: { clients: "'all'", datacenter: parameters.target, site_folder: parameters.site_folder }
    if_failed: [set: { risks: "['Risk: ' + run.reason]" }]
  - finish:
      outcome: succeeded
      message: "${{ size(obstacles + risks) == 0 ? 'the checks found no problem' : (obstacles + risks).join('; ') }}"

outputs:
  obstacles: { type: list, value: obstacles }
  risks: { type: list, value: risks }
  is_mirror_lost: { type: bool, value: steps.reach_mirror.outcome == 'not_needed' }
