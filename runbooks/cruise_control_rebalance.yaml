# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: cruise_control_rebalance
title: Rebalance the brokers with Cruise Control, and follow its task to the end
severity: warning
description: |
  Shows Cruise Control's proposal to an approver, starts a throttled rebalance, and follows its task to the end.

  Cruise Control answers a rebalance request before any replica has moved, so only the status of the task shows the result.
  The run finds its task by the reason that it gave, which also works if the response was lost.

parameters:
  throttle: { type: int, default: 50000000, description: "The replication throttle of each broker, in bytes per second" }
  timeout: { type: duration, default: 6h, description: The time after which the rebalance is stopped }

settings:
  cruise_control_api:
    type: string
    default: http://localhost:9090/kafkacruisecontrol
    description: The address of Cruise Control's API, without a final slash

targets:
  brokers: { role: kafka_broker }

define:
  proposal: "(steps.propose.result.status == 202 ? steps.await_proposal.result.json : steps.propose.result.json).summary"
  task_mark: "'selfheal-' + run.id"
  statuses: steps.follow.results[0].json.userTasks.filter(t, t.RequestURL.contains(task_mark)).map(t, t.Status)

deadline: 2d
locks: [cluster]

assume:
  prints:                                  # 'verified' is the run's id in the verifier
    - '{"userTasks": [{"RequestURL": "selfheal-verified", "Status": "InExecution"}]}'
    - '{"userTasks": [{"RequestURL": "selfheal-verified", "Status": "Completed"}]}'
    - '{"userTasks": [{"RequestURL": "selfheal-verified", "Status": "CompletedWithError"}]}'
    - '{"userTasks": []}'
properties:
  - before: { first: may_i, then: rebalance }
  - never: { step: rebalance, unless: "brokers.all(b, b.serving)" }
  - every_path: { notifies: oncall }
  - every_path: { ends_within: 2d15m }     # the deadline, plus the time to stop the task and to notify
  - possible: { ends: succeeded }

report_to: [oncall]
steps:
  - id: read_state
    title: Read the state of Cruise Control
    request: { url: "${{ settings.cruise_control_api }}/state?substates=executor&json=true", expect_status: 200 }
    retry: { attempts: 3 }
    outputs:
      executor: { type: string, from: ExecutorState.state }
  - title: Cruise Control is idle
    ensure: steps.read_state.outputs.executor == 'NO_TASK_IN_PROGRESS'
    else:
      severity: warning
      escalate: "No rebalance was started: Cruise Control is executing another task (${{ steps.read_state.outputs.executor }})."

  # A request that takes over 10 seconds gets status 202. It must be repeated with its task's id, or a new task starts.
  - id: propose
    title: Ask for a proposal
    request: { url: "${{ settings.cruise_control_api }}/proposals?json=true", expect_status: [200, 202] }
    max_output: 16MiB                      # a proposal lists every broker and host, with about 1 KiB for each broker
  - id: await_proposal
    title: Wait for the proposal
    when: steps.propose.result.status == 202
    request:
      url: "${{ settings.cruise_control_api }}/proposals?json=true"
      headers: { User-Task-ID: "${{ steps.propose.result.headers['user-task-id'] }}" }
      expect_status: 200
    max_output: 16MiB
    retry: { attempts: 30 }
  - id: may_i
    title: Rebalance the brokers?
    approve:
      message: |
        Rebalance ${{ cluster.name }}, at up to ${{ parameters.throttle }} bytes per second for each broker?
        Cruise Control proposes to move ${{ proposal.numReplicaMovements }} replicas (${{ proposal.dataToMoveMB }} MB) and ${{ proposal.numLeaderMovements }} leaders.
        It computes the moves again when the rebalance starts.
      from: [role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_refused: escalate

  - id: rebalance
    title: Start the rebalance
    request:
      method: POST
      url: "${{ settings.cruise_control_api }}/rebalance?dryrun=false&json=true&replication_throttle=${{ parameters.throttle }}&reason=selfheal-${{ run.id }}"
      effect: moves_data
      expect_status: [200, 202]
    require: brokers.all(b, b.serving)
    if_refused: escalate
    if_in_doubt: continue                  # the list of tasks shows whether the request arrived
  - id: follow
    title: Wait until the task has ended
    wait:
      http: &tasks { url: "${{ settings.cruise_control_api }}/user_tasks?json=true&endpoints=REBALANCE" }
      # This is also true if the task is not listed. Cruise Control forgets its tasks when it restarts.
      until: result.json.userTasks.all(t, !t.RequestURL.contains(task_mark) || t.Status in ['Completed', 'CompletedWithError'])
      consecutive: 2                       # a task can be Completed for a moment before its execution begins
    timeout: parameters.timeout
  - title: Did the task fail?
    if: statuses == ['CompletedWithError']
    then:
      - finish:
          outcome: failed
          message: >-
            The rebalance of ${{ cluster.name }} failed or was stopped, and may be partly done. Cruise Control's log has
            the reason.
  - title: The task has completed
    ensure: statuses == ['Completed']
    else: >-
      The result of the rebalance of ${{ cluster.name }} is unknown: Cruise Control does not list its task. It may have
      restarted, or never have accepted the request. Check for unfinished reassignments and remaining throttles.
  - finish: { outcome: succeeded, message: "The rebalance of ${{ cluster.name }} is complete after ${{ run.elapsed }}." }

finally:
  - title: May the task still be running?
    if: steps.rebalance.outcome in ['succeeded', 'in_doubt'] && !steps.follow.succeeded
    then:
      # A stop applies to whichever task is executing, so check that it is this run's.
      - id: read_task
        title: Read the tasks
        probe: { http: *tasks }
        timeout: 30s
      - id: stop_task
        title: Stop the task
        when: steps.read_task.results[0].json.userTasks.exists(t, t.RequestURL.contains(task_mark) && t.Status == 'InExecution')
        request:
          method: POST
          url: "${{ settings.cruise_control_api }}/stop_proposal_execution?json=true&reason=selfheal-${{ run.id }}"
          effect: changes
        if_failed: continue
        if_in_doubt: continue
      - id: tell_stop
        title: Report the stop
        notify:
          channels: [oncall]
          severity: critical
          message: >-
            The rebalance of ${{ cluster.name }} ${{ steps.stop_task.succeeded
            ? 'is being stopped, and may be partly done' : 'was not stopped, and may still be running' }}.
            Its task in Cruise Control has the reason selfheal-${{ run.id }}.
