# After Wikimedia's cookbook sre.postgresql.postgres-init, with the resync script spelled out.
runbook: pg_resync
title: Rebuild a PostgreSQL replica from the primary
parameters:
  replica: { type: node, role: postgres }
  depool: { type: bool, default: true }
  drain_time: { type: duration, default: 3m }
targets:
  primary: { role: postgres, labels: { pg: primary } }
locks: ["pg-${{ parameters.replica.name }}"]
report_to: [oncall]
steps:
  - id: gate
    approve: { message: "Erase and rebuild ${{ parameters.replica }}?", from: [role:sre], timeout: 30m, on_timeout: refused }
  - title: It is not the primary
    ensure: "!(parameters.replica in primary)"
  - id: no_puppet
    run: { targets: parameters.replica, command: [puppet, agent, --disable, "resync by ${{ run.requested_by }}"], effect: changes }
    cleanup:
      run: { command: [puppet, agent, --enable], effect: changes }
  - title: Take it out of the pool?
    if: parameters.depool
    then:
      - id: depool
        run: { targets: parameters.replica, command: [depool], effect: changes, drains: parameters.replica }
      - pause: parameters.drain_time
  - id: stop
    run: { targets: parameters.replica, service: postgres, do: stop }
  - id: copy
    run:
      targets: parameters.replica
      script: |
        set -eu
        cd "$HOME/pg"
        rm -rf ./data
        pg_basebackup -h "$PRIMARY" -U postgres -D data -R -c fast
      env: { PRIMARY: "${{ primary[0].host }}" }
      effect: wipes
    timeout: 6h
  - id: start
    run: { targets: parameters.replica, service: postgres, do: start }
  - id: streams
    wait: { targets: parameters.replica, postgres: { user: postgres }, until: result.link_up && result.lag_seconds < 10, every: 2s }
    timeout: 30m
  - id: pool
    when: parameters.depool
    run: { targets: parameters.replica, command: [pool], effect: changes, returns: parameters.replica }
