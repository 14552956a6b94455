# yaml-language-server: $schema=../schemas/test.schema.json
tests: reboot_host.yaml

given:
  cluster: { nodes: { web1: { roles: web } } }
  parameters: { node: web1 }
  answers:
    - { ssh: boot-id, stdout: first }
    - { ssh: boot-id, stdout: second, from: 2m }
    - { ssh: is-ready, exit_status: 1 }
    - { ssh: is-ready, exit_status: 0, from: 3m }
  start: { at: 10s }

cases:
  - case: the host is rebooted, and the run waits until it is ready
    expect:
      outcome: succeeded
      commands: [{ web1: sh -c systemctl reboot }]
      notices: [{ severity: info, says: web1 was rebooted }]
      ends_after: 2m50s

  - case: a reboot that ends its own connection is confirmed by the new boot id
    commands: [{ step: reboot, doubtful: always }]
    expect: { outcome: succeeded, commands: [{ web1: sh -c systemctl reboot }] }

  - case: a host with an unrelated failed unit is ready once its node serves
    answers: [{ ssh: is-ready, exit_status: 1, stdout: degraded, from: 3m }]
    expect: { outcome: succeeded, commands: [{ web1: sh -c systemctl reboot }] }

  - case: nothing is done
    table:
      - row: the host is unreachable
        timeline: [{ at: 1s, cut: web1 }]
        expect: { reason: its boot id could not be read }
      - row: the boot id cannot be read
        answers: [{ ssh: boot-id, exit_status: 1, stderr: no such file, from: 1s }]
        expect: { reason: no such file }
    expect: { outcome: escalated, commands: [] }

  - case: a host that does not come back is reported, and is not rebooted again
    table:
      - row: the command fails
        commands: [{ step: reboot, fails: always }]
      - row: the boot id stays the same
        answers: [{ ssh: boot-id, stdout: first, from: 121s }, { ssh: boot-id, stdout: first, from: 2m }]
      - row: it does not become ready
        answers: [{ ssh: is-ready, exit_status: 1, from: 3m }]
    expect:
      outcome: escalated
      commands: [{ web1: sh -c systemctl reboot }]
      notices: [..., { severity: critical }]
