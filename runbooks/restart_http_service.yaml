# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Restarts the web service of one node if it refuses connections or answers with a server error. The repair counts only
# if the service is still healthy after a settling time, so that a crash loop is not reported as a success.
runbook: restart_http_service
title: Restart the web service of one node, and check that it stays healthy
severity: warning

parameters:
  node: { type: string, description: The name of the node in the configuration }
  settle_time:
    type: duration
    default: 30s
    description: How long the service must stay healthy for the repair to count

settings:
  web_health_path: { type: string, default: /health, description: The path that answers with a status below 400 while the service is healthy }

targets:
  web: { role: web }
  chosen: { role: web, nodes: ["${{ parameters.node }}"] }

triggers:
  - for_each: { as: server, in: web }
    condition: server.health == 'down'
    parameters: { node: server.name }
    for: 30s                               # give the node's service manager time to restart it
    cooldown: 10m
    limit: 6 per 24h
autonomy: approve
deadline: 1h
locks: [web]

properties:
  - before: { first: look, then: restart }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 1h5m }      # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

steps:
  - id: look
    probe: { targets: chosen, expect_targets: 1, http: { port: main, path: "${{ settings.web_health_path }}" } }
    timeout: 10s
  - id: is_it_healthy
    choose:
      - when: steps.look.results.all(r, !r.answered || r.status >= 500)
        next: restart
      - when: steps.look.results.all(r, r.status < 400)
        next: not_needed
      - otherwise: wrong_request           # a restart does not fix a wrong path or a missing login
      - if_unknown: no_response

  - id: restart
    run: { targets: chosen, service: web, do: restart }
    timeout: 2m
    verify: { http: { port: main, path: "${{ settings.web_health_path }}" }, expect: result.status < 400 }
  - id: settle
    pause: parameters.settle_time
  - id: still_healthy
    wait:
      targets: chosen
      http: { port: main, path: "${{ settings.web_health_path }}" }
      until: result.status < 400
      every: 2s
    timeout: 10s
  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: "The web service on ${{ parameters.node }} was restarted and is healthy."
  - id: done
    finish: { outcome: succeeded }

  - id: not_needed
    finish: { outcome: not_needed, message: "${{ parameters.node }} is healthy" }

  - id: wrong_request
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        ${{ parameters.node }} was not restarted: ${{ settings.web_health_path }} answers with the status
        ${{ steps.look.results[0].status }}. Check the setting web_health_path.
    next: give_up
  - id: no_response
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        ${{ parameters.node }} was not restarted: its state is unknown (${{ steps.look.results[0].problem }}). The service
        may be stuck, overloaded or unreachable.
  - id: give_up
    finish: { outcome: escalated, message: "${{ parameters.node }} was not restarted" }

on_failure:
  - id: tell_failure
    notify:
      channels: [oncall]
      severity: critical
      message: "The restart of ${{ parameters.node }} failed at ${{ run.step }}: ${{ run.reason }}"
