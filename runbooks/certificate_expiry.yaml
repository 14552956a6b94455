# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: certificate_expiry
title: Warn of TLS certificates that expire soon
severity: warning
description: |
  Reads the certificates that the servers present, and warns of those that expire soon, are not trusted or cannot be
  read. It changes nothing.

settings:
  certificate_warning_days: { type: int, default: 30, description: A certificate with fewer days left causes a warning }
  certificate_critical_days: { type: int, default: 7, description: A certificate with fewer days left causes a critical notification }

targets:
  servers: { role: tls }

define:
  certificates: steps.look.results
  # 'problem' is always known, so a server that does not answer hides nothing about the others.
  untrusted: >-
    certificates.filter(r, r.problem != '' || !r.trusted)
    .map(r, r.target.name + (r.problem != '' ? ' (' + r.problem + ')' : ''))
  expiring: >-
    certificates.filter(r, r.problem == '' && r.days_left < settings.certificate_warning_days)
    .sortBy(r, r.days_left).map(r, '%s (%d days left)'.format([r.target.name, r.days_left]))
  findings: >-
    ((size(expiring) > 0 ? 'Expiring: ' + expiring.join(', ') + '. ' : '')
    + (size(untrusted) > 0 ? 'Not trusted or not checked: ' + untrusted.join(', ') + '.' : '')).trim()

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

report_to: [oncall]
steps:
  - id: look
    title: Read the certificates
    probe: { targets: servers, tls: { port: tls } }
    timeout: 10s
    if_failed:
      - finish: { outcome: failed, severity: warning, message: "The certificates were not checked: ${{ run.reason }}" }
  - title: No certificate is about to expire
    ensure: certificates.all(r, r.days_left >= settings.certificate_critical_days)
    else: A certificate has expired or has fewer than ${{ settings.certificate_critical_days }} days left. ${{ findings }}
    if_unknown: &warn { escalate: "Some certificates need attention. ${{ findings }}", severity: warning }
  - title: Every certificate is trusted and has enough days left
    ensure: certificates.all(r, r.trusted && r.days_left >= settings.certificate_warning_days)
    else: *warn
    if_unknown: *warn
  - finish:
      outcome: not_needed
      message: every certificate has at least ${{ settings.certificate_warning_days }} days left
