# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: restart_connect_tasks
title: Restart the failed connectors and tasks of Kafka Connect or MirrorMaker
severity: warning
owner: kafka-platform
description: |
  Connect never restarts a task that has failed. The runbook restarts only the failed connectors and tasks, and checks that
  they keep running. If one fails again, the run reports the first lines of its error.

parameters:
  failed_for: { type: duration, default: 1m, description: How long the trigger waits }
  settle_time: { type: duration, default: 30s, description: How long the tasks must run for the repair to count }

settings:
  connect_scheme: { type: enum, values: [http, https], default: http, description: The scheme of the workers' REST API }

targets:
  workers: { role: kafka_connect }
  brokers: { role: kafka_broker }

define:
  # The latest listing, with each connector and its tasks as one list.
  parts: >-
    (steps.list_again.succeeded ? steps.list_again.result.json : steps.list.result.json)
    .transformMap(name, c, [c.status.connector] + c.status.tasks)
  failures: parts.transformMap(name, all, all.filter(p, p.state == 'FAILED'))
  errors: >-
    failures.transformList(name, found, size(found) > 0, name + ': '
    + found[0].?trace.orValue('no trace').split('\n').filter(l, l != '' && !l.startsWith('\t')).join(' '))
  also_check: problems(workers).map(p, ' Also check ' + p + '.').join('')

triggers:
  # A task that needs a broker that is down would fail again.
  - title: A connector or task is in the failed state
    condition: workers.exists(w, w.serving && has_symptom(w, 'failed_task')) && brokers.all(b, b.serving)
    objection: "''"                        # the repair loses nothing, and takes nothing down
    for: parameters.failed_for
    cooldown: 30m
    limit: 6 per 24h
autonomy: approve
deadline: 1h
locks: [connect]

properties:
  - before: { first: list, then: restart }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 1h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: A worker is up
    ensure: workers.exists(w, w.serving)
  - title: Select the worker to ask
    set:
      api: workers.sortBy(w, w.problem != '' || !w.serving).map(w, settings.connect_scheme + '://' + w.host + ':' + string(w.ports.main))[0]
  - id: list
    title: Read the state of the connectors
    request: &list { url: "${{ api }}/connectors?expand=status" }
    max_output: 4MiB
  - title: Select the connectors with a failure
    set:
      failed: failures.transformList(name, found, size(found) > 0, string(name))
      first_errors: errors
  - title: Is everything running?
    if: size(failed) == 0
    then:
      - finish: { outcome: not_needed, message: no connector or task has failed }
  - id: restart_each
    title: Restart what has failed
    for_each: { as: connector, in: failed }
    steps:
      - id: restart
        title: Restart the connector's failed parts
        request:
          method: POST
          url: ${{ api }}/connectors/${{ connector }}/restart?includeTasks=true&onlyFailed=true
          effect: changes
          repeat: safe
        retry: { attempts: 3, backoff: fixed, initial: 10s }   # Connect answers 409 during a rebalance
  - title: Let the tasks work
    pause: parameters.settle_time
  - id: list_again
    title: Read the state of the connectors again
    request: *list
    max_output: 4MiB
  - title: They are running
    ensure: cel.bind(now, parts, failed.all(c, now[c].all(p, p.state == 'RUNNING')))
    else: >-
      The connectors ${{ failed }} of ${{ cluster.name }} were restarted, but are not all running. Fix the cause first:
      ${{ errors }}
  - finish:
      outcome: succeeded
      message: >-
        The connectors ${{ failed }} of ${{ cluster.name }} are running again.${{ also_check }} They had failed with:
        ${{ first_errors }}
