# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Fails over from an unreachable primary datacenter to the secondary, whose Kafka cluster mirrors the primary's.
#
# Findings and actions:
# - Isolated for less than 5 minutes: only monitor.
# - Isolated for 5 minutes: fail over, with the approval of the role on_call.
# - Records would also be lost: fail over without them, with the approval of the role cto.
# - Consumers are also 1 hour behind: fail over and move them in stages, with the approval of the role eng_vp.
#
# Promoting the secondary permanently loses the records that were not mirrored, while a primary that returns loses none.
# The runbook therefore waits five minutes before it asks, and verifies that the old primary refuses writes before it
# promotes. A loss that cannot be measured counts as a loss.
#
# If the run fails, is denied or is cancelled before the promotion, 'finally' rolls everything back: it unfences the
# primary, starts the mirror and resumes automation. After the promotion there is no rollback, and a notification lists
# the completed steps.
#
# Site-specific actions are programs in 'site_folder' on the control host:
# - can-reach DC: exits 0 if DC's brokers accept connections, or 1 if they do not.
# - would-lose DC: exits 0 if all of DC is mirrored, or 1 with a list of the records that would be lost.
# - hold-automation: suspends the schedulers, scalers and balancers of both clusters, and shortens DNS TTLs.
# - resume-automation: undoes hold-automation.
# - lock take|held|release RUN: manages the failover lock, in a store whose majority is outside both datacenters.
# - fence DC, unfence DC: blocks or unblocks clients of DC, without needing DC itself.
# - is-fenced DC: exits 0 if a test write to DC is refused.
# - mirroring-stopped: exits 0 if this host is not mirroring (runs on the mirror hosts).
# - promote|is-promoted DC, offsets apply|applied DC, switch consumers|producers DC SHARE, canary DC, record DC RUN
#
# For can-reach and would-lose, any other exit status means unknown. Every program must be safe to repeat. Failing back
# is a separate runbook, and never automatic.
#
# At a site without a coordinator, builtin:multi_dc_failover stands for these steps.
runbook: site_failover
title: Fail over to the secondary datacenter with the site's programs
severity: critical
owner: kafka-platform

parameters:
  primary: { type: string, default: us-east-1, description: The unreachable datacenter }
  secondary: { type: string, default: us-west-2, description: The datacenter that takes over }
  site_folder:
    type: string
    default: /opt/failover
    description: The directory of the site's failover programs on the control host, the witnesses and the mirrors
  detection_threshold:
    type: duration
    default: 5m
    description: How long the primary must stay isolated before approval for a failover is requested
  isolated_for: { type: duration, default: 0s, description: The part of detection_threshold that has passed before the run starts }
  share_pause:
    type: duration
    default: 10m
    description: How long to monitor each stage of the consumer move before the next one

targets:
  primary_brokers: { role: kafka_broker, cluster: "${{ parameters.primary }}" }
  secondary_brokers: { role: kafka_broker, cluster: "${{ parameters.secondary }}" }
  mirrors: { role: mirror, cluster: "${{ parameters.secondary }}" }
  # At least two independent observers: one in the secondary datacenter and one in a third location.
  witnesses: { role: witness, cluster: "*" }
  control: { role: failover_control, cluster: "*" }

triggers:
  # An isolated datacenter times out, so its health is unknown rather than down. 'problem' reports the timeout.
  - title: Every primary broker is down or unreachable
    condition: size(primary_brokers) > 0 && primary_brokers.all(n, n.problem != '' || n.health == 'down')
    for: parameters.detection_threshold
    parameters: { isolated_for: parameters.detection_threshold }
    cooldown: 2h
    limit: 1 per 24h
# The start needs approval, because the run suspends other automation before it asks about the failover.
autonomy: approve
mass_failure: true
deadline: 355m
locks: [cluster]

properties:
  - never: { step: promote_secondary, unless: "secondary_brokers.all(n, n.serving)" }
  - before: { first: hold_automation, then: agreed }
  - before: { first: agreed, then: take_lock }
  - before: { first: take_lock, then: fence_primary }
  - before: { first: fence_primary, then: stop_mirroring }
  - before: { first: stop_mirroring, then: promote_secondary }
  - before: { first: apply_offsets, then: switch_producers }
  - at_most: { down_by_us: 0, of: secondary_brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 6h30m }
  - possible: { ends: succeeded }

