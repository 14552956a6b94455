# yaml-language-server: $schema=../schemas/test.schema.json
tests: rolling_restart_zookeeper.yaml

given:
  cluster: { zookeeper: { zk1: {}, zk2: {}, zk3: {} } }
  durations: { start_member: 3s, stop_member: 1s, election: 500ms, command: 500ms, probe: 10ms, notice: 200ms }
  start: { at: 10s }

cases:
  - case: every member is restarted, the leader last
    seeds: 8
    expect:
      outcome: succeeded
      path: [look, ..., announce_start, roll, ..., still_whole, ...]
      # zk3 has the highest number, and so it leads.
      commands: [{ zk1: restart zookeeper }, { zk2: restart zookeeper }, { zk3: restart zookeeper }]
      notices: [{ to: oncall, severity: info, says: the leader last }, { severity: info, says: All 3 members }]
      ends_within: 3m

  - case: a degraded ensemble is not touched
    table:
      - row: a member is down
        timeline: [{ at: 1s, kill: zk2 }]
      - row: a member is unreachable
        timeline: [{ at: 1s, cut: zk2 }]
    expect:
      outcome: escalated
      commands: []
      notices: [{ severity: warning, says: No member of practice was restarted }]

  - case: the run stops at the first member that does not come back
    table:
      - row: its command fails
        commands: [{ on: zk2, do: restart, fails: always }]
        expect: { path: [..., "roll[1]/restart_member", escalate] }
      - row: its command hangs
        commands: [{ on: zk2, do: restart, hangs: always }]
        expect: { path: [..., "roll[1]/restart_member", escalate] }
      - row: it crashes again
        timeline: [{ at: 56s, kill: zk2 }]
        expect: { path: [..., "roll[1]/restart_member", "roll[1]/it_is_back", escalate] }
    expect:
      outcome: escalated
      commands: [{ zk1: restart zookeeper }, { zk2: restart zookeeper }]
      notices: [..., { severity: critical, says: "Stopped: zk2" }]

  - case: no member is restarted while another one is down
    timeline: [{ at: 30s, kill: zk3 }]
    expect:
      outcome: escalated
      path: [..., "roll[1]/restart_member", escalate]
      commands: [{ zk1: restart zookeeper }]
      reason: "its requirement is not met: 2 of 3 members serving"   # the runbook's own 'require' refuses before a guard rail does

  - case: a member that fails after the last restart is reported
    timeline: [{ at: 2m5s, kill: zk1 }]
    expect:
      outcome: escalated
      path: [..., roll, ..., still_whole, escalate]
      notices: [..., { severity: critical, says: Stopped at 'Check that every member serves }]

  - case: an inventory without an ensemble
    cluster: { zookeeper: 0, brokers: 1 }
    expect:
      outcome: failed
      path: [look]

cannot_be_walked:
  - { step: roll, on: [skipped, refused], because: is_it_whole leads here only if every member's mode is known }
