# yaml-language-server: $schema=../schemas/test.schema.json
tests: cruise_control_rebalance.yaml

# A simulated run has the id 'rehearsal'.
given:
  cluster: { zookeeper: 3, brokers: { kafka1: {}, kafka2: {}, kafka3: {} } }
  parameters: { timeout: 10m }
  people: { ada: { roles: sre, after: 1m } }
  answers:
    - { http: &state "/kafkacruisecontrol/state?substates=executor&json=true", body: '{"ExecutorState": {"state": "NO_TASK_IN_PROGRESS"}}' }
    - http: &proposals /kafkacruisecontrol/proposals?json=true
      body: &proposal '{"summary": {"numReplicaMovements": 12, "dataToMoveMB": 3400, "numLeaderMovements": 5}}'
    - http: &rebalance /kafkacruisecontrol/rebalance?dryrun=false&json=true&replication_throttle=50000000&reason=selfheal-rehearsal
      status: 202
    - http: &tasks /kafkacruisecontrol/user_tasks?json=true&endpoints=REBALANCE
      body: '{"userTasks": [{"RequestURL": "other", "Status": "Completed"}, {"RequestURL": "selfheal-rehearsal", "Status": "InExecution"}]}'
  durations: { command: 1s }
  start: { at: 1s }

cases:
  - case: a rebalance is followed to its end
    answers: [{ http: *tasks, from: 5m, body: '{"userTasks": [{"RequestURL": "selfheal-rehearsal", "Status": "Completed"}]}' }]
    table:
      - { row: the proposal is ready }
      - row: the proposal takes time
        answers:
          - { http: *proposals, from: 1s, status: 202, headers: { User-Task-ID: a1 } }
          - { http: *proposals, from: 10s, body: *proposal }
      - { row: the response is lost, answers: [{ http: *rebalance, from: 1s, silent: true }] }
    expect:
      outcome: succeeded
      ends_after: 4m
      notices: [{ severity: info, says: is complete }]

  - case: a task that fails is reported
    answers: [{ http: *tasks, from: 5m, body: '{"userTasks": [{"RequestURL": "selfheal-rehearsal", "Status": "CompletedWithError"}]}' }]
    expect: { outcome: failed, notices: [..., { severity: critical, says: may be partly done }] }

  - case: a forgotten task is not taken for a success
    answers: [{ http: *tasks, from: 5m, body: '{"userTasks": [{"RequestURL": "other", "Status": "Completed"}]}' }]
    expect: { outcome: escalated, notices: [..., { severity: critical, says: is unknown }] }

  - case: no rebalance is requested
    table:
      - row: while another task executes
        answers: [{ http: *state, from: 1s, body: '{"ExecutorState": {"state": "STOPPING_EXECUTION"}}' }]
        expect: { outcome: escalated, notices: [{ says: executing another task }] }
      - { row: if the state is unknown, answers: [{ http: *state, from: 1s, body: "{}" }], expect: { outcome: escalated } }
      - { row: if the state is refused, answers: [{ http: *state, from: 1s, status: 401 }], expect: { outcome: failed } }
      - { row: if the state times out, answers: [{ http: *state, from: 1s, silent: true }], expect: { outcome: failed } }
      - { row: if there is no proposal, answers: [{ http: *proposals, from: 1s, status: 500 }], expect: { outcome: failed } }
      - { row: if the proposal times out, answers: [{ http: *proposals, from: 1s, silent: true }], expect: { outcome: failed } }
      - row: if the proposal is never ready
        answers: [{ http: *proposals, from: 1s, status: 202, headers: { User-Task-ID: a1 } }]
        expect: { outcome: failed }
      - { row: if the proposal has no id, answers: [{ http: *proposals, from: 1s, status: 202 }], expect: { outcome: failed } }
      - row: if the proposal stops answering
        answers: [{ http: *proposals, from: 1s, status: 202, headers: { User-Task-ID: a1 } }, { http: *proposals, from: 5s, silent: true }]
        expect: { outcome: failed }
      - { row: after a denial, people: { ada: { answer: deny } }, expect: { outcome: escalated } }
      - { row: without an approval, people: { ada: { answer: never } }, expect: { outcome: escalated } }
    expect: { avoids: [rebalance] }

  - case: a broker that fails during the approval prevents the rebalance
    timeline: [{ at: 30s, kill: kafka2 }]
    expect: { outcome: escalated, avoids: [follow] }

  - case: a rejected request fails the run
    answers: [{ http: *rebalance, from: 1s, status: 500 }]
    expect: { outcome: failed, avoids: [follow] }

  - case: a task that takes too long is stopped
    table:
      - { row: it is executing, expect: { notices: [{ says: is being stopped }, ...] } }
      - row: the stop is refused
        answers: [{ http: &stop "/kafkacruisecontrol/stop_proposal_execution?json=true&reason=selfheal-rehearsal", status: 403 }]
        expect: { notices: [{ says: may still be running }, ...] }
      - row: the stop has no response
        answers: [{ http: *stop, silent: true }]
        expect: { notices: [{ says: may still be running }, ...] }
      - row: the task's state is unknown
        answers: [{ http: *tasks, from: 5m, silent: true }]
        expect: { notices: [{ says: may still be running }, ...] }
      - row: another task is executing
        answers:
          - http: *tasks
            from: 1s
            body: '{"userTasks": [{"RequestURL": "other", "Status": "InExecution"}, {"RequestURL": "selfheal-rehearsal", "Status": "Active"}]}'
        expect: { notices: [{ says: was not stopped }, ...] }
    expect: { outcome: failed, ends_after: 10m }

cannot_be_walked:
  - { step: rebalance, on: timed_out, because: a request without a response is in doubt }
  - { step: stop_task, on: timed_out, because: a request without a response is in doubt }
