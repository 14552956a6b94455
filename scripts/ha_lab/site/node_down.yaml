# The runbook of the probe benchmark, whose daemons evaluate one condition over all nodes.
runbook: node_down
targets:
  fleet: { role: fleet }
triggers:
  - condition: fleet.exists(n, n.health == 'down')
    for: 30s
autonomy: observe
steps:
  - id: done
    finish: { outcome: succeeded }
