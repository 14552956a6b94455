# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: multi_dc_failback
title: Fail back to the repaired primary cluster
description: |
  Makes the repaired Kafka cluster the primary again. The secondary is fenced, and its last record and every group's offsets are
  copied, before the primary is opened to clients. Only the role cto can give up records that are not copied in time.

  From the lock until its release, the engine checks the lock before each change. A run that stops before the primary is opened is rolled back.
severity: warning
owner: kafka-platform

parameters:
  primary: { type: string, default: us-east-1, description: The repaired cluster or its datacenter }
  secondary: { type: string, default: us-west-2, description: The cluster that is serving now or its datacenter }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs if it has any }
  copy_time: { type: duration, default: 12h, description: How long copying back may take }
  drain_time: { type: duration, default: 10m, description: The longest time that producers may be paused while the last records are copied }
  share_pause: { type: duration, default: 10m, description: The pause between two stages of a gradual move of the consumers }

settings:
  tolerated_lag: { type: duration, default: 1h, description: The largest consumer lag at which all consumers move at once }
  resume_within: { type: duration, default: 2m, description: How long the applications may take to resume }
  # The probes 'failover' and 'takeover', and the 'selfheal failover' commands, read the rest.
  primary_alias: { type: string, default: "", description: MirrorMaker's alias of the primary; by default its name }
  secondary_alias: { type: string, default: "", description: MirrorMaker's alias of the secondary; by default its name }
  mirror_policy: { type: enum, values: [default, identity], default: default, description: MirrorMaker's replication policy }
  ignored_topics: { type: string, default: "", description: "The topics that need no copy, as in: logs-*, scratch" }
  ignored_groups: { type: string, default: "", description: The consumer groups that need not move }
  pattern_groups: { type: string, default: "", description: The groups that also subscribe to the mirrored names of their topics }

targets:
  primary_brokers: { role: kafka_broker, cluster: "${{ parameters.primary }}" }
  secondary_brokers: { role: kafka_broker, cluster: "${{ parameters.secondary }}" }

autonomy: observe                          # an operator starts it at a planned time
deadline: 47h
locks: [cluster]

assume:
  cancels: 1
  nodes: { primary_brokers: 1, secondary_brokers: 1 }
  summarized: [failover_witnesses, failover_fence, failover_mirror, failover_clients]
properties:
  - exclusive:
      the secondary accepts writes: { initially: true, until: [fence_secondary, was_fenced], from: unfence_secondary }
      the primary accepts writes: { from: [open_primary, switch_clients] }
  - exclusive:                             # with the identity policy, both together are a replication loop
      the mirror copies back: { from: copy_back, until: stop_copying_back }
      the mirror copies forward: { from: mirror_forward }
  - every_change: { after: [may_we_begin, may_we_finish] }
  - every_change: { after: take_lock, until: [release_lock, give_lock_back] }
  - before: { first: [is_fenced, position_mirror_back], then: copy_back }
  - before: { first: [catch_up, may_producers_stop], then: fence_secondary }
  - before: { first: fence_secondary, then: [drain, stop_copying_back] }
  - before: { first: stop_copying_back, then: apply_offsets }
  - exclusive:                             # a retry reaches was_fenced only after an earlier run's apply_offsets
      the groups lack their offsets: { initially: true, until: [apply_offsets, was_fenced] }
      clients use the primary: { from: [open_primary, switch_clients] }
  - before: { first: position_mirror_forward, then: mirror_forward }
  - possible: { ends: succeeded }

define:
  primary_servers: primary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')
  secondary_servers: secondary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')
  found: steps.assess.results[0]
  copied: steps.catch_up.results[0]
  drained: steps.drain.results[0]
  has_all_offsets: result.measured && size(result.groups_without_checkpoint) == 0
  is_retry: found.handed_over              # the primary may be open, so the only way is forward
  stages: "(steps.ask_eng_vp.succeeded ? [[0, 10], [10, 50], [50, 100]] : [[0, 100]]).map(s, [dyn('consumers'), s[0], s[1]]) + [[dyn('producers'), 0, 100]]"

report_to: [oncall]
if_failed: { escalate: "${{ steps.assess.succeeded && is_retry ? 'Still unfinished: the' : 'No' }} failback to ${{ parameters.primary }}: ${{ run.reason }}", severity: warning }
steps:
  - title: Check the clusters
    steps:
      - id: assess
        title: Compare the secondary with the primary
        probe: { failover: &pair { source: "${{ parameters.secondary }}", target: "${{ parameters.primary }}", purpose: failback } }
        timeout: 1m
      - title: Nothing prevents a failback
        ensure: size(found.obstacles) == 0
        else: { escalate: "No failback to ${{ parameters.primary }}: ${{ found.obstacles.join('\\n') }}", severity: warning }
      - title: Check that every witness reaches the primary
        call: { runbook: failover_witnesses, with: { brokers: primary_servers, other_brokers: secondary_servers, expect: "'reachable'" } }
      - id: is_fenced
        title: Check that the primary is still fenced
        when: "!is_retry"
        call:
          runbook: failover_fence
          with: { action: "'check'", datacenter: parameters.primary, brokers: primary_servers, site_folder: parameters.site_folder }
      - title: Check that the secondary can be fenced
        call: { runbook: failover_fence, with: { datacenter: parameters.secondary, brokers: secondary_servers, site_folder: parameters.site_folder } }
      - title: Check that the mirror back can be controlled
        call: { runbook: failover_mirror, with: { datacenter: parameters.primary } }
      - title: Check that the mirror forward can be controlled
        call: { runbook: failover_mirror, with: { datacenter: parameters.secondary } }
      - title: Check that the clients can be switched
        call:
          runbook: failover_clients
          with: { clients: "'all'", datacenter: parameters.primary, bootstrap_servers: primary_servers, site_folder: parameters.site_folder }

  - title: Ask for approval, and take the lock
    steps:
      - id: may_we_begin
        title: Start copying back?
        when: "!is_retry"
        approve:
          message: |-
            ${{ parameters.primary }} is reachable and still fenced.
            ${{ (found.site_risks.map(r, 'Risk: ' + r) + found.notes).join('\n') }}
            Copy the new records of ${{ parameters.secondary }} back? This may take up to ${{ parameters.copy_time }}, and does not affect clients. You will be asked again before they are moved.
          from: [role:on_call, role:eng_vp]
          needed: 2
          timeout: 2h
          on_timeout: refused
          channels: [oncall]
      - id: may_we_finish
        title: Finish the failback?
        when: is_retry
        approve:
          message: A failback from ${{ parameters.secondary }} stopped halfway. Move the remaining clients to ${{ parameters.primary }}, all at once?
          from: [role:on_call, role:eng_vp]
          timeout: 2h
          on_timeout: refused
          channels: [oncall]
      - id: take_lock
        title: Take the failover lock
        run: { local: true, command: [selfheal, failover, lock, "${{ parameters.secondary }}"], effect: changes }

  - title: Copy back
    if: "!is_retry"
    then:
      - id: position_mirror_back
        title: Make the mirror back copy only the records written since the failover
        run: { local: true, command: [selfheal, failover, position-mirror, "${{ parameters.secondary }}", "${{ parameters.primary }}"], effect: changes }
        timeout: 5m
      - id: copy_back
        title: Start the mirror back
        call: { runbook: failover_mirror, with: { action: "'start'", datacenter: parameters.primary } }
      - id: catch_up
        title: Wait until every group has a checkpoint, and less than 10 seconds of writes are left to copy
        wait: { failover: *pair, until: result.caught_up && has_all_offsets, every: 5s }
        timeout: parameters.copy_time

  - title: Pause the producers
    if: "!is_retry"
    then:
      - id: ask_eng_vp
        title: Move the consumers in stages?
        when: copied.consumer_lag_seconds > settings.tolerated_lag.getSeconds()
        approve:
          message: Consumers are ${{ copied.consumer_lag_seconds }} s behind. Move them in three stages, ${{ parameters.share_pause }} apart? Producers stay paused until the last stage.
          from: [role:eng_vp]
          timeout: 2h
          on_timeout: refused
          channels: [oncall]
      - id: may_producers_stop
        title: Pause the producers now?
        approve:
          message: |-
            ${{ parameters.primary }} has caught up, and every group has a checkpoint. To copy the last records, producers must be paused for up to ${{ parameters.drain_time }}.
            ${{ (copied.site_risks.map(r, 'Risk: ' + r) + copied.notes).join('\n') }}
            Pause them now? The clients then move to ${{ parameters.primary }}, where consumers may read some records again.
          from: [role:on_call, role:eng_vp]
          needed: 2
          timeout: 12h
          on_timeout: refused
          channels: [oncall]
      - title: Check that the copy has kept up during the approval
        wait: { failover: *pair, until: result.caught_up && has_all_offsets && size(result.obstacles) == 0, every: 3s }
        timeout: 2m
      - id: fence_secondary
        title: Block the secondary's clients
        call:
          runbook: failover_fence
          with: { action: "'fence'", datacenter: parameters.secondary, brokers: secondary_servers, site_folder: parameters.site_folder }
      - id: drain
        title: Wait for the last record
        wait: { failover: *pair, until: has_all_offsets && result.missing_records == 0, every: 1s, consecutive: 2 }
        timeout: parameters.drain_time
        if_timed_out:
          - title: Only records are missing, and their number is known
            ensure: drained.measured && size(drained.groups_without_checkpoint) == 0
          - id: ask_cto
            title: Fail back and lose the records that were not copied?
            approve:
              message: |-
                ${{ parameters.secondary }} is fenced, but ${{ drained.missing_records }} of its records were not copied within ${{ parameters.drain_time }}. No cluster gets writes now.
                Fail back to ${{ parameters.primary }} without them? A refusal removes the fence.
              from: [role:cto]
              timeout: 5m
              on_timeout: refused
              channels: [oncall]
      - id: stop_copying_back
        title: Stop the mirror back
        call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: parameters.primary } }
      - id: apply_offsets
        title: Create the missing topics, and set the groups' offsets
        run: { local: true, command: [selfheal, failover, hand-over, "${{ parameters.secondary }}", "${{ parameters.primary }}"], effect: changes }
        timeout: 5m
        retry: { attempts: 3, initial: 2s }
    else:
      - id: was_fenced
        title: Check that the fence of the earlier run still holds
        call:
          runbook: failover_fence
          with: { action: "'check'", datacenter: parameters.secondary, brokers: secondary_servers, site_folder: parameters.site_folder }

  - title: Move the clients
    if_failed:
      escalate: >-
        The failback stopped halfway, at ${{ run.step }}: ${{ run.reason }}. Clients may have no cluster to write to. ${{ parameters.secondary }} was
        fenced, and this run keeps the lock. Fix the cause, and continue with 'selfheal retry ${{ run.id }}'.
    steps:
      - id: open_primary
        title: Unblock the primary's clients
        call:
          runbook: failover_fence
          with: { action: "'unfence'", datacenter: parameters.primary, brokers: primary_servers, site_folder: parameters.site_folder }
      - id: switch_clients
        title: Switch the consumers, and then the producers
        for_each: { as: stage, in: stages }
        steps:
          - id: write_key
            title: Write the clients' key
            run: { local: true, command: [selfheal, failover, switch, "${{ stage[0] }}", "${{ parameters.primary }}", "${{ stage[2] }}"], effect: changes }
          - id: move_clients
            title: Move the clients that do not read the key
            call:
              runbook: failover_clients
              with:
                { action: "'switch'", clients: "string(stage[0])", previous_share: "int(stage[1])", share: "int(stage[2])",
                  datacenter: parameters.primary, bootstrap_servers: primary_servers, site_folder: parameters.site_folder }
          - when: int(stage[2]) < 100
            pause: parameters.share_pause
      - id: canary
        title: Write and read a test record in the primary
        run: { local: true, command: [selfheal, kafka, canary, "${{ primary_brokers[0].name }}"], effect: changes, repeat: safe }
        retry: { attempts: 3, initial: 5s }
      - id: record
        title: Record the primary as active
        run: { local: true, command: [selfheal, failover, record, "${{ parameters.primary }}"], effect: changes }
      - id: applications
        title: Wait for the applications to resume
        wait: { takeover: { source: "${{ parameters.secondary }}", target: "${{ parameters.primary }}" }, until: result.resumed && !result.mirror_running, every: 3s }
        timeout: settings.resume_within
        if_failed: continue

  - title: Mirror to the secondary again
    if_failed: { escalate: "The clients were pointed at ${{ parameters.primary }}, but it is not mirrored, and this run keeps the lock: ${{ run.reason }}" }
    steps:
      - title: The mirror back has stayed stopped
        ensure: "!steps.applications.results[0].mirror_running"
        else: "${{ parameters.primary }} is active but not mirrored, and this run keeps the lock.\n${{ steps.applications.results[0].applications }}"
      - id: position_mirror_forward
        title: Make the mirror copy only the records written since the failback
        run: { local: true, command: [selfheal, failover, position-mirror, "${{ parameters.primary }}", "${{ parameters.secondary }}"], effect: changes }
        timeout: 5m
      - id: mirror_forward
        title: Start the mirror
        call: { runbook: failover_mirror, with: { action: "'start'", datacenter: parameters.secondary } }
      - id: release_lock
        title: Release the lock
        run: { local: true, command: [selfheal, failover, unlock], effect: changes }

  - title: Wait until the mirror has caught up
    wait: { failover: { source: "${{ parameters.primary }}", target: "${{ parameters.secondary }}" }, until: result.caught_up, every: 5s }
    timeout: 2h
    if_failed: { escalate: "${{ parameters.primary }} is active, but its mirror has not caught up: ${{ run.reason }}" }
  - title: The applications have resumed
    ensure: steps.applications.succeeded
    else: "The clients were pointed at ${{ parameters.primary }}, but not all is well.\n${{ steps.applications.results[0].applications }}"
  - finish:
      outcome: succeeded
      message: "${{ parameters.primary }} is the primary again, and is mirrored to ${{ parameters.secondary }}.\n${{ steps.applications.results[0].applications }}"

# Until the primary is opened, no client has written to it. A step that fails here does not keep the lock taken.
finally:
  - title: Must the run be rolled back?
    if: steps.take_lock.outcome != '' && steps.open_primary.outcome == '' && !is_retry
    then:
      - id: unfence_secondary
        when: steps.fence_secondary.outcome != ''
        call:
          runbook: failover_fence
          with: { action: "'unfence'", datacenter: parameters.secondary, brokers: secondary_servers, site_folder: parameters.site_folder }
        if_failed:
          - notify:
              channels: [oncall]
              severity: critical
              message: "The rollback is incomplete, and producers may be blocked: ${{ run.reason }}. Unless another failback needs the fence, run builtin:failover_fence with action=unfence."
      - id: stop_mirror
        when: steps.copy_back.outcome != ''
        call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: parameters.primary } }
        if_failed: [notify: { channels: [oncall], severity: critical, message: "The rollback is incomplete: ${{ run.reason }}" }]
      - id: give_lock_back
        run: { local: true, command: [selfheal, failover, unlock], effect: changes }
      - when: steps.unfence_secondary.succeeded
        notify: { channels: [oncall], severity: warning, message: "The failback was rolled back: the fence is removed from ${{ parameters.secondary }}, and this run has released the lock." }
