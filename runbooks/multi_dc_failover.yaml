# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# The primary datacenter cannot be seen any more. Two Kafka clusters, one mirrored into the other; the secondary takes over, if it must.
#
#   what is found                     what is done                                 who agrees
#   isolated for less than 5 minutes  watched, and told                            nobody has to
#   isolated for 5 minutes            failover prepared, asked for, then made      on_call
#     and records would be lost       the same, without those records              cto
#     and consumers are 1 hour behind the same, with consumers moved in shares     eng_vp
#
# Promoting the secondary is itself what loses the records that were not mirrored, and nothing brings them back: a primary that returns within
# five minutes loses none. So nobody is asked before that, nobody promotes before the old primary is proved to take no writes, and where the
# loss cannot be measured it counts as one.
#
# Whatever ends it before the secondary is promoted, a failure, a refusal or a cancel, everything is taken back ('finally'): the primary is let
# go, the mirror runs, automation goes on. From the promotion on there is no way back, and people are told how far it came.
#
# What is particular to a site, its fence, its lock, its way to switch clients, are programs under 'site_folder' on the control host:
#
#   can-reach DC          exit 0: DC's brokers take connections · 1: they do not · anything else: cannot tell
#   would-lose DC         exit 0: everything of DC is mirrored · 1: records would be lost, and stdout says which · else: cannot tell
#   hold-automation       suspends schedulers, scalers and balancers of both clusters; shortens the life of DNS records
#   resume-automation     ends what hold-automation did
#   lock VERB RUN         take, held, release: the failover lock, in a store with a majority outside both datacenters
#   fence DC, unfence DC  cuts clients and writers off from DC, or lets them back, by a way that works without DC
#   is-fenced DC          exit 0: a write to DC was tried and refused
#   mirroring-stopped     exit 0: nothing is copied on this host (on the hosts of the mirror)
#   promote|is-promoted DC, offsets apply|applied DC, switch consumers|producers DC SHARE, canary DC, record DC RUN
#
# Each of them may be called again when nobody knows what became of the first call. Failing back is another runbook, and never automatic.
runbook: multi_dc_failover
title: Let the secondary datacenter take over from an isolated primary
severity: critical
owner: kafka-platform

parameters:
  primary: { type: string, default: us-east-1, description: The datacenter that is lost }
  secondary: { type: string, default: us-west-2, description: The datacenter that takes over }
  site_folder:
    type: string
    default: /opt/failover
    description: Where the site's own programs are, on the control host, the witnesses and the mirrors
  detection_threshold:
    type: duration
    default: 5m
    description: How long the primary must stay isolated before anybody is asked to fail over
  share_pause:
    type: duration
    default: 10m
    description: How long each share of the consumers is watched before the next one moves

targets:
  primary_brokers: { role: kafka_broker, datacenter: "${{ parameters.primary }}" }
  secondary_brokers: { role: kafka_broker, datacenter: "${{ parameters.secondary }}" }
  mirrors: { role: mirror, datacenter: "${{ parameters.secondary }}" }
  # At least two hosts that look with their own eyes: one in the secondary datacenter, one in a third place.
  witnesses: { role: witness }
  control: { role: failover_control }

triggers:
  # A datacenter that is cut off is silent, which is not known to be down: 'problem' says that nothing was heard.
  - condition: size(primary_brokers) > 0 && primary_brokers.all(n, n.problem != '' || n.health == 'down')
    for: 1m
    cooldown: 2h
    limit: 1 per 24h
