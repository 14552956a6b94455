# One node's service is down or stuck, and nothing else is. The commonest repair there is, and the one that does harm when it is done to
# the wrong node at the wrong moment: so the rest of the cluster is looked at first, the cause is kept before a restart wipes it away, and
# a member whose data is gone is not started here.
#
#   what is found                              what is done
#   it serves                                  nothing
#   a member that is down, its data there      it is started, if the others have a quorum
#   a member that answers and does not serve   it is restarted, if the others have a quorum without it
#   a member without data                      nothing: runbook zookeeper_member_lost
#   a broker that is down                      it is started, if ZooKeeper or the controllers have a quorum, and no other broker is down
#   a broker that answers and does not serve   a person is asked: it may be recovering its logs, and then a restart begins that anew
#   other brokers are down, too                nothing: runbook cascade_failure
#
# Whether it worked is asked of what the service is for: a member must serve the tree, and a broker must be one of those that the cluster counts
# among the living. An open port says neither.
runbook: restart_service
title: Start or restart the service of one node, if the others can bear it
severity: warning
owner: kafka-platform

parameters:
  node: { type: string, description: "The name of the node, as the configuration has it" }
  settle_time:
    type: duration
    default: 30s
    description: How long the service must hold before this counts as a repair

targets:
  ensemble: { role: zookeeper }            # of a KRaft cluster this is empty, and the controllers are not
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

triggers:
  # One node and no more: a lost quorum and a cascade have runbooks of their own.
  - condition: ensemble.exists_one(n, n.health == 'down') && size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
    parameters: { node: "ensemble.filter(n, n.health == 'down')[0].name" }
    for: 30s                               # its own supervisor comes first
    cooldown: 10m
    limit: 6 per 24h
  - condition: brokers.exists_one(b, b.health == 'down')
    parameters: { node: "brokers.filter(b, b.health == 'down')[0].name" }
    for: 1m
    cooldown: 10m
    limit: 6 per 24h
autonomy: approve
deadline: 2h
locks: [cluster]

properties:
  - before: { first: ask_about_broker, then: restart_broker }
  - never: { step: restart_member, unless: "size(ensemble.filter(n, n.serving && n.name != parameters.node)) >= quorum(ensemble)" }
  - never: { step: start_broker, unless: "size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - never: { step: start_broker, unless: "size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers)" }
  - never: { step: restart_broker, unless: "size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble)" }
  - never: { step: restart_broker, unless: "size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers)" }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 2h5m }      # the deadline, and telling that it has passed
  - possible: { ends: succeeded }

