# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: ansible
title: Run an Ansible playbook on some nodes, or repair a node with one
severity: warning
description: |
  Runs an Ansible playbook on the engine's machine, limited to the named nodes, and reports each host's result.

  With 'recover', which the triggers set, the playbook is a repair: it runs only while the node is still down and the
  cluster has a quorum without it, and the node must serve afterwards.

parameters:
  playbook: { type: string, default: "", description: "The playbook's absolute path on the engine's machine; required" }
  nodes: { type: nodes, description: The nodes to run it on }
  recover: { type: bool, default: false, description: Whether the playbook repairs one ZooKeeper member or broker that is down }
  timeout: { type: duration, default: 30m, description: The time after which the playbook is killed }

settings:
  ansible_inventory: { type: string, default: "", description: "The inventory; by default, the one in ansible.cfg" }
  ansible_names: { type: enum, values: [name, host], default: name, description: "The key of a node that is its name in Ansible's inventory" }

targets:
  ensemble: { role: zookeeper }            # empty in a KRaft cluster, which has controllers instead
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  names: parameters.nodes.map(n, n.name)
  limit: "parameters.nodes.map(n, settings.ansible_names == 'host' ? n.host : n.name).distinct().join(',')"
  printed: steps.play.results[0].stdout.trim().split('\n')
  # Ansible ends with a line for each host.
  last_lines: printed.slice([0, size(printed) - size(names)].max(), size(printed)).join('\n')

triggers:
  # The conditions of restart_service, with a longer delay so that a restart is tried first.
  - title: A ZooKeeper member is down
    for_each: { as: node, in: ensemble }
    condition: node.health == 'down' && has_quorum(ensemble)
    parameters: { nodes: "[node.name]", recover: "true" }
    for: 5m
    cooldown: 10m
    limit: 6 per 24h
  - title: A broker is down
    for_each: { as: node, in: brokers }
    condition: node.health == 'down'
    parameters: { nodes: "[node.name]", recover: "true" }
    for: 5m
    cooldown: 10m
    limit: 6 per 24h
autonomy: approve
deadline: 12h
locks: [cluster]

assume:
  nodes: { controllers: 1, brokers: 2 }
  begin: { ensemble: [up, down], brokers: [up, down] }
