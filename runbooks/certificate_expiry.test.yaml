# yaml-language-server: $schema=../schemas/test.schema.json
tests: certificate_expiry.yaml

given:
  cluster: { nodes: { web1: { roles: tls }, web2: { roles: tls } } }
  answers: [{ tls: tls, days_left: 30 }]
  start: { at: 10s }

cases:
  - case: certificates with enough days left cause no notification
    expect: { outcome: not_needed, notices: [] }

  - case: the days left decide the severity
    table:
      - row: 29 days
        answers: [{ tls: tls, on: web2, days_left: 29, from: 1s }]
        expect: { notices: [{ severity: warning, says: "Expiring: web2 (29 days left)." }] }
      - row: 7 days
        answers: [{ tls: tls, on: web2, days_left: 7, from: 1s }]
        expect: { notices: [{ severity: warning }] }
      - row: 6 days
        answers: [{ tls: tls, on: web2, days_left: 6, from: 1s }]
        expect: { notices: [{ severity: critical, says: web2 (6 days left) }] }
      - row: expired
        answers: [{ tls: tls, on: web2, days_left: -1, trusted: false, from: 1s }]
        expect: { notices: [{ severity: critical, says: web2 }] }
    expect: { outcome: escalated, commands: [] }

  - case: an untrusted certificate is reported
    answers: [{ tls: tls, on: web1, trusted: false, from: 1s }]
    expect: { outcome: escalated, notices: [{ severity: warning, says: "Not trusted or not checked: web1" }] }

  - case: an unreachable server is reported, and hides nothing
    timeline: [{ at: 1s, cut: web1 }]
    table:
      - row: the other certificate is fine
        expect: { notices: [{ severity: warning, says: "not checked: web1" }] }
      - row: the other certificate expires
        answers: [{ tls: tls, on: web2, days_left: 2, from: 1s }]
        expect: { notices: [{ severity: critical, says: web2 (2 days left) }] }
    expect: { outcome: escalated }

  - case: an inventory without such servers is reported
    cluster: { nodes: { web1: { roles: web }, web2: { roles: web } } }
    expect: { outcome: failed, notices: [The certificates were not checked] }

cannot_be_walked:
  - step: every_certificate_is_trusted_and_has_enough_days
    on: unknown
    because: the guard before it has read the same certificates
