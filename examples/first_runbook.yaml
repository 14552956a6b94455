# A first runbook: after an approval, start the lab's ZooKeeper members that are down, one at a time.
# docs/write-runbooks/writing.md explains it.
runbook: first_runbook
title: Start the members that are down

targets:
  ensemble: { role: zookeeper }

define:
  down: steps.look.results.filter(r, !r.answered).map(r, r.target)

report_to: [oncall]
steps:
  # A member that refuses the connection is down; one that times out is unknown.
  - id: look
    title: Check every member before changing anything
    probe: { targets: ensemble, zookeeper: { ask: [srvr] } }

  - title: Is every member serving?
    if: steps.look.results.all(r, r.serving)
    then:
      - finish: { outcome: not_needed, message: every member is serving }

  # If a condition is unknown, the run escalates and takes no action.
  - id: is_any_down
    title: A member is down
    ensure: size(down) > 0
    else: "No action taken: the members are running but not serving, so a start would not help."

  - id: may_i
    title: Start the members that are down?
    approve:
      message: Start ${{ down }} of ${{ cluster.name }}?
      from: [role:sre]
      timeout: 15m
      on_timeout: refused
    if_refused: { escalate: "No action taken: ${{ run.reason }}" }

  - id: start_each
    title: Start each member
    for_each: { as: node, in: down }
    steps:
      - id: start
        title: Start the member
        run: { targets: node, service: zookeeper, do: start }
        timeout: 1m
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: serves
        title: Wait until it serves
        wait: { targets: node, zookeeper: { ask: [srvr] }, until: result.serving, every: 1s, consecutive: 3 }
        timeout: 1m

  - finish:
      outcome: succeeded
      message: The started members of ${{ cluster.name }} are serving again after ${{ run.elapsed }}
