# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Makes the repaired datacenter the primary again. A failback is a planned change and never automatic. Waiting loses
# nothing, so all records are copied before any client moves.
#
# The runbook guards against three risks:
# - The repaired cluster holds records that were never mirrored, and their offsets now belong to other records. They are
#   exported and overwritten only with approval.
# - Both sides accept writes for a moment. The secondary must be verified to refuse writes before the primary accepts
#   any.
# - The last records are cut off. Producers are paused, with approval, until nothing is left to copy.
#
# It needs these programs in 'site_folder' on the control host, in addition to those of site_failover:
# - only-here DC: exits 0 if the other side has all of DC's records, or 1 with a list of the missing ones.
# - reconcile DC: exports those records, then prepares DC's topics to be overwritten.
# - has-no-clients DC: exits 0 if only the mirror is connected to DC.
# - caught-up DC: exits 0 if all records have arrived in DC, or 1 with the amount that is missing.
# - unfence DC: lets clients connect and write to DC again.
# - takes-writes DC: exits 0 if a test write to DC succeeds.
# - resume-automation: undoes hold-automation.
#
# For only-here and caught-up, any other exit status means unknown. The mirror hosts need the services 'mirror_back'
# (secondary to primary) and 'mirror_maker' (primary to secondary).
#
# At a site without a coordinator, builtin:multi_dc_failback stands for these steps.
runbook: site_failback
title: Fail back to the primary datacenter with the site's programs
severity: warning
owner: kafka-platform

parameters:
  primary: { type: string, default: us-east-1, description: The repaired datacenter that takes over }
  secondary: { type: string, default: us-west-2, description: The datacenter that is serving now }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's failover programs on the control host and the witnesses }
  copy_time: { type: duration, default: 12h, description: How long copying back may take }
  drain_time: { type: duration, default: 10m, description: The longest time that producers may be paused while the last records are copied }
  share_pause: { type: duration, default: 10m, description: How long to monitor the result before other automation resumes }

targets:
  primary_brokers: { role: kafka_broker, cluster: "${{ parameters.primary }}" }
  secondary_brokers: { role: kafka_broker, cluster: "${{ parameters.secondary }}" }
  mirrors: { role: mirror, cluster: "${{ parameters.secondary }}" }
  back_mirrors: { role: mirror, cluster: "${{ parameters.primary }}" }
  witnesses: { role: witness, cluster: "*" }
  control: { role: failover_control, cluster: "*" }

autonomy: observe                          # an operator starts it at a planned time
deadline: 47h
locks: [cluster]

properties:
  - before: { first: may_we_begin, then: take_lock }
  - before: { first: take_lock, then: copy_back }
  - before: { first: [everything_is_copied, may_producers_stop], then: stop_producers }
  - before: { first: [writers_are_refused, nothing_is_missing, stop_copying_back], then: promote_primary }
  - before: { first: apply_offsets, then: unfence_primary }
  - before: { first: switch_consumers, then: switch_producers }
  - never: { step: promote_primary, unless: "primary_brokers.all(n, n.serving)" }
  - at_most: { down_by_us: 0, of: primary_brokers }
  - at_most: { down_by_us: 0, of: secondary_brokers }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 48h }
  - possible: { ends: succeeded }

