runbook: release
title: Release version 2
targets:
  servers: { role: web }
report_to: [oncall]
steps:
  - title: Update each server
    for_each: { as: server, in: servers }
    steps:
      - title: Stop nginx
        run: { targets: server, service: web, do: stop }
      - title: Install the release
        run: { targets: server, command: [webctl, install, "2"], effect: changes }
      - title: Start nginx
        run: { targets: server, service: web, do: start }
        verify: { http: { port: main, path: /health }, expect: result.status == 200, every: 1s }
