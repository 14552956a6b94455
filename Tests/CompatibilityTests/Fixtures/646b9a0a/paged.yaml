# The configuration of paged_daemon. During the recording, nothing listens on the port of db1.
cluster:
  name: fixture
  nodes:
    - { name: web1, host: 127.0.0.1, port: "${FIXTURE_WEB1}", roles: [web] }
    - { name: web2, host: 127.0.0.1, port: "${FIXTURE_WEB2}", roles: [web] }
    - { name: db1, host: 127.0.0.1, port: "${FIXTURE_DB1}", roles: [db] }
people:
  - { name: operator, unix_user: "${FIXTURE_USER}" }
  - { name: lin, roles: [sre] }
security: { speak_for_others: true }
notifications:
  channels:
    pager: { kind: pagerduty, routing_key: R0123456789abcdef0123456789abcde, url: "${FIXTURE_PAGER}/v2/enqueue" }
store: { folder: "${FIXTURE_DIRECTORY}/store" }
monitoring: { interval: 1s, timeout: 500ms, down_after: 1, up_after: 1 }
watch: { report_after: 1s, channels: [pager], manual: [runbooks/release.yaml, runbooks/question.yaml] }
http: { listen: "${FIXTURE_LISTEN}" }