# Somebody is asked before it begins, since it suspends other automation while it finds out what to ask for.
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
  # ── 1. Suspect: independent looks, from several places. One's own broken link is no reason for a failover. ──
  - id: witnesses_look
    title: Do the witnesses reach the primary?
    probe:
      targets: witnesses
      expect_targets: 2..9
      ssh: { command: ["${{ parameters.site_folder }}/can-reach", "${{ parameters.primary }}"] }
    timeout: 30s

  - id: look_at_primary
    title: Do we reach it?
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
      - otherwise: cannot_tell             # a witness that cannot tell is no witness
      - if_unknown: cannot_tell

  # ── 2. Less than five minutes: watch only. ──
  - id: tell_suspicion
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No witness reaches ${{ parameters.primary }}. It is watched for ${{ parameters.detection_threshold }}; if it stays away, somebody is asked whether
        ${{ parameters.secondary }} takes over.

  - id: watch
    title: Does it come back in time?
    wait:
      targets: witnesses
      ssh: { command: ["${{ parameters.site_folder }}/can-reach", "${{ parameters.primary }}"] }
      until: results.exists(r, r.answered && r.exit_status == 0)
      every: 15s
      consecutive: 3
    timeout: parameters.detection_threshold
    if_timed_out: confirm                  # it did not
    if_failed: cannot_tell
  - id: tell_return
    notify: { channels: [oncall], severity: warning, message: "${{ parameters.primary }} is back; nothing was done." }
  - id: it_came_back
    finish: { outcome: not_needed, message: the primary came back by itself }

  # A witness that fell silent meanwhile has not seen anything: each of them says it once more.
  - id: confirm
    title: Is it isolated for every witness?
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

  # ── 3. Hold whatever else would act on either cluster, so that what is found stays so while people are asked. ──
  - id: hold_automation
    run:
      targets: control
      expect_targets: 1
      command: ["${{ parameters.site_folder }}/hold-automation"]
      effect: changes
      repeat: safe                         # holding what is held is nothing
    timeout: 2m
    if_failed: hand_over

  # ── 4. Assess: what would be lost, how far behind the consumers are, and whether the secondary can carry the load. ──
  - id: assess_loss
    title: What would be lost?
    probe:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/would-lose", "${{ parameters.primary }}"] }
    timeout: 1m

  - id: assess_secondary
    title: Is the secondary whole, and how far behind are its consumers?
    probe: { targets: secondary_brokers, kafka: { ask: [metadata, replication, lag] } }
    timeout: 30s

  - id: is_the_secondary_fit
    choose:
      - when: steps.assess_secondary.results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
        next: decide
      - otherwise: unfit
      - if_unknown: unfit

  - id: decide
    title: The decision matrix
    choose:
      - when: steps.assess_loss.results[0].exit_status != 0
        next: ask_cto
      - when: steps.assess_secondary.results.exists(r, r.lag_seconds > 3600)
        next: ask_eng_vp
      - otherwise: ask_on_call
      - if_unknown: ask_cto                # a mirror that shows no lag is not a mirror without lag

  # ── 5. Approve, by role; an answer is good for this plan and these targets, and silence is a refusal. ──
  - id: ask_on_call
    title: Let the secondary take over?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }} (${{ run.elapsed }}), and everything of it is mirrored.
        Fence it and let ${{ parameters.secondary }} take over? After that the way back is a failback, not an undo.
      from: [role:on_call]
      needed: 1
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: declined
    next: look_again

  - id: ask_cto
    title: Let the secondary take over, and lose what was not mirrored?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }} (${{ run.elapsed }}), and records would be lost by a failover,
        or nobody can tell: ${{ steps.assess_loss.results.map(r, r.answered ? r.stdout : 'the control host does not answer') }}
        Fence it and let ${{ parameters.secondary }} take over now, without them?
      from: [role:cto]
      needed: 1
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: declined
    next: look_again

  - id: ask_eng_vp
    title: Let the secondary take over, and move its consumers in shares?
    approve:
      message: |
        ${{ parameters.primary }} has been isolated for more than ${{ parameters.detection_threshold }} (${{ run.elapsed }}). Consumers in ${{ parameters.secondary }}
        are more than an hour behind: moved all at once they would overload it. Fence the primary and move them in three shares, with
        ${{ parameters.share_pause }} after each?
      from: [role:eng_vp]
      needed: 1
      timeout: 15m
      on_timeout: refused
      channels: [oncall]
    if_failed: declined

  # A quarter of an hour may have passed: what was agreed to must still be so.
  - id: look_again
    title: Is it still isolated?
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
      message: "Failover of ${{ parameters.primary }} to ${{ parameters.secondary }} begins: ${{ parameters.primary }} is fenced first."

  # ── 6. Lock: one failover at a time, decided where both datacenters can be outvoted. ──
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

  # ── 7. Fence, and prove it: two primaries that both take writes cannot be merged again. ──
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
    title: Three writes in a row must be refused
    wait:
      targets: control
      ssh: { command: ["${{ parameters.site_folder }}/is-fenced", "${{ parameters.primary }}"] }
      until: result.exit_status == 0
      every: 5s
      consecutive: 3
    timeout: 2m
    if_failed: not_fenced

  # ── 8. Stop mirroring: a primary that came back would be copied over what is written from now on. ──
  - id: stop_mirroring
    run: { targets: mirrors, service: mirror_maker, do: stop, batch: { size: 1, max_failures: 0 } }
    timeout: 2m
    verify:
      ssh: { command: ["${{ parameters.site_folder }}/mirroring-stopped"] }
      expect: result.exit_status == 0
    if_failed: hand_over
    if_in_doubt: hand_over

  # ── 9. Promote. From here there is no way back but a failback. ──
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
    if_refused: hand_over                  # nothing was promoted: a broker of the secondary fell at the last moment
    if_failed: stuck_between
    if_in_doubt: stuck_between

  # ── 10. Offsets: earlier than the truth, never later; the old ones are kept by the program. ──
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
    title: Consumers, all at once or in shares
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
          repeat: safe                     # who has moved stays where he is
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

  # ── 12. Validate: end to end, and that nothing reaches the old primary. ──
  - id: canary
    title: A record is written and read in the secondary, three times in a row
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

  # ── 13. Record, for the failback: which epoch was promoted, where the cut is, what is fenced. ──
  - id: record
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/record", "${{ parameters.secondary }}", "${{ run.id }}"]
      effect: changes
      repeat: safe                         # it records which side serves, for this run
    timeout: 2m
    if_failed: stuck_between
  # Only now: while a failover is half way, the lock keeps a second one from beginning.
  - id: release_lock
    run:
      targets: control
      command: ["${{ parameters.site_folder }}/lock", release, "${{ run.id }}"]
      effect: changes
      repeat: safe                         # releasing twice is releasing
    timeout: 1m
    if_failed: stuck_between
  - id: announce
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.secondary }} has taken over after ${{ run.elapsed }}. ${{ parameters.primary }} stays fenced: repaired or not, it
        must not come back by itself. Other automation stays suspended until somebody calls ${{ parameters.site_folder }}/resume-automation.
  - id: done
    finish: { outcome: succeeded }

  # ── Ways out. What state things are left in is said at the end of 'finally'. ──
  - id: not_fenced
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.primary }} cannot be proved to be fenced, so ${{ parameters.secondary }} was not promoted: two primaries that take
        writes cannot be merged again. ${{ run.reason }}
  - id: stop_unfenced
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: stuck_between
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: unfit
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.primary }} is isolated, and ${{ parameters.secondary }} cannot take over: it is not whole, or cannot be seen.
        ${{ steps.assess_secondary.results.filter(r, r.problem != '').map(r, r.target.name + ': ' + r.problem) }}
  - id: stop_unfit
    finish: { outcome: escalated, message: the secondary is not fit to take over }

  - id: cannot_tell
    notify:
      channels: [oncall]
      severity: critical
      message: "Nobody can tell whether ${{ parameters.primary }} is isolated: no failover. ${{ run.reason }}"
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
        The failover stopped at ${{ run.step }}: ${{ run.reason }}. ${{ parameters.secondary }} was not promoted;
        what can be taken back is taken back now.
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the primary is reached }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }

