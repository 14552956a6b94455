# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: replace_broker_disk
title: Bring back a broker whose disk was replaced
severity: warning
owner: kafka-platform
description: |
  Starts a broker with an empty log directory, and waits until it has copied its replicas from the others. In KRaft the
  directory is formatted first. A combined node of a dynamic quorum then gets its vote back.

  If the broker was the last in-sync replica of a partition, Kafka would elect it although it is empty, and the other
  replicas would truncate their copies to match. The runbook therefore never starts it while such a copy exists.

parameters:
  node: { type: string, description: The name of the broker in the configuration }
  data_folder: { type: string, default: /var/lib/kafka, description: "The broker's log.dirs, unless it has the label log_dirs" }
  catch_up: { type: duration, default: 12h, description: How long the broker may take to copy its replicas }

settings:
  command_config: { type: string, default: "", description: "A client properties file on the brokers, for a listener with SASL or TLS" }
  server_config:
    type: string
    default: /opt/kafka/config/server.properties
    description: The properties file of a broker, unless it has the label server_config

targets:
  ensemble: { role: zookeeper }
  controllers: { role: kraft_controller }
  brokers: { role: kafka_broker }

define:
  quorum_is_up: (size(ensemble) == 0 || has_quorum(ensemble)) && (size(controllers) == 0 || has_quorum(controllers))
  others: brokers.filter(b, b.name != parameters.node)
  before: steps.assess.results[0]
  # A dynamic quorum gives the vote to a directory, so a node with a new one is only an observer.
  is_dynamic_voter: controllers.exists(b, b.name == parameters.node) && before.dynamic_quorum

triggers:
  - title: A broker is down with an empty disk
    for_each: { as: broker, in: brokers }
    condition: symptom(broker, 'repair') == 'format'
    parameters: { node: broker.name }
    for: 1m
    cooldown: 1h
    limit: 3 per 24h
autonomy: approve
deadline: 24h
locks: [cluster]

assume:
  live_wipes: [brokers]                    # the format skips every directory that Kafka uses
