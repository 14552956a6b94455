# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: recover_offline_partitions
title: Bring offline partitions back, by an unclean election as the last resort
severity: critical
owner: kafka-platform
description: |
  A partition is offline when all of its in-sync replicas are gone. If the broker with the last in-sync copy still has
  its data, the runbook first starts or restarts that broker, which loses nothing.

  Otherwise a replica that is out of sync must lead, and the records that it lacks are lost. Two approvers see the loss of
  each partition first. The election covers only those partitions, and unclean.leader.election.enable stays as it is.

parameters:
  offline_for: { type: duration, default: 2m, description: How long the trigger waits }
  give_up: { type: list, default: [], description: "The names of brokers whose copies cannot return, and that are not to be started" }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  first: steps.locate.results[0]
  before: steps.assess.results[0]
  has_returned: steps.allow_return.succeeded
  returned: intact.map(b, b.name).join(', ')
  disks: >-
    !steps.read_disks.succeeded ? ''
    : steps.read_disks.results.map(r, r.target.name + ': ' + (r.problem != '' ? r.problem : r.details)).join('; ')
  after: steps.assess_again.results[0]
  also_check: problems(steps.check.results.filter(r, !(r.target in intact))).map(p, ' Also check ' + p + '.').join('')

triggers:
  # A broker that is down with its data, or whose disk is full, has a runbook that loses nothing.
  - title: Partitions are offline, and no broker that is down has its data
    condition: >-
      brokers.exists(b, symptom(b, 'focus') == 'offline' && has_symptom(b, 'offline_partitions'))
      && !brokers.exists(b, has_symptom(b, 'disk_full'))
    for: parameters.offline_for
    cooldown: 30m
    limit: 3 per 24h
autonomy: approve
deadline: 2h
locks: [cluster]

properties:
  - before: { first: [allow_return, read_disks_again], then: start_brokers }
  - before: { first: [allow_return, read_disks_again], then: restart_brokers }
  - before: { first: accept_loss, then: elect }
  - before: { first: assess_again, then: elect }
  - never: { step: elect, unless: quorum_is_up }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h5m }
  - possible: { ends: succeeded }
assume:
  nodes: { ensemble: 1, controllers: 1 }   # the steps ask only whether they have a quorum

