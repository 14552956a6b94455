# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Behaves like systemd's Restart=always.
runbook: consumer_lag
parameters:
  group: { type: string }
targets: { mirrors: { role: consumer } }
steps:
  - id: start_it
    run: { targets: mirrors, service: consumer, do: start }
    timeout: 1m
    max_visits: 200
    if_failed: rest
  - id: rest
    pause: 30s
    max_visits: 200
  - id: is_it_running
    probe: { targets: mirrors, ssh: { command: [systemctl, is-active, mirror] } }
    max_visits: 200
  - id: again
    max_visits: 200
    choose:
      - when: steps.is_it_running.results.all(r, r.exit_status == 0)
        next: done
      - otherwise: start_it
      - if_unknown: start_it
  - id: done
    finish: { outcome: succeeded }