steps:
  - id: which_node
    set:
      chosen: (ensemble + brokers).filter(n, n.name == parameters.node)
  - id: which_service
    choose:
      - when: "chosen.exists(n, 'zookeeper' in n.roles)"
        next: look_at_member
      - when: "chosen.exists(n, 'kafka_broker' in n.roles)"
        next: look_at_brokers
      - otherwise: unknown_service
      - if_unknown: unknown_service

  # ── A member of the ensemble ──
  - id: look_at_member
    probe: { targets: chosen, expect_targets: 1, zookeeper: { ask: [srvr, disk_epoch] } }
    timeout: 10s
  - id: is_the_member_well
    choose:
      - when: steps.look_at_member.results.all(r, r.serving)
        next: not_needed
      - when: steps.look_at_member.results.all(r, r.data == 'intact')
        next: keep_evidence
      - otherwise: hand_over               # no data, or damaged data: runbook zookeeper_member_lost
      - if_unknown: hand_over

  # ── A broker ──
  - id: look_at_brokers
    title: Which brokers take connections?
    probe: { targets: brokers, tcp: { port: broker } }
    timeout: 10s
  - id: is_the_broker_there
    choose:
      - when: steps.look_at_brokers.results.exists(r, r.target != chosen[0] && !r.open)
        next: not_this_one                 # who complains is not who is missing
      - when: steps.look_at_brokers.results.exists(r, r.target == chosen[0] && !r.open)
        next: keep_evidence
      - otherwise: does_the_broker_serve
      - if_unknown: hand_over
  - id: does_the_broker_serve
    probe: { targets: chosen, kafka: { ask: [metadata, replication] } }
    timeout: 10s
  - id: is_the_broker_well
    choose:
      - when: steps.does_the_broker_serve.results.all(r, r.serving && r.under_replicated == 0 && r.offline == 0)
        next: not_needed
      - when: steps.does_the_broker_serve.results.all(r, r.serving)
        next: not_this_one
      - otherwise: keep_evidence
      - if_unknown: keep_evidence

  # ── The cause, before a restart wipes it away. It is worth keeping, and not worth an outage: that it fails stops nothing. ──
  - id: keep_evidence
    run:
      targets: chosen
      script: |
        set -u +e
        umask 077
        folder="$HOME/.selfheal/evidence/$RUN"
        mkdir -p "$folder" || exit 1
        { date; uptime; df -P; ps -eo pid,ppid,stat,etime,rss,args; } >"$folder/host" 2>&1
        ! command -v journalctl >/dev/null || journalctl --no-pager --lines 2000 >"$folder/journal" 2>&1
        for log in "$DATA"/*.log "$DATA"/*.out; do
          [ ! -f "$log" ] || tail -n 2000 "$log" >"$folder/${log##*/}"
        done
        echo "$folder"
      env: { RUN: "${{ run.id }}", DATA: "${{ target.data_dir }}" }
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
      - when: steps.look_at_brokers.results.exists(r, r.target == chosen[0] && !r.open)
        next: start_broker
      - otherwise: ask_about_broker
      - if_unknown: hand_over

  # ── Members. Without a quorum this is another runbook's matter: there the order of starting decides what survives. ──
  - id: start_member
    title: It is down, and its data is there
    run: { targets: chosen, service: zookeeper, do: start }
    require: size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
    timeout: 1m
    retry: { attempts: 3, backoff: exponential, initial: 5s, max: 1m, jitter: true }
    verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over
    next: member_serves
  - id: restart_member
    title: It answers and does not serve
    run: { targets: chosen, service: zookeeper, do: restart }
    require: size(ensemble.filter(n, n.serving && n != chosen[0])) >= quorum(ensemble)
    timeout: 2m
    verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
    if_failed: hand_over
  - id: member_serves
    title: It serves the tree of this cluster
    wait:
      targets: chosen
      zookeeper: { ask: [srvr, cluster_id] }
      until: result.serving && result.cluster_id == cluster.id
      every: 2s
      consecutive: 3
    timeout: 5m
    if_failed: hand_over
  - id: member_settles
    pause: parameters.settle_time
  - id: member_still_serves
    wait: { targets: chosen, zookeeper: { ask: [srvr] }, until: result.serving, every: 2s, consecutive: 3 }
    timeout: 1m
    if_failed: hand_over
    next: announce

  # ── Brokers ──
  - id: ask_about_broker
    title: Restart a broker that answers?
    approve:
      message: |
        ${{ chosen }} of ${{ cluster.name }} takes connections and is not known to serve. It may be recovering its logs after an unclean
        shutdown: a restart would begin that anew. Restart it all the same?
        What it says: ${{ steps.does_the_broker_serve.results.map(r, r.problem) }}
      from: [role:sre]
      needed: 1
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
    if_refused: hand_over
  - id: restart_broker
    run: { targets: chosen, service: kafka, do: restart }
    # The approval may be half an hour old: what it rested on must hold now. Of the others it is known whether they take connections, no more:
    # the one that hangs may be the controller, and then no other broker can say who lives.
    require: >-
      (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
      && brokers.filter(b, b != chosen[0]).all(b, b.serving)
    timeout: 10m                           # SIGTERM needs time to flush logs
    verify: { kafka: { ask: [metadata] }, expect: result.serving, every: 5s }
    if_failed: hand_over
    next: broker_settles
  - id: start_broker
    title: It is down
    run: { targets: chosen, service: kafka, do: start }
    # A broker that starts without a quorum blocks and exits; one that others follow is no reason to go on.
    require: >-
      (size(ensemble) == 0 || size(ensemble.filter(n, n.serving)) >= quorum(ensemble))
      && (size(controllers) == 0 || size(controllers.filter(n, n.serving)) >= quorum(controllers))
      && brokers.filter(b, b != chosen[0]).all(b, b.serving)
    timeout: 10m                           # after an unclean shutdown the port opens when the logs are recovered
    retry: { attempts: 2, backoff: fixed, initial: 30s }
    verify: { kafka: { ask: [metadata] }, expect: result.serving, every: 5s }
    if_failed: hand_over
  - id: broker_settles
    pause: parameters.settle_time
  - id: broker_still_serves
    title: The cluster counts it among the living
    wait: { targets: chosen, kafka: { ask: [metadata] }, until: result.serving, every: 5s, consecutive: 3 }
    timeout: 5m
    if_failed: hand_over

  - id: announce
    notify:
      channels: [oncall]
      severity: info
      message: >-
        ${{ chosen }} of ${{ cluster.name }} serves again after ${{ run.elapsed }}.
        What was found before: ${{ steps.keep_evidence.results.map(r, r.stdout.trim()) }}
  - id: done
    finish: { outcome: succeeded }

  - id: unknown_service
    notify:
      channels: [oncall]
      severity: warning
      message: "Nothing was done to ${{ parameters.node }}: it is neither a ZooKeeper member nor a broker."
  - id: stop_here
    finish: { outcome: escalated, message: neither a ZooKeeper member nor a broker }

  - id: not_this_one
    notify:
      channels: [oncall]
      severity: critical
      message: >-
        Nothing was done to ${{ parameters.node }}: other brokers are down, or it serves while partitions lack replicas on another one. Runbook
        cascade_failure brings back all brokers that are down, and under_replicated_partitions finds the one that is missed.
  - id: stop_for_others
    finish: { outcome: escalated, message: it is not this broker alone }

  - id: hand_over
    notify: { channels: [oncall], severity: critical, message: "Stopped at ${{ run.step }} of ${{ parameters.node }}: ${{ run.reason }}" }
  - id: give_up
    finish: { outcome: escalated, message: "${{ run.reason }}" }

  - id: not_needed
    finish: { outcome: not_needed, message: the service is well }

on_failure:
  - id: tell_failure
    notify: { channels: [oncall], severity: critical, message: "Failed at ${{ run.step }}: ${{ run.reason }}" }