report_to: [oncall]
if_failed: escalate
steps:
  - title: ZooKeeper or the controllers have a quorum
    ensure: quorum_is_up
    else: "No action taken on ${{ cluster.name }}: no leader can be elected without a quorum. Restore the quorum first."
  - id: check
    title: Check the brokers
    probe: { targets: brokers, kafka: { ask: [metadata] } }
    timeout: 10s
  - title: A broker is serving
    ensure: steps.check.results.exists(r, r.serving)
  - title: Select the broker to ask
    set: { asked: "[steps.check.results.sortBy(r, r.problem != '')[0].target]" }
  - id: locate
    title: Find the last in-sync copies of the offline partitions
    probe: &assessment { targets: asked, kafka: { ask: [replication, election] } }
    timeout: 1m
  - title: Select their brokers
    set:
      located: first.last_copy_brokers
      holders: brokers.filter(b, b.name in first.last_copy_brokers && !(b.name in parameters.give_up))
  - id: read_disks
    title: Read the log directories of these brokers
    when: size(holders) > 0
    probe: { targets: holders, kafka_storage: {} }
    timeout: 1m
  # An empty broker would lead, and the other replicas would be truncated to match.
  - title: Select the brokers that have their data
    set:
      intact: "steps.read_disks.succeeded ? steps.read_disks.results.filter(r, r.problem == '' && r.has_data).map(r, r.target) : []"

  - title: Can a last copy return?
    if: size(intact) > 0
    then:
      - id: allow_return
        title: Start or restart the brokers with the last copies?
        approve:
          message: |
            Offline partitions in ${{ cluster.name }}: ${{ first.offline }}.
            ${{ first.last_copies.join('\n') }}
            ${{ disks }}
            Start or restart ${{ returned }}, one at a time, to recover them without losing records?
          from: [role:kafka_owner, role:sre]
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
        if_failed: &not_back
          escalate: >-
            No election was held in ${{ cluster.name }}, because the last in-sync copies may still return:
            ${{ first.last_copies }}. Stopped: ${{ run.reason }}. Repair and start ${{ intact }}. To give up a
            broker's copies, run this runbook with --param give_up=NAME.
      - id: read_disks_again
        title: Read their log directories after the approval
        probe: { targets: intact, kafka_storage: {} }
        timeout: 1m
      - title: They still have their data
        ensure: steps.read_disks_again.results.all(r, r.has_data)
      - id: check_holders
        title: Check these brokers
        probe: { targets: intact, kafka: { ask: [replication, assessment] } }
        timeout: 30s
      - title: None of them is a voter whose records its quorum would erase
        ensure: "!steps.check_holders.results.exists(r, r.needs_backup)"
        else: >-
          Nothing was started in ${{ cluster.name }}: the controllers lack records that one of ${{ intact }} has. Start
          it with runbook restart_service, which backs it up first.
      - title: Select those that are down, and those with an offline log directory
        set:
          down: steps.check_holders.results.filter(r, !r.answered).map(r, r.target)
          broken: steps.check_holders.results.filter(r, r.answered && r.offline_replicas > 0).map(r, r.target)
      - id: start_brokers
        title: Start the brokers that are down
        when: size(down) > 0
        run: { targets: down, service: kafka, do: start }
        require: quorum_is_up
        timeout: 30m                       # a broker recovers its logs first
        verify: &serves { kafka: { ask: [metadata, process] }, expect: result.serving, abort_if: result.exited, every: 5s }
        if_refused: *not_back
        if_failed: *not_back
      - id: restart_brokers
        title: Restart the brokers with an offline log directory
        when: size(broken) > 0
        run: { targets: broken, service: kafka, do: restart }
        require: quorum_is_up && broken.all(b, !(b in controllers) || has_quorum(controllers, b.name))
        timeout: 30m
        verify: *serves
        if_refused: *not_back
        if_failed: *not_back
      - id: leaders_return
        title: Wait until their partitions have a leader
        wait: { targets: asked, kafka: { ask: [replication] }, until: result.offline == 0 }
        timeout: 2m
        if_timed_out: continue

  - id: assess
    title: Find the offline partitions and their remaining replicas
    probe: *assessment
    timeout: 1m
  - title: Does every partition have a leader?
    if: size(before.offline_partitions) == 0
    then:
      - when: has_returned
        finish:
          outcome: succeeded
          message: >-
            Every partition of ${{ cluster.name }} has a leader again, and this run held no unclean election. Check the disks
            and logs of ${{ returned }} for the cause.${{ also_check }}
      - finish: &online { outcome: not_needed, message: every partition has a leader }
  - title: No last copy is on another broker now
    ensure: before.last_copy_brokers.all(name, name in located)
    else: "No election was held in ${{ cluster.name }}, because another broker has failed. Run this runbook again. ${{ before.last_copies.join('; ') }}"
  - title: An offline partition has a live replica
    ensure: size(before.election_losses) > 0
    else: >-
      No election was held in ${{ cluster.name }}: no live broker has a replica of ${{ before.unrecoverable_partitions }}.
      Start their broker. If its disk is lost, runbook replace_broker_disk brings them back empty.
      ${{ before.last_copies.join('; ') }} ${{ disks }}
  - id: accept_loss
    title: Elect replicas that are out of sync, and lose records?
    approve:
      message: |
        Offline partitions: ${{ before.offline }}. ${{ has_returned ? 'Starting ' + returned + ' did not help.' : 'No broker was started.' }} ${{ disks }}
        ${{ before.last_copies.join('\n') }}
        If such a broker can return with its disk, deny this and repair it: that loses nothing.
        Risk: an unclean election loses acknowledged records for good. ${{ before.election_losses.join('. ') }}
      from: [role:kafka_owner, role:sre]
      needed: 2
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: assess_again
    title: Assess the partitions after the approval
    probe: *assessment
    timeout: 1m
  - title: Have they come back?
    if: size(after.offline_partitions) == 0
    then:
      - finish: *online
  - title: The loss is the one that was approved
    ensure: >-
      after.election_plan == before.election_plan
      && after.election_losses + after.last_copies.slice(0, [100, size(after.last_copies)].min())
      == before.election_losses + before.last_copies.slice(0, [100, size(before.last_copies)].min())
    else: >-
      No election was held in ${{ cluster.name }}: the offline partitions or their replicas changed during the approval. Run
      this runbook again to see the current loss.
  - id: elect
    title: Hold the unclean election
    uses: [kafka-leader-election]
    run:
      targets: asked
      # selfheal: allow RB0404 because two approvers have seen the partitions and their loss
      command: [kafka-leader-election, --election-type, unclean, --path-to-json-file, /dev/stdin]
      stdin: ${{ before.election_plan }}
      effect: moves_data
    require: quorum_is_up
    timeout: 5m
  - id: have_leaders
    title: Wait until these partitions have a leader
    wait: { targets: asked, kafka: { ask: [replication] }, until: result.offline <= before.offline - size(before.election_losses) }
    timeout: 5m
  - title: No other partition is offline
    ensure: steps.have_leaders.results.all(r, r.offline == 0)
    else: >-
      ${{ size(before.election_losses) }} partitions of ${{ cluster.name }} have a leader again, and lost records:
      ${{ before.election_losses }}. These are still offline: ${{ steps.have_leaders.results[0].offline_partitions }}.
      Run this runbook again, or replace_broker_disk if they have no live replica.
  - finish:
      outcome: succeeded
      severity: warning
      message: >-
        Every partition of ${{ cluster.name }} has a leader again, and records were lost. Tell the owners of these topics,
        whose consumers may need their offsets reset: ${{ before.election_losses }}.${{ also_check }}
