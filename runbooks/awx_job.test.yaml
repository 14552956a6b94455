# yaml-language-server: $schema=../schemas/test.schema.json
tests: awx_job.yaml

given:
  cluster: { brokers: { kafka1: {}, kafka2: {} } }
  parameters: { template: 7, nodes: kafka1 }
  outputs:
    read_template: { takes_limit: true, slices: 1, inventory: 3 }
    read_groups: { count: 0 }
    launch: { job: 42, limit: kafka1 }
  answers:
    - { http: /api/v2/jobs/42/, body: '{"status": "running", "event_processing_finished": false}' }
    - http: /api/v2/jobs/42/job_host_summaries/?page_size=50
      body: '{"count": 1, "results": [{"host_name": "kafka1", "ok": 2, "changed": 1, "dark": 0, "failures": 0}]}'
  durations: { command: 1s }
  start: { at: 0s }

cases:
  - case: a job is followed until its results are stored
    answers:
      - { http: /api/v2/jobs/42/, from: 1m, body: '{"status": "successful", "event_processing_finished": false}' }
      - { http: /api/v2/jobs/42/, from: 2m, body: '{"status": "successful", "event_processing_finished": true}' }
    table:
      - row: it ran on the node
        expect: { outcome: succeeded, notices: [{ severity: info, says: "kafka1: ok=2 changed=1" }] }
      - row: it ran on no host
        answers: [{ http: "/api/v2/jobs/42/job_host_summaries/?page_size=50", from: 1s, body: '{"count": 0, "results": []}' }]
        expect: { outcome: failed, notices: [{ severity: critical, says: "Hosts with a result: 0" }] }
      - row: its results are not JSON
        answers: [{ http: "/api/v2/jobs/42/job_host_summaries/?page_size=50", from: 1s, body: maintenance }]
        expect: { outcome: escalated }
      - row: its results are refused
        answers: [{ http: "/api/v2/jobs/42/job_host_summaries/?page_size=50", from: 1s, status: 403 }]
        expect: { outcome: failed }
      - row: its results time out
        answers: [{ http: "/api/v2/jobs/42/job_host_summaries/?page_size=50", from: 1s, silent: true }]
        expect: { outcome: failed }
    expect: { ends_after: 2m }

  - case: a job that fails is reported
    answers: [{ http: /api/v2/jobs/42/, from: 1m, body: '{"status": "failed", "event_processing_finished": true}' }]
    expect: { outcome: failed, notices: [{ severity: critical, says: "Its status is 'failed'" }] }

  - case: no job is launched
    table:
      - { row: without nodes, parameters: { nodes: [] }, expect: { outcome: escalated } }
      - row: if the template would ignore the limit
        outputs: { read_template: { takes_limit: false } }
        expect: { outcome: escalated, notices: [{ says: would ignore the limit }] }
      - row: if the template is sliced
        outputs: { read_template: { slices: 3 } }
        expect: { outcome: escalated, notices: [{ says: is sliced }] }
      - row: if a name is a group
        outputs: { read_groups: { count: 1 } }
        expect: { outcome: escalated, notices: [{ says: could run on the whole group }] }
      - row: if the token may not read the inventory
        answers: [{ http: &groups "/api/v2/inventories/3/groups/?page_size=1&name__in=kafka1", status: 403 }]
        expect: { outcome: failed }
      - { row: if the groups are not JSON, answers: [{ http: *groups, body: maintenance }], expect: { outcome: escalated } }
      - { row: if the groups time out, answers: [{ http: *groups, silent: true }], expect: { outcome: failed } }
      - row: if the answer is not a template
        answers: [{ http: /api/v2/job_templates/7/launch/, body: "{}" }]
        expect: { outcome: escalated }
      - { row: if the template is missing, answers: [{ http: /api/v2/job_templates/7/launch/, status: 404 }], expect: { outcome: failed } }
      - { row: if AWX is silent, answers: [{ http: /api/v2/job_templates/7/launch/, silent: true }], expect: { outcome: failed } }
    expect: { avoids: [launch] }

  - case: a launch is not repeated
    table:
      - row: it is rejected
        answers: [{ http: /api/v2/job_templates/7/launch/, from: 500ms, status: 400 }]
        expect: { outcome: failed, notices: [{ says: Failed at 'Launch the job' }] }
      - row: its response is lost
        answers: [{ http: /api/v2/job_templates/7/launch/, from: 500ms, silent: true }]
        expect: { outcome: escalated, notices: [{ says: may have been launched }] }
      - row: its response names no job
        answers: [{ http: /api/v2/job_templates/7/launch/, from: 500ms, status: 201, body: "{}" }]
        expect: { outcome: escalated, notices: [{ says: could not be cancelled }, ...] }
    expect: { avoids: [follow] }

  - case: a job without the limit is cancelled
    outputs: { launch: { limit: "" } }
    expect: { outcome: escalated, reason: ignored the limit, avoids: [follow], notices: [{ says: is being cancelled }, ...] }

  - case: a job that takes too long is cancelled
    parameters: { timeout: 1m }
    table:
      - { row: AWX accepts, expect: { notices: [{ says: is being cancelled }, ...] } }
      - row: AWX refuses
        answers: [{ http: /api/v2/jobs/42/cancel/, status: 403 }]
        expect: { notices: [{ says: may still be running }, ...] }
      - row: AWX is silent
        answers: [{ http: /api/v2/jobs/42/cancel/, silent: true }]
        expect: { notices: [{ says: may still be running }, ...] }
    expect: { outcome: failed, ends_after: 1m }

cannot_be_walked:
  - { step: launch, on: timed_out, because: a launch without a response is in doubt }
  - { step: cancel_job, on: in_doubt, because: "it is safe to repeat, and its attempts end before its deadline unless the engine stalls" }
