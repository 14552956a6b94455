# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: multi_dc_failback
title: Move the clients to the other cluster without losing a record
description: |
  A planned move between two mirrored Kafka clusters: a failback after a failover, or a switchover in either direction.
  The active cluster is fenced, and its last record and every group's offsets are copied, before the other one is opened
  to clients and mirrored back. Only the role cto can give up records that are not copied in time. If the copies have
  other names, the approvers must accept the records that each group would skip.

  From the lock until its release, the engine checks the lock before each change. A run that stops before the other
  cluster is opened is rolled back. The ids of the steps call the cluster that takes over the primary, as in a failback.
severity: warning
owner: kafka-platform

parameters:
  primary: { type: string, default: us-east-1, description: The primary cluster or its datacenter }
  secondary: { type: string, default: us-west-2, description: The secondary cluster or its datacenter }
  to: { type: string, default: "", description: The one of the two that takes over; by default the primary }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs if it has any }
  copy_time: { type: duration, default: 12h, description: How long copying back may take }
  drain_time:
    type: duration
    default: 10m
    description: The longest time that producers may be paused while the last records are copied
  share_pause:
    type: duration
    default: 10m
    description: The pause between two stages of a gradual move of the consumers

settings:
  tolerated_lag:
    type: duration
    default: 1h
    description: The largest consumer lag at which all consumers move at once
  resume_within: { type: duration, default: 2m, description: How long the applications may take to resume }
  # The probes 'failover' and 'takeover', and the 'selfheal failover' commands, read the rest.
  primary_alias: { type: string, default: "", description: MirrorMaker's alias of the primary; by default its name }
  secondary_alias: { type: string, default: "", description: MirrorMaker's alias of the secondary; by default its name }
  mirror_policy:
    type: enum
    values: [default, identity]
    default: default
    description: MirrorMaker's replication policy
  ignored_topics: { type: string, default: "", description: "The topics that need no copy, as in: logs-*, scratch" }
  ignored_groups: { type: string, default: "", description: The consumer groups that need not move }
  ignored_users:
    type: string
    default: ""
    description: The users whose passwords and ACLs need not exist on both clusters
  pattern_groups:
    type: string
    default: ""
    description: The groups that also subscribe to the mirrored names of their topics

targets:
  primary_brokers: { role: kafka_broker, cluster: "${{ parameters.primary }}" }
  secondary_brokers: { role: kafka_broker, cluster: "${{ parameters.secondary }}" }

autonomy: observe                          # an operator starts it at a planned time
deadline: 47h
locks: [cluster]

define:
  is_outbound: parameters.to == parameters.secondary
  to: "is_outbound ? parameters.secondary : parameters.primary"
  active: "is_outbound ? parameters.primary : parameters.secondary"
  to_brokers: "is_outbound ? secondary_brokers : primary_brokers"
  programs: parameters.site_folder
  found: steps.assess.results[0]
  obstacles: found.obstacles + steps.check_site.outputs.obstacles + steps.check_site.outputs.risks
  copied: steps.catch_up.results[0]
  after_approval: steps.kept_up.results[0]
  drained: steps.drain.results[0]
  at_the_end: steps.applications.results[0]
  is_retry: found.handed_over              # the other cluster may be open, so the only way is forward

report_to: [oncall]
if_failed:
  severity: warning
  escalate: >-
    ${{ steps.assess.succeeded && is_retry ? 'Still unfinished: the' : 'No' }} move to ${{ to }}: ${{ run.reason }}
steps:
  - title: Check the clusters
    steps:
      - title: The cluster that takes over is one of the pair
        ensure: parameters.to in ['', parameters.primary, parameters.secondary]
        else:
          severity: warning
          escalate: "No move: the parameter 'to' must be ${{ parameters.primary }} or ${{ parameters.secondary }}."
      - id: assess
        title: Compare the clusters
        probe: { failover: &pair { source: "${{ active }}", target: "${{ to }}", purpose: failback } }
        timeout: 1m
      - id: check_site
        title: Check the witnesses, the fence, the mirrors and the clients
        call:
          runbook: failover_checks
          with: { source: active, target: to, is_planned: "true", site_folder: programs }
      - title: Nothing prevents the move
        ensure: size(obstacles) == 0
        else: { escalate: "No move to ${{ to }}: ${{ obstacles.join('\\n') }}", severity: warning }
      - id: is_fenced
        title: Check that the other cluster is still fenced, if it has ever had clients
        when: "!is_retry && !found.first_move"
        call: { runbook: failover_fence, with: { action: "'check'", datacenter: to, site_folder: programs } }
        if_failed:
          severity: warning
          escalate: >-
            No move to ${{ to }}: ${{ run.reason }}. If ${{ to }} is the active cluster, move with to=${{ active }}.

  - title: Ask for approval, and take the lock
    steps:
      - id: may_we_begin
        title: Prepare the move?
        when: "!is_retry"
        approve:
          message: |-
            ${{ active }} ${{ found.situation }}.
            ${{ found.findings }}
            ${{ found.mirrored ? 'Prepare' : 'Start copying for' }} a move to ${{ to }}?
            That blocks failovers. Clients do not move yet.
          from: [role:on_call, role:eng_vp]
          needed: 2
          timeout: 2h
          on_timeout: refused
          channels: [oncall]
      - id: may_we_finish
        title: Finish the move?
        when: is_retry
        approve:
          message: A move from ${{ active }} stopped halfway. Move the remaining clients to ${{ to }}, all at once?
          from: [role:on_call, role:eng_vp]
          timeout: 2h
          on_timeout: refused
          channels: [oncall]
      - id: take_lock
        title: Take the failover lock
        run: { local: true, command: [selfheal, failover, lock, "${{ active }}"], effect: changes }
        timeout: 1m

  - title: Copy the records
    if: "!is_retry"
    then:
      - id: stop_old_mirror
        title: Stop the mirror into the active cluster, which a failover may not have reached
        when: "!found.mirrored"
        call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: active } }
      # It must copy only the records that the other cluster lacks.
      - id: position_mirror_back
        title: Position the mirror
        run:
          local: true
          command: [selfheal, failover, position-mirror, "${{ active }}", "${{ to }}"]
          effect: changes
        timeout: 5m
      - id: copy_back
        title: Start the mirror into the other cluster, unless it runs
        when: "!found.first_move && (!found.mirrored || !found.caught_up || found.mirror_silent)"
        call: { runbook: failover_mirror, with: { action: "'start'", datacenter: to } }
      - id: catch_up
        title: Wait until every group has a checkpoint, and less than 10 seconds of writes are left to copy
        wait:
          failover: *pair
          until: result.caught_up && result.measured && size(result.groups_without_checkpoint) == 0
          every: 5s
        timeout: parameters.copy_time

  - title: Pause the producers
    if: "!is_retry"
    then:
      - id: ask_eng_vp
        title: Move the consumers in stages?
        when: copied.consumer_lag_seconds > settings.tolerated_lag.getSeconds()
        approve:
          message: >-
            Consumers are ${{ copied.consumer_lag_seconds }} s behind. Move them in three stages? ${{ active }} will be
            fenced, so 90% cannot read for ${{ parameters.share_pause }}, and half for twice as long. A refusal ends
            the move.
          from: [role:eng_vp]
          timeout: 2h
          on_timeout: refused
          channels: [oncall]
      - id: may_producers_stop
        title: Pause the producers now?
        approve:
          message: |-
            ${{ to }} has caught up.${{ steps.ask_eng_vp.succeeded ? ' Consumers await their stage.' : '' }}
            ${{ copied.findings }}
            ${{ copied.client_risks }}
            Block ${{ active }}'s clients for up to ${{ parameters.drain_time }}, then move them to ${{ to }}?
            Further questions can add 7m.
          from: [role:on_call, role:eng_vp]
          needed: 2
          timeout: 12h
          on_timeout: refused
          channels: [oncall]
      - id: kept_up
        title: Check that the copy has kept up during the approval
        wait:
          failover: &approved
            source: ${{ active }}
            target: ${{ to }}
            purpose: failback
            approved_skips: ${{ copied.skip_allowance }}
          until: result.caught_up && result.measured && size(result.groups_without_checkpoint + result.obstacles) == 0
          every: 3s
        timeout: 2m
      - id: skips_are_accepted
        title: No group would skip more than was accepted
        ensure: after_approval.skips_covered
        else:
          severity: warning
          escalate: |-
            No move to ${{ to }}: consumers would skip more than was accepted. Let them catch up, and start again.
            ${{ after_approval.skips.join('\n') }}
      - id: fence_secondary
        title: Fence the old cluster
        call: { runbook: failover_fence, with: { action: "'fence'", datacenter: active, site_folder: programs } }
      - id: drain
        title: Wait for the last record
        wait:
          failover: *approved
          until: result.measured && size(result.groups_without_checkpoint) == 0 && result.missing_records == 0
          every: 1s
          consecutive: 2
        timeout: parameters.drain_time
        if_timed_out:
          - title: Only records are missing, and their number is known
            ensure: drained.measured && size(drained.groups_without_checkpoint) == 0
          - id: ask_cto
            title: Move the clients and lose the records that were not copied?
            approve:
              message: >-
                ${{ active }} is fenced, but ${{ drained.missing_records }} of its records were not copied within
                ${{ parameters.drain_time }}. No cluster gets writes now.

                Move the clients to ${{ to }} without them?
              from: [role:cto]
              timeout: 5m
              on_timeout: refused
              channels: [oncall]
      - id: may_groups_skip
        title: Let the groups skip more records?
        when: "!drained.skips_covered"
        approve:
          message: |-
            ${{ active }} is fenced, but consumers would skip more than was accepted. No cluster gets writes now.
            ${{ drained.skips.join('\n') }}
            Move the clients to ${{ to }} anyway?
          from: [role:on_call, role:eng_vp]
          needed: 2
          timeout: 2m
          on_timeout: refused
          channels: [oncall]
      - id: stop_copying_back
        title: Stop the mirror
        call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: to } }
      - id: apply_offsets
        title: Create the missing topics, and set the groups' offsets
        run: { local: true, command: [selfheal, failover, hand-over, "${{ active }}", "${{ to }}"], effect: changes }
        timeout: 5m
        retry: { attempts: 3, initial: 2s }
      # Only the records show whether the fence has missed a client. Later writes are found by 'applications'.
      - id: nothing_followed
        title: Check that no record has been written behind the fence
        wait:
          failover: *pair
          until: result.measured && result.missing_records <= drained.missing_records
          every: 1s
        timeout: 20s
    else:
      - id: was_fenced
        title: Check that the fence of the earlier run still holds
        call: { runbook: failover_fence, with: { action: "'check'", datacenter: active, site_folder: programs } }

  - title: Move the clients
    if_failed:
      escalate: >-
        The move stopped halfway: ${{ run.reason }}. Clients may have no cluster to write to.
        ${{ active }} was fenced, and this run keeps the lock. Fix the cause, and continue with
        'selfheal retry ${{ run.id }}'.
    steps:
      - id: open_primary
        title: Open the new cluster
        call: { runbook: failover_fence, with: { action: "'unfence'", datacenter: to, site_folder: programs } }
      - id: switch_clients
        title: Switch the consumers and the producers
        call:
          runbook: failover_switch
          with:
            datacenter: to
            gradual: steps.ask_eng_vp.succeeded
            share_pause: parameters.share_pause
            site_folder: programs
      - id: canary
        title: Write and read a test record
        run:
          local: true
          command: [selfheal, kafka, canary, "${{ to_brokers[0].name }}"]
          effect: changes
          repeat: safe
        retry: { attempts: 3, initial: 5s }
      - id: record
        title: Record the active cluster
        run: { local: true, command: [selfheal, failover, record, "${{ to }}"], effect: changes }
        timeout: 1m
      - id: applications
        title: Wait for the applications to resume
        wait:
          takeover: { source: "${{ active }}", target: "${{ to }}" }
          until: result.resumed && !result.mirror_running
          every: 3s
        timeout: settings.resume_within
        if_failed: continue

  - title: Mirror in the other direction
    if_failed:
      escalate: >-
        The clients were pointed at ${{ to }}, but it is not mirrored, and this run keeps the lock: ${{ run.reason }}
    steps:
      - title: The old mirror has stayed stopped
        ensure: "!at_the_end.mirror_running"
        else: "${{ to }} is active but not mirrored, and this run keeps the lock.\n${{ at_the_end.applications }}"
      - id: position_mirror_forward
        title: Make the mirror copy only the records written since the move
        run:
          local: true
          command: [selfheal, failover, position-mirror, "${{ to }}", "${{ active }}"]
          effect: changes
        timeout: 5m
      - id: mirror_forward
        title: Start the mirror
        call: { runbook: failover_mirror, with: { action: "'start'", datacenter: active } }
      - id: record_success
        title: Record the success for the status
        when: steps.applications.succeeded
        run: { local: true, command: [selfheal, failover, record-success, "${{ to }}"], effect: changes }
        if_failed: continue
        if_timed_out: continue
      - id: release_lock
        title: Release the lock
        run: { local: true, command: [selfheal, failover, unlock], effect: changes }
        timeout: 1m

  - title: Wait until the mirror has caught up
    wait: { failover: { source: "${{ to }}", target: "${{ active }}" }, until: result.caught_up, every: 5s }
    timeout: 2h
    if_failed: { escalate: "${{ to }} is active, but its mirror has not caught up: ${{ run.reason }}" }
  - title: The applications have resumed
    ensure: steps.applications.succeeded
    else: "The clients were pointed at ${{ to }}, but not all is well.\n${{ at_the_end.applications }}"
  - finish:
      outcome: succeeded
      message: |-
        ${{ to }} is ${{ is_outbound ? 'active' : 'the primary again' }}, and is mirrored to ${{ active }}.
        ${{ ((is_retry ? found.skips : drained.skips) + [at_the_end.applications]).join('\n') }}

