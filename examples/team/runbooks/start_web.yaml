runbook: start_web
title: Start a web server that is down
parameters:
  node: { type: node, role: web }
targets:
  servers: { role: web }
triggers:
  - for_each: { as: server, in: servers }
    condition: server.health == 'down'
    parameters: { node: server }
    for: 5s
    limit: 6 per 24h
autonomy: approve
locks: ["${{ parameters.node.name }}"]
deadline: 1h
report_to: [oncall]
steps:
  - title: Start the server
    run: { targets: parameters.node, service: web, do: start }
    verify: { http: { port: main, path: /health }, expect: result.status == 200, every: 1s }
