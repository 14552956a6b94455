# After the PostgreSQL manual's chapter on failover, and repmgr's switchover.
runbook: pg_switchover
title: Move the primary role to the most advanced standby
targets:
  databases: { role: postgres }
  poolers: { role: pgbouncer }
report_to: [oncall]
steps:
  - id: look
    title: Read the role and position of each server
    probe: { targets: databases, postgres: { user: selfheal } }
  - set:
      primaries: steps.look.results.filter(r, r.role == 'primary').map(r, r.target)
      standbys: steps.look.results.filter(r, r.role == 'replica' && r.link_up).sortBy(r, -r.offset).map(r, r.target)
  - title: There is one primary and a streaming standby
    ensure: size(primaries) == 1 && size(standbys) > 0
  - set: { old: "primaries[0]", new: "standbys[0]" }
  - id: ask
    title: Switch over?
    approve:
      message: "Stop ${{ old }} and promote ${{ new }}? Writes pause for about a minute."
      from: [role:dba]
      timeout: 30m
      on_timeout: refused
  - id: fence
    title: Stop the old primary
    run: { targets: old, service: postgres, do: stop }
    require: new.serving
    verify: { tcp: { port: main }, expect: "!result.open" }
    timeout: 5m
    undo:
      run: { service: postgres, do: start }
  - id: replayed
    title: Wait until the standby has replayed all WAL
    wait: { targets: new, postgres: { user: selfheal }, until: result.lag_bytes == 0, every: 1s }
    timeout: 2m
  - title: Past the point of no return
    if_failed: { escalate: "The switchover stopped halfway; ${{ old }} must stay stopped. ${{ run.reason }}" }
    steps:
      - id: promote
        title: Promote the standby
        run: { targets: new, become: postgres, command: [psql, -XAtc, "select pg_promote()"], effect: promotes }
        verify: { postgres: { user: selfheal }, expect: result.role == 'primary' }
      - id: repoint
        title: Point the poolers at the new primary
        file:
          targets: poolers
          become: root
          path: /srv/pgbouncer/databases.ini
          content: |
            [databases]
            shop = host=${{ new.host }} port=${{ new.ports.main }}
      - id: reload
        title: Reload the poolers
        run: { targets: poolers, service: pgbouncer, do: reload }
on_failure: undo
