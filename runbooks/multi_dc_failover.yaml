# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: multi_dc_failover
title: Fail over from an isolated primary cluster to the secondary
description: |
  Moves the clients of an isolated Kafka cluster to the cluster that mirrors it. Here the primary is the cluster that
  the coordinator names as active. While it serves, the run only checks readiness.

  Nothing changes before the approval. From the lock until its release, the engine checks the lock before each change.
  A run that stops before the secondary is opened is rolled back. After that, returning needs a planned move.
severity: critical
owner: kafka-platform

parameters:
  primary:
    type: string
    default: us-east-1
    description: The cluster to leave or its datacenter; by default the one of the pair that is active
  secondary: { type: string, default: us-west-2, description: The cluster that takes over or its datacenter }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs if it has any }
  detection_threshold:
    type: duration
    default: 5m
    description: How long the primary must be isolated before approvers are asked
  isolated_for:
    type: duration
    default: 0s
    description: The part of detection_threshold that has passed before the run starts
  overrule_witnesses:
    type: bool
    default: false
    description: Whether the role cto is asked although only Selfheal cannot connect
  assume_outage:
    type: bool
    default: false
    description: For a dry run, whether it goes on although the primary serves; a real run refuses it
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
  restart_time:
    type: duration
    default: 30s
    description: The time to stop the mirror and restart the clients; only for estimates
  # The probes 'failover' and 'takeover', the 'selfheal failover' commands and the daemon read the rest.
  tolerated_loss: { type: int, default: 0, description: The most records that the role on_call may give up }
  peak_write_rate:
    type: int
    default: 0
    description: The records per second that estimates assume if the measured rate is lower
  fence_within: { type: duration, default: 5m, description: The time of further writes that an approval covers }
  primary_alias: { type: string, default: "", description: MirrorMaker's alias of the primary; by default its name }
  secondary_alias: { type: string, default: "", description: MirrorMaker's alias of the secondary; by default its name }
  mirror_policy:
    type: enum
    values: [default, identity]
    default: default
    description: MirrorMaker's replication policy
  mirror_stale_after:
    type: duration
    default: 60s
    description: The age at which a measurement or an uncopied record is too old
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

triggers:
  # An isolated datacenter times out, so its health is unknown rather than down. 'problem' reports the timeout.
  - title: Every primary broker is down or unreachable
    condition: size(primary_brokers) > 0 && primary_brokers.all(n, n.problem != '' || n.health == 'down')
    for: parameters.detection_threshold
    parameters: { isolated_for: parameters.detection_threshold }
    cooldown: 10m
    limit: 6 per 24h
autonomy: approve                          # only an approved start lifts the blast-radius limits
mass_failure: true
deadline: 12h
locks: [cluster]

define:
  primary: parameters.primary
  secondary: parameters.secondary
  programs: parameters.site_folder
  remaining: parameters.detection_threshold - parameters.isolated_for
  at_first: steps.assess.results[0]
  checked: steps.check_site.outputs
  found: steps.measure.results[0]
  fenced: steps.measure_again.results[0]
  at_the_end: steps.applications.results[0]
  is_retry: at_first.handed_over           # the secondary may be open, so the only way is forward
  is_outage: "!at_first.source_serving && !is_retry"
  is_check: at_first.source_serving && !is_retry && !parameters.assume_outage
  doubts: "is_outage ? steps.ask_witnesses.outputs.doubts : []"
  findings: "([found.findings] + checked.risks + doubts).join('\\n')"

report_to: [oncall]
if_failed:
  escalate: >-
    ${{ steps.assess.succeeded && is_retry ? 'Still unfinished: the' : 'No' }} failover of ${{ primary }}:
    ${{ run.reason }}
steps:
  - title: Check the clusters
    steps:
      - title: The two clusters differ
        ensure: primary != secondary
        else: { severity: warning, escalate: "No failover: ${{ secondary }} is the cluster that it would leave." }
      - id: assess
        title: Compare the primary with its copy
        probe: { failover: &pair { source: "${{ primary }}", target: "${{ secondary }}" } }
        timeout: 1m
      - title: The failover leaves the active cluster
        ensure: "!at_first.source_passive"
        else:
          severity: warning
          escalate: >-
            No failover of ${{ primary }}: ${{ at_first.obstacles.join(' ') }}
            Run it without the parameters primary and secondary.
      # A dry run assumes that this command succeeds.
      - id: only_a_dry_run
        title: Refuse assume_outage in a real run
        when: parameters.assume_outage
        run: { local: true, command: ["false"], effect: reads }
        timeout: 10s
        if_failed:
          severity: warning
          escalate: "No failover: assume_outage is only for a run with --dry-run, and without --run-reads."
      - title: Has Selfheal lost the primary?
        if: is_outage
        then:
          - title: Report the isolation
            when: parameters.isolated_for < parameters.detection_threshold
            notify:
              channels: [oncall]
              severity: critical
              message: >-
                ${{ primary }} ${{ at_first.situation }}. Unless it returns within ${{ remaining }}, approval for a
                failover will be requested.
          - id: ask_witnesses
            title: Confirm that the outage is real and lasts
            call:
              runbook: failover_outage
              with:
                source: primary
                target: secondary
                period: remaining
                may_hang: at_first.source_port_open || parameters.overrule_witnesses
          - title: Has it recovered?
            if: steps.ask_witnesses.outputs.has_recovered
            then: &recovered
              - finish:
                  outcome: not_needed
                  severity: warning
                  message: ${{ primary }} takes writes again. No failover.
          - title: Is only Selfheal cut off?
            if: steps.ask_witnesses.outcome == 'not_needed'
            then: &reachable
              - finish:
                  outcome: not_needed
                  severity: warning
                  message: >-
                    A witness reaches ${{ primary }}. No failover. If it takes no writes, run again with
                    overrule_witnesses=true.
      - id: check_site
        title: Check the fence, the mirror and the clients
        call:
          runbook: failover_checks
          with: { source: primary, target: secondary, is_outage: "!is_check", site_folder: programs }
      - title: Note what only the role cto may accept
        set:
          is_overruled: size(doubts) > 0   # the witnesses do not confirm the outage
          is_mirror_lost: is_outage && checked.is_mirror_lost
      # This comes before the measurement, because the loss grows while a person looks at the host.
      - title: Is the mirror out of reach?
        if: is_mirror_lost && size(checked.obstacles) == 0
        then:
          - title: Page, because a manual step is only a warning
            notify:
              channels: [oncall]
              severity: critical
              message: >-
                The failover of ${{ primary }} waits up to 15m for the role cto to confirm that the unreachable mirror
                into ${{ secondary }} is off. To see the step and confirm it: selfheal confirm ${{ run.id }}
          - id: cto_confirms_mirror_off
            title: Is the mirror switched off?
            confirm:
              message: |-
                ${{ primary }} ${{ at_first.situation }}, and Selfheal cannot reach the mirror into ${{ secondary }}.
                Risk: If that mirror runs again, it appends old records after new ones.
                Make sure that its unreachable hosts are off and stay off. A failover still needs approval.
              from: [role:cto]
              timeout: 15m
              channels: [oncall]
      - id: measure
        title: Measure the loss
        probe: { failover: *pair }
        timeout: 1m
      - title: Nothing prevents a failover
        ensure: size(found.obstacles + checked.obstacles) == 0
        else: |-
          ${{ secondary }} cannot take over from ${{ primary }}:
          ${{ (found.obstacles + checked.obstacles + found.risks + checked.risks).join('\n') }}
      - title: Is this only a check?
        if: is_check
        then:
          - title: No risk was found
            ensure: size(found.risks + checked.risks) == 0
            else:
              severity: warning
              escalate: "${{ primary }} is serving, but a failover would be at risk.\n${{ findings }}"
          - finish:
              outcome: not_needed
              message: >-
                ${{ primary }} is serving, and ${{ secondary }} is ready to take over. ${{ findings }}

                Expected time without writes: ${{ parameters.detection_threshold + settings.restart_time }}, plus the
                time that the approvers take. Not checked: writing offsets, topics and the canary record.

  - title: Ask for approval, and take the lock
    steps:
      - id: choose_approver
        title: Must the role cto decide?
        if: "!found.tolerated || is_overruled"
        then:
          - id: ask_cto
            title: Fail over to the secondary and lose the unmirrored records?
            approve:
              message: |-
                ${{ primary }} ${{ found.situation }}.
                ${{ findings }}
                ${{ found.client_risks }}
                ${{ is_retry ? 'Finish the failover' : 'Accept this loss, and fail over' }} to ${{ secondary }}?
                ${{ primary }} stays fenced until a planned move.
              from: [role:cto]
              timeout: 15m
              on_timeout: refused
              channels: [oncall]
        else:
          - title: Are the consumers far behind?
            if: found.consumer_lag_seconds > settings.tolerated_lag.getSeconds()
            then:
              - id: ask_eng_vp
                title: Fail over to the secondary and move its consumers in stages?
                approve:
                  message: |-
                    ${{ primary }} ${{ found.situation }}. Consumers are ${{ found.consumer_lag_seconds }} s behind.
                    ${{ findings }}
                    ${{ found.client_risks }}
                    Fail over to ${{ secondary }}?
                    Consumers move in three stages, ${{ parameters.share_pause }} apart, and cannot read until then.
                  from: [role:eng_vp]
                  timeout: 15m
                  on_timeout: refused
                  channels: [oncall]
            else:
              - id: ask_on_call
                title: Fail over to the secondary?
                approve:
                  message: |-
                    ${{ primary }} ${{ found.situation }}.
                    ${{ findings }}
                    ${{ found.client_risks }}
                    Fail over to ${{ secondary }}? ${{ primary }} stays fenced until a planned move.
                  from: [role:on_call]
                  timeout: 15m
                  on_timeout: refused
                  channels: [oncall]
      - title: Note what the approval covers
        set: { approved_loss: found.allowance, approved_skips: found.skip_allowance }
      - id: mirror_ran
        title: Note for a rollback that the mirror ran
        when: found.mirrored
        pause: 0s
      - id: take_lock
        title: Take the failover lock
        run: { local: true, command: [selfheal, failover, lock, "${{ primary }}"], effect: changes }
        timeout: 1m

  - title: Fence the primary
    if: "!is_retry"
    then:
      - id: confirm
        title: Check that the primary is still isolated
        when: "!is_overruled"
        call: { runbook: failover_witnesses, with: { datacenter: primary, other_datacenter: secondary } }
      - title: Do the witnesses reach it again?
        if: steps.confirm.outcome == 'not_needed'
        then: *reachable
      - id: confirm_outage
        title: Check that the primary still takes no writes
        when: is_overruled
        probe: { failover: *pair }
        timeout: 1m
      - title: Does it take writes again?
        if: is_overruled && steps.confirm_outage.results[0].source_serving
        then: *recovered
      - id: fence_primary
        title: Fence the old cluster
        call: { runbook: failover_fence, with: { action: "'fence'", datacenter: primary, site_folder: programs } }
      # A primary that returns would otherwise append old records after new ones.
      - id: stop_mirroring
        title: Stop the mirror
        call:
          runbook: failover_mirror
          with: { action: "'stop'", datacenter: secondary, skip_unreachable: is_mirror_lost }
      # The mirror's other nodes write until they are stopped, so silence cannot be seen earlier.
      - id: mirror_is_silent
        title: Wait until the secondary shows no recent write of the mirror
        when: is_mirror_lost
        wait: { failover: *pair, until: result.mirror_silent, every: 3s }
        timeout: settings.mirror_stale_after + duration('2m')
        if_failed: &mirror_writes
          escalate: >-
            No failover of ${{ primary }}: the mirror into ${{ secondary }} may still be writing. Switch its host off,
            and run the failover again.
      - id: measure_again
        title: Measure the final loss
        probe:
          failover:
            source: ${{ primary }}
            target: ${{ secondary }}
            approved_loss: ${{ approved_loss }}
            approved_skips: ${{ approved_skips }}
        timeout: 1m
      - id: mirror_is_off
        title: The mirror is stopped, or confirmed to be off and still silent
        ensure: "!is_mirror_lost || steps.cto_confirms_mirror_off.succeeded && fenced.mirror_silent"
        else: *mirror_writes
      - id: ask_cto_again
        title: Continue the failover with a larger loss?
        when: "!fenced.covered && !fenced.tolerated"
        approve:
          message: &larger_loss |-
            ${{ primary }} is fenced, but the loss exceeds the approved one. No cluster gets writes now.
            Risk: ${{ ([fenced.loss.replace('\n', ' ')] + fenced.skips).join('\n') }}
            Fail over to ${{ secondary }}, and accept this loss?
          from: [role:cto]
          timeout: 15m
          on_timeout: refused
          channels: [oncall]
      - id: ask_on_call_again
        title: Continue the failover with a larger loss?
        when: "!fenced.covered && fenced.tolerated"
        approve: { message: *larger_loss, from: [role:on_call], timeout: 15m, on_timeout: refused, channels: [oncall] }
      - id: apply_offsets
        title: Create the missing topics, and set the groups' offsets
        run:
          local: true
          command: [selfheal, failover, hand-over, "${{ primary }}", "${{ secondary }}"]
          effect: changes
        timeout: 5m
        retry: { attempts: 3, initial: 2s }
    else:
      - id: was_fenced
        title: Check that the fence of the earlier run still holds
        call: { runbook: failover_fence, with: { action: "'check'", datacenter: primary, site_folder: programs } }

  - id: canary
    title: Write and read a test record in the secondary
    run:
      local: true
      command: [selfheal, kafka, canary, "${{ secondary_brokers[0].name }}"]
      effect: changes
      repeat: safe
    retry: { attempts: 3, initial: 5s }

  - title: Move the clients
    if_failed:
      escalate: >-
        The failover stopped halfway: ${{ run.reason }}. Clients may have no cluster to write to.
        ${{ primary }} was fenced, the mirror is stopped, and this run keeps the lock. Fix the cause, and continue with
        'selfheal retry ${{ run.id }}'.
    steps:
      # A failback leaves it fenced.
      - id: open_secondary
        title: Open the new cluster
        call: { runbook: failover_fence, with: { action: "'unfence'", datacenter: secondary, site_folder: programs } }
      - id: switch_clients
        title: Switch the consumers and the producers
        call:
          runbook: failover_switch
          with:
            datacenter: secondary
            gradual: steps.ask_eng_vp.succeeded
            share_pause: parameters.share_pause
            skip_unreachable: "true"
            site_folder: programs
      - id: still_fenced
        title: Check that the primary is still fenced
        call: { runbook: failover_fence, with: { action: "'check'", datacenter: primary, site_folder: programs } }
      - id: record
        title: Record the secondary as active
        run: { local: true, command: [selfheal, failover, record, "${{ secondary }}"], effect: changes }
        timeout: 1m
      - id: release_lock
        title: Release the lock
        run: { local: true, command: [selfheal, failover, unlock], effect: changes }
        timeout: 1m

  - id: applications
    title: Wait for the applications to resume
    wait: { takeover: *pair, until: result.resumed && !result.mirror_running, every: 3s }
    timeout: settings.resume_within
    if_failed:
      escalate: "The clients were pointed at ${{ secondary }}, but not all is well.\n${{ at_the_end.applications }}"
  - finish:
      outcome: succeeded
      severity: critical
      message: |-
        ${{ secondary }} has taken over, and has no copy. ${{ primary }} must stay fenced until a planned move.
        ${{ at_the_end.applications }}

# Until the secondary is opened, only the primary has all records. A step that fails here does not keep the lock taken.
finally:
  - title: Must the run be rolled back?
    if: steps.take_lock.outcome != '' && steps.open_secondary.outcome == '' && !is_retry
    then:
      - id: unfence_primary
        title: Unblock the primary's clients, and restore the mirror
        call:
          runbook: failover_rollback
          with:
            caller: run.id
            source: primary
            target: secondary
            unfence: steps.fence_primary.outcome != ''
            # A mirror that did not run has no position, and would copy old records back.
            start_mirror: steps.stop_mirroring.outcome != '' && steps.mirror_ran.succeeded
            skip_unreachable: steps.cto_confirms_mirror_off.succeeded
            site_folder: programs
        if_failed: continue
      - id: give_lock_back
        title: Release the lock
        run: { local: true, command: [selfheal, failover, unlock], effect: changes }
        timeout: 1m

assume:
  rollback: [unfence_primary, give_lock_back]
  # The rest is for 'selfheal verify', which proves the properties on every path.
  cancels: 1
  nodes: { primary_brokers: 1, secondary_brokers: 1 }
  summarized: [failover_witnesses, failover_fence, failover_mirror, failover_clients]
# A retry reaches was_fenced only after an earlier run has stopped the mirror and set the offsets.
properties:
  - exclusive:
      the primary accepts writes:
        initially: true
        until_calls:
          - { runbook: failover_fence, with: { action: "'fence'", datacenter: primary } }
          - { runbook: failover_fence, with: { action: "'check'", datacenter: primary } }
        from_calls:
          - { runbook: failover_fence, with: { action: "'unfence'", datacenter: primary } }
          - { runbook: failover_rollback, with: { source: primary } }
      the secondary accepts writes: &opened
        from: switch_clients
        from_calls:
          - { runbook: failover_fence, with: { action: "'unfence'", datacenter: secondary } }
          - { runbook: failover_rollback, with: { source: secondary } }
  - exclusive:
      the mirror runs:
        initially: true
        until: was_fenced
        until_calls:
          - runbook: failover_mirror
            with: { action: "'stop'", datacenter: secondary, skip_unreachable: is_mirror_lost }
        from: unfence_primary
        from_calls: [{ runbook: failover_mirror, with: { action: "'start'", datacenter: secondary } }]
      clients write to its copies: *opened
  - exclusive:
      an unreachable mirror runs (assumed off once cto confirms it and it is silent):
        initially: true
        until: [mirror_is_off, was_fenced]
      clients write beside it: *opened
  - before: { first: cto_confirms_mirror_off, then: mirror_is_silent }
  - every_change: { after: [ask_on_call, ask_cto, ask_eng_vp] }
  - every_change: { after: take_lock, until: [release_lock, give_lock_back] }
  - before: { first: stop_mirroring, then: apply_offsets }
  - exclusive:
      the groups lack their offsets: { initially: true, until: [apply_offsets, was_fenced] }
      clients use the secondary: *opened
  - possible: { ends: succeeded }
