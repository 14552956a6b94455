runbook: migrate
title: Migrate the orders, and release version 2
targets:
  servers: { role: web }
  first: { nodes: [web1] }
report_to: [oncall]
on_failure: undo
steps:
  - title: Migrate the orders
    run: { targets: first, command: [webctl, export], effect: changes }
  - title: Update each server
    for_each: { as: server, in: servers }
    steps:
      - title: Stop nginx
        run: { targets: server, service: web, do: stop }
        undo:
          run: { service: web, do: start }
          verify: &serves { http: { port: main, path: /health }, expect: result.status == 200, every: 1s }
      - title: Install the release
        run: { targets: server, command: [webctl, install, "2"], effect: changes }
        undo:
          run: { command: [webctl, install, "1"], effect: changes }
      - title: Start nginx
        run: { targets: server, service: web, do: start }
        verify: *serves
        undo:
          run: { service: web, do: stop }
      - title: Try a checkout
        run: { targets: server, command: [webctl, checkout], effect: reads }