properties:
  - before: { first: check_limit, then: play }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 12h5m }     # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: Find the nodes
    set:
      member: ensemble.filter(n, parameters.recover && names == [n.name])
      broker: brokers.filter(n, parameters.recover && names == [n.name])
  - title: A node is named                 # an empty limit would select every host
    ensure: size(names) > 0
    else: { severity: warning, escalate: "No playbook was run: 'nodes' must name at least one node." }
  - title: Is this a repair?
    if: parameters.recover
    then:
      - title: The node is a ZooKeeper member or a broker
        ensure: size(member + broker) > 0
        else:
          severity: warning
          escalate: "No playbook was run: 'recover' needs one ZooKeeper member or one broker, not '${{ names.join(', ') }}'."
      - title: Is the node serving again?  # for example, restart_service has healed it
        if: (member + broker).all(n, n.serving)
        then:
          - finish: { outcome: not_needed, message: "${{ names.join(', ') }} is serving" }

  # Ansible exits with 0 if no play matches the limit, and reads a name as a group if there is one.
  - id: check_limit
    title: Check that the playbook would run on exactly these hosts
    run:
      local: true
      script: |
        set -eu
        case $PLAYBOOK in /*) ;; *) echo "set 'playbook' to an absolute path, with --param or under defaults.ansible" >&2; exit 2 ;; esac
        cd "$(dirname "$PLAYBOOK")"
        plugins=$(mktemp -d)
        trap 'rm -rf "$plugins"' EXIT
        cat >"$plugins/selfheal_hosts.py" <<'END'
        import os
        from ansible.plugins.callback import CallbackBase
        from ansible.plugins.loader import callback_loader

        # The playbook's own callbacks would report a run that has not happened.
        callback_loader.all = lambda *arguments, **options: []

        class CallbackModule(CallbackBase):
            CALLBACK_VERSION, CALLBACK_TYPE, CALLBACK_NAME = 2.0, "stdout", "selfheal_hosts"

            def v2_playbook_on_play_start(self, play):
                hosts = play.get_variable_manager().get_vars(play=play)["ansible_play_hosts_all"]
                with open(os.environ["HOSTS"], "a") as file:
                    file.writelines(host + "\n" for host in hosts)
        END
        : >"$plugins/hosts"
        # With these tags skipped, no task runs and no host is contacted.
        HOSTS=$plugins/hosts ANSIBLE_CALLBACK_PLUGINS=$plugins ANSIBLE_STDOUT_CALLBACK=selfheal_hosts ANSIBLE_CALLBACKS_ENABLED=selfheal_hosts \
          ansible-playbook ${INVENTORY:+"--inventory=$INVENTORY"} "--limit=$LIMIT" --skip-tags=all,always "$PLAYBOOK" >/dev/null
        matched=$(sort -u "$plugins/hosts" | paste -sd, -)
        [ "$matched" = "$(printf '%s\n' "$LIMIT" | tr , '\n' | sort -u | paste -sd, -)" ] || {
          echo "with the limit $LIMIT, the playbook would run on ${matched:-no host}; check its 'hosts' and the inventory" >&2
          exit 1
        }
      env: &ansible
        PLAYBOOK: ${{ parameters.playbook }}
        INVENTORY: ${{ settings.ansible_inventory }}
        LIMIT: ${{ limit }}
        RUN: ${{ run.id }}
        LC_ALL: C.UTF-8
        ANSIBLE_FORCE_COLOR: "0"
        ANSIBLE_STDOUT_CALLBACK: default   # it ends with each host's result
      effect: reads
    timeout: 2m
  - id: ask_about_broker
    title: Repair a broker that is still responding?
    when: broker.exists(b, b.answered)
    approve:
      message: |
        ${{ broker }} of ${{ cluster.name }} accepts connections but does not appear to be serving.
        It may be recovering its logs, and a restart would start that over. Run ${{ parameters.playbook }} anyway?
      from: [role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: play
    title: Run the playbook
    run:
      local: true
      script: |
        set -eu
        cd "$(dirname "$PLAYBOOK")"
        exec ansible-playbook ${INVENTORY:+"--inventory=$INVENTORY"} "--limit=$LIMIT" "--extra-vars=selfheal_run=$RUN" "$PLAYBOOK"
      env: *ansible
      effect: changes
    # The engine's availability rules do not apply to a local command.
    require: >-
      !parameters.recover || ((member + broker).all(n, !n.serving)
      && (size(ensemble) == 0 || has_quorum(ensemble, names[0]))
      && (size(controllers) == 0 || has_quorum(controllers))
      && (size(broker) == 0 || brokers.filter(b, !(b in broker)).all(b, b.serving)
      || (broker.all(b, !b.answered) && brokers.exists(b, b.serving))))
    timeout: parameters.timeout
    if_failed:
      - finish: { outcome: failed, message: "${{ parameters.playbook }} failed: ${{ run.reason }}\n${{ last_lines }}" }
    if_refused: escalate
    if_in_doubt: escalate

  - id: member_serves
    title: Wait until the member serves this cluster's data
    when: size(member) > 0
    wait:
      targets: member
      zookeeper: { ask: [srvr, cluster_id] }
      until: result.serving && result.cluster_id == cluster.id
      every: 2s
      consecutive: 3
    timeout: 5m
  - id: broker_serves
    title: Wait until the broker serves
    when: size(broker) > 0
    wait: { targets: broker, kafka: { ask: [metadata] }, until: result.serving, consecutive: 3 }
    timeout: 10m                           # after an unclean shutdown the port opens when the logs are recovered
  - finish:
      outcome: succeeded
      message: "${{ parameters.playbook }} succeeded on ${{ names.join(', ') }}.\n${{ last_lines }}"
