# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Points clients that do not read the coordinator's keys at another datacenter.
#
# The method 'file' sets bootstrap.servers in a properties file on each client's node, and restarts its service
# 'kafka_client'. The method 'program' runs the site's program 'switch' on the node with the role 'failover_control'.
#
# This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
runbook: failover_clients
title: Switch consumers or producers to another datacenter
severity: critical
owner: kafka-platform

parameters:
  action:
    type: enum
    values: [ready, switch]
    default: ready
    description: What to do; ready changes nothing, and succeeds if the clients can be switched
  clients: { type: enum, values: [consumers, producers, all], default: consumers, description: The clients to switch; all only with ready }
  datacenter: { type: string, description: The new cluster or its datacenter }
  bootstrap_servers: { type: string, default: "", description: "For the method file, in place of its addresses, HOST:PORT,HOST:PORT" }
  share: { type: int, default: 100, description: The percentage of the clients that must use the new datacenter afterwards }
  previous_share: { type: int, default: 0, description: The percentage that an earlier stage has switched }
  skip_unreachable: { type: bool, default: false, description: "For the method file, whether a node that does not answer is left out" }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs }

settings:
  switch_method:
    type: enum
    values: [key, file, program]
    default: key
    description: How clients are switched; with key, they follow the coordinator's keys, and this runbook does nothing
  client_file:
    type: string
    default: /etc/kafka/client.properties
    description: The clients' properties file; a node's label client_file overrides it
  client_check:
    type: string
    default: systemctl is-active --quiet kafka_client
    description: A shell command that exits 0 when a restarted client works

targets:
  consumers: { role: kafka_consumer, cluster: "*" }
  producers: { role: kafka_producer, cluster: "*" }
  control: { role: failover_control, cluster: "*" }

deadline: 2h

assume: { caller_notifies: true }

define:
  found: steps.find_servers.results[0]

