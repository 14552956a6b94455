# The configuration of the fixtures that need no cluster. Nothing listens on the nodes' port.
cluster:
  name: fixture
  kafka_brokers:
    - { name: kafka1, host: 127.0.0.1, port: 1, id: 1, ssh: &ssh { port: 1, user: fixture, host_key: "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIABn5b5iz+gTRPzGmAZJGMHOpi/5jAvHDu1TPnlNw6ft" } }
    - { name: kafka2, host: 127.0.0.2, port: 1, id: 2, ssh: *ssh }
ssh: { identity_file: /nonexistent/id_ed25519 }
people:
  - { name: operator, unix_user: "${FIXTURE_USER}" }
  - { name: dana, roles: [sre] }
  - { name: lin, roles: [sre] }
security: { speak_for_others: true }
notifications:
  channels:
    oncall: { kind: file, path: "${FIXTURE_DIRECTORY}/notices.jsonl" }
    hook: { kind: webhook, url: "http://${FIXTURE_HOOK}/" }
store: { folder: "${FIXTURE_DIRECTORY}/store" }
monitoring: { interval: 1s, timeout: 500ms }
watch: { report_after: 1s, channels: [oncall, hook], ask: { from: ["role:sre"] } }
http:
  listen: "${FIXTURE_LISTEN}"
  alertmanager: { open: true }
  webhooks: { deploy: { token: "${FIXTURE_TOKEN}" } }