properties:
  - before: { first: allow_start, then: format }
  - before: { first: assess_again, then: start_broker }
  - before: { first: [allow_start, follows_leader], then: replace_voter }
  - never: { step: start_broker, unless: quorum_is_up }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 24h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - title: Find the broker
    set: { broker: "brokers.filter(b, b.name == parameters.node)" }
  - id: check
    title: Check the broker
    probe: { targets: broker, expect_targets: 1, kafka: { ask: [metadata] } }
    timeout: 10s
  - title: Is the broker running?
    if: steps.check.results.all(r, r.answered)
    then:
      - finish: { outcome: not_needed, message: the broker is running }
  - id: read_disks
    title: Read its log directories
    probe:
      targets: broker
      kafka_storage:
        directories: &directories >-
          ${{ ('log_dirs' in target.labels ? target.labels.log_dirs : parameters.data_folder)
          + ('metadata_dir' in target.labels ? ',' + target.labels.metadata_dir : '') }}
    timeout: 1m
  - title: A log directory is empty
    ensure: steps.read_disks.results.all(r, !r.has_data)
    else: "No action taken on ${{ parameters.node }}: its log directories have their data. Use runbook restart_service to start it."
    if_unknown:
      escalate: "No action taken on ${{ parameters.node }}: ${{ steps.read_disks.results[0].problem }}"
  - title: The other brokers and the quorum are up
    ensure: size(others) > 0 && others.all(b, b.serving) && quorum_is_up
  # Until its session has expired, the cluster counts the broker as the leader of its partitions.
  - id: is_unlisted
    title: Wait until the cluster no longer lists the broker
    wait: { targets: broker, kafka: { ask: [metadata, process] }, until: "!result.registered", consecutive: 2 }
    timeout: 2m
  - id: assess
    title: Look for offline partitions
    probe: &assessment { targets: "others.slice(0, 1)", kafka: { ask: [replication, election, membership] } }
    timeout: 1m
  - title: No offline partition has a copy that the start would erase
    ensure: size(before.election_losses) == 0
    else: >-
      ${{ parameters.node }} was not started: ${{ before.offline_partitions }} are offline. An empty broker could become
      their leader, and the remaining replicas would then be erased. Run recover_offline_partitions first.

  - title: Do partitions have no other copy?
    if: size(before.unrecoverable_partitions) > 0
    then:
      - id: accept_loss
        title: Give up the partitions that have no other copy?
        approve:
          message: |
            These partitions of ${{ cluster.name }} have no replica on a live broker: ${{ before.unrecoverable_partitions }}
            Starting ${{ parameters.node }} creates those of its empty directories again, without records. All of their records are lost.
          from: [role:kafka_owner, role:sre]
          needed: 2
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
  - id: allow_start
    title: Start the broker on the empty disk?
    approve:
      message: |
        ${{ parameters.node }}: ${{ steps.read_disks.results[0].details }}
        Risk: a disk that is not mounted also looks empty, so check the file system.
        Start the broker on it? It copies its replicas without a throttle.${{ is_dynamic_voter ? ' A new metadata directory replaces the old voter.' : '' }}
      from: [role:sre]
      timeout: 30m
      on_timeout: refused
      channels: [oncall]
  - id: assess_again
    title: Look for offline partitions after the approval
    probe: *assessment
    timeout: 1m
  - title: The same partitions are offline
    ensure: >-
      steps.assess_again.results.all(r, r.offline == before.offline && size(r.election_losses) == 0
      && r.unrecoverable_partitions.slice(0, [100, size(r.unrecoverable_partitions)].min())
      == before.unrecoverable_partitions.slice(0, [100, size(before.unrecoverable_partitions)].min()))
  # selfheal: allow RB0420 because the directory is empty
  - id: format
    title: Format the empty directories
    when: size(controllers) > 0
    uses: [kafka-storage, files]
    run:
      targets: broker
      script: |
        set -euf
        config=$(read_file "$SERVER_CONFIG")
        DIRECTORIES=$(host_paths "$DIRECTORIES")
        # The other options for a dynamic quorum would found a second one.
        set -- --cluster-id="$CLUSTER" ${JOINS:+--no-initial-controllers}
        # selfheal: allow RB0404 because the broker's other directories keep their data, and an approver has seen the empty one
        printf '%s\n' "$config" | run_tool kafka-storage format --ignore-formatted "$@" --config /dev/stdin
        # The broker must be able to rewrite what root has created.
        [ "$(id -u)" = 0 ] || exit 0
        IFS=,
        for directory in $DIRECTORIES; do
          find "$directory" -mindepth 1 -maxdepth 1 -type f -user root -exec chown --reference="$directory" {} +
        done
      env:
        JOINS: "${{ is_dynamic_voter ? 'yes' : '' }}"
        CLUSTER: ${{ before.cluster_id }}
        SERVER_CONFIG: &server_config >-
          ${{ 'server_config' in target.labels ? target.labels.server_config : settings.server_config }}
        DIRECTORIES: *directories
      effect: wipes
      repeat: safe
    require: "!controllers.exists(b, b.name == parameters.node) || has_quorum(controllers, parameters.node)"
    timeout: 2m
  - id: start_broker
    title: Start the broker
    run: { targets: broker, service: kafka, do: start }
    require: others.all(b, b.serving) && quorum_is_up
    timeout: 10m
    verify: { kafka: { ask: [metadata, process] }, expect: result.serving, abort_if: result.exited, every: 5s }
  - title: Is it a voter of a dynamic quorum?
    if: is_dynamic_voter
    then:
      - id: follows_leader
        title: Wait until it has copied the metadata log
        wait: { targets: broker, kafka: { ask: [membership] }, until: result.quorum_role != 'none', every: 2s, consecutive: 3 }
        timeout: 10m
        if_failed: &no_vote
          escalate: >-
            ${{ parameters.node }} of ${{ cluster.name }} was started, but may have no vote, so the quorum tolerates one failure less.
            Stopped: ${{ run.reason }}. Finish with remove-controller and add-controller of kafka-metadata-quorum.
      - id: replace_voter
        title: Give the vote to its new directory
        when: steps.follows_leader.results[0].quorum_role == 'observer'
        uses: [kafka-metadata-quorum, files]
        run:
          targets: broker
          script: |
            set -eu
            server=$(read_file "$SERVER_CONFIG")
            # With this setting (Kafka 4.2) the node sends both requests itself.
            if printf '%s\n' "$server" | grep -Eiq '^ *controller\.quorum\.auto\.join\.enable[ =:]+true'; then exit 0; fi
            client=
            [ -z "$CLIENT_CONFIG" ] || client=$(read_file "$CLIENT_CONFIG")
            [ -z "$STALE" ] || run_tool kafka-metadata-quorum remove-controller --controller-id="$ID" --controller-directory-id="$STALE"
            # The tool reads the node's settings and its own login from one file. It must not load the broker's reporters.
            printf '%s\n\n' "$server" metric.reporters= "$client" | run_tool kafka-metadata-quorum --command-config /dev/stdin add-controller
          env:
            SERVER_CONFIG: *server_config
            CLIENT_CONFIG: ${{ settings.command_config }}
            ID: ${{ string(steps.follows_leader.results[0].broker_id) }}
            STALE: ${{ steps.follows_leader.results[0].stale_directory }}
          effect: changes
        timeout: 5m
        verify: { kafka: { ask: [membership] }, expect: result.quorum_role == 'voter', every: 2s }
        if_failed: *no_vote
  - id: catches_up
    title: Wait until its replicas are in sync
    wait:
      targets: broker
      kafka: { ask: [replication, process] }
      until: result.serving && result.lagging_replicas == 0 && result.offline == 0
      abort_if: result.exited
      every: 10s
      consecutive: 3
    timeout: parameters.catch_up
  - finish:
      outcome: succeeded
      message: "${{ parameters.node }} of ${{ cluster.name }} has all of its replicas in sync again after ${{ run.elapsed }}."
