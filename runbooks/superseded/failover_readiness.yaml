# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Checks that clients could be moved from one cluster to another. It changes nothing, does not contact the cluster that
# they would leave, and reports all problems at once.
#
# This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
runbook: failover_readiness
title: Check the preconditions for moving clients to another cluster
severity: warning
owner: kafka-platform

parameters:
  source: { type: string, description: The cluster or datacenter that clients would leave }
  destination: { type: string, description: The cluster or datacenter that they would move to }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs }

targets:
  source_brokers: { role: kafka_broker, cluster: "${{ parameters.source }}" }
  destination_brokers: { role: kafka_broker, cluster: "${{ parameters.destination }}" }

deadline: 30m

steps:
  - id: prepare
    set:
      source_servers: "source_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')"
      destination_servers: "destination_brokers.map(n, n.host + ':' + string(n.ports.broker)).join(',')"

  - id: probe_destination
    probe: { targets: destination_brokers, kafka: { ask: [metadata, replication] } }
    timeout: 30s
  - id: note_destination
    set:
      broker_problems: >-
        steps.probe_destination.results.map(r, r.problem != '' ? r.target.name + ': ' + r.problem
        : !r.serving ? r.target.name + ' is not serving'
        : r.offline + r.under_replicated > 0 ? parameters.destination + ' has offline or under-replicated partitions' : '')

  - id: coordinator
    call: { runbook: failover_coordinator, with: { action: "'status'", datacenter: parameters.source } }
    if_failed: note_coordinator
  - id: note_coordinator
    set: { coordinator_problem: "steps.coordinator.succeeded ? '' : run.reason" }

  - id: fence
    call:
      runbook: "builtin:failover_fence"
      with: { action: "'ready'", datacenter: parameters.source, brokers: source_servers, site_folder: parameters.site_folder }
    if_failed: note_fence
  - id: note_fence
    set: { fence_problem: "steps.fence.succeeded ? '' : run.reason" }

  - id: mirror
    call: { runbook: "builtin:failover_mirror", with: { action: "'ready'", datacenter: parameters.destination } }
    if_failed: note_mirror
  - id: note_mirror
    set: { mirror_problem: "steps.mirror.succeeded ? '' : run.reason" }

  - id: consumers
    call:
      runbook: "builtin:failover_clients"
      with:
        clients: "'consumers'"
        datacenter: parameters.destination
        bootstrap_servers: destination_servers
        site_folder: parameters.site_folder
    if_failed: note_consumers
  - id: note_consumers
    set: { consumer_problem: "steps.consumers.outcome in ['succeeded', 'not_needed'] ? '' : run.reason" }

  - id: producers
    call:
      runbook: "builtin:failover_clients"
      with:
        clients: "'producers'"
        datacenter: parameters.destination
        bootstrap_servers: destination_servers
        site_folder: parameters.site_folder
    if_failed: summarize
  - id: summarize
    set:
      problems: >-
        (broker_problems + [coordinator_problem, fence_problem, mirror_problem, consumer_problem,
        steps.producers.outcome in ['succeeded', 'not_needed'] ? '' : run.reason]).filter(p, p != '').distinct()
  - id: decide
    choose:
      - when: size(problems) == 0
        next: ready
      - otherwise: not_ready
  - id: ready
    finish: { outcome: succeeded, message: "clients can move to ${{ parameters.destination }}" }
  - id: not_ready
    finish: { outcome: failed, message: "${{ problems.join('; ') }}" }
