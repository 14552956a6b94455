# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: consumer_lag
title: Diagnose a lagging consumer group, and start consumers that are down
severity: warning
owner: kafka-platform
description: |
  Diagnoses a lagging consumer group. The cause is usually in the consumers: they are down, blocked or rebalancing
  constantly. The runbook starts consumers that are down, and otherwise reports its findings to their owner.

  The runbook never moves offsets, because the group would lose the skipped records.

parameters:
  group: { type: string, description: The consumer group }
  unit: { type: string, default: consumer.service, description: The systemd unit to ask. The default applies only if the service 'consumer' has no status command }
  most: { type: int, default: 100000, description: "The highest acceptable total lag, in records" }
  remaining_percent:
    type: int
    default: 0
    description: The group has also caught up when its lag is at most this percentage of the first measurement
  lagging_for: { type: duration, default: 5m, description: How long the trigger waits }
  window: { type: duration, default: 2m, description: The time between two measurements of the lag }
  catch_up: { type: duration, default: 2h, description: How long the group may take to catch up }

targets:
  brokers: { role: kafka_broker }
  consumers: { role: consumer }            # these run the service 'consumer'; the label 'group' names their group

define:
  hosts: consumers.filter(c, !('group' in c.labels) || c.labels.group == parameters.group)
  cluster_is_healthy: "!brokers.exists(b, has_symptom(b, 'focus') || has_symptom(b, 'hanging_transaction'))"
  first: steps.lag.results[0]
  second: steps.lag_again.results[0]
  third: steps.does_it_read.results[0]
  acceptable_lag: >-
    parameters.remaining_percent == 0 ? parameters.most
    : math.greatest(parameters.most, first.lag * parameters.remaining_percent / 100)

triggers:
  # The symptom is the age of the oldest unread record, so the run measures against the lag that it finds.
  - title: A consumer group lags on a healthy cluster
    for_each: { as: broker, in: brokers }
    condition: >-
      has_symptom(broker, 'lagging_group') && cluster_is_healthy
      && consumers.exists(c, !('group' in c.labels) || c.labels.group == symptom(broker, 'lagging_group'))
    parameters: &lagging { group: "symptom(broker, 'lagging_group')", most: "0", remaining_percent: "20" }
    for: parameters.lagging_for
    cooldown: 1h
    limit: 6 per 24h
  - title: A group without configured hosts lags on a healthy cluster
    for_each: { as: broker, in: brokers }
    condition: >-
      has_symptom(broker, 'lagging_group') && cluster_is_healthy
      && !consumers.exists(c, !('group' in c.labels) || c.labels.group == symptom(broker, 'lagging_group'))
    parameters: *lagging
    objection: "''"                        # the run can only read and warn, and the group may be abandoned
    for: parameters.lagging_for
    cooldown: 1h
    limit: 6 per 24h
autonomy: approve
deadline: 4h
locks: [{ name: consumers, wait: 5m }]

properties:
  - before: { first: is_the_cluster_well, then: start_consumer }
  - before: { first: may_i_restart, then: restart_consumer }
  - never: { together: [restart_consumer, restart_consumer] }
  - never: { together: [start_consumer, restart_consumer] }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 5h }
  - possible: { ends: succeeded }
assume:
  begin: { brokers: [up], consumers: [up] }  # the triggers need healthy brokers, and read only the labels of consumers

report_to: [oncall]
if_failed: escalate
if_unknown: &unclear
  severity: warning
  escalate: "No action taken on group ${{ parameters.group }}, because a check gave no clear result: ${{ run.reason }}"
