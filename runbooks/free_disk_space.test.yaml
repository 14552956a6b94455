# yaml-language-server: $schema=../schemas/test.schema.json
tests: free_disk_space.yaml

given:
  cluster: { nodes: { web1: { roles: web } } }
  parameters: { node: web1, directory: /var/log/app, pattern: "*.gz" }
  people: { ada: { roles: sre, after: 1m } }
  answers:
    - { ssh: has-room, exit_status: 1, stdout: 97% used }
    - { ssh: old-files, stdout: "2 files, 900.0 MiB: a.gz, b.gz" }
    - { ssh: room-left, stdout: 40% used }
  start: { at: 10s }

cases:
  - case: the files are deleted after an approval
    table:
      - row: the command succeeds
      - row: its result is lost
        commands: [{ step: delete_files, doubtful: always }]
    expect:
      outcome: succeeded
      commands: [{ web1: script }]
      notices: [..., { severity: info, says: "Before: 97% used. Now: 40% used." }]

  - case: a file system with room is left alone
    answers: [{ ssh: has-room, stdout: 40% used, from: 1s }]
    expect: { outcome: not_needed, commands: [], notices: [] }

  - case: no file is deleted
    table:
      - row: a parameter is wrong
        answers: [{ ssh: has-room, exit_status: 2, stderr: "'directory' must be an absolute path", from: 1s }]
        expect: { notices: [must be an absolute path] }
      - row: the host is unreachable
        timeline: [{ at: 1s, cut: web1 }]
        expect: { reason: No file was deleted on }
      - row: no file matches
        answers: [{ ssh: old-files, exit_status: 1, from: 1s }]
        expect: { notices: [{ severity: critical, says: no file was found }] }
      - row: the pattern matches a broker's segments
        answers: [{ ssh: old-files, exit_status: 3, stderr: "*.gz matches files in /var/log/app/kafka", from: 1s }]
        expect: { notices: [{ severity: critical, says: "matches files in /var/log/app/kafka. Name another directory" }] }
      - row: the search takes too long
        answers: [{ ssh: old-files, silent: true, from: 1s }]
        expect: { reason: but no file was found that matches }
      - row: the approver denies it
        people: { ada: { answer: deny } }
        expect: { reason: No file was deleted on }
      - row: the approval times out
        people: { ada: { answer: never } }
        expect: { reason: No file was deleted on }
    expect: { outcome: escalated, commands: [] }

  - case: a file system that may still be full is reported
    table:
      - row: it is full
        answers: [{ ssh: room-left, exit_status: 1, stdout: 95% used, from: 1s }]
      - row: df does not answer
        answers: [{ ssh: room-left, silent: true, from: 1s }]
    expect: { outcome: escalated, notices: [..., { severity: critical, says: may still be too full }] }

  - case: a deletion that does not finish is reported
    table:
      - row: it fails
        commands: [{ step: delete_files, fails: always, says: Permission denied }]
      - row: it hangs
        commands: [{ step: delete_files, hangs: always }]
    expect: { outcome: failed, notices: [..., { severity: critical, says: Failed at 'Delete the files' }] }

  - case: with one more dead host, the files are deleted
    cluster: { nodes: { web2: { roles: web } } }
    timeline: [{ at: 1s, cut: web2 }]
    expect: { outcome: succeeded, commands: [{ web1: script }] }