steps:
  # ── 1. Probe from several places, so that a failure of our own link does not cause a failover ──
  - id: witnesses_look
    title: Check whether the witnesses reach the primary
    probe:
      targets: witnesses
      expect_targets: 2..9
      ssh: { command: ["${{ parameters.site_folder }}/can-reach", "${{ parameters.primary }}"] }
    timeout: 30s

  - id: look_at_primary
    title: Check whether Selfheal reaches the primary
    probe: { targets: primary_brokers, kafka: { ask: [metadata] } }
    timeout: 10s

  - id: is_it_isolated
    choose:
      - when: >-
          steps.look_at_primary.results.exists(r, r.problem == '' && r.serving)
          || steps.witnesses_look.results.exists(r, r.answered && r.exit_status == 0)
        next: not_needed
      - when: steps.witnesses_look.results.all(r, r.answered && r.exit_status == 1)
        next: tell_suspicion
      - otherwise: cannot_tell             # every witness must give a clear result
      - if_unknown: cannot_tell

  # ── 2. For the first five minutes, only monitor ──
  - id: tell_suspicion
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No witness can reach ${{ parameters.primary }}. If it stays unreachable for
        ${{ parameters.detection_threshold }} in all, approval for a failover to ${{ parameters.secondary }} will be requested.

  - id: watch
    title: Wait for the primary to return
    wait:
      targets: witnesses
      ssh: { command: ["${{ parameters.site_folder }}/can-reach", "${{ parameters.primary }}"] }
      until: results.exists(r, r.answered && r.exit_status == 0)
      every: 15s
      consecutive: 3
    # After the trigger has waited, the witnesses still get a minute to see the primary return.
    timeout: >-
      parameters.isolated_for < parameters.detection_threshold ? parameters.detection_threshold - parameters.isolated_for : duration('1m')
    if_timed_out: confirm                  # the primary did not return
    if_failed: cannot_tell
  - id: tell_return
    notify: { channels: [oncall], severity: warning, message: "${{ parameters.primary }} is reachable again. No action taken." }
  - id: it_came_back
    finish: { outcome: not_needed, message: the primary recovered on its own }

  # A witness may have stopped answering during the wait, so ask each one again.
  - id: confirm
    title: Confirm the isolation with every witness
    probe:
      targets: witnesses
      ssh: { command: ["${{ parameters.site_folder }}/can-reach", "${{ parameters.primary }}"] }
    timeout: 30s
  - id: is_it_confirmed
    choose:
      - when: steps.confirm.results.all(r, r.answered && r.exit_status == 1)
        next: hold_automation
      - otherwise: cannot_tell
      - if_unknown: cannot_tell

  # ── 3. Suspend other automation, so that the clusters do not change during the approval ──
  - id: hold_automation
    run:
      targets: control
      expect_targets: 1
      command: ["${{ parameters.site_folder }}/hold-automation"]
      effect: changes
      repeat: safe                         # suspending twice is harmless
    timeout: 2m
    if_failed: hand_over

  # ── 4. Assess the data loss, the consumer lag and the health of the secondary ──
  - id: assess_loss
    title: Measure the data loss
    probe:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/would-lose", "${{ parameters.primary }}"] }
    timeout: 1m

  - id: assess_secondary
    title: Check the secondary's health and its consumer lag
    probe: { targets: secondary_brokers, kafka: { ask: [metadata, replication, lag] } }
    timeout: 30s

  - id: is_the_secondary_fit
    choose:
      - when: steps.assess_secondary.results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
        next: decide
      - otherwise: unfit
      - if_unknown: unfit

  - id: decide
    title: Choose the approver
    choose:
      - when: steps.assess_loss.results[0].exit_status != 0
        next: ask_cto
      - when: steps.assess_secondary.results.exists(r, r.lag_seconds > 3600)
        next: ask_eng_vp
      - otherwise: ask_on_call
      - if_unknown: ask_cto                # an unknown lag counts as data loss

  # ── 5. Ask for approval. It covers only this plan and these targets, and a timeout counts as a refusal. ──
  - id: ask_on_call
    title: Fail over to the secondary?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }}.
        Risk: the program would-lose found its records mirrored, but any write between that check and the fence is lost.
        Fence it and fail over to ${{ parameters.secondary }}? Returning needs a failback.
      from: [role:on_call]
      needed: 1
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: declined
    next: look_again

  - id: ask_cto
    title: Fail over to the secondary and lose the unmirrored records?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }}.
        Risk: a failover would lose records, or the loss could not be measured. ${{ steps.assess_loss.results.map(r, r.answered ? r.stdout.trim() : 'The control host does not answer.').join(' ') }}
        Fence it and fail over to ${{ parameters.secondary }} now, without those records?
      from: [role:cto]
      needed: 1
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: declined
    next: look_again

  - id: ask_eng_vp
    title: Fail over to the secondary and move its consumers in stages?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }}.
        Consumers are over an hour behind.
        Fence it, and move them to ${{ parameters.secondary }} in three stages, ${{ parameters.share_pause }} apart?
      from: [role:eng_vp]
      needed: 1
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: declined

  # The approval can take 15 minutes, so repeat the check.
  - id: look_again
    title: Check that the primary is still isolated
    probe:
      targets: witnesses
      ssh: { command: ["${{ parameters.site_folder }}/can-reach", "${{ parameters.primary }}"] }
    timeout: 30s
  - id: still_isolated
    choose:
      - when: steps.look_again.results.all(r, r.answered && r.exit_status == 1)
        next: agreed
      - when: steps.look_again.results.exists(r, r.answered && r.exit_status == 0)
        next: tell_return
      - otherwise: cannot_tell
      - if_unknown: cannot_tell
  - id: agreed
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failover from ${{ parameters.primary }} to ${{ parameters.secondary }} is starting.
        ${{ parameters.primary }} will be fenced first.

  # ── 6. Take the lock, so that only one failover runs at a time ──
  - id: take_lock
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/lock", take, "${{ run.id }}"]
      effect: changes
    timeout: 1m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/lock", held, "${{ run.id }}"] }
      expect: result.exit_status == 0
    if_failed: hand_over
    if_in_doubt: hand_over

  # ── 7. Fence the primary and verify it: the writes of two primaries cannot be merged ──
  - id: fence_primary
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/fence", "${{ parameters.primary }}"]
      effect: fences
    timeout: 5m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.primary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_failed: not_fenced
    if_in_doubt: not_fenced
  - id: fence_holds
    title: Check that three writes in a row are refused
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.primary }}"] }
      until: result.exit_status == 0
      every: 5s
      consecutive: 3
    timeout: 2m
    if_failed: not_fenced

  # ── 8. Stop mirroring, so that a returning primary does not overwrite new records ──
  - id: stop_mirroring
    run: { targets: mirrors, service: mirror_maker, do: stop, batch: { size: 1, max_failures: 0 } }
    timeout: 2m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/mirroring-stopped"] }
      expect: result.exit_status == 0
    if_failed: hand_over
    if_in_doubt: hand_over

  # ── 9. Promote the secondary. From here on, returning needs a failback. ──
  - id: promote_secondary
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/promote", "${{ parameters.secondary }}"]
      effect: promotes
    require: secondary_brokers.all(n, n.serving)
    timeout: 10m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/is-promoted", "${{ parameters.secondary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_refused: hand_over                  # nothing was promoted: a broker of the secondary failed at the last moment
    if_failed: stuck_between
    if_in_doubt: stuck_between

  # ── 10. Apply the offsets. They may be too early but never too late, and the program keeps the old ones. ──
  - id: apply_offsets
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/offsets", apply, "${{ parameters.secondary }}"]
      effect: moves_data
    timeout: 10m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/offsets", applied, "${{ parameters.secondary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_failed: stuck_between
    if_in_doubt: stuck_between

  # ── 11. Switch clients: consumers first, producers last. ──
  - id: switch_consumers
    title: Move the consumers, all at once or in stages
    for_each:
      as: share
      in: "steps.ask_eng_vp.succeeded ? [10, 50, 100] : [100]"
      stop_after_failures: 1
    steps:
      - id: switch_share
        run:
          targets: control
          command: ["${{ parameters.site_folder }}/switch", consumers, "${{ parameters.secondary }}", "${{ string(share) }}"]
          effect: changes
          repeat: safe                     # clients that have moved stay where they are
        timeout: 5m
      - id: watch_share
        when: share < 100
        pause: parameters.share_pause
      - id: secondary_bears_it
        wait:
          targets: secondary_brokers
          kafka: { ask: [metadata, replication] }
          until: results.all(r, r.serving && r.offline == 0)
          every: 10s
          consecutive: 3
        timeout: 15m
    if_failed: stuck_between

  - id: switch_producers
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/switch", producers, "${{ parameters.secondary }}", "100"]
      effect: changes
      repeat: safe                         # as above
    timeout: 5m
    if_failed: stuck_between

  # ── 12. Validate end to end, and check that the old primary is still fenced ──
  - id: canary
    title: Write and read a test record in the secondary, three times in a row
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/canary", "${{ parameters.secondary }}"] }
      until: result.exit_status == 0
      every: 10s
      consecutive: 3
    timeout: 10m
    if_failed: stuck_between
  - id: still_fenced
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.primary }}"] }
      until: result.exit_status == 0
      every: 5s
      consecutive: 3
    timeout: 2m
    if_failed: stuck_between

  # ── 13. Record the promoted epoch, the cut-over point and the fence, for the failback ──
  - id: record
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/record", "${{ parameters.secondary }}", "${{ run.id }}"]
      effect: changes
      repeat: safe                         # recording the active side twice is harmless
    timeout: 2m
    if_failed: stuck_between
  # Release the lock last, so that no second failover starts while this one is incomplete.
  - id: release_lock
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/lock", release, "${{ run.id }}"]
      effect: changes
      repeat: safe                         # releasing twice is harmless
    timeout: 1m
    if_failed: stuck_between
  - id: announce
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.secondary }} has taken over after ${{ run.elapsed }}. ${{ parameters.primary }} stays fenced, and
        must not be unfenced without a failback. Other automation stays suspended until you run
        ${{ parameters.site_folder }}/resume-automation.
  - id: done
    finish: { outcome: succeeded }

  # ── Escalations and other endings. 'finally' reports the state that the run leaves behind. ──
  - id: not_fenced
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The fence of ${{ parameters.primary }} could not be verified, so ${{ parameters.secondary }} was not promoted:
        the writes of two primaries cannot be merged. ${{ run.reason }}
  - id: stop_unfenced
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: stuck_between
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: unfit
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.primary }} is isolated, but ${{ parameters.secondary }} cannot take over, because it is unhealthy
        or unreachable. ${{ steps.assess_secondary.results.filter(r, r.problem != '').map(r, r.target.name + ': ' +
        r.problem).join('; ') }}
  - id: stop_unfit
    finish: { outcome: escalated, message: the secondary is not healthy enough to take over }

  - id: cannot_tell
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No failover: the witnesses could not confirm that ${{ parameters.primary }} is isolated. Check the witnesses.
        Details: ${{ run.reason }}
  - id: stop_unseen
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: declined
    notify:
      channels: [oncall]
      severity: critical
      message: "No failover of ${{ parameters.primary }}: ${{ run.reason }}"
  - id: stop_declined
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failover stopped: ${{ run.reason }}. ${{ parameters.secondary }} was not promoted, and
        the completed steps are being rolled back.
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the primary is reachable }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed: ${{ run.reason }}" }

