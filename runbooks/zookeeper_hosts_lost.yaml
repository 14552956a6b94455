# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: zookeeper_hosts_lost
title: Restore a ZooKeeper quorum after hosts were permanently lost
severity: critical
owner: kafka-platform
description: |
  Restores a ZooKeeper quorum after a majority of the hosts has failed permanently.

  Edit the configuration first. 'zookeeper_nodes' lists the new ensemble: the survivors, and replacement hosts if there
  are any. The lost hosts move to 'nodes' with the role retired_zookeeper, so that no runbook or guard rail starts or
  counts them again.

  Old members that return still list the survivors. The new ensemble therefore moves to other quorum and election ports,
  which they do not know. It also skips 1000 epochs, so that old members reject the clients that have used it.

parameters:
  quorum_port:
    type: int
    default: 2889
    description: The quorum port of the new ensemble; the old ensemble must not have used it
  election_port:
    type: int
    default: 3889
    description: The election port of the new ensemble; the old ensemble must not have used it
  backup_folder:
    type: string
    default: /var/backups/selfheal
    description: The directory in which each survivor keeps the backup of its data

settings:
  zookeeper_config:
    type: string
    default: /etc/zookeeper/conf/zoo.cfg
    description: The path of zoo.cfg on the members; a node's label zookeeper_config overrides it

targets:
  ensemble: { role: zookeeper }
  retired: { role: retired_zookeeper }

define:
  members: steps.probe_members.results
  found: zookeeper_summary(members)
  intact: members.filter(r, r.data == 'intact')
  # A refused connection is an answer, too: the host is up.
  answering: >-
    (steps.probe_retired.results.filter(r, r.problem in ['', 'connection refused']).map(r, r.target)
    + steps.log_in_to_retired.results.filter(r, r.problem == '').map(r, r.target)).distinct()
  answering_now: >-
    (steps.probe_retired_again.results.filter(r, r.problem in ['', 'connection refused']).map(r, r.target)
    + steps.log_in_to_retired_again.results.filter(r, r.problem == '').map(r, r.target)).distinct()

autonomy: observe                          # only an operator can know that a host is gone
mass_failure: true
deadline: 3h
locks: [cluster]

assume:
  begin: { ensemble: [up, down, lost], retired: [cut, up] }

properties:
  - before: { first: [confirm_loss, still_lost], then: stop_survivors }
  - before: { first: [stop_survivors, back_up_data], then: write_membership }
  - before: { first: write_membership, then: start_trusted }
  - before: { first: trusted_answers, then: start_majority }
  - before: { first: survivor_leads, then: start_rest }
  - never: { step: stop_survivors, unless: "ensemble.all(n, !n.serving)" }
  - every_path: { notifies: oncall }
  - every_path: { ends_within: 3h5m }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed:
  escalate: &stopped >-
    The recovery of ${{ cluster.name }} stopped: ${{ run.reason }}. Do not start empty members manually.
    Fix the cause, stop ZooKeeper on every member, and run this runbook again.
