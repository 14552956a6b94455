# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Starts or restarts the service of a single node. A restart of the wrong node or at the wrong moment causes harm, so
# the runbook checks the rest of the cluster first and saves diagnostics before it acts.
#
# Findings and actions:
# - The node is serving: no action.
# - A ZooKeeper member is down with its data intact: start it if the others have a quorum.
# - A member responds but is not serving: restart it if the others have a quorum without it.
# - A member has lost its data: escalate to the runbook zookeeper_member_lost.
# - A dedicated KRaft controller is down, or responds but is not serving: start or restart it if the others have a quorum.
# - A broker is down: start it if ZooKeeper or the controllers have a quorum.
# - A broker responds but is not serving: ask for approval, because a restart would interrupt log recovery.
# - A broker's cluster has no quorum: escalate to zookeeper_quorum_loss or kraft_quorum_loss.
# - All brokers are down, or this one runs and others are down: escalate to cascade_failure.
#
# An open port does not count as success. A member must serve this cluster's data, and the cluster must list a broker as
# alive.
runbook: restart_service
title: Start or restart the service of one node, if that is safe for the cluster
severity: warning
owner: kafka-platform

parameters:
  node: { type: string, description: The name of the node in the configuration }
  settle_time:
    type: duration
    default: 30s
    description: How long the service must stay healthy for the repair to count

settings:
  zookeeper_session_timeout: { type: duration, default: 18s, description: "The brokers' zookeeper.session.timeout.ms" }

targets:
  ensemble: { role: zookeeper }            # empty in a KRaft cluster, which has controllers instead
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

triggers:
  # A lost quorum has its own runbooks.
  - for_each: { as: node, in: ensemble }
    condition: node.health == 'down' && size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
    parameters: { node: node.name }
    for: 30s                               # give the node's service manager time to restart it
    cooldown: 10m
    limit: 6 per 24h
  - for_each: { as: node, in: "controllers.filter(n, !('kafka_broker' in n.roles))" }
    condition: node.health == 'down' && size(controllers.filter(n, n.serving)) >= quorum(controllers)
    parameters: { node: node.name }
    for: 30s
    cooldown: 10m
    limit: 6 per 24h
  - for_each: { as: node, in: brokers }
    condition: node.health == 'down'
    parameters: { node: node.name }
    for: 1m
    cooldown: 10m
    limit: 6 per 24h
autonomy: approve
deadline: 2h
locks: [cluster]

properties:
  - before: { first: ask_about_broker, then: restart_broker }
  - never: { step: restart_member, unless: "size(ensemble.filter(n, n.serving && n.name != parameters.node)) >= quorum(ensemble)" }
  - never: { step: restart_controller, unless: "size(controllers.filter(n, n.serving && n.name != parameters.node)) >= quorum(controllers)" }
  - never: { step: start_broker, unless: "size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - never: { step: start_broker, unless: "size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers)" }
  - never: { step: restart_broker, unless: "size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - never: { step: restart_broker, unless: "size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers)" }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h5m }      # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

