# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_rollback.yaml

given:
  cluster:
    nodes:
      east_mirror: { roles: mirror, service: mirror_maker, datacenter: east }
      west_mirror: { roles: mirror, service: mirror_maker, datacenter: west }
      router: { roles: fence }
  parameters: { caller: rehearsal, source: east, target: west }
  answers: [{ ssh: [is-fenced, east], exit_status: 1 }]
  start: { at: 10s }

cases:
  - case: it undoes only what the move has done
    table:
      - { row: nothing, expect: { commands: [], notices: [] } }
      - { row: the fence, parameters: { unfence: true }, expect: { notices: [east is no longer fenced] } }
      - { row: a stop, parameters: { start_mirror: true }, expect: { commands: [west_mirror: start mirror_maker] } }
    expect: { outcome: succeeded }

  - case: the mirror is started although the fence stays
    parameters: { unfence: true, start_mirror: true }
    commands: [{ on: router, fails: always }]
    expect: { outcome: failed, notices: [producers may be blocked], commands: [..., { west_mirror: start mirror_maker }] }

  - case: a mirror that cannot be restored is reported
    commands: [{ on: west_mirror, fails: always }]
    parameters: { start_mirror: true }
    expect: { outcome: failed, notices: ["The rollback is incomplete: the mirror"] }

  - case: a manual run changes nothing
    parameters: { caller: "", unfence: true, start_mirror: true }
    expect: { outcome: failed, commands: [] }