# Until the other cluster is opened, no client has written to it. A step that fails here does not keep the lock taken.
finally:
  - title: Must the run be rolled back?
    if: steps.take_lock.outcome != '' && steps.open_primary.outcome == '' && !is_retry
    then:
      - id: unfence_secondary
        title: Unblock the active cluster's clients, and restore the mirror
        call:
          runbook: failover_rollback
          with:
            caller: run.id
            source: active
            target: to
            unfence: steps.fence_secondary.outcome != ''
            start_mirror: steps.stop_copying_back.outcome != '' && found.mirrored
            site_folder: programs
        if_failed: continue
      - id: stop_mirror
        title: Stop the mirror that this run has started
        when: steps.copy_back.outcome != '' && !found.mirrored
        call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: to } }
        if_failed:
          - notify: { channels: [oncall], severity: critical, message: "The rollback is incomplete: ${{ run.reason }}" }
      - id: give_lock_back
        title: Release the lock
        run: { local: true, command: [selfheal, failover, unlock], effect: changes }
        timeout: 1m

assume:
  rollback: [unfence_secondary, stop_mirror, give_lock_back]
  # The rest is for 'selfheal verify', which proves the properties on every path.
  cancels: 1
  nodes: { primary_brokers: 1, secondary_brokers: 1 }
  summarized: [failover_witnesses, failover_fence, failover_mirror, failover_clients]
