# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: failover_switch
title: Point the consumers and the producers at another cluster
description: |
  Writes the clients' keys in the coordinator, and moves the clients that do not read them. The caller must hold the
  failover lock.

  This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
severity: critical
owner: kafka-platform

parameters:
  datacenter: { type: string, description: The cluster that takes over or its datacenter }
  gradual: { type: bool, default: false, description: Whether the consumers move in three stages }
  share_pause: { type: duration, default: 10m, description: The pause between two stages }
  skip_unreachable: { type: bool, default: false, description: Whether a client that does not answer is left out }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs }

assume: { caller_notifies: true, summarized: [failover_clients] }

define:
  # A stage has the clients, and the percentage of them that has moved before and after it.
  at_once: "[[dyn('consumers'), 0, 100], ['producers', 0, 100]]"
  # The groups have their offsets by then, so producers need not wait for them.
  gradually: "[[dyn('producers'), 0, 100], ['consumers', 0, 10], ['consumers', 10, 50], ['consumers', 50, 100]]"

steps:
  - id: each_stage
    title: Switch the clients of each stage
    for_each: { as: stage, in: "parameters.gradual ? gradually : at_once" }
    steps:
      - id: write_key
        title: Write the clients' key
        run:
          local: true
          command: [selfheal, failover, switch, "${{ stage[0] }}", "${{ parameters.datacenter }}", "${{ stage[2] }}"]
          effect: changes
        timeout: 1m
      - id: move_clients
        title: Move the other clients
        call:
          runbook: failover_clients
          with:
            action: "'switch'"
            clients: string(stage[0])
            previous_share: int(stage[1])
            share: int(stage[2])
            datacenter: parameters.datacenter
            skip_unreachable: parameters.skip_unreachable
            site_folder: parameters.site_folder
      - title: Let these consumers catch up
        when: int(stage[2]) < 100
        pause: parameters.share_pause
