# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: redis_failover
title: Promote a Redis replica after its primary has failed
severity: critical
description: |
  Replaces a failed Redis primary with the replica that has the lowest replica-priority other than 0, and among equals the
  most data. Two writable primaries would accept conflicting writes, so a replica is promoted only after the old primary
  is stopped, or its host is fenced.

parameters:
  primary: { type: string, description: The name of the failed primary in the configuration }
  primary_is_fenced:
    type: bool
    default: false
    description: Whether you have powered off the primary's host or cut it off from all clients

settings:
  redis_password: { type: string, default: "", description: "The password for redis-cli on the servers; write \"${REDIS_PASSWORD}\"" }
  redis_fence_program: { type: string, default: "", description: "A program on the engine's machine that powers off the named node's host, and exits with 0 only then" }
  redis_config_file: { type: string, default: /etc/redis/redis.conf, description: The configuration file of Redis on the servers }

targets:
  servers: { role: redis }
  old_primary: { role: redis, nodes: ["${{ parameters.primary }}"] }

autonomy: observe                          # the monitors do not know which node was the primary
deadline: 1h
locks: [redis]

assume:
  nodes: { servers: 3 }
  begin: { old_primary: [up, down, cut] }
  left_stopped: [old_primary]
properties:
  - before: { first: [may_i, look_again_at_primary, look_again], then: promote }
  - before: { first: promote, then: follow }
  - every_path: { notifies: oncall, unless: not_needed }
  - every_path: { ends_within: 1h5m }      # the deadline, plus the time to send the notification
  - possible: { ends: succeeded }

define:
  # The replicas that may be promoted, in Sentinel's order.
  candidates: steps.links_are_down.results.filter(r, r.priority > 0).sortBy(r, -r.offset).sortBy(r, r.priority)
  candidates_now: steps.look_again.results.filter(r, r.priority > 0).sortBy(r, -r.offset).sortBy(r, r.priority)
  most_current: steps.links_are_down.results.sortBy(r, -r.offset)[0]
  lost_address: steps.links_are_down.results[0].primary_address
  configured_address: "(old_primary[0].host.contains(':') ? '[%s]:%d' : '%s:%d').format([old_primary[0].host, old_primary[0].ports.main])"

