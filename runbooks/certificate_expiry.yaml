# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Reads the certificates that the servers present, and warns of those that expire soon, are not trusted or cannot be
# read. It changes nothing.
runbook: certificate_expiry
title: Warn of TLS certificates that expire soon
severity: warning

settings:
  certificate_warning_days: { type: int, default: 30, description: A certificate with fewer days left causes a warning }
  certificate_critical_days: { type: int, default: 7, description: A certificate with fewer days left causes a critical notification }

targets:
  servers: { role: tls }

triggers:
  - cron: "0 9 * * *"
    catch_up: once
autonomy: automatic
deadline: 10m

assume:
  nodes: { servers: 2 }
properties:
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 15m }
  - possible: { ends: not_needed }

steps:
  - id: look
    probe: { targets: servers, tls: { port: tls } }
    timeout: 10s
  - id: findings
    set:
      # 'problem' is always known, so a server that does not answer hides nothing about the others.
      problems: >-
        steps.look.results.filter(r, r.problem != '' || !r.trusted)
        .map(r, r.target.name + (r.problem != '' ? ' (' + r.problem + ')' : ''))
      expiring: >-
        steps.look.results.filter(r, r.problem == '' && r.days_left < settings.certificate_warning_days)
        .sortBy(r, r.days_left).map(r, '%s (%d days left)'.format([r.target.name, r.days_left]))
  - id: how_urgent
    choose:
      - when: steps.look.results.exists(r, r.days_left < settings.certificate_critical_days)
        next: urgent
      - when: steps.look.results.all(r, r.trusted && r.days_left >= settings.certificate_warning_days)
        next: not_needed
      - otherwise: warn
      - if_unknown: warn

  - id: urgent
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        A certificate has expired or has fewer than ${{ settings.certificate_critical_days }} days left.
        ${{ size(expiring) > 0 ? 'Expiring: ' + expiring.join(', ') + '.' : '' }}
        ${{ size(problems) > 0 ? 'Not trusted or not checked: ' + problems.join(', ') + '.' : '' }}
    next: reported
  - id: warn
    notify:
      channels: [oncall]
      severity: warning
      message: >-
        Some certificates need attention.
        ${{ size(expiring) > 0 ? 'Expiring: ' + expiring.join(', ') + '.' : '' }}
        ${{ size(problems) > 0 ? 'Not trusted or not checked: ' + problems.join(', ') + '.' : '' }}
  - id: reported
    finish: { outcome: escalated, message: some certificates need attention }

  - id: not_needed
    finish: { outcome: not_needed, message: "every certificate has at least ${{ settings.certificate_warning_days }} days left" }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: warning, message: "The certificates were not checked: ${{ run.reason }}" }
