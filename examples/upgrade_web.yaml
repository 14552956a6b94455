# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: upgrade_web
title: Upgrade the web servers, one at a time
targets:
  servers: { role: web }
report_to: [oncall]
steps:
  - id: announce
    title: Announce the upgrade
    confirm:
      message: Post the maintenance notice on the status page, and enter the change ticket.
      inputs:
        ticket: { type: string, description: The change ticket }
      timeout: 1h

  - id: each
    title: Upgrade each server
    for_each: { as: server, in: servers }
    steps:
      - id: drain
        title: Drain the server
        run: { targets: server, command: [lbctl, drain], effect: changes, drains: server }
        cleanup:
          run: { command: [lbctl, undrain], effect: changes, returns: server }
          # A server that is down stays drained, and the run escalates.
          require: server.health == 'up'
      - id: upgrade
        title: Upgrade the site
        run:
          targets: server
          command: [upgrade-site, --ticket, "${{ steps.announce.inputs.ticket }}"]
          effect: changes
        timeout: 5m
        if_failed: { ask: [role:sre], timeout: 30m }
