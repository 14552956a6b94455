# Restarts the web servers behind HAProxy one at a time. If a restart fails, fix that server and run `selfheal retry RUN`.
runbook: roll_web
title: Restart the web servers one at a time
parameters:
  socket: { type: string, default: /run/haproxy/admin.sock }
targets:
  web: { role: web }
  balancer: { role: balancer }
report_to: [oncall]
steps:
  - id: each
    title: Restart each server
    for_each: { as: server, in: web }
    steps:
      - id: drain
        title: Drain the server
        run:
          targets: balancer
          script: echo "set server web/$SERVER state drain" | socat - "UNIX-CONNECT:$SOCKET"
          env: { SERVER: "${{ server.name }}", SOCKET: "${{ parameters.socket }}" }
          effect: changes
          drains: server
        cleanup:
          run:
            script: echo "set server web/$SERVER state ready" | socat - "UNIX-CONNECT:$SOCKET"
            env: { SERVER: "${{ server.name }}", SOCKET: "${{ parameters.socket }}" }
            effect: changes
            returns: server
          # A server that has not come back stays drained, and the run says so.
          require: server.serving
      - id: restart
        title: Restart the server
        run: { targets: server, service: web, do: restart }
        timeout: 5m
        verify: { http: { port: main, path: / }, expect: result.status == 200, every: 1s }