report_to: [oncall]
steps:
  - title: Check that the primary is gone
    steps:
      - id: look_at_primary
        title: Connect to the primary
        # This runbook is for servers without TLS, whose replicas send the same password unencrypted.
        probe: { targets: old_primary, expect_targets: 1, redis: &login { user: default, password: "${REDIS_PASSWORD}", tls: never } }
      - title: Does the primary accept connections?
        if: steps.look_at_primary.results.exists(r, r.answered)
        then: &still_running
          - finish:
              outcome: escalated
              severity: warning
              message: "No replica was promoted: ${{ parameters.primary }} accepts connections, so there would be two primaries."
        if_unknown: continue
      - id: can_be_fenced
        title: The primary is known to be down, or can be fenced
        ensure: >-
          steps.look_at_primary.results.all(r, !r.answered)
          || parameters.primary_is_fenced || settings.redis_fence_program != ''
        if_unknown:
          escalate: >-
            No replica was promoted: the state of ${{ parameters.primary }} is unknown, and it may still accept writes
            (${{ steps.look_at_primary.results[0].problem }}). If its host is unreachable, power it off and run again
            with --param primary_is_fenced=true.

  - title: Choose the replica
    steps:
      - title: Select the other servers
        set: { replicas: "servers.filter(n, n.name != parameters.primary)" }
      - id: look
        title: Read the state of the other servers
        probe: { targets: replicas, redis: *login }
      - id: no_sentinel
        title: Does Sentinel manage these servers?
        if: steps.look.results.exists(r, r.has_sentinel)
        then:
          - finish:
              outcome: escalated
              message: >-
                No replica was promoted: Sentinel manages these servers, and would promote another one or undo the change.
                Use 'SENTINEL FAILOVER'.
        if_unknown:                        # a silent server may also be a primary, or have the most data
          escalate: >-
            No replica was promoted: every other server must answer, and allow 'PUBSUB NUMSUB', which shows whether Sentinel
            manages it. ${{ problems(steps.look.results).join('; ') }}
      - title: Every other server is a replica
        ensure: steps.look.results.all(r, r.role == 'replica' && !r.loading)
        else:
          escalate: >-
            No replica was promoted: every other server must be a replica that has loaded its data. Found:
            ${{ steps.look.results.map(r, r.target.name + ': ' + (r.problem != '' ? r.problem : r.loading ? 'loading' : r.role)) }}
      - id: links_are_down
        title: Wait until every replica has lost the same primary
        wait:
          targets: replicas
          redis: *login
          until: results.all(r, !r.link_up && r.primary_address == results[0].primary_address)
          every: 1s
          consecutive: 2
        timeout: 90s                       # a replica notices a silent primary after repl-timeout, 60s by default
        if_timed_out: &not_promoted { escalate: "No replica was promoted. Stopped: ${{ run.reason }}" }
      - id: same_address                   # a command, because 'verify' cannot decide a condition on a node's port
        title: Check that the lost primary is the named node
        run:
          local: true
          script: |
            [ "$LOST" = "$NAMED" ] || { echo "the replicas have lost $LOST, not $NAMED" >&2; exit 1; }
          env: { LOST: "${{ lost_address }}", NAMED: "${{ configured_address }}" }
          effect: reads
        if_failed:
          - id: confirm_primary
            title: Is the lost primary the named node?
            confirm:
              message: |
                The replicas have lost ${{ lost_address }}, but ${{ parameters.primary }} has the address ${{ configured_address }}.
                Confirm only if both are the same server. Otherwise the wrong node is fenced, and there may be two primaries.
              from: [role:sre]
              timeout: 10m
              channels: [oncall]
            if_failed: *not_promoted
            next: has_candidate
      - id: has_candidate
        title: A replica may be promoted
        ensure: size(candidates) > 0
        else:
          escalate: >-
            No replica was promoted: none reports a replica-priority above 0. To allow a promotion, run
            'CONFIG SET replica-priority 100' on that replica, and run the failover again.
      - title: Select the replica by its priority and its data
        set:
          chosen: "[candidates[0].target]"
          others: replicas.filter(n, n != candidates[0].target)
          chosen_offset: candidates[0].offset
          highest_offset: most_current.offset
      - id: may_i
        title: Promote the replica?
        approve:
          message: |
            Promote ${{ chosen[0].name }} in place of ${{ parameters.primary }}, which ${{ parameters.primary_is_fenced
            ? 'the requester says is fenced' : 'will be stopped or powered off' }}?
            The replicas have lost ${{ lost_address }}.
            Risk: writes that did not reach ${{ chosen[0].name }} are lost. Offsets: ${{
            steps.links_are_down.results.map(r, '%s %d'.format([r.target.name, r.offset])).join(', ') }}.${{
            highest_offset > chosen_offset ? ' replica-priority prefers it, although %s has more data.'.format([most_current.target.name]) : '' }}
          from: [role:sre]
          timeout: 15m
          on_timeout: refused
          channels: [oncall]
        if_refused: *not_promoted

  - title: Keep the old primary down
    if_failed: *not_promoted
    steps:
      - id: look_again_at_primary
        title: Connect to the primary after the approval
        probe: { targets: old_primary, redis: *login }
      - title: Does the primary accept connections now?
        if: steps.look_again_at_primary.results.all(r, r.answered)
        then: *still_running
        if_unknown:
          - id: announce_fence
            title: Announce the fence
            notify:
              channels: [oncall]
              severity: warning
              message: "${{ parameters.primary }} still does not answer. Its host must be fenced before ${{ chosen[0].name }} is promoted."
            next: fence_host
      - title: Must its service be stopped?
        if: "!parameters.primary_is_fenced"
        then:
          - id: stop_primary
            title: Keep the service manager from restarting the old primary
            run: { targets: old_primary, service: redis, do: stop }
            timeout: 2m
            verify: { tcp: { port: main }, expect: "!result.open" }
            if_in_doubt: *not_promoted
          - id: demote_primary
            title: Make the old primary start as a replica, for example after a reboot
            run:
              targets: old_primary
              script: |
                set -eu
                [ -f "$FILE" ] || { echo "$FILE does not exist; check the setting redis_config_file" >&2; exit 1; }
                printf '\nreplicaof %s %s\n' "$HOST" "$PORT" >>"$FILE"
              env: { FILE: "${{ settings.redis_config_file }}", HOST: "${{ chosen[0].host }}", PORT: "${{ chosen[0].ports.main }}" }
              effect: fences
            timeout: 30s
            verify: { tcp: { port: main }, expect: "!result.open" }
        else:
          - id: fence_host
            title: Power off the old primary's host, unless the requester has fenced it
            run:
              local: true
              script: |
                set -eu
                [ "$IS_FENCED" != true ] || exit 0
                [ -n "$PROGRAM" ] || { echo "$NODE does not answer, and the setting redis_fence_program is empty" >&2; exit 1; }
                "$PROGRAM" "$NODE"
              env: { IS_FENCED: "${{ parameters.primary_is_fenced }}", PROGRAM: "${{ settings.redis_fence_program }}", NODE: "${{ parameters.primary }}" }
              effect: fences
            timeout: 5m
            if_in_doubt: *not_promoted

  - title: Fail over
    steps:
      - id: look_again
        title: Read the state of the replicas again
        probe: { targets: replicas, redis: *login }
      - title: The chosen replica is still the first choice, and lacks no more data
        ensure: >-
          steps.look_again.results.all(r, r.role == 'replica' && !r.loading && !r.link_up)
          && size(candidates_now) > 0 && candidates_now[0].target == chosen[0] && candidates_now[0].offset >= chosen_offset
          && steps.look_again.results.all(r, r.offset <= highest_offset || r.offset <= candidates_now[0].offset)
        else: &replicas_changed
          escalate: >-
            No replica was promoted: the replicas have changed since the approval was requested, or one does not answer.
            ${{ parameters.primary }} stays down${{ steps.demote_primary.succeeded ? ", and its configuration has a new 'replicaof' line" : '' }}.
            Run the failover again.
        if_unknown: *replicas_changed
      - id: promote
        title: Promote the replica
        run:
          targets: chosen
          script: |
            set -eu
            [ -z "$PASSWORD" ] || export REDISCLI_AUTH="$PASSWORD"
            reply=$(redis-cli -h "$HOST" -p "$PORT" REPLICAOF NO ONE)
            case $reply in OK*) ;; *) echo "$reply" >&2; exit 1 ;; esac
            # Otherwise a restart would make it a replica of the old primary again.
            redis-cli -h "$HOST" -p "$PORT" INFO server | tr -d '\r' | grep -qx 'config_file:' && exit
            reply=$(redis-cli -h "$HOST" -p "$PORT" CONFIG REWRITE)
            case $reply in OK*) ;; *) echo "promoted, but CONFIG REWRITE failed: $reply" >&2; exit 1 ;; esac
          env: { HOST: "${{ target.host }}", PORT: "${{ target.ports.main }}", PASSWORD: "${{ settings.redis_password }}" }
          effect: promotes
        timeout: 30s
        verify: { redis: *login, expect: result.role == 'primary' }
      - id: follow
        title: Point the other replicas at the new primary
        when: size(others) > 0
        run:
          targets: others
          script: |
            set -eu
            [ -z "$PASSWORD" ] || export REDISCLI_AUTH="$PASSWORD"
            reply=$(redis-cli -h "$HOST" -p "$PORT" REPLICAOF "$PRIMARY_HOST" "$PRIMARY_PORT")
            case $reply in OK*) ;; *) echo "$reply" >&2; exit 1 ;; esac
            redis-cli -h "$HOST" -p "$PORT" INFO server | tr -d '\r' | grep -qx 'config_file:' && exit
            reply=$(redis-cli -h "$HOST" -p "$PORT" CONFIG REWRITE)
            case $reply in OK*) ;; *) echo "CONFIG REWRITE: $reply" >&2; exit 1 ;; esac
          env:
            HOST: ${{ target.host }}
            PORT: ${{ target.ports.main }}
            PASSWORD: ${{ settings.redis_password }}
            PRIMARY_HOST: ${{ chosen[0].host }}
            PRIMARY_PORT: ${{ chosen[0].ports.main }}
          effect: changes
        timeout: 10m
        verify: { redis: *login, expect: result.link_up }
      - finish:
          outcome: succeeded
          severity: warning
          message: >-
            ${{ chosen[0].name }} is the Redis primary now. Point the clients at it. ${{ parameters.primary }}
            ${{ steps.demote_primary.succeeded ? 'is down, and its configuration has' : 'must not start before its configuration has' }}
            'replicaof ${{ chosen[0].host }} ${{ chosen[0].ports.main }}'.

on_failure:
  - finish:
      outcome: failed
      message: >-
        The Redis failover failed: ${{ run.reason }}. A replica may have been promoted: check the role of
        every server before you start ${{ parameters.primary }}.
