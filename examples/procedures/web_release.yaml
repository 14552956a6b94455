# After the rolling update of Ansible's lamp_haproxy example.
runbook: web_release
title: Release a version to the web servers behind HAProxy
parameters:
  version: { type: string }
settings:
  web_root: { type: string, default: /srv/www }
targets:
  web: { role: web }
  balancers: { role: lb }
report_to: [oncall]
steps:
  - title: Update each web server
    for_each: { as: server, in: web }
    steps:
      - id: mute
        run: { targets: server, command: [alerts, mute], effect: changes }
        cleanup:
          run: { command: [alerts, unmute], effect: changes }
      - id: drain
        title: Take it out of every balancer
        run: { targets: balancers, command: [lbctl, disable, "app/${{ server.name }}"], effect: changes, drains: server }
        cleanup:
          run: { command: [lbctl, enable, "app/${{ server.name }}"], effect: changes, returns: server }
          require: server.serving
      - id: deploy
        file: { targets: server, path: "${{ settings.web_root }}/${{ target.name }}/version", content: "${{ parameters.version }}\n" }
      - id: restart
        when: steps.deploy.outputs.changed
        run: { targets: server, service: nginx, do: restart }
      - id: serves
        title: Wait until it serves the version
        wait: { targets: server, http: { port: main, path: /version }, until: result.status == 200 && result.body.trim() == parameters.version, every: 1s }
        timeout: 80s
