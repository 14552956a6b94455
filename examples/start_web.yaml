runbook: start_web
targets:
  servers: { role: web }
steps:
  - id: ask
    approve: { from: ["role:sre"], message: "Start the stopped servers?", timeout: 15m, on_timeout: refused }
  - id: start
    run: { targets: "servers.filter(n, n.health == 'down')", service: nginx, do: start }
    verify: { tcp: { port: 443 }, expect: result.open }
  - id: report
    notify: { channels: [oncall], message: The stopped servers are running again. }
on_failure:
  - id: page
    notify: { channels: [oncall], severity: critical, message: "Failed: ${{ run.reason }}" }