steps:
  - id: find_servers
    title: Find the cluster's addresses for clients
    when: settings.switch_method == 'file' && parameters.bootstrap_servers == ''
    probe:
      failover: { source: "${{ parameters.datacenter }}", target: "${{ parameters.datacenter }}", purpose: addresses }
    timeout: 1m
  - id: prepare
    set:
      servers: "steps.find_servers.succeeded && found.problem == '' ? found.target_servers : parameters.bootstrap_servers"
      nodes: "{'consumers': consumers, 'producers': producers, 'all': (consumers + producers).distinct()}[parameters.clients].sortBy(n, n.name)"
      clients: "parameters.clients == 'all' ? 'clients' : parameters.clients"
  - id: select
    set:
      # Shares are rounded up, so that the first stage has at least one node.
      stage: >-
        nodes.transformList(i, n, i * 100 >= size(nodes) * parameters.previous_share && i * 100 < size(nodes) * parameters.share, n)
      mistake: >-
        parameters.previous_share < 0 || parameters.share <= parameters.previous_share || parameters.share > 100
        ? 'the parameter share must be above previous_share, and both must be between 0 and 100'
        : parameters.clients == 'all' && parameters.action == 'switch' ? 'switch the consumers first, and then the producers'
        : settings.switch_method == 'program' && size(control) != 1 ? 'exactly one node needs the role failover_control'
        : settings.switch_method != 'file' ? ''
        : parameters.clients != 'producers' && size(consumers) == 0 ? 'no node has the role kafka_consumer'
        : parameters.clients != 'consumers' && size(producers) == 0 ? 'no node has the role kafka_producer'
        : servers.split(',').all(a, a.matches(r'^[\w\[:][\w.:\]-]*:\d+$')) ? ''
        : 'name a cluster with Kafka brokers, or write bootstrap_servers as HOST:PORT,HOST:PORT'
  - id: route
    title: Select the method
    choose:
      - when: mistake != ''
        next: invalid
      - when: settings.switch_method == 'key'
        next: by_key
      - when: parameters.action == 'ready'
        next: inspect
      - when: settings.switch_method == 'file'
        next: reach_clients
      - otherwise: run_program
      - if_unknown: invalid

  - id: inspect
    title: Check that the files are writable, or that the program exists
    probe:
      targets: "settings.switch_method == 'file' ? nodes : control.filter(n, mistake == '')"
      ssh:
        command:
          - sh
          - -c
          - '[ -f "$2" ] && test "$1" "$2" && { [ "$1" = -x ] || [ -w "$(dirname "$(readlink -f "$2")")" ]; } || { echo "$2"; exit 1; }'
          - can-switch
          - "${{ settings.switch_method == 'file' ? '-w' : '-x' }}"
          - >-
            ${{ settings.switch_method == 'file' ? target.labels.?client_file.orValue(settings.client_file)
            : parameters.site_folder + '/switch' }}
    timeout: 30s
  - id: summarize
    set:
      problems: >-
        steps.inspect.results.filter(r, r.problem != '' || r.exit_status != 0).map(r, r.target.name + ': ' + (r.problem != '' ? r.problem
        : r.stdout.trim() + (settings.switch_method == 'file' ? ' is missing or cannot be replaced' : ' is not an executable file')))
  - id: is_ready
    title: Can the clients be switched?
    choose:
      - when: size(problems) == 0
        next: ready
      - otherwise: not_ready

  # Some clients may have been lost with the primary's datacenter.
  - id: reach_clients
    title: Find the clients that answer
    when: parameters.skip_unreachable && size(stage) > 0
    probe: { targets: stage, ssh: { command: ["true"] } }
    timeout: 10s
  - id: note_skipped
    set: { skipped: "!steps.reach_clients.succeeded ? [] : steps.reach_clients.results.filter(r, r.problem != '').map(r, r.target.name)" }
  - id: each_client
    title: Switch the clients
    for_each: { as: node, in: "stage.filter(n, !(n.name in skipped))" }
    steps:
      - id: write_file
        title: Write the cluster's addresses
        run:
          targets: "[node]"
          script: |
            set -eu
            file=$(readlink -f "$FILE")
            cp -p "$file" "$file.new"
            { awk '!/^[ \t]*bootstrap\.servers[ \t\r=:]/' <"$file"; echo "bootstrap.servers=$SERVERS"; } >"$file.new"
            mv "$file.new" "$file"
          env:
            FILE: ${{ target.labels.?client_file.orValue(settings.client_file) }}
            SERVERS: ${{ servers }}
          effect: changes
          repeat: safe                     # it writes the same line again
        timeout: 1m
      - id: restart_client
        title: Restart the client
        # The selections tell the preflight check which nodes need the service.
        run: { targets: "(consumers + producers).distinct().filter(n, n == node)", service: kafka_client, do: restart }
        timeout: 5m
      - id: client_runs
        title: Wait until the client runs
        wait:
          targets: "[node]"
          ssh: { command: [sh, -c, "${{ settings.client_check }}", client-runs] }
          until: result.exit_status == 0
          every: 5s
        timeout: 2m
    if_failed: not_done
    next: stage_done

  - id: run_program
    title: Run the site's switch program
    run:
      targets: control.filter(n, mistake == '')
      command: ["${{ parameters.site_folder }}/switch", "${{ parameters.clients }}", "${{ parameters.datacenter }}", "${{ string(parameters.share) }}"]
      effect: changes
      repeat: safe                         # clients that have moved stay where they are
    timeout: 5m
    if_failed: not_done
    if_in_doubt: not_done

  - id: done
    finish: { outcome: succeeded, message: "${{ parameters.share }}% of the ${{ parameters.clients }} were pointed at ${{ parameters.datacenter }}" }
  - id: stage_done
    finish:
      outcome: succeeded
      message: >-
        ${{ parameters.share }}% of the ${{ parameters.clients }} were pointed at ${{ parameters.datacenter }}${{ size(skipped) == 0 ? ''
        : ', except for the unreachable ' + skipped.join(', ') }}
  - id: ready
    finish: { outcome: succeeded, message: "the ${{ clients }} can be switched" }
  - id: by_key
    finish: { outcome: not_needed, message: the clients follow the coordinator's keys }
  - id: not_ready
    finish: { outcome: failed, message: "the ${{ clients }} cannot be switched: ${{ problems.join('; ') }}" }
  - id: not_done
    finish: { outcome: failed, message: "some ${{ parameters.clients }} may not use ${{ parameters.datacenter }}: ${{ run.reason }}" }
  - id: invalid
    finish: { outcome: failed, message: "${{ mistake }}" }
