runbook: upgrade
title: Upgrade a server
targets:
  server: { nodes: [web3] }
report_to: [oncall]
steps:
  - id: stop_server
    title: Stop nginx
    run: { targets: server, service: web, do: stop }
  - title: Run the installer, which should start nginx
    run: { targets: server, command: [webctl, install, "2"], effect: changes }
