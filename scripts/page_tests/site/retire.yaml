runbook: retire
title: Retire a server
targets:
  server: { nodes: [web3] }
report_to: [oncall]
steps:
  - id: stop_server
    title: Stop nginx
    run: { targets: server, service: web, do: stop }
