tests: start_web.yaml
cases:
  - case: only the dead server is started
    timeline: [{ at: 0s, kill: web2 }]
    expect: { outcome: succeeded, commands: [{ web2: start nginx }] }

  - case: both dead servers are started
    timeline: [{ at: 0s, kill: web1 }, { at: 0s, kill: web2 }]
    expect: { outcome: succeeded, commands: [{ web1: start nginx }, { web2: start nginx }] }

  - case: the run fails
    timeline: [{ at: 0s, kill: web2 }]
    table:
      - row: the start fails
        commands: [{ on: web2, do: start, fails: always }]
      - row: the start hangs
        commands: [{ on: web2, do: start, hangs: always }]
    expect: { outcome: failed }

  - case: nothing is sent if no server is down
    timeline: []
    start: { at: 0s }
    expect: { outcome: failed, commands: [] }
