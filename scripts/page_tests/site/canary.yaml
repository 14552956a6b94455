runbook: canary
title: Try release 2 on one server
targets:
  server: { nodes: [web1] }
report_to: [oncall]
steps:
  - id: stop_server
    title: Stop nginx
    run: { targets: server, service: web, do: stop }
    undo:
      run: { service: web, do: start }
      verify: &serves { http: { port: main, path: /health }, expect: result.status == 200, every: 1s }
  - id: install_release
    title: Install the release
    run: { targets: server, command: [webctl, install, "2"], effect: changes }
    undo:
      run: { command: [webctl, install, "1"], effect: changes }
  - id: start_server
    title: Start nginx
    run: { targets: server, service: web, do: start }
    verify: *serves
    undo:
      run: { service: web, do: stop }
  - id: observe_release
    title: Observe the release
    pause: 30m
on_failure: undo
