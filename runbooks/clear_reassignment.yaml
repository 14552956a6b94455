# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: clear_reassignment
title: Cancel a reassignment that is stuck, and remove a forgotten throttle
severity: warning
owner: kafka-platform
description: |
  A reassignment never ends if its target broker is gone, or if its throttle is below the rate of writes. The runbook
  cancels such moves, which gives the partitions their original replicas back. It leaves moves that make progress alone.

  A throttle outlives its reassignment, and then slows down every follower that must catch up. The runbook removes it once
  no partition is being moved.

parameters:
  stalled_for: { type: duration, default: 5m, description: "The trigger's wait for a move to a missing broker, or a throttled follower" }
  running_for: { type: duration, default: 6h, description: The trigger's wait for any other move }
  throttled_for: { type: duration, default: 30m, description: The trigger's wait for a throttle without a move }
  window: { type: duration, default: 2m, description: The time between two measurements of the progress }

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  cluster_is_up: brokers.all(b, b.serving && !(symptom(b, 'focus') in ['quorum', 'brokers', 'nodes']))
  is_moving: brokers.exists(b, has_symptom(b, 'reassigning'))
  is_stalled: brokers.exists(b, has_symptom(b, 'stalled_reassignment'))
  is_throttled: brokers.exists(b, has_symptom(b, 'throttled'))
  reachable: steps.reach.results.filter(r, r.problem == '' && r.open).map(r, r.target)
  also_check: problems(steps.reach.results).map(p, ' Also check ' + p + '.').join('')
  before: steps.check.results[0]
  rest: steps.moves_end.results[0]
  later: steps.check_progress.results[0]
  # A probe names only the first 100 entries of a list.
  moves_before: before.moves.slice(0, [100, size(before.moves)].min())
  moves_later: later.moves.slice(0, [100, size(later.moves)].min())
  moves_left: rest.moves.slice(0, [100, size(rest.moves)].min())
  # Each entry of move_backlogs is 'PARTITION BYTES'.
  shrinking: >-
    cel.bind(earlier, before.move_backlogs.slice(0, [100, size(before.move_backlogs)].min()).map(e, e.split(' ')),
    later.move_backlogs.slice(0, [100, size(later.move_backlogs)].min()).map(l, l.split(' '))
    .filter(l, earlier.exists(e, e[0] == l[0] && int(l[1]) < int(e[1]))).map(l, l[0]))
  throttled: steps.check_throttles.results.filter(r, r.throttled).map(r, r.target)

triggers:
  - title: A reassignment or a throttled replica makes no progress
    condition: cluster_is_up && (is_stalled || is_throttled && !is_moving && brokers.exists(b, has_symptom(b, 'lagging_follower')))
    for: parameters.stalled_for
    cooldown: 1h
    limit: 3 per 24h
  - title: A reassignment is running
    condition: cluster_is_up && is_moving && !is_stalled
    for: parameters.running_for
    cooldown: 1h
    limit: 3 per 24h
  - title: A throttle is set without a reassignment
    condition: cluster_is_up && is_throttled && !is_moving
    for: parameters.throttled_for
    cooldown: 1h
    limit: 3 per 24h
autonomy: approve
fresh: 3s
deadline: 2h
locks: [reassignment]

properties:
  - before: { first: allow_cancel, then: cancel }
  - before: { first: check_throttles, then: remove_throttles }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: A broker and the quorum are up
    ensure: quorum_is_up && brokers.exists(b, b.serving)
  - id: reach
    title: Connect to the brokers
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 5s
  - title: Select the brokers that are up
    set: { live: "brokers.filter(b, b in reachable && b.serving)" }
  - id: check
    title: List the partitions that are being moved
    probe: &moves { targets: "live.slice(0, 1)", kafka: { ask: [replication, moves] } }
    timeout: 30s

  - title: Select the moves whose target is gone
    set: { stuck: "before.stalled_partitions.slice(0, [100, size(before.stalled_partitions)].min())" }
  - title: Are partitions being moved?
    if: before.reassigning > 0
    then:
      - title: Are all of their target brokers alive?
        if: before.stalled_moves == 0
        then:
          - title: Let the moves work
            pause: parameters.window
          - id: check_progress
            title: Measure the progress
            probe: *moves
            timeout: 30s
          - title: Select the moves without progress
            set: { stuck: "cel.bind(moving, shrinking, moves_before.filter(m, m in moves_later && !(m in moving)))" }
          # Moves share the throttle, so one that waits for its turn is not stuck while the total shrinks.
          - title: Do they make progress?
            if: later.reassigning < before.reassigning || later.move_backlog < before.move_backlog || size(stuck) == 0
            then:
              - finish:
                  outcome: not_needed
                  severity: info
                  message: >-
                    The reassignment in ${{ cluster.name }} makes progress: ${{ later.move_backlog }} bytes remain
                    (${{ before.move_backlog }} before). No action taken.
      - id: allow_cancel
        title: Cancel the moves?
        approve:
          message: |
            ${{ before.reassigning }} partitions are being moved, and ${{ before.stalled_moves > 0
            ? string(before.stalled_moves) + ' of them wait for a broker that is not alive'
            : 'the data to copy did not shrink within ' + string(parameters.window) + '. The throttle may be below the rate of writes' }}.
            Cancel the moves of ${{ stuck.join(', ') }}? They keep their original replicas; partial copies are deleted.
          from: [role:kafka_owner, role:sre]
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      - id: cancel
        title: Cancel the moves
        uses: [kafka-reassign-partitions]
        run:
          targets: live.slice(0, 1)
          script: |
            echo "$MOVES" | sed 's/\(.*\)-\([0-9]*\)$/{"topic":"\1","partition":\2,"replicas":[]}/' | paste -s -d , - |
              sed 's/.*/{"version":1,"partitions":[&]}/' |
              run_tool kafka-reassign-partitions --reassignment-json-file /dev/stdin --cancel --preserve-throttles
          env: { MOVES: "${{ stuck.join('\\n') }}" }
          effect: moves_data
        require: quorum_is_up
        timeout: 5m
      - id: moves_end
        title: Wait until these moves have ended
        wait:
          targets: live.slice(0, 1)
          kafka: { ask: [replication] }
          until: >-
            !stuck.exists(m, m in result.moves.slice(0, [100, size(result.moves)].min())
            + result.stalled_partitions.slice(0, [100, size(result.stalled_partitions)].min()))
        timeout: 5m
      - title: Do only the moves remain that were left alone?
        if: rest.reassigning > 0 && moves_left.all(m, m in moves_before && rest.stalled_moves == 0)
        then:
          - finish:
              outcome: succeeded
              message: >-
                Cancelled moves in ${{ cluster.name }}: ${{ stuck.join(', ') }}. The other moves continue, and the throttles
                stay: ${{ rest.moves.join(', ') }}.${{ also_check }}

  - id: check_throttles
    title: Look for throttles
    probe: { targets: live, kafka: { ask: [replication, throttles] } }
    timeout: 30s
  - title: No partition is being moved
    ensure: steps.check_throttles.results.all(r, r.reassigning == 0)
    else:
      severity: warning
      escalate: >-
        Other partitions of ${{ cluster.name }} are being moved, so the throttles stay. One run cancels at most 100 moves;
        run this runbook again.
  - title: Is a broker throttled?
    if: size(throttled) > 0
    then:
      - id: find_topics
        title: Find the throttled topics
        probe: { targets: "live.slice(0, 1)", kafka: { ask: [topic_throttles] } }
        timeout: 1m
      # With --verify, the tool removes the brokers' rates and the listed topics' replicas, unless a move has begun.
      - id: remove_throttles
        title: Remove the throttles
        uses: [kafka-reassign-partitions]
        run:
          targets: live.slice(0, 1)
          script: |
            printf '%s\n' "$PLAN" | run_tool kafka-reassign-partitions --reassignment-json-file /dev/stdin --verify
          env: { PLAN: "${{ steps.find_topics.results[0].throttle_plan }}" }
          effect: changes
          repeat: safe
        require: quorum_is_up
        timeout: 10m
      - id: throttles_are_gone
        title: Wait until no broker is throttled
        wait: { targets: live, kafka: { ask: [throttles] }, until: "!result.throttled" }
        timeout: 1m
    else:
      - title: Was nothing cancelled either?
        if: before.reassigning == 0
        then:
          - finish: { outcome: not_needed, message: "no partition is being moved, and no broker is throttled" }
  - finish:
      outcome: succeeded
      message: >-
        No partition of ${{ cluster.name }} is being moved. Cancelled moves: ${{ before.reassigning > 0 ? stuck.join(', ') : 'none' }}.
        Removed throttles: ${{ size(throttled) > 0 ? throttled.map(b, b.name).join(', ') : 'none' }}.${{ also_check }}
