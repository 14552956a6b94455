# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Fails over from an isolated Kafka cluster to the cluster that mirrors it, with built-in actions. multi_dc_failover runs
# these steps if the configuration has two clusters and a coordinator.
#
# Findings and actions:
# - The primary is reachable: check every precondition, and report what a failover would lose and how long it would take.
# - Isolated for less than 5 minutes: only monitor.
# - Isolated for 5 minutes: fail over at once. The loss is unknown, so the role cto must approve.
# - The loss has a measured limit that is tolerated: the role on_call approves instead.
# - Consumers are 1 hour behind, and little is at risk: move them in stages, with the approval of the role eng_vp.
#
# If the fence comes later than the question allowed for, the run asks again.
#
# Nothing changes before the approval. The lock is checked before each action. Until the secondary is opened to clients,
# 'finally' rolls back a run that stops; after that it reports what is left to do.
runbook: cluster_failover
title: Fail over from an isolated primary cluster to the secondary
severity: critical
owner: kafka-platform

parameters:
  primary: { type: string, default: us-east-1, description: The unreachable cluster or its datacenter }
  secondary: { type: string, default: us-west-2, description: The cluster that takes over or its datacenter }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs if it has any }
  detection_threshold:
    type: duration
    default: 5m
    description: How long the primary must stay isolated before approval for a failover is requested
  isolated_for: { type: duration, default: 0s, description: The part of detection_threshold that has passed before the run starts }
  share_pause:
    type: duration
    default: 10m
    description: How long to monitor each stage of the consumer move before the next one

