runbook: drill
title: Practise the loss of a server
severity: critical
targets:
  server: { nodes: [web1] }
report_to: [oncall]
if_failed: escalate
steps:
  - id: ask_first
    title: Begin the drill?
    approve:
      message: Restart web1 as a drill?
      from: [role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: restart_server
    title: Restart nginx
    run: { targets: server, service: web, do: restart }
    verify: { http: { port: main, path: /health }, expect: result.status == 200 }
