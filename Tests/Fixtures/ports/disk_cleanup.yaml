# After GitLab's public runbook on file system alerts: try harder and harder until there is room.
runbook: disk_cleanup
title: Free space on the data volume
parameters:
  host: { type: node, role: web }
  limit: { type: int, default: 80, description: The usage in percent that is acceptable }
report_to: [oncall]
steps:
  - id: before
    title: Measure the usage
    run: { targets: parameters.host, script: "df --output=pcent /srv/data | tail -1 | tr -d ' %' | sed 's/^/used=/'", effect: reads }
    outputs: { used: { type: int } }
  - title: Is there room already?
    if: steps.before.outputs.used < parameters.limit
    then:
      - finish: { outcome: not_needed, message: "${{ steps.before.outputs.used }} % used" }
  - id: old_logs
    title: Delete logs older than two days
    run: { targets: parameters.host, become: root, command: [find, /srv/data/log, -type, f, -mtime, "+2", -delete], effect: changes }
  - id: after_logs
    title: Measure again
    run: { targets: parameters.host, script: "df --output=pcent /srv/data | tail -1 | tr -d ' %' | sed 's/^/used=/'", effect: reads }
    outputs: { used: { type: int } }
  - title: Was that enough?
    if: steps.after_logs.outputs.used < parameters.limit
    then:
      - finish: { outcome: succeeded, message: "Old logs deleted; ${{ steps.after_logs.outputs.used }} % used" }
  - id: old_tmp
    title: Delete temporary files older than two days
    run: { targets: parameters.host, become: root, command: [find, /srv/data/tmp, -type, f, -mtime, "+2", -delete], effect: changes }
  - id: held
    title: Look for deleted files that nginx keeps open
    run: { targets: parameters.host, become: root, command: [lsof, -a, +L1, -c, nginx, /srv/data], effect: reads, expect_status: [0, 1] }
  - id: release
    title: Restart nginx to release them
    when: steps.held.results[0].stdout != ''
    run: { targets: parameters.host, service: nginx, do: restart }
    verify: { tcp: { port: main }, expect: result.open }
  - id: after
    title: Measure a last time
    run: { targets: parameters.host, script: "df --output=pcent /srv/data | tail -1 | tr -d ' %' | sed 's/^/used=/'", effect: reads }
    outputs: { used: { type: int } }
  - title: There is room now
    ensure: steps.after.outputs.used < parameters.limit
    else: "Still ${{ steps.after.outputs.used }} % used on ${{ parameters.host }}. Grow the volume."