steps:
  # ── 1. Check from several places that the primary is repaired and still fenced ──
  - id: witnesses_look
    title: Check whether the witnesses reach the primary
    probe:
      targets: witnesses
      expect_targets: 2..9
      ssh: { command: ["${{ parameters.site_folder }}/can-reach", "${{ parameters.primary }}"] }
    timeout: 30s
  - id: look_at_both
    title: Check that all brokers on both sides are healthy
    probe: { targets: primary_brokers + secondary_brokers, kafka: { ask: [metadata, replication] } }
    timeout: 30s
  - id: is_it_fenced
    title: Check that the primary still refuses writes
    probe: { targets: control, expect_targets: 1, ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.primary }}"] } }
    timeout: 1m
  - id: has_it_clients
    title: Check that no client is connected to the primary
    probe: { targets: control, ssh: { command: ["${{ parameters.site_folder }}/has-no-clients", "${{ parameters.primary }}"] } }
    timeout: 1m
  - id: is_it_ready
    choose:
      - when: steps.is_it_fenced.results.exists(r, r.answered && r.exit_status != 0)
        next: both_may_write
      - when: >-
          steps.witnesses_look.results.all(r, r.answered && r.exit_status == 0)
          && steps.look_at_both.results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
          && steps.has_it_clients.results.all(r, r.answered && r.exit_status == 0)
        next: what_is_only_there
      - otherwise: not_ready
      - if_unknown: not_ready

  # ── 2. Ask for approval to export and overwrite records that were never mirrored ──
  - id: what_is_only_there
    title: List the records that exist only in the primary
    probe: { targets: control, ssh: { command: ["${{ parameters.site_folder }}/only-here", "${{ parameters.primary }}"] } }
    timeout: 10m
  - id: anything_to_give_up
    choose:
      - when: steps.what_is_only_there.results.all(r, r.answered && r.exit_status == 0)
        next: may_we_begin
      - when: steps.what_is_only_there.results.all(r, r.answered && r.exit_status == 1)
        next: may_they_go
      - otherwise: not_ready
      - if_unknown: not_ready
  - id: may_they_go
    title: Export and overwrite the records that exist only in the primary?
    approve:
      message: |
        ${{ parameters.primary }} holds records that were written before the failover and never mirrored:
        ${{ steps.what_is_only_there.results.map(r, r.stdout.trim()).join(' ') }}
        Their offsets now belong to other records. Export them to files and overwrite them?
      from: [role:cto]
      needed: 1
      timeout: 12h
      on_timeout: refused
      channels: [oncall]
    if_failed: declined

  - id: may_we_begin
    title: Start copying back?
    approve:
      message: |
        ${{ parameters.primary }} is reachable and healthy, and has no clients.
        Copy everything from ${{ parameters.secondary }} back to it? This does not affect clients.
      from: [role:on_call, role:eng_vp]
      needed: 2
      timeout: 2h
      on_timeout: refused
      channels: [oncall]
    if_failed: declined
  - id: begin
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        The failback from ${{ parameters.secondary }} to ${{ parameters.primary }} has started copying records. Clients
        are not being moved yet.

  # ── 3. Take the lock, suspend automation, reconcile and copy back ──
  - id: take_lock
    run: { targets: control, command: ["${{ parameters.site_folder }}/lock", take, "${{ run.id }}"], effect: changes }
    timeout: 1m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/lock", held, "${{ run.id }}"] }
      expect: result.exit_status == 0
    if_failed: hand_over
  - id: hold_automation
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/hold-automation"]
      effect: changes
      repeat: safe                         # suspending twice is harmless
    timeout: 2m
    if_failed: hand_over
  - id: still_fenced
    title: Check that the primary stayed fenced during the approval
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.primary }}"] }
      until: result.answered && result.exit_status == 0
      every: 5s
      consecutive: 3
    timeout: 2m
    if_failed: both_may_write
  - id: reconcile
    title: Export unmirrored records, and prepare the primary's topics
    when: steps.may_they_go.succeeded
    run: { targets: control, command: ["${{ parameters.site_folder }}/reconcile", "${{ parameters.primary }}"], effect: moves_data }
    timeout: 2h
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/only-here", "${{ parameters.primary }}"] }
      expect: result.exit_status == 0
      every: 30s
    if_failed: hand_over
  - id: copy_back
    title: Start copying from the secondary to the primary
    run: { targets: back_mirrors, service: mirror_back, do: start }
    timeout: 2m
    if_failed: hand_over
  - id: everything_is_copied
    title: Wait until the copy has caught up
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/caught-up", "${{ parameters.primary }}"] }
      until: result.answered && result.exit_status == 0
      every: 1m
      consecutive: 5
    timeout: parameters.copy_time
    if_failed: hand_over

  # ── 4. Producers will be paused for some minutes, so approvers choose the time ──
  - id: may_producers_stop
    title: Pause the producers now for some minutes?
    approve:
      message: |
        Everything has been copied to ${{ parameters.primary }}. To copy the last records, producers must be paused for up to ${{ parameters.drain_time }}.
        Consumers and producers then move to the primary. Pause the producers now?
      from: [role:on_call, role:eng_vp]
      needed: 2
      timeout: 12h
      on_timeout: refused
      channels: [oncall]
    if_failed: hand_over
  # The approval can take hours, so repeat the checks.
  - id: look_once_more
    title: Check that all brokers on both sides are still healthy
    probe: { targets: primary_brokers + secondary_brokers, kafka: { ask: [metadata, replication] } }
    timeout: 30s
  - id: copied_once_more
    title: Check that the copy is still caught up
    probe: { targets: control, ssh: { command: ["${{ parameters.site_folder }}/caught-up", "${{ parameters.primary }}"] } }
    timeout: 1m
  - id: still_ready
    choose:
      - when: >-
          steps.look_once_more.results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
          && steps.copied_once_more.results.all(r, r.answered && r.exit_status == 0)
        next: stop_producers
      - otherwise: hand_over
      - if_unknown: hand_over

  # ── 5. Fence the secondary and verify it. A failure in this phase unfences it again. ──
  - id: stop_producers
    title: Fence the secondary
    run: { targets: control, command: ["${{ parameters.site_folder }}/fence", "${{ parameters.secondary }}"], effect: fences }
    timeout: 5m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.secondary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_failed: go_back
  - id: writers_are_refused
    title: Check that three writes in a row are refused
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.secondary }}"] }
      until: result.answered && result.exit_status == 0
      every: 5s
      consecutive: 3
    timeout: 2m
    if_failed: go_back
  - id: nothing_is_missing
    title: Wait for the last record
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/caught-up", "${{ parameters.primary }}"] }
      until: result.answered && result.exit_status == 0
      every: 5s
      consecutive: 3
    timeout: parameters.drain_time
    if_failed: go_back
  - id: stop_copying_back
    title: Stop the mirror, so that new records are not copied in a loop
    run: { targets: back_mirrors, service: mirror_back, do: stop, batch: { size: 1, max_failures: 0 } }
    timeout: 2m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/mirroring-stopped"] }
      expect: result.exit_status == 0
    if_failed: go_back

  # ── 6. Promote the primary. A rollback is possible until it accepts its first write. ──
  - id: promote_primary
    run: { targets: control, command: ["${{ parameters.site_folder }}/promote", "${{ parameters.primary }}"], effect: promotes }
    require: primary_brokers.all(n, n.serving)
    timeout: 10m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/is-promoted", "${{ parameters.primary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_refused: go_back                    # nothing was promoted: a broker of the primary failed at the last moment
    if_failed: stuck_between
  - id: apply_offsets
    run: { targets: control, command: ["${{ parameters.site_folder }}/offsets", apply, "${{ parameters.primary }}"], effect: moves_data }
    timeout: 10m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/offsets", applied, "${{ parameters.primary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_failed: stuck_between
  - id: unfence_primary
    run: { targets: control, command: ["${{ parameters.site_folder }}/unfence", "${{ parameters.primary }}"], effect: changes }
    timeout: 5m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/takes-writes", "${{ parameters.primary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_failed: stuck_between

  # ── 7. Move the consumers in stages, then the producers ──
  - id: switch_consumers
    for_each: { as: share, in: "[10, 100]", stop_after_failures: 1 }
    steps:
      - id: switch_share
        run:
          targets: control
          command: ["${{ parameters.site_folder }}/switch", consumers, "${{ parameters.primary }}", "${{ string(share) }}"]
          effect: changes
        timeout: 5m
      - id: primary_bears_it
        wait:
          targets: primary_brokers
          kafka: { ask: [metadata, replication] }
          until: results.all(r, r.serving && r.offline == 0)
          every: 5s
          consecutive: 3
        timeout: 5m
    if_failed: stuck_between
  - id: switch_producers
    run: { targets: control, command: ["${{ parameters.site_folder }}/switch", producers, "${{ parameters.primary }}", "100"], effect: changes }
    timeout: 5m
    if_failed: stuck_between
  - id: canary
    title: Write and read a test record in the primary, three times in a row
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/canary", "${{ parameters.primary }}"] }
      until: result.answered && result.exit_status == 0
      every: 10s
      consecutive: 3
    timeout: 10m
    if_failed: stuck_between

  # ── 8. Mirror to the secondary again. It stays fenced for clients. ──
  - id: mirror_forward
    run: { targets: mirrors, service: mirror_maker, do: start }
    timeout: 2m
    if_failed: stuck_between
  - id: secondary_follows
    title: Check that new records reach the secondary
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/caught-up", "${{ parameters.secondary }}"] }
      until: result.answered && result.exit_status == 0
      every: 30s
      consecutive: 3
    timeout: 2h
    if_failed: stuck_between
  - id: watch
    pause: parameters.share_pause
  - id: record
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/record", "${{ parameters.primary }}", "${{ run.id }}"]
      effect: changes
      repeat: safe                         # recording the active side twice is harmless
    timeout: 2m
    if_failed: stuck_between
  - id: resume_automation
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/resume-automation"]
      effect: changes
      repeat: safe                         # resuming twice is harmless
    timeout: 2m
    if_failed: still_held
  - id: release_lock
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/lock", release, "${{ run.id }}"]
      effect: changes
      repeat: safe                         # releasing twice is harmless
    timeout: 1m
    if_failed: still_held
  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        ${{ parameters.primary }} is the primary again after ${{ run.elapsed }}, and is being mirrored to
        ${{ parameters.secondary }}.
  - id: done
    finish: { outcome: succeeded }

  # ── Escalations and other endings ──
  #
  # Nothing was written to the primary yet, so unfence the secondary and verify that it accepts writes.
  - id: go_back
    title: Let producers write to the secondary again
    run: { targets: control, command: ["${{ parameters.site_folder }}/unfence", "${{ parameters.secondary }}"], effect: changes }
    timeout: 5m
    retry: { attempts: 3, backoff: fixed, initial: 10s }
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/takes-writes", "${{ parameters.secondary }}"] }
      expect: result.exit_status == 0
      every: 5s
    if_failed: stuck_between
  - id: went_back
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failback was rolled back: ${{ run.reason }}. ${{ parameters.secondary }} accepts writes again, and
        nothing was written to ${{ parameters.primary }}. The lock is still held and other automation is still
        suspended; release both after you have found the cause.
  - id: stop_as_before
    finish: { outcome: escalated, message: rolled back; the secondary is serving as before }

  - id: stuck_between
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failback stopped halfway: ${{ run.reason }}. Producers may be unable to write. Continue
        manually from this step, do not start the runbook again, and let only one side accept writes. The lock is still
        held.
  - id: stop_half_way
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: still_held
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.primary }} is the primary again, but a step failed: ${{ run.reason }}. To finish, run
        ${{ parameters.site_folder }}/resume-automation, then ${{ parameters.site_folder }}/lock release ${{ run.id }}
  - id: stop_at_the_end
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: both_may_write
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.primary }} may be accepting writes while ${{ parameters.secondary }} is serving. Fence it first,
        then find any records that were written to it. Nothing was copied. If the lock was taken, it is still held and
        other automation is still suspended.
  - id: stop_unfenced
    finish: { outcome: escalated, message: the old primary may be accepting writes }

  - id: not_ready
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        No failback: ${{ parameters.primary }} is not ready. A witness cannot reach it, a broker is unhealthy, clients
        are connected to it, or a check gave no clear result. ${{ run.reason }} ${{ steps.look_at_both.results.filter(r,
        r.problem != '').map(r, r.target.name + ': ' + r.problem).join('; ') }}
  - id: stop_not_ready
    finish: { outcome: escalated, message: the primary is not ready }

  - id: declined
    notify: { channels: [oncall], severity: warning, message: "No failback to ${{ parameters.primary }}: ${{ run.reason }}" }
  - id: stop_declined
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: hand_over
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failback stopped: ${{ run.reason }}. Clients are still in ${{ parameters.secondary }}. If
        these were started, end them manually: copying back (stop the service mirror_back), the suspension of other
        automation (${{ parameters.site_folder }}/resume-automation) and the lock (${{ parameters.site_folder }}/lock
        release ${{ run.id }}).
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed: ${{ run.reason }}" }