steps:
  # Restarting a consumer does not help if its partition has no leader.
  - id: look_at_brokers
    title: Check the brokers
    probe: { targets: brokers, kafka: { ask: [metadata, replication] } }
    timeout: 10s
    if_failed: fail
  - id: is_the_cluster_well
    title: All brokers are serving, and every partition is fully replicated
    ensure: steps.look_at_brokers.results.all(r, r.serving && r.offline == 0 && r.under_replicated == 0)
    else:
      severity: warning
      escalate: >-
        No action taken on group ${{ parameters.group }}: brokers of ${{ cluster.name }} are down, or partitions are
        under-replicated. Run the runbook under_replicated_partitions first. ${{ problems(steps.look_at_brokers.results).join('; ') }}
  - title: Select the broker to ask
    set: { asked: "brokers.slice(0, 1)" }

  - id: lag
    title: Read the lag and the state of the group
    probe: &read_group { targets: asked, kafka_group: &group { group: "${{ parameters.group }}" } }
    timeout: 1m
  - title: Is the lag within the limit?
    if: first.lag <= parameters.most
    then:
      - finish: { outcome: not_needed, message: the group is not lagging }

  - title: Is the group empty?
    if: first.state == 'empty'
    then:
      - id: do_they_run
        title: Check whether the consumer service is running
        when: size(hosts) > 0
        probe: { targets: hosts, service: &consumer { name: consumer, unit: "${{ parameters.unit }}" } }
        timeout: 10s
      - &has_hosts
        title: The configuration lists the group's hosts
        ensure: size(hosts) > 0
        else:
          severity: warning
          escalate: >-
            Group ${{ parameters.group }} is ${{ first.lag }} records behind, but the configuration has no host with the
            role 'consumer' for it. Ask the group's owner, and delete the group if it is abandoned.
            Its state is ${{ first.state }}.
      - title: The service is not running everywhere
        ensure: steps.do_they_run.results.exists(r, !r.running)
        else:
          severity: warning
          escalate: >-
            Group ${{ parameters.group }} has no members, although its service is running on ${{ hosts }}. Check the
            service's log for expired credentials, a missing group permission or a wrong group name.
      - id: start_consumers
        title: Start the consumers that are down
        for_each:
          as: idle
          in: steps.do_they_run.results.filter(r, r.problem != '' || !r.running).map(r, r.target)
          keep_going: true                 # a host that cannot be read is refused, and named at the end
          pause: 30s                       # each consumer that joins causes a rebalance
        steps:
          - id: start_consumer
            title: Start the consumer
            run: { targets: idle, service: consumer, do: start }
            require: brokers.all(b, b.serving) && steps.do_they_run.results.exists(r, r.target == idle && !r.running)
            timeout: 2m
            retry: { attempts: 3, backoff: exponential, initial: 10s, max: 1m, jitter: true }
          - id: it_runs
            title: Wait until it runs
            wait: { targets: idle, service: *consumer, until: result.running, consecutive: 3 }
            timeout: 2m
        next: catches_up

  - id: settles
    title: Wait until the group is stable
    when: first.state == 'rebalancing'     # which usually takes less than a minute
    wait: { targets: asked, kafka_group: *group, until: result.state == 'stable', every: 30s, consecutive: 2 }
    timeout: 5m
    if_failed:
      severity: warning
      escalate: >-
        Group ${{ parameters.group }} keeps rebalancing. Its members may exceed 'max.poll.interval.ms' between polls, or
        keep joining and leaving. Nothing was restarted, because that would cause another rebalance.

  # The lag must shrink by at least one record. A stuck group on an idle topic keeps the same lag.
  - title: Let the group work
    pause: parameters.window
  - id: lag_again
    title: Check whether the lag is shrinking
    probe: *read_group
    timeout: 1m
  - title: Is the lag shrinking?
    if: second.lag < first.lag
    then:
      - id: tell_it_catches_up
        title: Report the progress
        notify:
          channels: [oncall]
          message: >-
            The lag of group ${{ parameters.group }} fell from ${{ first.lag }} to ${{ second.lag }} records. The group is
            catching up on its own, and the run keeps monitoring it.
    else:
      - title: Let the group commit
        pause: 30s
      - id: does_it_read
        title: Check whether the group commits offsets
        probe: *read_group
        timeout: 1m
      - title: The group is stuck, and not just slow
        ensure: third.committed == second.committed
        else:
          severity: warning
          escalate: >-
            Group ${{ parameters.group }} is consuming but not catching up: its lag went from ${{ first.lag }} to
            ${{ second.lag }} records. It needs more members (at most one per partition), faster members, or fewer records.
      - id: read_hosts
        title: Check the group's hosts
        when: size(hosts) > 0
        probe: { targets: hosts, service: *consumer }
        timeout: 10s
      - *has_hosts
      - title: Select the hosts that cannot be read, which come last
        set: { unreadable: "steps.read_hosts.results.filter(r, r.problem != '').map(r, r.target)" }
      # Only the group's owner knows whether records can safely be processed again.
      - id: may_i_restart
        title: Restart the consumers of the group?
        approve:
          message: |
            Group ${{ parameters.group }} is ${{ third.lag }} records behind, and has committed no offset for 30 seconds.
            Restart its consumers, one host at a time? They read uncommitted records again, and stay stuck if they cannot process one.
          from: [role:sre, role:kafka_owner]
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      - id: restart_consumers
        title: Restart the consumers, one host at a time
        for_each: { as: host, in: "hosts.sortBy(h, h in unreadable)", pause: 30s }
        steps:
          - id: restart_consumer
            title: Restart the consumer
            run: { targets: host, service: consumer, do: restart }
            require: brokers.all(b, b.serving)
            timeout: 5m
          - id: it_runs_again
            title: Wait until it runs again
            wait: { targets: host, service: *consumer, until: result.running }
            timeout: 2m

  # Success means that the lag is gone, not only that a process is running.
  - id: catches_up
    title: Wait until the group has caught up
    wait: { targets: asked, kafka_group: *group, until: result.lag <= acceptable_lag, every: 1m, consecutive: 3 }
    timeout: parameters.catch_up
  - finish: { outcome: succeeded, message: "Group ${{ parameters.group }} has caught up after ${{ run.elapsed }}." }