# Runs however the run ends, also after a cancel. Until the promotion only the primary has all records, so it is
# unfenced.
finally:
  - id: how_far_did_it_come
    choose:
      - when: steps.hold_automation.outcome in ['', 'refused'] || steps.release_lock.succeeded
        next: over
      - when: "!(steps.promote_secondary.outcome in ['', 'refused'])"
        next: tell_half_way
      - when: "!(steps.take_lock.outcome in ['', 'succeeded'])"
        next: what_is_left                 # another failover may hold the lock and rely on these changes
      - when: steps.take_lock.outcome in ['', 'succeeded']
        next: unfence_primary
      - otherwise: what_is_left
      - if_unknown: what_is_left
  - id: unfence_primary
    when: steps.fence_primary.outcome != ''
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/unfence", "${{ parameters.primary }}"]
      effect: changes
    timeout: 5m
    retry: { attempts: 3, backoff: fixed, initial: 10s }
    if_failed: what_is_left
    if_in_doubt: what_is_left
  - id: mirror_again
    when: steps.stop_mirroring.outcome != ''
    run: { targets: mirrors, service: mirror_maker, do: start }
    timeout: 2m
    if_failed: what_is_left
    if_in_doubt: what_is_left
  - id: resume_automation
    run: { targets: control, command: ["${{ parameters.site_folder }}/resume-automation"], effect: changes }
    timeout: 2m
    if_failed: what_is_left
    if_in_doubt: what_is_left
  - id: give_lock_back
    when: steps.take_lock.succeeded
    run: { targets: control, command: ["${{ parameters.site_folder }}/lock", release, "${{ run.id }}"], effect: changes }
    timeout: 1m
    if_failed: what_is_left
    if_in_doubt: what_is_left
  - id: tell_as_before
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ parameters.secondary }} was not promoted, and everything was rolled back: each command to unfence
        ${{ parameters.primary }}, start its mirror, free the lock and resume other automation succeeded or was not needed.
        Check that ${{ parameters.primary }} accepts writes and is mirrored.
  - id: over
    finish: { outcome: succeeded }

  - id: what_is_left
    set:
      left: >-
        (steps.fence_primary.outcome == '' || steps.unfence_primary.succeeded ? []
        : [parameters.primary + ' may be fenced, so that no datacenter accepts writes: ' + parameters.site_folder + '/unfence ' + parameters.primary])
        + (steps.stop_mirroring.outcome == '' || steps.mirror_again.succeeded ? [] : ['the mirror is stopped: start mirror_maker on its hosts'])
        + (steps.resume_automation.succeeded ? [] : ['other automation is suspended: ' + parameters.site_folder + '/resume-automation'])
        + (steps.take_lock.outcome == '' || steps.give_lock_back.succeeded ? []
        : ['the lock may be held: ' + parameters.site_folder + '/lock release ' + run.id])
  - id: tell_what_is_left
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.secondary }} was not promoted, and the rollback is incomplete: ${{ run.reason }}. Unless another
        failover is in progress, fix these manually: ${{ left.join('; ') }}
  - id: over_with_something_left
    finish: { outcome: succeeded }

  - id: tell_half_way
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failover stopped halfway: ${{ run.reason }}. ${{ steps.switch_producers.succeeded ?
        parameters.secondary + ' accepts writes.' : 'POSSIBLY NO DATACENTER ACCEPTS WRITES.' }}
        ${{ parameters.primary }} ${{ steps.still_fenced.outcome in ['', 'succeeded'] ? 'is fenced' :
        'MAY ALSO ACCEPT WRITES: fence it first' }}. The mirror is stopped, other automation is suspended, and the lock
        is still held. Do not start the runbook again. Continue manually in this order: ${{ [['promote',
        steps.promote_secondary.outcome], ['offsets apply', steps.apply_offsets.outcome], ['switch consumers',
        steps.switch_consumers.outcome], ['switch producers', steps.switch_producers.outcome], ['canary',
        steps.canary.outcome], ['record', steps.record.outcome], ['lock release ' + run.id, steps.release_lock.outcome]]
        .map(s, s[0] + (s[1] == '' ? ' (not started)' : ' (' + s[1] + ')')).join(', ') }}.
        ${{ steps.promote_secondary.succeeded ? '' : 'If ' + parameters.site_folder + '/is-promoted ' +
        parameters.secondary + ' fails, you can roll back instead: run ' + parameters.site_folder + '/unfence ' +
        parameters.primary + ', then start the mirror and the automation again.' }}
