runbook: start_web
targets:
  servers: { role: web }
triggers:
  - { condition: "servers.exists(n, n.health == 'down')", for: 30s }
autonomy: approve                  # ask before the trigger starts a run
locks: [web]                       # run only one runbook with this lock at a time
report_to: [oncall]
steps:
  - title: Start nginx
    run: { targets: "servers.filter(n, n.health == 'down')", service: nginx, do: start }
    verify: { tcp: { port: main }, expect: result.open }
