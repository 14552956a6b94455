# The runbook of the random histories. A command that was never sent is retried, and the limits exceed every clock jump.
runbook: approved_heal
parameters:
  incident: { type: string }
targets:
  web: { role: web }
triggers:
  - alert: NeedsApproval
    parameters: { incident: incident }
autonomy: automatic
steps:
  - id: prepare
    run:
      targets: web
      command: [./record, "${{ parameters.incident }}", prepare, "${{ run.id }}", "0.2"]
      effect: changes
    timeout: 6h
    retry: { within: 12h, initial: 500ms }
  - id: ask
    approve: { message: Repair the web servers?, from: ["role:sre"], needed: 2, timeout: 12h, on_timeout: refused }
  - id: repair
    run:
      targets: web
      command: [./record, "${{ parameters.incident }}", repair, "${{ run.id }}", "0.2"]
      effect: changes
    timeout: 6h
    retry: { within: 12h, initial: 500ms }
