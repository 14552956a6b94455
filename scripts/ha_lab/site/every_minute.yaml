# The runbook of the story 'cron'.
runbook: every_minute
targets:
  server: { nodes: [web1] }
triggers:
  - cron: "* * * * *"
autonomy: automatic
steps:
  - id: tick
    run:
      targets: server
      command: [./record, "${{ run.id }}", tick, "${{ run.id }}", "1"]
      effect: changes