settings:
  primary_alias: { type: string, default: "", description: MirrorMaker's alias of the primary; by default the parameter primary }
  secondary_alias: { type: string, default: "", description: MirrorMaker's alias of the secondary; by default the parameter secondary }
  mirror_policy: { type: enum, values: [default, identity], default: default, description: MirrorMaker's replication policy }
  mirror_stale_after: { type: duration, default: 60s, description: The age at which a heartbeat of MirrorMaker is too old }
  tolerated_loss: { type: int, default: 0, description: The largest measured limit of lost records for which the role cto need not approve }
  peak_write_rate: { type: int, default: 0, description: The most records per second that clients can write; 0 if unknown }
  tolerated_lag: { type: duration, default: 1h, description: The largest consumer lag at which all consumers move at once }
  fence_within: { type: duration, default: 5m, description: The time from the question to the fence that the approved loss covers }
  restart_time: { type: duration, default: 30s, description: The time to stop the mirror and restart the clients; only for estimates }

targets:
  primary_brokers: { role: kafka_broker, cluster: "${{ parameters.primary }}" }
  secondary_brokers: { role: kafka_broker, cluster: "${{ parameters.secondary }}" }

triggers:
  # An isolated datacenter times out, so its health is unknown rather than down. 'problem' reports the timeout.
  - condition: size(primary_brokers) > 0 && primary_brokers.all(n, n.problem != '' || n.health == 'down')
    for: 5m                                # the daemon uses detection_threshold, because the trigger sets isolated_for
    parameters: { isolated_for: parameters.detection_threshold }
    cooldown: 10m
    limit: 6 per 24h
# Only an approved start lifts the blast-radius limits, which would otherwise stop the failover halfway.
autonomy: approve
mass_failure: true
deadline: 12h
locks: [cluster]

steps:
  - id: prepare
    set:
      primary_servers: "primary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')"
      secondary_servers: "secondary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')"
      primary_alias: "settings.primary_alias == '' ? parameters.primary : settings.primary_alias"
      secondary_alias: "settings.secondary_alias == '' ? parameters.secondary : settings.secondary_alias"

  # ── 1. Probe from several places, so that a failure of our own link does not cause a failover ──
  - id: probe_primary
    title: Check whether Selfheal reaches the primary
    probe: { targets: primary_brokers, kafka: { ask: [metadata] } }
    timeout: 10s
  - id: is_it_serving
    choose:
      - when: steps.probe_primary.results.exists(r, r.problem == '' && r.serving)
        next: witnesses_work
      - otherwise: ask_witnesses
      - if_unknown: ask_witnesses
  - id: ask_witnesses
    title: Check whether the witnesses reach the primary
    call: { runbook: failover_witnesses, with: { brokers: primary_servers, other_brokers: secondary_servers } }
    if_failed: no_failover
  - id: is_it_isolated
    choose:
      - when: steps.ask_witnesses.outcome == 'succeeded' && parameters.isolated_for >= parameters.detection_threshold
        next: readiness
      - when: steps.ask_witnesses.outcome == 'succeeded'
        next: tell_suspicion
      - otherwise: tell_reachable
      - if_unknown: no_failover

  # ── 2. For the first five minutes, only monitor ──
  - id: tell_suspicion
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No witness can reach ${{ parameters.primary }}. If it is still unreachable after
        ${{ parameters.detection_threshold - parameters.isolated_for }}, approval for a failover to ${{ parameters.secondary }} will be requested.
  - id: watch
    title: Wait for the primary to return
    call:
      runbook: failover_witnesses
      with:
        brokers: primary_servers
        other_brokers: secondary_servers
        period: parameters.detection_threshold - parameters.isolated_for
    if_failed: no_failover
  - id: is_it_confirmed
    choose:
      - when: steps.watch.outcome == 'succeeded'
        next: readiness
      - otherwise: tell_reachable
      - if_unknown: no_failover

  # ── 3. Check the preconditions, and assess the data loss and the consumer groups. So does a readiness check. ──
  - id: witnesses_work
    title: Check that every witness reaches the primary
    call:
      runbook: failover_witnesses
      with: { brokers: primary_servers, other_brokers: secondary_servers, expect: "'reachable'" }
    if_failed: note_witnesses
  - id: note_witnesses
    set: { witness_problems: "steps.witnesses_work.succeeded ? [] : [run.reason]" }
  - id: readiness
    title: Check the secondary, the coordinator, the fence, the mirror and the clients
    call:
      runbook: failover_readiness
      with: { source: parameters.primary, destination: parameters.secondary, site_folder: parameters.site_folder }
    if_failed: note_readiness
  - id: note_readiness
    set:
      assessed_at: run.elapsed
      is_check_only: steps.witnesses_work.outcome != ''
      # The primary may answer Selfheal again by now. Comparing with it gives a limit only if the peak rate is known.
      source_broker: >-
        steps.witnesses_work.outcome != '' ? steps.probe_primary.results.filter(r, r.problem == '' && r.serving)[0].target.name
        : settings.peak_write_rate > 0 ? primary_brokers[0].name : ''
      known_problems: >-
        (steps.witnesses_work.outcome == '' ? [] : witness_problems) + (steps.readiness.succeeded ? [] : [run.reason])
  - id: assess
    title: Read the mirror's heartbeats and checkpoints on the secondary
    when: settings.mirror_policy == 'default'
    probe:
      targets: secondary_brokers.slice(0, 1)
      mirror:
        source_alias: ${{ primary_alias }}
        target_alias: "${{ source_broker != '' ? secondary_alias : '' }}"
        source_broker: ${{ source_broker }}
        stale_after: ${{ settings.mirror_stale_after }}
    timeout: 1m
  - id: assess_identity
    title: Read the mirror's heartbeats and checkpoints on the secondary
    when: settings.mirror_policy == 'identity'
    probe:
      targets: secondary_brokers.slice(0, 1)
      mirror:
        source_alias: ${{ primary_alias }}
        target_alias: "${{ source_broker != '' ? secondary_alias : '' }}"
        source_broker: ${{ source_broker }}
        stale_after: ${{ settings.mirror_stale_after }}
        policy: identity
    timeout: 1m
  - id: name_result
    set: { found: "settings.mirror_policy == 'default' ? steps.assess.results[0] : steps.assess_identity.results[0]" }
  - id: judge
    set:
      problems: >-
        known_problems
        + (found.state == 'absent' ? ['nothing is mirrored from the alias ' + primary_alias + '; check settings.primary_alias']
        : (is_check_only && found.state != 'current' ? ['the mirror is ' + found.state + ', so the data loss is unknown'] : [])
        + (found.active_groups > 0 ? [string(found.active_groups) + ' mirrored consumer groups have members in '
        + parameters.secondary + ', so their offsets cannot be set'] : []))
  - id: is_it_ready
    choose:
      - when: size(problems) > 0
        next: tell_not_ready
      - when: is_check_only
        next: estimate
      - otherwise: describe
      - if_unknown: tell_not_assessed

  # A failover makes the same checks, and its actions take about three times as many round trips to the same servers.
  # The probes of an isolated primary add 20 seconds of timeouts.
  - id: estimate
    set:
      check_time: run.elapsed
      assessment_time: duration(string(run.elapsed.getSeconds() + 1 + 20) + 's')
      action_time: duration(string((run.elapsed.getSeconds() + 1) * 3) + 's') + settings.restart_time
  - id: check_complete
    finish:
      outcome: not_needed
      message: >-
        ${{ parameters.primary }} is serving, and ${{ parameters.secondary }} is ready to take over.
        Data loss if it failed now: ${{ found.lag_records }} records, or the last ${{ found.lag_seconds }} s of writes, in the
        ${{ found.topics }} mirrored topics, and every topic that is not mirrored. The loss cannot be measured once
        ${{ parameters.primary }} has failed, so the role cto must then approve.
        Consumer groups with translated offsets: ${{ found.groups }}; the slowest is ${{ found.consumer_lag_seconds }} s behind.
        Expected time without writes: ${{ parameters.detection_threshold + assessment_time + action_time }}, plus the time
        that two approvals take. That is ${{ parameters.detection_threshold }} to detect the failure, ${{ assessment_time }} to
        assess it (these checks, which took ${{ check_time }}, and 20s of timeouts), and ${{ action_time }} for the actions
        (three times these checks, and ${{ settings.restart_time }} from settings.restart_time). Moving consumers in stages
        adds ${{ parameters.share_pause + parameters.share_pause }}. Not checked: writing offsets and the canary record.

  # ── 4. Ask for approval. A timeout counts as a refusal. ──
  # The secondary alone cannot limit the loss: a topic can be any distance behind while heartbeats arrive. A limit needs
  # a comparison with the primary, and the site's peak rate for the writes until the fence.
  - id: describe
    set: { records_behind: "-1" }          # not measured
  - id: is_loss_limited
    choose:
      - when: settings.peak_write_rate > 0 && found.lag_records >= 0
        next: note_lag
      - otherwise: describe_loss
      - if_unknown: describe_loss
  - id: note_lag
    set: { records_behind: found.lag_records }
  - id: describe_loss
    set:
      is_measured: records_behind >= 0
      limit: records_behind + settings.peak_write_rate * settings.fence_within.getSeconds()
      scope: >-
        records_behind >= 0
        ? ' of the mirrored topics (while clients keep to the peak of ' + string(settings.peak_write_rate) + ' records per second)'
        : ', including older ones of any topic that was behind'
  - id: describe_amount
    set: { amount: "(is_measured ? 'at most ' + string(limit) : 'an unknown number of') + ' records' + scope" }
  - id: decide
    title: Choose the approver
    choose:
      - when: "!is_measured || limit > settings.tolerated_loss"
        next: ask_cto
      - when: found.consumer_lag_seconds > settings.tolerated_lag.getSeconds()
        next: ask_eng_vp
      - otherwise: ask_on_call
      - if_unknown: ask_cto

  - id: ask_on_call
    title: Fail over to the secondary?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }}.
        The failover loses ${{ amount }}, and every topic that is not mirrored.
        The mirror is ${{ found.state }}, and the last heartbeat that it copied is from ${{ found.last_heartbeat }}.
        The run asks again if the fence is not in place within ${{ settings.fence_within }} of this question.
        Fence the primary and fail over to ${{ parameters.secondary }}? This cannot be undone; returning needs a failback.
      from: [role:on_call]
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failover
    next: take_lock
  - id: ask_cto
    title: Fail over to the secondary and lose the unmirrored records?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }}.
        The failover loses ${{ amount }}, and every topic that is not mirrored.
        The mirror is ${{ found.state }}, and the last heartbeat that it copied is from ${{ found.last_heartbeat }}.
        The run asks again if the fence is not in place within ${{ settings.fence_within }} of this question.
        Consumers are ${{ found.consumer_lag_seconds }} s behind. They all move at once, unless the role eng_vp is asked next.
        Fence the primary and fail over to ${{ parameters.secondary }} now, without those records?
      from: [role:cto]
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failover
  # The estimate decides only how the consumers move. It is not a limit, so no question shows it.
  - id: is_it_gradual
    choose:
      - when: >-
          !is_measured && found.records_per_second * double(found.heartbeat_age_seconds) <= double(settings.tolerated_loss)
          && found.consumer_lag_seconds > settings.tolerated_lag.getSeconds()
        next: ask_eng_vp
      - otherwise: take_lock
      - if_unknown: take_lock
  - id: ask_eng_vp
    title: Fail over to the secondary and move its consumers in stages?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }}.
        The failover loses ${{ amount }}, and every topic that is not mirrored.
        The mirror is ${{ found.state }}, and the last heartbeat that it copied is from ${{ found.last_heartbeat }}.
        The run asks again if the fence is not in place within ${{ settings.fence_within }} of this question.
        Consumers are ${{ found.consumer_lag_seconds }} s behind, and moving them all at once would overload ${{ parameters.secondary }}.
        Fence the primary and move them in three stages, ${{ parameters.share_pause }} apart?
      from: [role:eng_vp]
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failover

  # ── 5. Take the lock. The approval can take 15 minutes, so repeat the checks under it. ──
  - id: take_lock
    call: { runbook: failover_coordinator, with: { action: "'take'", datacenter: parameters.primary } }
    if_failed: no_failover
  - id: confirm
    title: Check that the primary is still isolated
    call: { runbook: failover_witnesses, with: { brokers: primary_servers, other_brokers: secondary_servers } }
    if_failed: no_failover
  - id: still_isolated
    choose:
      - when: steps.confirm.outcome == 'succeeded'
        next: secondary_serves
      - otherwise: tell_reachable
      - if_unknown: no_failover
  - id: secondary_serves
    wait: { targets: secondary_brokers, kafka: { ask: [metadata, replication] }, until: result.serving && result.offline == 0, every: 5s }
    timeout: 30s
    if_failed: no_failover
  - id: tell_start
    notify:
      channels: [oncall]
      severity: critical
      message: The failover from ${{ parameters.primary }} to ${{ parameters.secondary }} is starting.

  # ── 6. Fence the primary: the writes of two primaries cannot be merged ──
  - id: lock_for_fence
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failover
  - id: fence_primary
    call:
      runbook: failover_fence
      with: { action: "'fence'", datacenter: parameters.primary, brokers: primary_servers, site_folder: parameters.site_folder }
    if_failed: no_failover

  # The loss has stopped growing. No record is given up until the secondary is opened, so a refusal still rolls back.
  - id: time_fence
    set: { fence_seconds: "((run.elapsed - assessed_at) + duration('999ms')).getSeconds()" }
  - id: measure_loss
    set: { final_limit: records_behind + settings.peak_write_rate * fence_seconds }
  - id: describe_final_loss
    set: { final_amount: "(is_measured ? 'at most ' + string(final_limit) : 'an unknown number of') + ' records' + scope" }
  - id: is_loss_approved
    choose:
      - when: fence_seconds <= settings.fence_within.getSeconds()
        next: lock_for_mirror
      - when: is_measured && final_limit <= settings.tolerated_loss
        next: ask_on_call_again
      - otherwise: ask_cto_again
      - if_unknown: ask_cto_again
  - id: ask_on_call_again
    title: Continue the failover with a larger loss?
    approve:
      message: |
        ${{ parameters.primary }} was fenced later than the approval allowed for. No cluster gets writes now.
        The failover loses ${{ final_amount }}, and every topic that is not mirrored.
        The mirror is ${{ found.state }}, and the last heartbeat that it copied is from ${{ found.last_heartbeat }}.
        Continue the failover to ${{ parameters.secondary }}? A refusal removes the fence.
      from: [role:on_call]
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failover
    next: lock_for_mirror
  - id: ask_cto_again
    title: Continue the failover with a larger loss?
    approve:
      message: |
        ${{ parameters.primary }} was fenced later than the approval allowed for. No cluster gets writes now.
        The failover loses ${{ final_amount }}, and every topic that is not mirrored.
        The mirror is ${{ found.state }}, and the last heartbeat that it copied is from ${{ found.last_heartbeat }}.
        Continue the failover to ${{ parameters.secondary }}? A refusal removes the fence.
      from: [role:cto]
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: no_failover

  # ── 7. Stop mirroring, so that a primary that returns does not append old records after new ones ──
  - id: lock_for_mirror
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failover
  - id: stop_mirroring
    call: { runbook: failover_mirror, with: { action: "'stop'", datacenter: parameters.secondary } }
    if_failed: no_failover

  # ── 8. Apply the translated offsets. They may be too early but never too late. ──
  - id: lock_for_offsets
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failover
  - id: apply_offsets
    run:
      local: true
      command: [selfheal, kafka, offsets, "${{ secondary_brokers[0].name }}", --source-alias, "${{ primary_alias }}", --apply]
      effect: changes
      repeat: safe                         # it only moves the offsets of idle groups forward
    timeout: 5m
    retry: { attempts: 3, initial: 2s }
    if_failed: no_failover
    if_in_doubt: no_failover

  # ── 9. Open the secondary, which a failback leaves fenced. From here on, returning needs a failback. ──
  - id: lock_for_opening
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: no_failover
  - id: open_secondary
    call:
      runbook: failover_fence
      with: { action: "'unfence'", datacenter: parameters.secondary, brokers: secondary_servers, site_folder: parameters.site_folder }
    if_failed: halfway

  # ── 10. Switch the consumers, and then the producers. Writing a key checks the lock. ──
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
            datacenter: parameters.secondary
            bootstrap_servers: secondary_servers
      - id: move_clients
        call:
          runbook: failover_clients
          with:
            action: "'switch'"
            clients: string(stage.clients)
            previous_share: int(stage.shares[0])
            share: int(stage.shares[1])
            datacenter: parameters.secondary
            bootstrap_servers: secondary_servers
            site_folder: parameters.site_folder
      - id: watch_stage
        when: int(stage.shares[1]) < 100
        pause: parameters.share_pause
      - id: secondary_copes
        wait: { targets: secondary_brokers, kafka: { ask: [metadata, replication] }, until: result.serving && result.offline == 0, every: 5s }
        timeout: 15m
    if_failed: halfway

  # ── 11. Validate, record the active datacenter, and release the lock ──
  - id: canary
    title: Write and read a test record in the secondary
    run:
      local: true
      command: [selfheal, kafka, canary, "${{ secondary_brokers[0].name }}"]
      effect: changes
      repeat: safe                         # another test record is harmless
    timeout: 1m
    retry: { attempts: 3, initial: 5s }
    if_failed: halfway
    if_in_doubt: halfway
  - id: still_fenced
    call:
      runbook: failover_fence
      with: { action: "'check'", datacenter: parameters.primary, brokers: primary_servers, site_folder: parameters.site_folder }
    if_failed: halfway
  - id: record
    call: { runbook: failover_coordinator, with: { action: "'record'", datacenter: parameters.secondary } }
    if_failed: halfway
  - id: release_lock
    call: { runbook: failover_coordinator, with: { action: "'release'" } }
    if_failed: halfway
  - id: announce
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.secondary }} has taken over after ${{ run.elapsed }}: it accepted a test record, and the clients were
        pointed at it. Check that they use it. ${{ parameters.primary }} stays fenced, and must not be unfenced without a failback.
  - id: done
    finish: { outcome: succeeded }

  # ── Other endings. 'finally' reports the state that the run leaves behind. ──
  - id: halfway
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: tell_reachable
    notify: { channels: [oncall], severity: warning, message: "A witness reaches ${{ parameters.primary }}. No failover." }
  - id: not_needed
    finish: { outcome: not_needed, message: the primary is reachable }

  - id: tell_not_ready
    notify:
      channels: [oncall]
      severity: critical
      message: "${{ parameters.secondary }} cannot take over from ${{ parameters.primary }}: ${{ problems.join('; ') }}"
  - id: not_ready
    finish: { outcome: escalated, message: "${{ problems.join('; ') }}" }

  - id: tell_not_assessed
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.secondary }} cannot take over from ${{ parameters.primary }}, because the state of the mirror or the
        consumer groups is unknown: ${{ ([found.problem] + known_problems).join('; ') }}
  - id: not_assessed
    finish: { outcome: escalated, message: "the mirror could not be assessed: ${{ found.problem }}" }

  - id: no_failover
    notify: { channels: [oncall], severity: critical, message: "No failover of ${{ parameters.primary }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }

# Runs however the run ends, also after a cancel. Until the secondary is opened, only the primary has all records.
finally:
  - id: name_fenced
    set: { fenced_servers: "primary_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')" }
  - id: how_far
    choose:
      - when: steps.take_lock.outcome == '' || steps.release_lock.outcome in ['succeeded', 'not_needed']
        next: over
      - when: steps.open_secondary.outcome != ''
        next: tell_halfway
      - when: steps.fence_primary.outcome == ''
        next: give_lock_back
      - otherwise: lock_for_rollback
      - if_unknown: tell_halfway
  # Without the lock, another failover may rely on the fence.
  - id: lock_for_rollback
    call: { runbook: failover_coordinator, with: { action: "'check'" } }
    if_failed: tell_incomplete
  - id: unfence_primary
    call:
      runbook: failover_fence
      with: { action: "'unfence'", datacenter: parameters.primary, brokers: fenced_servers, site_folder: parameters.site_folder }
    if_failed: tell_incomplete
  - id: mirror_again
    when: steps.stop_mirroring.outcome != ''
    call: { runbook: failover_mirror, with: { action: "'start'", datacenter: parameters.secondary } }
    if_failed: tell_incomplete
  - id: give_lock_back
    call: { runbook: failover_coordinator, with: { action: "'release'" } }
    if_failed: tell_incomplete
  - id: tell_rolled_back
    when: steps.fence_primary.outcome != ''
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        The failover was rolled back. ${{ parameters.primary }} is not fenced, and the lock is free.
        ${{ steps.mirror_again.succeeded ? 'The mirror was told to start again; check that it copies.' : 'The mirror was not changed.' }}
  - id: over
    finish: { outcome: succeeded }

  - id: tell_incomplete
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No client was moved to ${{ parameters.secondary }}, but the rollback is incomplete: ${{ run.reason }}. Unless another
        failover is in progress, run these built-in runbooks: ${{ ((steps.fence_primary.outcome == '' || steps.unfence_primary.succeeded ? []
        : ['failover_fence with action=unfence datacenter=' + parameters.primary + ' brokers=' + fenced_servers])
        + (steps.stop_mirroring.outcome == '' || steps.mirror_again.succeeded ? []
        : ['failover_mirror with action=start datacenter=' + parameters.secondary])
        + ['failover_coordinator with action=release holder=' + run.id]).join('; ') }}
    next: over

  - id: tell_halfway
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failover stopped halfway, at ${{ run.step }}: ${{ run.reason }}. ${{ steps.switch_clients.succeeded ?
        'Clients were switched to ' + parameters.secondary + '.' : 'POSSIBLY NO DATACENTER GETS WRITES.' }}
        ${{ parameters.primary }} ${{ steps.still_fenced.outcome in ['', 'succeeded'] ? 'is fenced' :
        'MAY ALSO ACCEPT WRITES: fence it first' }}. The mirror is stopped, and the lock stays with the holder ${{ run.id }}.
        Do not start the runbook again. Continue manually in this order: ${{ [['unfence the secondary', steps.open_secondary.outcome],
        ['switch the clients', steps.switch_clients.outcome], ['canary', steps.canary.outcome], ['record', steps.record.outcome],
        ['release the lock', steps.release_lock.outcome]].map(s, s[0] + ' (' + (s[1] == '' ? 'not started' : s[1]) + ')').join(', ') }}.
