# The first runbook of the tutorial, written with `choose` and jumps. Tests of reports and of coverage refer to its
# steps and its line numbers.
runbook: first_runbook
title: Start the members that are down

targets:
  ensemble: { role: zookeeper }

steps:
  # Probe before changing anything. A member that refuses the connection is down; one that times out is unknown.
  - id: look
    probe: { targets: ensemble, zookeeper: { ask: [srvr] } }

  - id: is_any_down
    choose:
      - when: steps.look.results.all(r, r.serving)
        next: not_needed
      - when: steps.look.results.exists(r, !r.answered)
        next: may_i
      - otherwise: hand_over               # they are running but not serving, so a start would not help
      - if_unknown: hand_over              # never act on an unknown state

  - id: may_i
    title: Start the members that are down?
    approve:
      message: "Start ${{ steps.look.results.filter(r, !r.answered).map(r, r.target) }} of ${{ cluster.name }}?"
      from: [role:sre]
      timeout: 15m
      on_timeout: refused
    if_refused: hand_over

  - id: start_each
    for_each:
      as: node
      in: steps.look.results.filter(r, !r.answered).map(r, r.target)
    steps:
      - id: start
        run: { targets: "[node]", service: zookeeper, do: start }
        timeout: 1m
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }

      - id: serves
        wait: { targets: "[node]", zookeeper: { ask: [srvr] }, until: result.serving, every: 1s, consecutive: 3 }
        timeout: 1m

  - id: announce
    notify: { channels: [oncall], message: "The started members of ${{ cluster.name }} are serving again after ${{ run.elapsed }}" }
  - id: done
    finish: { outcome: succeeded }

  - id: not_needed
    finish: { outcome: not_needed, message: every member is serving }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "No action taken: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

on_failure:
  - id: tell
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
