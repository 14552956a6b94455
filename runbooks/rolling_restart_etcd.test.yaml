# yaml-language-server: $schema=../schemas/test.schema.json
tests: rolling_restart_etcd.yaml

given:
  cluster:
    roles: { etcd: { service: etcd, quorum: true } }
    nodes:
      etcd1: { roles: etcd, ports: { main: 2379 } }
      etcd2: { roles: etcd, ports: { main: 2379 } }
      etcd3: { roles: etcd, ports: { main: 2379 } }
  answers:
    - { ssh: etcd-role }
    - { ssh: etcd-role, on: etcd2, exit_status: 10 }
    - { ssh: etcdctl }
  durations: { start_member: 3s, stop_member: 1s, command: 500ms }
  start: { at: 10s }

cases:
  - case: every member is restarted, the leader last
    expect:
      outcome: succeeded
      commands: [{ etcd1: restart etcd }, { etcd3: restart etcd }, { etcd2: restart etcd }]
      notices: [{ severity: info, says: the leader last }, { severity: info, says: All 3 etcd members }]
      ends_within: 3m

  - case: a degraded cluster is not touched
    table:
      - row: a member is unhealthy
        answers: [{ ssh: etcd-role, exit_status: 1, stderr: "etcd3:2379 is unhealthy", from: 1s }]
      - row: a member is unreachable
        timeline: [{ at: 1s, cut: etcd3 }]
      - row: two members claim to lead
        answers: [{ ssh: etcd-role, on: etcd1, exit_status: 10, from: 1s }]
    expect:
      outcome: escalated
      commands: []
      notices: [{ severity: warning, says: No etcd member was restarted }]

  - case: the run stops at the first member that does not come back
    table:
      - row: its command fails
        commands: [{ on: etcd1, do: restart, fails: always }]
      - row: its command hangs
        commands: [{ on: etcd1, do: restart, hangs: always }]
      - row: it stays unhealthy
        answers: [{ ssh: etcdctl, exit_status: 1, from: 1s }]
      - row: another member fails during the pause
        timeline: [{ at: 30s, kill: etcd2 }]
        expect: { reason: "its requirement is not met: 2 of 3 nodes serving" }
    expect:
      outcome: failed
      commands: [{ etcd1: restart etcd }]
      notices: [..., { severity: critical, says: "Failed: etcd" }]

  - case: a cluster of two is not touched
    cluster: { nodes: { etcd3: { roles: web } } }
    expect: { outcome: failed, path: [look], commands: [] }

cannot_be_walked:
  - { step: roll, on: [skipped, refused], because: is_it_whole leads here only if every member's role is known }
