# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Makes the repaired Kafka cluster the primary again, with built-in actions. multi_dc_failback runs these steps if the
# configuration has two clusters and a coordinator.
#
# A failback is a planned change, so it loses nothing of the mirrored topics: the secondary is fenced, and their last record is copied, before the
# primary is opened to clients. The lock is checked before each action. Until the primary is opened, 'finally' rolls
# back a run that stops; after that it reports what is left to do.
#
# If the last records are not copied in time, the role cto may give them up. If consumers are more than 1 hour behind,
# they move in stages, with the approval of the role eng_vp.
#
# The copies arrive in topics with the secondary's prefix, so the primary keeps the records that were never mirrored.
runbook: cluster_failback
title: Fail back to the repaired primary cluster
severity: warning
owner: kafka-platform

parameters:
  primary: { type: string, default: us-east-1, description: The repaired cluster or its datacenter }
  secondary: { type: string, default: us-west-2, description: The cluster that is serving now or its datacenter }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs if it has any }
  copy_time: { type: duration, default: 12h, description: How long copying back may take }
  drain_time: { type: duration, default: 10m, description: The longest time that producers may be paused while the last records are copied }
  share_pause: { type: duration, default: 10m, description: How long to monitor each stage of the consumer move and the result }

settings:
  primary_alias: { type: string, default: "", description: MirrorMaker's alias of the primary; by default the parameter primary }
  secondary_alias: { type: string, default: "", description: MirrorMaker's alias of the secondary; by default the parameter secondary }
  mirror_policy: { type: enum, values: [default, identity], default: default, description: MirrorMaker's replication policy }
  tolerated_lag: { type: duration, default: 1h, description: The largest consumer lag at which all consumers move at once }

targets:
  primary_brokers: { role: kafka_broker, cluster: "${{ parameters.primary }}" }
  secondary_brokers: { role: kafka_broker, cluster: "${{ parameters.secondary }}" }

autonomy: observe                          # an operator starts it at a planned time
deadline: 47h
locks: [cluster]

steps:
  - id: prepare
    set:
      primary_servers: "primary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')"
      secondary_servers: "secondary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')"
      primary_alias: "settings.primary_alias == '' ? parameters.primary : settings.primary_alias"
      secondary_alias: "settings.secondary_alias == '' ? parameters.secondary : settings.secondary_alias"

  # ── 1. Check that the primary is repaired and still fenced ──
  - id: ask_witnesses
    title: Check that every witness reaches the primary
    call:
      runbook: failover_witnesses
      with: { brokers: primary_servers, other_brokers: secondary_servers, expect: "'reachable'" }
    if_failed: note_witnesses
  - id: note_witnesses
    set: { witness_problem: "steps.ask_witnesses.succeeded ? '' : run.reason" }
  - id: is_fenced
    call:
      runbook: failover_fence
      with: { action: "'check'", datacenter: parameters.primary, brokers: primary_servers, site_folder: parameters.site_folder }
    if_failed: note_fence
  - id: note_fence
    set: { fence_problem: "steps.is_fenced.succeeded ? '' : run.reason" }
  - id: forward_mirror
    call: { runbook: failover_mirror, with: { action: "'ready'", datacenter: parameters.secondary } }
    if_failed: note_mirror
  - id: note_mirror
    set: { mirror_problem: "steps.forward_mirror.succeeded ? '' : run.reason" }
  - id: readiness
    title: Check the primary, the coordinator, the fence, the mirror and the clients
    call:
      runbook: failover_readiness
      with: { source: parameters.secondary, destination: parameters.primary, site_folder: parameters.site_folder }
    if_failed: summarize
  - id: summarize
    set:
      problems: >-
        [witness_problem, fence_problem, mirror_problem, steps.readiness.succeeded ? '' : run.reason,
        settings.mirror_policy == 'identity' ? 'with the identity policy, copying back would duplicate every record' : '']
        .filter(p, p != '')
  - id: is_it_ready
    choose:
      - when: size(problems) == 0
        next: may_we_begin
      - otherwise: tell_not_ready
      - if_unknown: tell_not_ready

  # ── 2. Take the lock and copy back. This does not affect clients. ──
  - id: may_we_begin
    title: Start copying back?
    approve:
      message: |
        ${{ parameters.primary }} is repaired and still fenced. Copy the new records of ${{ parameters.secondary }} back to it?
        This may take up to ${{ parameters.copy_time }} and does not affect clients. You will be asked again before they are moved.
        No record of a mirrored topic will be lost without another approval; other topics are neither copied nor checked.
        Producers will then be paused until the last record is copied, for up to ${{ parameters.drain_time }}.
      from: [role:on_call, role:eng_vp]
      needed: 2
      timeout: 2h
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failback
  - id: take_lock
    call: { runbook: failover_coordinator, with: { action: "'take'", datacenter: parameters.secondary } }
    if_failed: no_failback
  - id: copy_back
    call: { runbook: failover_mirror, with: { action: "'start'", datacenter: parameters.primary } }
    if_failed: no_failback
  - id: catch_up
    title: Wait until less than 10 seconds of writes are left to copy
    wait:
      targets: primary_brokers.slice(0, 1)
      mirror: { source_alias: "${{ secondary_alias }}", target_alias: "${{ primary_alias }}", source_broker: "${{ secondary_brokers[0].name }}" }
      until: result.state == 'current' && double(result.lag_records) <= result.records_per_second * 10.0
      every: 5s
    timeout: parameters.copy_time
    if_failed: no_failback

  # ── 3. Producers will be paused, so approvers choose the time ──
  - id: how_to_move
    choose:
      - when: steps.catch_up.results[0].consumer_lag_seconds <= settings.tolerated_lag.getSeconds()
        next: may_producers_stop
      - otherwise: ask_eng_vp
      - if_unknown: ask_eng_vp
  - id: ask_eng_vp
    title: Move the consumers in stages?
    approve:
      message: |
        Consumers are ${{ steps.catch_up.results[0].consumer_lag_seconds }} s behind, and moving them all at once would overload ${{ parameters.primary }}.
        Move them in three stages, ${{ parameters.share_pause }} apart? Producers stay paused until the last stage.
      from: [role:eng_vp]
      timeout: 2h
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failback
  - id: may_producers_stop
    title: Pause the producers now?
    approve:
      message: |
        ${{ parameters.primary }} has caught up on ${{ steps.catch_up.results[0].topics }} mirrored topics. To copy the last records, producers must be paused for up to ${{ parameters.drain_time }}.
        If that is not enough, the role cto has 5 more minutes to decide.
        Consumers and producers then move to the primary, where consumers may read some records again.
        ${{ steps.ask_eng_vp.succeeded ? 'Consumers move in stages, which extends the pause. ' : '' }}Pause the producers now?
      from: [role:on_call, role:eng_vp]
      needed: 2
      timeout: 12h
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failback
  # The approval can take hours, so repeat the checks.
  - id: both_serve
    wait:
      targets: primary_brokers + secondary_brokers
      kafka: { ask: [metadata, replication] }
      until: result.serving && result.offline == 0 && result.under_replicated == 0
      every: 5s
    timeout: 30s
    if_failed: no_failback

  # ── 4. Fence the secondary, copy its last record, and apply the offsets ──
  - id: lock_for_fence
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failback
  - id: fence_secondary
    call:
      runbook: failover_fence
      with: { action: "'fence'", datacenter: parameters.secondary, brokers: secondary_servers, site_folder: parameters.site_folder }
    if_failed: no_failback
  - id: drain
    title: Wait for the last record
    wait:
      targets: primary_brokers.slice(0, 1)
      mirror: { source_alias: "${{ secondary_alias }}", target_alias: "${{ primary_alias }}", source_broker: "${{ secondary_brokers[0].name }}" }
      until: result.state == 'current' && result.lag_records == 0
      every: 3s
      consecutive: 2
    timeout: parameters.drain_time
    if_failed: is_loss_known
    next: lock_for_mirror
  # The secondary is fenced, so this number cannot grow. It covers only the topics that have a copy.
  - id: is_loss_known
    choose:
      - when: steps.drain.results.exists(r, r.state == 'current' && r.lag_records > 0)
        next: ask_cto
      - otherwise: no_failback
      - if_unknown: no_failback
  - id: ask_cto
    title: Fail back and lose the records that were not copied?
    approve:
      message: |
        ${{ parameters.secondary }} is fenced, but its last records were not copied within ${{ parameters.drain_time }}. No cluster gets writes now.
        Fail back to ${{ parameters.primary }} now, and lose ${{ steps.drain.results[0].lag_records }} records of the mirrored topics, and every topic that is not mirrored?
        A refusal removes the fence.
      from: [role:cto]
      timeout: 5m
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failback
  - id: lock_for_mirror
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failback
  - id: stop_copying_back
    call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: parameters.primary } }
    if_failed: no_failback
  - id: lock_for_offsets
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failback
  - id: apply_offsets
    run:
      local: true
      command: [selfheal, kafka, offsets, "${{ primary_brokers[0].name }}", --source-alias, "${{ secondary_alias }}", --apply]
      effect: changes
      repeat: safe                         # it only moves the offsets of idle groups forward
    timeout: 5m
    retry: { attempts: 3, initial: 2s }
    if_failed: no_failback
    if_in_doubt: no_failback

  # ── 5. Open the primary, and switch the clients. Writing a key checks the lock. ──
  - id: lock_for_opening
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failback
  - id: open_primary
    call:
      runbook: failover_fence
      with: { action: "'unfence'", datacenter: parameters.primary, brokers: primary_servers, site_folder: parameters.site_folder }
    if_failed: halfway
  - id: switch_clients
    for_each:
      as: stage
      in: >-
        (steps.ask_eng_vp.succeeded ? [[0, 10], [10, 50], [50, 100]] : [[0, 100]]).map(s, {'clients': dyn('consumers'), 'shares': dyn(s)})
        + [{'clients': dyn('producers'), 'shares': dyn([0, 100])}]
    steps:
      - id: write_key
        call:
          runbook: failover_coordinator
          with:
            action: "'switch'"
            clients: string(stage.clients)
            share: int(stage.shares[1])
            datacenter: parameters.primary
            bootstrap_servers: primary_servers
      - id: move_clients
        call:
          runbook: failover_clients
          with:
            action: "'switch'"
            clients: string(stage.clients)
            previous_share: int(stage.shares[0])
            share: int(stage.shares[1])
            datacenter: parameters.primary
            bootstrap_servers: primary_servers
            site_folder: parameters.site_folder
      - id: watch_stage
        when: int(stage.shares[1]) < 100
        pause: parameters.share_pause
    if_failed: halfway
  - id: canary
    title: Write and read a test record in the primary
    run:
      local: true
      command: [selfheal, kafka, canary, "${{ primary_brokers[0].name }}"]
      effect: changes
      repeat: safe                         # another test record is harmless
    timeout: 1m
    retry: { attempts: 3, initial: 5s }
    if_failed: halfway
    if_in_doubt: halfway
  - id: record
    call: { runbook: failover_coordinator, with: { action: "'record'", datacenter: parameters.primary } }
    if_failed: halfway

  # ── 6. Mirror to the secondary again. It stays fenced for clients. ──
  - id: mirror_forward
    call: { runbook: failover_mirror, with: { action: "'start'", datacenter: parameters.secondary } }
    if_failed: halfway
  - id: watch
    pause: parameters.share_pause
  - id: secondary_follows
    wait:
      targets: secondary_brokers.slice(0, 1)
      mirror: { source_alias: "${{ primary_alias }}" }
      until: result.state == 'current'
      every: 5s
    timeout: 2h
    if_failed: halfway
  - id: release_lock
    call: { runbook: failover_coordinator, with: { action: "'release'" } }
    if_failed: halfway
  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        ${{ parameters.primary }} is the primary again after ${{ run.elapsed }}, and is being mirrored to
        ${{ parameters.secondary }}.
  - id: done
    finish: { outcome: succeeded }

  # ── Other endings. 'finally' reports the state that the run leaves behind. ──
  - id: halfway
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: tell_not_ready
    notify: { channels: [oncall], severity: warning, message: "No failback to ${{ parameters.primary }}: ${{ problems.join('; ') }}" }
  - id: not_ready
    finish: { outcome: escalated, message: "${{ problems.join('; ') }}" }

  - id: no_failback
    notify: { channels: [oncall], severity: warning, message: "No failback to ${{ parameters.primary }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }

# Runs however the run ends, also after a cancel. Until the primary is opened, no client has written to it.
finally:
  - id: name_fenced
    set: { fenced_servers: "secondary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')" }
  - id: how_far
    choose:
      - when: steps.take_lock.outcome == '' || steps.release_lock.outcome in ['succeeded', 'not_needed']
        next: over
      - when: steps.open_primary.outcome != ''
        next: tell_halfway
      - when: steps.copy_back.outcome == ''
        next: give_lock_back
      - otherwise: lock_for_rollback
      - if_unknown: tell_halfway
  # Without the lock, another failback may rely on the fence.
  - id: lock_for_rollback
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: tell_incomplete
  - id: unfence_secondary
    when: steps.fence_secondary.outcome != ''
    call:
      runbook: failover_fence
      with: { action: "'unfence'", datacenter: parameters.secondary, brokers: fenced_servers, site_folder: parameters.site_folder }
    if_failed: tell_incomplete
  - id: stop_mirror
    call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: parameters.primary } }
    if_failed: tell_incomplete
  - id: give_lock_back
    call: { runbook: failover_coordinator, with: { action: "'release'" } }
    if_failed: tell_incomplete
  - id: tell_rolled_back
    when: steps.copy_back.outcome != ''
    notify:
      channels: [oncall]
      severity: warning
      message: The failback was rolled back. ${{ parameters.secondary }} is not fenced, the mirror back was told to stop, and the lock is free.
  - id: over
    finish: { outcome: succeeded }

  - id: tell_incomplete
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No client was moved to ${{ parameters.primary }}, but the rollback is incomplete: ${{ run.reason }}. Unless another
        failback is in progress, run these built-in runbooks: ${{ ((steps.fence_secondary.outcome == '' || steps.unfence_secondary.succeeded ? []
        : ['failover_fence with action=unfence datacenter=' + parameters.secondary + ' brokers=' + fenced_servers + ', BECAUSE PRODUCERS MAY BE BLOCKED'])
        + (steps.copy_back.outcome == '' || steps.stop_mirror.succeeded ? []
        : ['failover_mirror with action=stop datacenter=' + parameters.primary])
        + ['failover_coordinator with action=release holder=' + run.id]).join('; ') }}
    next: over

  - id: tell_halfway
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failback stopped halfway, at ${{ run.step }}: ${{ run.reason }}. ${{ steps.switch_clients.succeeded ?
        'Clients were switched to ' + parameters.primary + '.' : 'POSSIBLY NO DATACENTER GETS WRITES.' }}
        ${{ parameters.secondary }} is fenced, and the lock stays with the holder ${{ run.id }}. Do not start the runbook again.
        Continue manually in this order: ${{ [['unfence the primary', steps.open_primary.outcome],
        ['switch the clients', steps.switch_clients.outcome], ['canary', steps.canary.outcome], ['record', steps.record.outcome],
        ['start the mirror into the secondary', steps.mirror_forward.outcome], ['release the lock', steps.release_lock.outcome]]
        .map(s, s[0] + ' (' + (s[1] == '' ? 'not started' : s[1]) + ')').join(', ') }}.
