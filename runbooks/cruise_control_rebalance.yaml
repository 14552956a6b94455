# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Shows Cruise Control's proposal to an approver, starts a throttled rebalance, and follows its task to the end.
#
# Cruise Control answers a rebalance request before any replica has moved, so only the status of the task shows the result.
# The run finds its task by the reason that it gave, which also works if the response was lost.
runbook: cruise_control_rebalance
title: Rebalance the brokers with Cruise Control, and follow its task to the end
severity: warning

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

steps:
  - id: read_state
    request: { url: "${{ settings.cruise_control_api }}/state?substates=executor&json=true", expect_status: 200 }
    retry: { attempts: 3 }
    outputs:
      executor: { type: string, from: ExecutorState.state }
  - id: is_it_idle
    choose:
      - when: steps.read_state.outputs.executor == 'NO_TASK_IN_PROGRESS'
        next: propose
      - otherwise: busy
      - if_unknown: hand_over

  # A request that takes over 10 seconds gets status 202. It must be repeated with its task's id, or a new task starts.
  - id: propose
    request: { url: "${{ settings.cruise_control_api }}/proposals?json=true", expect_status: [200, 202] }
  - id: await_proposal
    when: steps.propose.result.status == 202
    request:
      url: "${{ settings.cruise_control_api }}/proposals?json=true"
      headers: { User-Task-ID: "${{ steps.propose.result.headers['user-task-id'] }}" }
      expect_status: 200
    retry: { attempts: 30 }
  - id: summarize
    set:
      proposal: "(steps.propose.result.status == 202 ? steps.await_proposal.result.json : steps.propose.result.json).summary"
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
    if_refused: hand_over

  - id: rebalance
    request:
      method: POST
      url: "${{ settings.cruise_control_api }}/rebalance?dryrun=false&json=true&replication_throttle=${{ parameters.throttle }}&reason=selfheal-${{ run.id }}"
      effect: moves_data
      expect_status: [200, 202]
    require: brokers.all(b, b.serving)
    if_refused: hand_over
    next: follow
    if_in_doubt: follow                    # the list of tasks shows whether the request arrived
  - id: follow
    wait:
      http: { url: "${{ settings.cruise_control_api }}/user_tasks?json=true&endpoints=REBALANCE" }
      # This is also true if the task is not listed. Cruise Control forgets its tasks when it restarts.
      until: "result.json.userTasks.all(t, !t.RequestURL.contains('selfheal-' + run.id) || t.Status in ['Completed', 'CompletedWithError'])"
      every: 5s
      consecutive: 2                       # a task can be Completed for a moment before its execution begins
    timeout: parameters.timeout
  - id: find_task
    set:
      statuses: "steps.follow.results[0].json.userTasks.filter(t, t.RequestURL.contains('selfheal-' + run.id)).map(t, t.Status)"
  - id: did_it_succeed
    choose:
      - when: statuses == ['Completed']
        next: announce
      - when: statuses == ['CompletedWithError']
        next: task_failed
      - otherwise: task_lost
  - id: announce
    notify: { channels: [oncall], severity: info, message: "The rebalance of ${{ cluster.name }} is complete after ${{ run.elapsed }}." }
  - id: done
    finish: { outcome: succeeded }

  - id: task_failed
    notify:
      channels: [oncall]
      severity: critical
      message: "The rebalance of ${{ cluster.name }} failed or was stopped, and may be partly done. Cruise Control's log has the reason."
  - id: failed
    finish: { outcome: failed, message: the task ended as CompletedWithError }

  - id: task_lost
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The result of the rebalance of ${{ cluster.name }} is unknown: Cruise Control does not list its task. It may have restarted,
        or never have accepted the request. Check for unfinished reassignments and remaining throttles.
  - id: unknown_result
    finish: { outcome: escalated, message: Cruise Control does not list the task }

  - id: busy
    notify:
      channels: [oncall]
      severity: warning
      message: "No rebalance was started: Cruise Control is executing another task (${{ steps.read_state.outputs.executor }})."
  - id: refuse
    finish: { outcome: escalated, message: Cruise Control is executing another task }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }

finally:
  # A stop applies to whichever task is executing, so check that it is this run's.
  - id: read_task
    when: steps.rebalance.outcome in ['succeeded', 'in_doubt'] && !steps.follow.succeeded
    probe: { http: { url: "${{ settings.cruise_control_api }}/user_tasks?json=true&endpoints=REBALANCE" } }
    timeout: 30s
  - id: stop_task
    when: >-
      steps.read_task.outcome == 'succeeded'
      && steps.read_task.results[0].json.userTasks.exists(t, t.RequestURL.contains('selfheal-' + run.id) && t.Status == 'InExecution')
    request:
      method: POST
      url: "${{ settings.cruise_control_api }}/stop_proposal_execution?json=true&reason=selfheal-${{ run.id }}"
      effect: changes
    next: tell_stop
    if_failed: tell_stop
    if_in_doubt: tell_stop
  - id: tell_stop
    when: steps.read_task.outcome == 'succeeded'
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The rebalance of ${{ cluster.name }}
        ${{ steps.stop_task.outcome == 'succeeded' ? 'is being stopped, and may be partly done' : 'was not stopped, and may still be running' }}.
        Its task in Cruise Control has the reason selfheal-${{ run.id }}.