properties:
  - exclusive:
      the secondary accepts writes:
        initially: true
        until_calls:
          - { runbook: failover_fence, with: { action: "'fence'", datacenter: active } }
          - { runbook: failover_fence, with: { action: "'check'", datacenter: active } }
        from_calls:
          - { runbook: failover_fence, with: { action: "'unfence'", datacenter: active } }
          - { runbook: failover_rollback, with: { source: active } }
      the primary accepts writes: &opened
        from: switch_clients
        from_calls:
          - { runbook: failover_fence, with: { action: "'unfence'", datacenter: to } }
          - { runbook: failover_rollback, with: { source: to } }
  - exclusive:                             # with the identity policy, both together are a replication loop
      the mirror copies back:
        from_calls:
          - { runbook: failover_mirror, with: { action: "'start'", datacenter: to } }
          - { runbook: failover_rollback, with: { target: to } }
        until_calls: [{ runbook: failover_mirror, with: { action: "'stop'", datacenter: to } }]
      the mirror copies forward:
        from_calls:
          - { runbook: failover_mirror, with: { action: "'start'", datacenter: active } }
          - { runbook: failover_rollback, with: { target: active } }
  - every_change: { after: [may_we_begin, may_we_finish] }
  - every_change: { after: take_lock, until: [release_lock, give_lock_back] }
  - before: { first: [is_fenced, position_mirror_back], then: copy_back }
  - before: { first: [catch_up, may_producers_stop, skips_are_accepted], then: fence_secondary }
  - before: { first: fence_secondary, then: [drain, stop_copying_back] }
  - before: { first: stop_copying_back, then: apply_offsets }
  - exclusive:                             # a retry reaches was_fenced only after an earlier run's apply_offsets
      the groups lack their offsets: { initially: true, until: [apply_offsets, was_fenced] }
      clients use the primary: *opened
  - before: { first: position_mirror_forward, then: mirror_forward }
  - possible: { ends: succeeded }
