runbook: deploy
title: Release a version, one server at a time
parameters:
  version: { type: string, pattern: '\d+\.\d+' }
settings:
  web_root: { type: string, default: /srv }
targets:
  servers: { role: web }
report_to: [oncall]
# After a failure or `cancel --undo`, each server is drained, restored, restarted, checked and returned in turn.
on_failure: undo
steps:
  - title: Update each server
    for_each: { as: server, in: servers }
    steps:
      - title: Drain the server
        run: { targets: server, command: [lbctl, drain], effect: changes, drains: server }
        undo:
          run: { command: [lbctl, undrain], effect: changes, returns: server }
          require: server.serving
      - title: Install the version
        file: { targets: server, path: "${{ settings.web_root }}/${{ target.name }}/www/version", content: "${{ parameters.version }}\n" }
      - title: Restart the server
        run: { targets: server, service: web, do: restart }
        verify: { http: { port: main, path: /health }, expect: result.status == 200, every: 1s }
        undo:
          run: { service: web, do: restart }
          verify: { http: { port: main, path: /health }, expect: result.status == 200, every: 1s }
      - title: Return the server
        run: { targets: server, command: [lbctl, undrain], effect: changes, returns: server }
        undo:
          run: { command: [lbctl, drain], effect: changes, drains: server }