steps:
  - id: which_node
    set:
      chosen: (ensemble + controllers + brokers).filter(n, n.name == parameters.node).distinct()
      # A node needs only the service of its own role.
      member: ensemble.filter(n, n.name == parameters.node)
      broker: brokers.filter(n, n.name == parameters.node)
      # A combined node is started as a broker.
      controller: controllers.filter(n, n.name == parameters.node && !('kafka_broker' in n.roles))
  - id: which_service
    choose:
      - when: "chosen.exists(n, 'zookeeper' in n.roles)"
        next: look_at_member
      - when: "chosen.exists(n, 'kafka_broker' in n.roles)"
        next: look_at_brokers
      - when: size(controller) > 0
        next: check_controller
      - otherwise: unknown_service
      - if_unknown: unknown_service

  # ── Check a ZooKeeper member ──
  - id: look_at_member
    probe: { targets: member, expect_targets: 1, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 10s
  - id: is_the_member_well
    choose:
      - when: steps.look_at_member.results.all(r, r.serving)
        next: not_needed
      - when: steps.look_at_member.results.all(r, r.data == 'intact')
        next: keep_evidence
      - otherwise: hand_over               # no data, or damaged data: runbook zookeeper_member_lost
      - if_unknown: hand_over

  # ── Check a dedicated controller ──
  - id: check_controller
    probe: { targets: controller, kafka: { ask: [quorum] } }
    timeout: 10s
  - id: is_the_controller_healthy
    choose:
      - when: steps.check_controller.results.all(r, r.serving)
        next: not_needed
      - when: size(controllers.filter(n, n.serving && n.name != parameters.node)) >= quorum(controllers)
        next: keep_evidence
      - otherwise: quorum_first
      - if_unknown: hand_over

  # ── Check a broker ──
  - id: look_at_brokers
    title: Check which brokers accept connections
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 10s
  - id: is_the_broker_there
    choose:
      - when: >-
          steps.look_at_brokers.results.exists(r, r.target != chosen[0] && !r.open)
          && (steps.look_at_brokers.results.exists(r, r.target == chosen[0] && r.open)
          || steps.look_at_brokers.results.all(r, !r.open))
        next: not_this_one                 # the fault is on another broker, or on all of them
      - when: >-
          (size(ensemble) > 0 && size(ensemble.filter(n, n.serving)) < quorum(ensemble))
          || (size(controllers) > 0 && size(controllers.filter(n, n.serving)) < quorum(controllers))
        next: quorum_first
      - when: steps.look_at_brokers.results.exists(r, r.target == chosen[0] && !r.open)
        next: keep_evidence
      - otherwise: does_the_broker_serve
      - if_unknown: hand_over
  - id: does_the_broker_serve
    probe: { targets: broker, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: is_the_broker_well
    choose:
      - when: steps.does_the_broker_serve.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        next: not_needed
      - when: steps.does_the_broker_serve.results.all(r, r.serving)
        next: not_this_one
      - otherwise: keep_evidence
      - if_unknown: keep_evidence

  # ── Save diagnostics before a restart erases them. The run continues if this step fails. ──
  - id: keep_evidence
    run:
      targets: chosen
      script: |
        set -u
        umask 077
        folder="$HOME/.selfheal/evidence/$RUN"
        mkdir -p "$folder" || exit 1
        # Only the evidence of the last 20 runs is kept.
        ls -t "$HOME/.selfheal/evidence" | tail -n +21 | while read -r old; do rm -rf "$HOME/.selfheal/evidence/${old:?}"; done
        { date; uptime; df -P; ps -eo pid,ppid,stat,etime,rss,args; } >"$folder/host" 2>&1
        ! command -v journalctl >/dev/null || journalctl --no-pager --lines 2000 >"$folder/journal" 2>&1
        for log in "$DATA"/*.log "$DATA"/*.out; do
          [ ! -f "$log" ] || tail -n 2000 "$log" >"$folder/${log##*/}"
        done
        echo "$folder"
      env: { RUN: "${{ run.id }}", DATA: "${{ target.data_dir != '' ? target.data_dir : '/nonexistent' }}" }
      effect: changes
    timeout: 1m
    if_failed: what_next
    if_in_doubt: what_next
  - id: what_next
    choose:
      - when: "chosen.exists(n, 'zookeeper' in n.roles) && steps.look_at_member.results.all(r, !r.answered)"
        next: start_member
      - when: "chosen.exists(n, 'zookeeper' in n.roles)"
        next: restart_member
      - when: size(controller) > 0 && steps.check_controller.results.all(r, !r.answered)
        next: start_controller
      - when: size(controller) > 0
        next: restart_controller
      - when: steps.look_at_brokers.results.exists(r, r.target == chosen[0] && !r.open)
        next: session_expires
      - otherwise: ask_about_broker
      - if_unknown: hand_over

  # ── ZooKeeper members. Without a quorum the start order matters, so zookeeper_quorum_loss handles that case. ──
  - id: start_member
    title: Start the member, which is down with its data intact
    run: { targets: member, service: zookeeper, do: start }
    require: size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
    timeout: 1m
    retry: { attempts: 3, backoff: exponential, initial: 5s, max: 1m, jitter: true }
    verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over
    next: member_serves
  - id: restart_member
    title: Restart the member, which responds but is not serving
    run: { targets: member, service: zookeeper, do: restart }
    require: size(ensemble.filter(n, n.serving && n != chosen[0])) >= quorum(ensemble)
    timeout: 2m
    verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over
  - id: member_serves
    title: Wait until it serves this cluster's data
    wait:
      targets: member
      zookeeper: { ask: [srvr, cluster_id] }
      until: result.serving && result.cluster_id == cluster.id
      every: 2s
      consecutive: 3
    timeout: 5m
    if_failed: hand_over
  - id: member_settles
    pause: parameters.settle_time
  - id: member_still_serves
    wait: { targets: member, zookeeper: { ask: [srvr] }, until: result.serving, every: 2s, consecutive: 3 }
    timeout: 1m
    if_failed: hand_over
    next: announce

  # ── Dedicated controllers. Kafka refuses to start one whose metadata log is gone, and this runbook formats nothing. ──
  - id: start_controller
    title: Start the controller, which is down
    run: { targets: controller, service: kafka_controller, do: start }
    require: size(controllers.filter(n, n.serving)) >= quorum(controllers)
    timeout: 2m
    retry: { attempts: 2, backoff: fixed, initial: 10s }
    verify: { kafka: { ask: [quorum] }, expect: result.serving, every: 2s }
    if_failed: hand_over
    if_refused: controller_refused
    next: controller_settles
  - id: restart_controller
    title: Restart the controller, which responds but is not serving
    run: { targets: controller, service: kafka_controller, do: restart }
    require: size(controllers.filter(n, n.serving && n.name != parameters.node)) >= quorum(controllers)
    timeout: 5m
    verify: { kafka: { ask: [quorum] }, expect: result.serving, every: 2s }
    if_failed: hand_over
    if_refused: controller_refused
  - id: controller_settles
    pause: parameters.settle_time
  - id: controller_still_serves
    wait: { targets: controller, kafka: { ask: [quorum] }, until: result.serving, every: 2s, consecutive: 3 }
    timeout: 1m
    if_failed: hand_over
    next: announce

  # ── Brokers ──
  - id: ask_about_broker
    title: Restart a broker that is still responding?
    approve:
      message: |
        ${{ chosen }} of ${{ cluster.name }} accepts connections but does not appear to be serving.
        It may be recovering its logs after an unclean shutdown, and a restart would start that over. Restart it anyway?
        Probe result: ${{ steps.does_the_broker_serve.results.map(r, r.problem) }}
      from: [role:sre]
      needed: 1
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_refused: hand_over
  - id: restart_broker
    run: { targets: broker, service: kafka, do: restart }
    # The approval may be 30 minutes old, so repeat the checks. For the other brokers only the port is checked: the hung
    # broker may be the controller, and then no other broker can report which brokers are alive.
    require: >-
      (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
      && brokers.filter(b, b != chosen[0]).all(b, b.serving)
    timeout: 10m                           # SIGTERM needs time to flush logs
    verify: { kafka: { ask: [metadata] }, expect: result.serving, every: 5s }
    if_failed: hand_over
    next: broker_settles
  # A broker that starts while its old ZooKeeper session is alive exits with NodeExists. The cluster lists it until the session expires.
  - id: session_expires
    title: Wait until the cluster no longer lists the broker
    when: size(ensemble) > 0
    wait:
      targets: brokers
      kafka: { ask: [metadata] }
      until: >-
        results.exists(r, r.serving)
        && results.all(r, !r.answered || r.alive_brokers <= size(results.filter(s, s.answered && s.cluster_id == r.cluster_id)))
      every: 2s
    timeout: settings.zookeeper_session_timeout + duration('3s')
    if_timed_out: start_broker             # by then the session has expired, whether or not another broker can confirm it
    if_failed: hand_over
  - id: start_broker
    title: Start the broker, which is down
    run: { targets: broker, service: kafka, do: start }
    # A broker that starts without a quorum blocks and exits. The run also stops if all other brokers have failed.
    require: >-
      (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
      && (size(brokers) == 1 || brokers.exists(b, b != chosen[0] && b.serving))
    timeout: 10m                           # after an unclean shutdown the port opens when the logs are recovered
    retry: { attempts: 2, backoff: fixed, initial: 30s }
    verify: { kafka: { ask: [metadata] }, expect: result.serving, every: 5s }
    if_failed: hand_over
  - id: broker_settles
    pause: parameters.settle_time
  - id: broker_still_serves
    title: Check that the cluster still lists it as alive
    wait: { targets: broker, kafka: { ask: [metadata] }, until: result.serving, every: 5s, consecutive: 3 }
    timeout: 5m
    if_failed: hand_over

  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        ${{ chosen }} of ${{ cluster.name }} is serving again after ${{ run.elapsed }}. Diagnostics from before the
        repair: ${{ steps.keep_evidence.results.map(r, r.stdout.trim()) }}
  - id: done
    finish: { outcome: succeeded }

  - id: unknown_service
    notify:
      channels: [oncall]
      severity: warning
      message: "No action taken on ${{ parameters.node }}: it is not a ZooKeeper member, a controller or a broker."
  - id: stop_here
    finish: { outcome: escalated, message: "not a ZooKeeper member, a controller or a broker" }

  - id: not_this_one
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ parameters.node }}: other brokers are down, or another broker's replicas are out of sync.
        Use runbook cascade_failure to start several brokers, or under_replicated_partitions to find the broker that is
        out of sync.
  - id: stop_for_others
    finish: { outcome: escalated, message: the problem is not limited to this broker }

  - id: quorum_first
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        No action taken on ${{ parameters.node }}: ${{ size(ensemble) > 0 ? 'ZooKeeper has no quorum' : 'the controllers have no leader' }}, and a
        node that starts or restarts now could not join the cluster. Restore the quorum first with
        runbook ${{ size(ensemble) > 0 ? 'zookeeper_quorum_loss' : 'kraft_quorum_loss' }}.
  - id: stop_before_quorum
    finish: { outcome: escalated, message: the cluster has no quorum }

  - id: controller_refused
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        The service of ${{ parameters.node }} was not started: ${{ run.reason }}. This needs a quorum of the other
        controllers, SSH access and the service 'kafka_controller'.
    next: give_up

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }} of ${{ parameters.node }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the service is healthy }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
