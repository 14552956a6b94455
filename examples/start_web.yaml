runbook: start_web
targets:
  servers: { role: web }
report_to: [oncall]
steps:
  - title: Start the stopped servers?
    approve: { from: ["role:sre"], message: "Some web servers are down.", timeout: 15m, on_timeout: refused }
  - title: Start nginx
    run: { targets: "servers.filter(n, n.health == 'down')", service: nginx, do: start }
    verify: { tcp: { port: 443 }, expect: result.open }
  - finish: { outcome: succeeded, message: The stopped servers are running again. }
