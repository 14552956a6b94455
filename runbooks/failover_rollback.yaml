# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: failover_rollback
title: Undo an unfinished move (only for calls)
description: |
  Undoes the fence and the mirror's stop of a move that ended before the target was opened to clients. Only the
  source has all records then. It refuses a manual run, after which both clusters could accept writes.

  This is a building block. It pages for a step that fails, and goes on with the next one.
severity: critical
owner: kafka-platform

parameters:
  caller: { type: string, default: "", description: The id of the run that calls it }
  source: { type: string, description: The cluster that keeps the clients or its datacenter }
  target: { type: string, description: The cluster that was to take over or its datacenter }
  unfence: { type: bool, default: false, description: Whether the move may have fenced the source }
  start_mirror: { type: bool, default: false, description: Whether the move may have stopped a mirror that ran before }
  skip_unreachable: { type: bool, default: false, description: Whether the start leaves out unreachable mirror nodes }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs }

assume: { caller_notifies: true, summarized: [failover_fence, failover_mirror] }
properties:
  # The proofs of its callers rely on this.
  - exclusive:
      the source is active:
        initially: true
        from_calls:
          - { runbook: failover_fence, with: { datacenter: parameters.source } }
          - { runbook: failover_mirror, with: { datacenter: parameters.target } }
      the target is opened or mirrored:
        from_calls:
          - { runbook: failover_fence, with: { datacenter: parameters.target } }
          - { runbook: failover_mirror, with: { datacenter: parameters.source } }

steps:
  - title: Was it started manually?
    if: parameters.caller != run.id
    then:
      - finish:
          outcome: failed
          message: Only a move can roll itself back. To return to the other cluster, run builtin:multi_dc_failback.
  - id: unfence_source
    title: Unblock the clients
    when: parameters.unfence
    call:
      runbook: failover_fence
      with: { action: "'unfence'", datacenter: parameters.source, site_folder: parameters.site_folder }
    if_failed:
      - notify:
          channels: [oncall]
          severity: critical
          message: >-
            The rollback is incomplete, and producers may be blocked: ${{ run.reason }}. Unless another move needs the
            fence, run builtin:failover_fence with action=unfence.
        next: continue
  - id: mirror_again
    title: Start the mirror again
    when: parameters.start_mirror
    call:
      runbook: failover_mirror
      with: { action: "'start'", datacenter: parameters.target, skip_unreachable: parameters.skip_unreachable }
    if_failed:
      - notify: { channels: [oncall], severity: critical, message: "The rollback is incomplete: ${{ run.reason }}" }
        next: continue
  - title: Report the rollback
    when: steps.unfence_source.succeeded
    notify:
      channels: [oncall]
      severity: info                       # the caller reports its failure, and a denial or a cancel is none
      message: "The move to ${{ parameters.target }} was rolled back: ${{ parameters.source }} is no longer fenced."
  - title: Has a step failed?
    if: steps.unfence_source.succeeded != parameters.unfence || steps.mirror_again.succeeded != parameters.start_mirror
    then: [finish: { outcome: failed, message: the rollback is incomplete }]
