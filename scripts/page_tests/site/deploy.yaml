runbook: deploy
title: Deploy a release
parameters:
  release: { type: string }
targets:
  servers: { role: web }
report_to: [oncall]
steps:
  - id: ask_first
    title: Deploy the release?
    approve:
      message: Deploy release ${{ parameters.release }}?
      from: [role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: each_server
    title: Update each server
    for_each: { as: server, in: servers }
    steps:
      - id: drain_server
        title: Drain the server
        run: { targets: server, command: [webctl, drain], effect: changes, drains: server }
        cleanup:
          run: { command: [webctl, undrain], effect: changes, returns: server }
          require: server.serving
      - id: install_release
        title: Install the release
        run: { targets: server, command: [webctl, install, "${{ parameters.release }}"], effect: changes }
      - id: stop_server
        title: Stop nginx
        run: { targets: server, service: web, do: stop }
      - id: start_server
        title: Start nginx
        run: { targets: server, service: web, do: start }
        verify: { http: { port: main, path: /health }, expect: result.status == 200, every: 1s }
