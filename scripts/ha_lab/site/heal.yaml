# The runbook of the demo and the takeover benchmark.
runbook: heal
parameters:
  incident: { type: string }
targets:
  server: { nodes: [web1] }
triggers:
  - alert: WebServerStuck
    parameters: { incident: incident }
autonomy: automatic
steps:
  - id: drain
    run:
      targets: server
      command: [./record, "${{ parameters.incident }}", drain, "${{ run.id }}", "0"]
      effect: changes
  - id: restart
    run:
      targets: server
      command: [./record, "${{ parameters.incident }}", restart, "${{ run.id }}", "2"]
      effect: changes
  - id: enable
    run:
      targets: server
      command: [./record, "${{ parameters.incident }}", enable, "${{ run.id }}", "0"]
      effect: changes
