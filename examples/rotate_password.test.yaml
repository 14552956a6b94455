# yaml-language-server: $schema=../schemas/test.schema.json
# The tests of rotate_password.yaml: selfheal test examples/rotate_password.test.yaml
tests: rotate_password.yaml

given:
  cluster:
    nodes:
      db1: { roles: postgres, labels: { pg: primary } }
      app1: { roles: app, service: shop }
      app2: { roles: app, service: shop }
      app3: { roles: app, service: shop }

cases:
  - case: the database gets the password first, and then each host
    expect:
      outcome: succeeded
      path:
        - check
        - new
        - set_password
        - each
        - "each[0]/write"
        - "each[0]/reload"
        - "each[1]/write"
        - "each[1]/reload"
        - "each[2]/write"
        - "each[2]/reload"
        - log_in

  - case: nothing changes if a host cannot take the password
    commands: [{ step: check, on: app3, fails: always }]
    expect: { outcome: failed, path: [check] }

  - case: nothing changes without a password
    table:
      - row: the generator fails
        commands: [{ step: new, fails: always }]
      - row: it prints an empty one
        outputs: { new: { password: "" } }
        expect: { reason: its secret was not kept }
    expect: { outcome: failed, path: [check, new] }

  - case: no host gets a password that the database has refused
    commands: [{ step: set_password, fails: always }]
    expect: { outcome: failed, path: [check, new, set_password] }

  - case: the run stops at the first host that fails, and restores no old password
    table:
      - row: the write fails
        commands: [{ step: write, on: app2, fails: always }]
        expect: { path: [..., "each[0]/reload", "each[1]/write"] }
      - row: the reload fails
        commands: [{ step: reload, on: app2, fails: always }]
        expect: { path: [..., "each[1]/write", "each[1]/reload"] }
    expect: { outcome: failed }

  - case: a host that cannot log in fails the run
    commands: [{ step: log_in, on: app1, fails: always }]
    expect: { outcome: failed, path: [..., log_in] }

  - case: a command that hangs fails the run at its step
    table:
      - { row: check, commands: [{ step: check, hangs: always }], expect: { path: [check] } }
      - { row: new, commands: [{ step: new, hangs: always }], expect: { path: [check, new] } }
      - { row: set_password, commands: [{ step: set_password, hangs: always }], expect: { path: [..., set_password] } }
      - { row: write, commands: [{ step: write, hangs: always }], expect: { path: [..., "each[0]/write"] } }
      - { row: reload, commands: [{ step: reload, hangs: always }], expect: { path: [..., "each[0]/reload"] } }
      - { row: log_in, commands: [{ step: log_in, hangs: always }], expect: { path: [..., log_in] } }
    expect: { outcome: failed }

  - case: no password is made if two nodes are labelled as the primary
    cluster: { nodes: { db2: { roles: postgres, labels: { pg: primary } } } }
    expect: { outcome: failed, path: [check, new] }

cannot_be_walked:
  - { step: each, on: skipped, because: the run does not start without application hosts }
