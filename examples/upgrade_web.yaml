# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: upgrade_web
title: Upgrade the web servers, one at a time
targets:
  servers: { role: web }
steps:
  - id: announce
    title: Announce the upgrade
    confirm:
      message: Post the maintenance notice on the status page, and enter the change ticket.
      inputs:
        ticket: { type: string, description: The change ticket }
      timeout: 1h

  - id: each
    for_each: { as: server, in: servers }
    steps:
      - id: drain
        run: { targets: "[server]", command: [lbctl, drain], effect: changes }
        cleanup:
          run: { command: [lbctl, undrain], effect: changes }
          # A server that is down stays drained, and the run escalates.
          require: server.health == 'up'
      - id: upgrade
        run:
          targets: "[server]"
          command: [upgrade-site, --ticket, "${{ steps.announce.inputs.ticket }}"]
          effect: changes
        timeout: 5m
        if_failed: { ask: [role:sre], timeout: 30m }

on_failure:
  - id: tell
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