# At every end, a cancel included. As long as the secondary was not promoted the primary is the only side with all the records: it is let go.
finally:
  - id: how_far_did_it_come
    choose:
      - when: steps.hold_automation.outcome in ['', 'refused'] || steps.release_lock.succeeded
        next: over
      - when: "!(steps.promote_secondary.outcome in ['', 'refused'])"
        next: tell_half_way
      - when: "!(steps.take_lock.outcome in ['', 'succeeded'])"
        next: what_is_left                 # another failover may hold the lock, and need what would be taken back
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
        ${{ parameters.secondary }} was not promoted, and everything is as it was before: ${{ parameters.primary }} is not fenced, its mirror runs,
        the lock is free, other automation goes on.
  - id: over
    finish: { outcome: succeeded }

  - id: what_is_left
    set:
      left: >-
        (steps.fence_primary.outcome == '' || steps.unfence_primary.succeeded ? []
        : [parameters.primary + ' may be fenced, and then no datacenter takes writes: ' + parameters.site_folder + '/unfence ' + parameters.primary])
        + (steps.stop_mirroring.outcome == '' || steps.mirror_again.succeeded ? [] : ['the mirror is stopped: start mirror_maker on its hosts'])
        + (steps.resume_automation.succeeded ? [] : ['other automation is suspended: ' + parameters.site_folder + '/resume-automation'])
        + (steps.take_lock.outcome == '' || steps.give_lock_back.succeeded ? []
        : ['the lock may be held: ' + parameters.site_folder + '/lock release ' + run.id])
  - id: tell_what_is_left
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.secondary }} was not promoted, and not everything was taken back: ${{ run.reason }}. By hand, unless somebody else is
        failing over: ${{ left.join('; ') }}
  - id: over_with_something_left
    finish: { outcome: succeeded }

  - id: tell_half_way
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The failover stopped half way, at ${{ run.step }}: ${{ run.reason }}.
        ${{ steps.switch_producers.succeeded ? parameters.secondary + ' takes writes.' : 'Perhaps NO DATACENTER TAKES WRITES.' }}
        ${{ parameters.primary }} ${{ steps.still_fenced.outcome in ['', 'succeeded'] ? 'is fenced' : 'MAY TAKE WRITES, TOO: fence it first' }}. The
        mirror is stopped, other automation is suspended, the lock is kept. Go on by hand in this order, do not begin again:
        ${{ [['promote', steps.promote_secondary.outcome], ['offsets apply', steps.apply_offsets.outcome],
        ['switch consumers', steps.switch_consumers.outcome], ['switch producers', steps.switch_producers.outcome],
        ['canary', steps.canary.outcome], ['record', steps.record.outcome], ['lock release ' + run.id, steps.release_lock.outcome]]
        .map(s, s[0] + (s[1] == '' ? ' (not begun)' : ' (' + s[1] + ')')).join(', ') }}.
        ${{ steps.promote_secondary.succeeded ? '' : 'If ' + parameters.site_folder + '/is-promoted ' + parameters.secondary + ' says no, '
        + parameters.site_folder + '/unfence ' + parameters.primary + ' goes back instead; then start the mirror and the automation again.' }}