steps:
  - title: Check that the hosts are lost
    if_failed: { escalate: "No action taken on ${{ cluster.name }}: ${{ run.reason }}" }
    steps:
      - title: The configuration describes the new ensemble
        ensure: >-
          size(retired) > 0 && size(ensemble) > 0 && cluster.id != ''
          && retired.all(n, !('zookeeper' in n.roles) && n.id >= 0) && ensemble.all(n, n.id >= 0)
        else:
          severity: warning
          escalate: >-
            No action taken on ${{ cluster.name }}: the configuration does not describe the new ensemble. Move each lost host from
            zookeeper_nodes to nodes, with 'roles: [retired_zookeeper]' and its client port as 'port'. Give every member and every lost host
            its myid as 'id', and set cluster.id.
      - id: probe_members
        title: Read the state and the disk of each member
        probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
        timeout: 1m
      - id: probe_retired
        title: Connect to the lost hosts
        probe: &connect { targets: retired, tcp: { port: main } }
        timeout: 3s
      - id: log_in_to_retired
        title: Log in to the lost hosts
        probe: &log_in { targets: retired, ssh: { command: ["true"] } }
        timeout: 3s
      - title: No retired host answers
        ensure: size(answering) == 0
        else: >-
          No action taken on ${{ cluster.name }}: a retired host answers (${{ answering.map(n, n.name).join(', ') }}).
          Power it off, or restore the old configuration and run zookeeper_quorum_loss.
      - title: No member serves clients
        ensure: "!members.exists(r, r.serving)"
        else: >-
          No action taken on ${{ cluster.name }}: the quorum is not lost, because a member serves clients
          (${{ members.filter(r, r.serving).map(r, r.target) }}). If that is a replacement host, stop ZooKeeper there and
          remove version-2 from its directories.
        if_unknown: &members_not_ready
          escalate: >-
            No action taken on ${{ cluster.name }}: one voter must have intact data, and every other member must be intact,
            or stopped and empty except for myid. ${{ size(intact) }} of ${{ size(members) }} are intact.
            ${{ members.filter(r, r.answered).map(r, r.target.name + ' is running.').join(' ') }}
            ${{ problems(members).join('; ') }}
      - title: A voter has intact data, and the other members are intact or empty
        ensure: >-
          members.exists(r, r.target.voter && r.data == 'intact')
          && members.all(r, r.data == 'intact' || (r.data == 'lost' && !r.answered))
          && (members.exists_one(r, r.data == 'intact') || members.all(r, r.data == 'lost' || r.zxid >= 0))
        else: *members_not_ready
        if_unknown: *members_not_ready
      - title: Rank the members
        set:
          survivors: intact.map(r, r.target)
          empty: members.filter(r, r.data == 'lost').map(r, r.target)
          newest: intact.filter(r, r.target == found.with_data[0])[0]
          servers: >-
            ensemble.map(n, 'server.%d=%s:%d:%d%s'.format([n.id, n.labels.?zookeeper_peer_host.orValue(n.host),
            parameters.quorum_port, parameters.election_port, n.voter ? '' : ':observer'])).join(' ')
      - title: Plan the order of the starts
        set:
          trusted: newest.target
          # The first group is a bare majority with the trusted member, so no election can succeed without that member.
          first: found.bare_majority.filter(n, n != newest.target)
      - id: check_members
        title: Compare each member's zoo.cfg and myid with the plan
        run:
          targets: ensemble
          script: |
            # shellcheck disable=SC2016,SC2153 # The upper-case names are set by env.
            set -euf
            fail() { echo "$*" >&2; exit 1; }
            has() { case " $1 " in *" $2 "*) return 0 ;; *) return 1 ;; esac; }
            [ -f "$CONFIG" ] || fail "$CONFIG does not exist; set settings.zookeeper_config to the path of zoo.cfg"
            for directory in "$(dirname "$(readlink -f "$CONFIG")")" "$DATA" "$LOGS"; do
              [ -w "$directory" ] || fail "$(id -un) cannot write to $directory; set ssh.become to a user who can"
            done
            config=$(tr -d ' \t\r' <"$CONFIG")
            values() { printf '%s\n' "$config" | sed -n "s/^$1=//p"; }
            [ "$(readlink -f "$(values dataDir)")" = "$(readlink -f "$DATA")" ] || fail "dataDir in $CONFIG is not data_dir ($DATA); correct one of them"
            logs=$(values dataLogDir)
            [ "$(readlink -f "${logs:-$DATA}")" = "$(readlink -f "$LOGS")" ] || fail "dataLogDir in $CONFIG is not log_dir ($LOGS); correct one of them"
            [ -z "$(values dynamicConfigFile)$(values 'group\.[0-9]*')" ] || fail "$CONFIG uses dynamicConfigFile or quorum groups; replace them with plain server lines"
            [ -n "$(values clientPort)" ] || fail "$CONFIG has no clientPort line; add one"
            [ "$(tr -d ' \r\n' <"$DATA/myid")" = "$ID" ] || fail "$DATA/myid does not contain $ID; correct it, or the node's id"
            for port in "$QUORUM_PORT" "$ELECTION_PORT"; do
              if [ "$port" -lt 1 ] || [ "$port" -gt 65535 ] || [ "$QUORUM_PORT" = "$ELECTION_PORT" ]; then
                fail "quorum_port and election_port must be two different ports from 1 to 65535"
              fi
            done
            ! has "$RETIRED_IDS" "$ID" || fail "the id $ID belongs to a retired host; give the replacement a new id"
            has "$SURVIVOR_IDS" "$ID" || exit 0

            lines=$(printf '%s\n' "$config" | grep '^server\.') || fail "$DATA holds data of a standalone server; if this host is a replacement, remove version-2"
            voters=0 surviving=0 lost=0
            for line in $lines; do
              id=${line%%=*}
              id=${id#server.}
              has "$MEMBER_IDS $RETIRED_IDS" "$id" || fail "$CONFIG lists server $id, which is neither a member nor retired; add it to the configuration"
              case $line in *:observer*) continue ;; esac
              voters=$((voters + 1))
              ! has "$SURVIVOR_IDS" "$id" || surviving=$((surviving + 1))
              ! has "$RETIRED_IDS" "$id" || lost=$((lost + 1))
            done
            # These comments exist if an earlier run has already replaced the server lines.
            earlier=$(sed -n 's/^# Replaced by Selfheal: //p' "$CONFIG")
            if [ "$lost" -gt 0 ]; then
              [ $((surviving * 2)) -le "$voters" ] || fail "$surviving of $voters old voters survive, so the quorum is not lost for good; run zookeeper_quorum_loss with the old configuration"
              earlier="$earlier $lines"
            fi
            [ -n "$earlier" ] || fail "$CONFIG lists no retired voter; if this host is a replacement, remove version-2 from $DATA"
            for line in $earlier; do
              case "${line%%;*}:" in *":$QUORUM_PORT"[:\|]* | *":$ELECTION_PORT"[:\|]*)
                fail "the old ensemble uses port $QUORUM_PORT or $ELECTION_PORT; choose others with --param quorum_port and --param election_port" ;;
              esac
            done
            # Only a leader listens on its quorum port. With leaderServes=no, nothing else on this host shows that it leads.
            own=$(values "server\.$ID")
            port=${own#*:}
            if timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "${own%%:*}" "${port%%:*}" 2>/dev/null; then
              fail "this member leads the old ensemble, so the quorum is not lost; check the network between Selfheal and the other members"
            fi
          env:
            CONFIG: &config ${{ target.labels.?zookeeper_config.orValue(settings.zookeeper_config) }}
            DATA: ${{ target.data_dir }}
            LOGS: ${{ target.log_dir }}
            ID: ${{ target.id }}
            MEMBER_IDS: ${{ ensemble.map(n, string(n.id)).join(' ') }}
            SURVIVOR_IDS: ${{ survivors.map(n, string(n.id)).join(' ') }}
            RETIRED_IDS: ${{ retired.map(n, string(n.id)).join(' ') }}
            QUORUM_PORT: ${{ parameters.quorum_port }}
            ELECTION_PORT: ${{ parameters.election_port }}
          effect: reads
      - id: confirm_loss
        title: Are the retired hosts permanently gone?
        approve:
          message: |
            Are ${{ retired.map(n, n.name + ' (' + n.host + ')').join(', ') }} gone for good? Deny if they may only be cut off.
            The new ensemble is ${{ ensemble.map(n, n.name).join(', ') }}, on ports ${{ parameters.quorum_port }} and ${{ parameters.election_port }}. You must then change zookeeper.connect everywhere, and restart the brokers.
            Risk: committed writes that had not reached ${{ trusted }} (epoch ${{ newest.epoch }}, zxid ${{ newest.zxid }}) are lost: topics, ACLs, settings, leader and ISR changes. ${{ found.data_risk }}
            Risk: old members that run can form a second ensemble and serve stale data. Keep them off the network until their disks are wiped.
          from: [role:sre]
          needed: 2
          timeout: 30m
          on_timeout: refused
          channels: [oncall]
      - id: probe_retired_again
        title: Connect to the lost hosts after the approval
        probe: *connect
        timeout: 3s
      - id: log_in_to_retired_again
        title: Log in to the lost hosts again
        probe: *log_in
        timeout: 3s
      - id: probe_members_again
        title: Read the state and the disk of each member again
        probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
        timeout: 1m
      - title: Still no retired host answers
        ensure: size(answering_now) == 0
        else: >-
          No action taken on ${{ cluster.name }}: a retired host answers (${{ answering_now.map(n, n.name).join(', ') }}).
          Power it off, or restore the old configuration and run zookeeper_quorum_loss.
      - id: still_lost
        title: No member changed during the approval   # any quorum in the meantime would have begun a new epoch
        ensure: >-
          steps.probe_members_again.results.all(r, r.target in empty ? r.data == 'lost' && !r.answered
          : r.data == 'intact' && !r.serving && members.exists(s, s.target == r.target && s.epoch == r.epoch))
        else: &members_changed
          escalate: >-
            No action taken on ${{ cluster.name }}: a member changed its state or became unreachable during the approval.
            Run this runbook again. ${{ problems(steps.probe_members_again.results).join('; ') }}
        if_unknown: *members_changed

  - title: Write the new membership
    steps:
      - id: stop_survivors
        title: Stop the survivors
        run: { targets: survivors, service: zookeeper, do: stop }
        require: ensemble.all(n, !n.serving)
        timeout: 2m
        verify: { zookeeper: { ask: [srvr] }, expect: "!result.answered" }
      - id: back_up_data
        title: Back up each survivor, and compare the backup with the original
        run:
          targets: survivors
          script: |
            set -eu
            umask 077
            if [ ! -e "$BACKUP/SHA256SUMS" ]; then
              rm -rf "$BACKUP"
              mkdir -p "$BACKUP/data" "$BACKUP/log"
              cp -p "$CONFIG" "$BACKUP/zoo.cfg"
              cp -pRH "$DATA/myid" "$DATA/version-2" "$BACKUP/data"
              [ "$LOGS" = "$DATA" ] || cp -pRH "$LOGS/version-2" "$BACKUP/log"
              sync
              cmp "$CONFIG" "$BACKUP/zoo.cfg" >&2
              diff -r "$DATA/version-2" "$BACKUP/data/version-2" >&2
              [ "$LOGS" = "$DATA" ] || diff -r "$LOGS/version-2" "$BACKUP/log/version-2" >&2
              (cd "$BACKUP" && find zoo.cfg data log -type f -exec sha256sum {} + >sums && mv sums SHA256SUMS)
              sync
            fi
            cd "$BACKUP"
            sha256sum -c SHA256SUMS >/dev/null
            pwd
          env:
            BACKUP: ${{ parameters.backup_folder }}/${{ target.name }}-${{ run.id }}
            CONFIG: *config
            DATA: ${{ target.data_dir }}
            LOGS: ${{ target.log_dir }}
          effect: changes
          repeat: safe                         # an unfinished backup starts over; a finished one is only checked
        timeout: 15m
        retry: { attempts: 2 }
      - id: write_membership
        title: Write the new membership to every member, and raise the trusted member's epoch
        run:
          targets: ensemble
          script: |
            set -eu
            # Replaces a file atomically with standard input, and keeps its owner and mode.
            replace() {
              [ ! -e "$1" ] || cp -p "$1" "$1.selfheal"
              cat >"$1.selfheal"
              sync
              mv "$1.selfheal" "$1"
              sync
            }
            # shellcheck disable=SC2153 # CONFIG is set by env.
            config=$(readlink -f "$CONFIG")
            kept=$(sed -E '/^[[:space:]]*(server\.[0-9]+|standaloneEnabled)[[:space:]]*=/d' "$config")
            lines=$(tr -d ' \t\r' <"$config" | sed -n '/^server\./p')
            {
              printf '%s\n' "$kept"
              # Later runs read these comments, so that they reject every port that a retired host knows.
              if printf '%s\n' "$lines" | grep -Eq "^server\.($RETIRED_IDS)="; then
                printf '%s\n' "$lines" | sed 's/^/# Replaced by Selfheal: /'
              fi
              echo standaloneEnabled=false
              printf '%s\n' "$SERVERS" | tr ' ' '\n'
            } | replace "$config"
            # ZooKeeper does not start if acceptedEpoch is below currentEpoch, so the order matters.
            for name in ${EPOCH:+acceptedEpoch currentEpoch}; do
              file=$DATA/version-2/$name
              if [ ! -e "$file" ] || [ "$(cat "$file")" -lt "$EPOCH" ]; then
                printf %s "$EPOCH" | replace "$file"
              fi
            done
            # With zookeeper.db.autocreate=false, an empty member votes only if it has this marker.
            [ "$MUST_VOTE" = false ] || : >"$LOGS/initialize"
          env:
            CONFIG: *config
            DATA: ${{ target.data_dir }}
            LOGS: ${{ target.log_dir }}
            RETIRED_IDS: ${{ retired.map(n, string(n.id)).join('|') }}
            SERVERS: ${{ servers }}
            EPOCH: "${{ target == trusted ? string(newest.epoch + 1000) : '' }}"
            MUST_VOTE: ${{ target in first && target in empty }}
          effect: changes
          repeat: safe                         # a second execution writes the same bytes
        retry: { attempts: 2 }

  - title: Start the new ensemble
    steps:
      - id: start_trusted
        title: Start the member with the newest data first
        run: { targets: trusted, service: zookeeper, do: start }
        timeout: 1m
        # Empty members that already run may have formed a quorum, which would overwrite the data.
        require: empty.all(n, !n.answered)
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: trusted_answers
        title: Confirm twice that it is running
        wait: { targets: trusted, zookeeper: { ask: [srvr] }, until: result.answered, every: 1s, consecutive: 2 }
        timeout: 1m
      - id: start_majority
        title: Start as many members as make a majority with it
        when: size(first) > 0
        run: { targets: first, service: zookeeper, do: start }
        timeout: 1m
        require: trusted.answered
        verify: { zookeeper: { ask: [srvr] }, expect: result.answered }
      - id: survivor_leads
        title: Wait until a survivor leads with this cluster's id
        wait:
          targets: survivors
          zookeeper: { ask: [srvr, cluster_id] }
          until: zookeeper_summary(members + results).cluster_id == cluster.id
          every: 1s
          consecutive: 2
        timeout: 10m
        if_failed: &not_validated
          escalate: >-
            The new ensemble of ${{ cluster.name }} failed validation. Expected: one leader, cluster id ${{ cluster.id }},
            and equal znode counts. Found:
            ${{ (steps.validate.outcome == '' ? steps.survivor_leads.results : steps.validate.results).map(r, r.problem != ''
            ? [r.target.name, r.problem] : r.serving ? [r.target.name, r.mode, r.cluster_id, string(r.node_count) + ' znodes']
            : [r.target.name, 'not serving']) }}.
            Check that the members reach each other on ports ${{ parameters.quorum_port }} and ${{ parameters.election_port }}. Do not start further members.
      - id: start_rest
        title: Start the remaining members, one at a time
        when: size(first) + 1 < size(ensemble)
        run: { targets: "ensemble.filter(n, n != trusted && !(n in first))", service: zookeeper, do: start }
        require: survivors.exists(n, n.mode == 'leader')
        timeout: 10m                           # a large snapshot takes time
        verify: { zookeeper: { ask: [srvr] }, expect: result.serving }
      - id: validate
        title: Check for one leader and the same data on every member
        wait:
          targets: ensemble
          zookeeper: { ask: [srvr, cluster_id] }
          until: >-
            size(zookeeper_summary(results).leaders) == 1
            && results.all(r, r.serving && r.cluster_id == cluster.id && r.node_count == results[0].node_count)
          every: 1s
          consecutive: 3
        timeout: 10m
        if_failed: *not_validated

  - finish:
      outcome: succeeded
      severity: warning
      message: >-
        ${{ cluster.name }} has a quorum again on ${{ ensemble }}, from the data of ${{ trusted }}. Writes that had not reached it are lost.
        Backups: ${{ steps.back_up_data.results.map(r, r.target.name + ':' + r.stdout.trim()).join(', ') }}.
        Now set zookeeper.connect on every broker and client to ${{ ensemble.map(n, n.host).join(', ') }} only, and restart the brokers one
        at a time. Put the new server lines of zoo.cfg into your configuration management. Keep ${{ retired }} off the network; if one
        returns, run: selfheal run builtin:zookeeper_fence_retired

on_failure:
  - finish: { outcome: failed, message: *stopped }
