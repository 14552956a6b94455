# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: repair_service
title: Start a crashed service, or restart a hung one
severity: warning
description: |
  Repairs the service of one node of any role that has a service and a monitor. It starts a crashed service, restarts a
  hung one, lets a young process finish starting, and asks about a service that was stopped. The repair counts only if
  the node's monitors still see it serving after a settling time.

parameters:
  node: { type: node, description: The node to repair }
  start_time: { type: duration, default: 5m, description: How long a new process may take until it serves }
  settle_time: { type: duration, default: 30s, description: How long the node must keep serving for the repair to count }

targets:
  servers: { has_service: true }

define:
  first: steps.first_reading.results[0]
  service: steps.read_service.results[0]
  # The daemon has already given a hung process its start time, so in its runs only a successor of that process is young.
  is_judged: run.unattended || run.start_approved && parameters.node.hung
  is_young: >-
    first.state == 'starting'
    || first.running && first.uptime < (is_judged ? duration('30s') : parameters.start_time)

# The daemon decides from the node's history whether this runbook may start without an approval. Kafka and ZooKeeper
# have restart_service, which checks their data first.
triggers:
  - title: A service is down
    for_each: &others
      as: node
      in: servers.filter(n, !n.roles.exists(r, r in ['kafka_broker', 'kraft_controller', 'zookeeper']))
    condition: node.health == 'down'
    parameters: { node: node.name }
    for: 5s
  - title: A service hangs
    for_each: *others
    condition: node.hung
    parameters: { node: node.name }
    for: 30s                               # a pause for garbage collection is shorter
    limit: 6 per 24h
autonomy: approve
deadline: 1h
fresh: 2s
locks: [{ name: repair_service, sharing: yields }]

properties:
  - before: { first: read_service, then: start }
  - before: { first: read_service, then: restart }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 1h5m }      # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - id: first_reading
    title: Ask the service manager
    probe: { targets: parameters.node, service: {} }
    timeout: 30s
  - title: Is the process still starting?
    if: is_young
    then:
      - id: let_it_start
        title: Give it time to start
        wait:
          targets: parameters.node
          service: {}
          until: parameters.node.serving || !(result.state in ['starting', 'running'])
          every: 2s
        timeout: parameters.start_time
        if_timed_out: continue
    if_unknown: continue
  - title: Is the node serving?
    if: parameters.node.serving
    then:
      - finish: { outcome: not_needed, message: "${{ parameters.node }} is serving" }
    if_unknown: continue                   # a hung node has no known health

  - id: read_service
    title: Read the state of the service
    probe: { targets: parameters.node, service: {} }
    timeout: 30s
  # The approver of a triggered start was told why the daemon would not act alone, and is not asked again.
  - title: Is the service running?
    if: service.running
    then:
      - title: Does the restart need a confirmation?
        if: "!run.start_approved && (run.unattended ? is_young : !parameters.node.hung)"
        then:
          - id: confirm_restart
            title: Restart a service that is running?
            confirm:
              message: >-
                The service of ${{ parameters.node }} is running, but does not serve${{
                parameters.node.problem == '' ? '' : ': ' + parameters.node.problem }}.
                A restart does not help if the cause is elsewhere, such as in a database. If you confirm, it is restarted.
              timeout: 15m
              channels: [oncall]
            if_failed:
              escalate: "${{ parameters.node }} was not restarted: ${{ run.reason }}"
        if_unknown: confirm_restart
      - id: restart
        title: Restart the service
        run: { targets: parameters.node, service: own, do: restart }
        timeout: 10m
    else:
      - title: May an operator have stopped it?
        if: "!run.start_approved && !(service.state in ['crashed', 'crash_loop', 'start_limit'])"
        then:
          - id: confirm_start
            title: Start a service that did not crash?
            confirm:
              message: |
                An operator may be working on ${{ parameters.node }}: ${{ service.cause }}
                Check that the service may run. If you confirm, it is started.
              timeout: 15m
              channels: [oncall]
            if_failed:
              severity: warning
              escalate: "${{ parameters.node }} was not started, because an operator may have stopped it: ${{ run.reason }}"
        if_unknown: confirm_start
      - id: start
        title: Start the service
        run: { targets: parameters.node, service: own, do: start }
        timeout: 10m
    if_unknown:
      escalate: "No action taken on ${{ parameters.node }}: ${{ service.problem }}"

  - id: serves
    title: Wait until the node serves
    wait:
      targets: parameters.node
      service: {}
      until: parameters.node.serving
      abort_if: result.state in ['crashed', 'crash_loop', 'start_limit']
      every: 2s
    timeout: parameters.start_time
  - title: Let the service settle
    pause: parameters.settle_time
  - id: still_serves
    title: Check that it is still serving
    wait: { targets: parameters.node, service: {}, until: parameters.node.serving, every: 2s }
    timeout: 15s
  - finish:
      outcome: succeeded
      message: >-
        ${{ parameters.node }} is serving again${{ run.unattended ? ', without an approval' : '' }}.
        The fault: ${{ service.running ? 'its service was running, but did not serve' : service.cause }}
