# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: restart_http_service
title: Restart the web service of one node, and check that it stays healthy
severity: warning
description: |
  Restarts the web service of one node if it refuses connections or answers with a server error. The repair counts only
  if the service is still healthy after a settling time, so that a crash loop is not reported as a success.
  The runbook lets a young process finish starting, and asks before it starts a service that was stopped or restarts one
  that hangs.

parameters:
  node: { type: string, description: The name of the node in the configuration }
  settle_time:
    type: duration
    default: 30s
    description: How long the service must stay healthy for the repair to count
  start_time: { type: duration, default: 5m, description: How long a new process may take until it is healthy }

settings:
  web_health_path: { type: string, default: /health, description: The path that answers with a status below 400 while the service is healthy }

targets:
  web: { role: web }
  chosen: { role: web, nodes: ["${{ parameters.node }}"] }

define:
  first: steps.first_reading.results[0]
  service: steps.read_service.results[0]

triggers:
  - title: A web server is down
    for_each: { as: server, in: web }
    condition: server.health == 'down'
    parameters: { node: server.name }
    for: 30s                               # give the node's service manager time to restart it
    cooldown: 10m
    limit: 6 per 24h
  - title: A web server hangs
    for_each: { as: server, in: web }
    condition: server.hung
    parameters: { node: server.name }
    for: 30s
    cooldown: 10m
    limit: 6 per 24h
autonomy: approve
deadline: 1h
locks: [{ name: web, sharing: yields }]

properties:
  - before: { first: look, then: restart }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 1h5m }      # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

report_to: [oncall]
steps:
  - id: look
    title: Check the service
    probe: { targets: chosen, expect_targets: 1, http: &health { port: main, path: "${{ settings.web_health_path }}" } }
    timeout: 10s
  - title: Does the service answer without a server error?
    if: steps.look.results.all(r, r.answered && r.status < 500)
    then:
      - title: The health check is valid   # a restart does not fix a wrong path or a missing login
        ensure: steps.look.results.all(r, r.status < 400)
        else:
          severity: warning
          escalate: >-
            ${{ parameters.node }} was not restarted: ${{ settings.web_health_path }} answers with the status
            ${{ steps.look.results[0].status }}. Check the setting web_health_path.
      - finish: { outcome: not_needed, message: "${{ parameters.node }} is healthy" }
    if_unknown: continue                   # a service that does not answer is restarted only after a confirmation

  - id: first_reading
    title: Ask the service manager for the age of the process
    probe: { targets: chosen, service: { name: web } }
    timeout: 30s
  - title: Is the process still starting?
    if: >-
      (first.state == 'starting' || first.running && first.uptime < parameters.start_time)
      && !(run.start_approved && chosen[0].hung)
    then:
      - id: let_it_start
        title: Give it time to start
        wait: { targets: chosen, http: *health, until: result.status < 400, every: 2s }
        timeout: "first.running ? parameters.start_time - first.uptime : parameters.start_time"
        if_timed_out: continue
      - title: Has it started?
        if: steps.let_it_start.succeeded
        then:
          - finish: { outcome: not_needed, message: "${{ parameters.node }} has finished starting" }
    if_unknown: continue                   # only systemd and container engines know the age of a process
  - id: read_service
    title: Ask the service manager why it is down
    probe: { targets: chosen, service: { name: web } }
    timeout: 30s
  - id: has_answered
    title: The service has answered or refused the connection
    ensure: steps.look.results.all(r, r.answered || !r.answered)
    if_unknown:
      - title: Its host answers
        ensure: service.running
        else: &unknown
          escalate: >-
            ${{ parameters.node }} was not restarted: its state is unknown (${{ steps.look.results[0].problem }}). The
            service may be stuck, overloaded or unreachable.
        if_unknown: *unknown
      - id: confirm_restart
        title: Restart a service that hangs?
        when: "!run.start_approved"
        confirm:
          message: |
            The web service on ${{ parameters.node }} is running, but does not answer: ${{ steps.look.results[0].problem }}
            It may only be overloaded, or waiting for another service. If you confirm, it is restarted.
          timeout: 15m
          channels: [oncall]
        if_failed:
          escalate: "${{ parameters.node }} hangs, and was not restarted: ${{ run.reason }}"
        next: restart
  - title: Was the service stopped?
    if: steps.read_service.results.exists(r, r.state in ['stopped', 'stopping'])
    then:
      - id: confirm_start
        title: Start a service that did not crash?
        confirm:
          message: |
            An operator may be working on ${{ parameters.node }}: ${{ steps.read_service.results[0].cause }}
            Check that the service may run. If you confirm, it is started.
          timeout: 15m
          channels: [oncall]
        if_failed:
          severity: warning
          escalate: "${{ parameters.node }} was not started, because an operator may have stopped it: ${{ run.reason }}"
    # selfheal: allow RB0460 because the service is known to be unhealthy, and a status command cannot distinguish a stop from a crash
    if_unknown: continue

  - id: restart
    title: Restart the service
    run: { targets: chosen, service: web, do: restart }
    timeout: 2m
    verify: { http: *health, expect: result.status < 400 }
  - title: Let the service settle
    pause: parameters.settle_time
  - id: still_healthy
    title: Check that it is still healthy
    wait: { targets: chosen, http: *health, until: result.status < 400, every: 2s }
    timeout: 10s
  - finish: { outcome: succeeded, message: "The web service on ${{ parameters.node }} was restarted and is healthy." }
