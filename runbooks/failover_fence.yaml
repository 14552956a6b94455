# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Blocks or unblocks the clients of a datacenter's brokers, without contacting that datacenter.
#
# The method 'firewall' installs an nftables table on each node with the role 'fence'. The table resets connections to the
# brokers, including open ones, whether the node is a client, a router or the broker itself. The method 'program' runs
# the site's programs fence, unfence and is-fenced on the node with the role 'failover_control'. With either method, no
# node with the role 'test_client' may still be able to connect. With the setting fence_brokers, the brokers that answer get
# the table too. Outside a move, the cluster's topics must also have stopped growing.
#
# This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
runbook: failover_fence
title: Fence or unfence the brokers of a datacenter
severity: critical
owner: kafka-platform

parameters:
  action:
    type: enum
    values: [ready, fence, check, unfence]
    default: ready
    description: What to do; ready succeeds if a fence can be installed, and check if it is in place
  datacenter: { type: string, description: The cluster whose clients are blocked or its datacenter }
  brokers: { type: string, default: "", description: "In place of its listeners for clients, HOST:PORT,HOST:PORT" }
  site_folder: { type: string, default: /opt/failover, description: The directory of the site's programs }

settings:
  fence_method: { type: enum, values: [firewall, program], default: firewall, description: How a datacenter is fenced }
  fence_allow:
    type: string
    default: ""
    description: The addresses or networks that pass the firewall, separated by commas; Selfheal, the witnesses and the mirrors
  fence_brokers:
    type: bool
    default: false
    description: Whether the brokers that answer over SSH get the firewall's rules too, which blocks the clients beside them
  fence_directory:
    type: string
    default: /etc/nftables.d
    description: The directory for the firewall's rules, from which a node loads them after a reboot

targets:
  firewalls: { role: fence, cluster: "*" }
  control: { role: failover_control, cluster: "*" }
  test_clients: { role: test_client, cluster: "*" }
  kafka_brokers: { role: kafka_broker, cluster: "${{ settings.fence_brokers ? parameters.datacenter : '*' }}" }

deadline: 1h

assume: { caller_notifies: true }

define:
  uses_addresses: parameters.action != 'unfence' && (settings.fence_method == 'firewall' || settings.fence_brokers || size(test_clients) > 0)
  found: steps.find_listeners.results[0]
  own_brokers: kafka_brokers.filter(n, settings.fence_brokers)
  lost_brokers: "steps.reach_brokers.succeeded ? steps.reach_brokers.results.filter(r, r.problem != '').map(r, r.target.name) : []"
  measured: steps.measure_writes.results[0]
  is_measured: steps.measure_writes.succeeded && measured.problem == ''
  writes: "is_measured ? measured.writes : steps.measure_writes.succeeded ? 'Its writes were not measured: ' + measured.problem : ''"
  is_unknown: steps.measure_writes.succeeded && (!is_measured || measured.writes_unknown)
  is_written: is_measured && size(measured.written_topics) > 0

steps:
  - id: find_listeners
    title: Find the cluster's listeners for clients
    when: parameters.brokers == '' && uses_addresses
    probe:
      failover: { source: "${{ parameters.datacenter }}", target: "${{ parameters.datacenter }}", purpose: addresses }
    timeout: 1m
  - id: prepare
    set:
      brokers: "steps.find_listeners.succeeded && found.problem == '' ? found.source_addresses.join(',') : parameters.brokers"
      is_firewall: settings.fence_method == 'firewall'
      nodes: "settings.fence_method == 'firewall' ? firewalls : control"
      # The arguments are the action, the datacenter, the brokers, the allowed addresses and the directory. 'is-fenced'
      # exits with 0 if the fence is in place, 1 if it is not, and 2 if that is unknown or the fence is incomplete.
      firewall: |
        r'''set -euf; LC_ALL=C PATH=$PATH:/usr/sbin:/sbin; export LC_ALL
        action=$0 table=selfheal_fence_$1 brokers=$2 allowed=$3 directory=$4
        file=$directory/$table.nft verdict='reject with tcp reset'
        family() { case $1 in *:*) echo ip6 ;; *) echo ip ;; esac; }
        remove() { echo "table inet $table"; echo "delete table inet $table"; }
        resolve() {
          case $host in
            *:* | */*) addresses=$host ;;
            *[!0-9.]*) addresses=$(getent ahosts "$host" | cut -d ' ' -f 1 | sort -u)
              # A host's own name is often a loopback address there, which its clients do not use.
              if echo "$addresses" | grep -qE '^(127\.|::1$)'; then
                own=$(hostname -I) || { echo "$host is a loopback address on this node; give its address" >&2; exit 2; }
                addresses="$addresses $own"
              fi ;;
            *) addresses=$host ;;
          esac
          [ -n "$addresses" ] || { echo "$host has no address on this node" >&2; exit 2; }
        }
        # Prints the broker and the address of each rule that is in place, from nft's JSON.
        blocked() {
          nft --json list chain inet "$table" brokers 2>/dev/null | tr '{,' '\n\n' | awk -F '"' '
            $2 == "rule" { broker = address = field = "" }
            $2 == "comment" { broker = $4 }
            $2 == "field" { field = $4 }
            $2 == "right" && field == "daddr" { address = $4 }
            broker != "" && address != "" { print broker, address; broker = "" }'
        }
        block() { echo "    $(family "$2") daddr $2 tcp dport ${1##*:} $verdict comment \"$1\""; }
        rules() {
          remove
          echo "table inet $table {"
          echo "  chain brokers {"
          for host in $(echo "$allowed" | tr , ' '); do
            resolve
            for address in $addresses; do echo "    $(family "$address") saddr $address return"; done
          done
          for broker in $(echo "$brokers" | tr , ' '); do
            host=${broker%:*}; host=${host#\[}; host=${host%\]}
            resolve
            for address in $addresses; do block "$broker" "$address"; done
          done
          # Only 'unfence' opens a listener, so the rules for those that are not named now stay.
          blocked | while read -r broker address; do
            case ,$brokers, in *,"$broker",*) ;; *) block "$broker" "$address" ;; esac
          done
          echo "  }"
          # Addresses are translated at the priority -100, so a broker is matched both before and after that.
          for hook in prerouting output; do echo "  chain before_$hook { type filter hook $hook priority -150; jump brokers; }"; done
          for hook in input forward output; do echo "  chain at_$hook { type filter hook $hook priority -10; jump brokers; }"; done
          echo "}"
        }
        # Before Linux 5.11, a packet cannot be rejected before it is routed.
        usable_rules() { text=$(rules); echo "$text" | nft --check --file - 2>/dev/null || { verdict=drop; text=$(rules); }; }
        [ "$action" = unfence ] || { nft --json list tables && awk 'BEGIN {}'; } >/dev/null || exit 2
        case $action in
          can-fence)
            usable_rules
            echo "$text" | nft --check --file -
            while [ ! -e "$directory" ]; do directory=$(dirname "$directory"); done
            [ -w "$directory" ] || { echo "$directory is not writable" >&2; exit 2; } ;;
          fence)
            usable_rules
            echo "$text" | nft --file -
            mkdir -p "$directory"
            echo "$text" >"$file.new"
            mv "$file.new" "$file" ;;
          unfence)
            rm -f "$file"
            remove | nft --file - ;;
          is-fenced)
            tables=$(nft --json list tables) || exit 2
            echo "$tables" | grep -qF "\"$table\"" || { echo "the table $table does not exist" >&2; exit 1; }
            for broker in $(echo "$brokers" | tr , ' '); do
              blocked | cut -d ' ' -f 1 | grep -qxF "$broker" || { echo "$broker is not blocked" >&2; exit 2; }
            done ;;
        esac'''
      # The arguments are the action, the datacenter, two that it ignores, and the directory.
      programs: |
        r'''[ "$0" = can-fence ] || exec "$4/$0" "$1"
        for name in fence unfence is-fenced; do
          [ -x "$4/$name" ] || { echo "$4/$name is not an executable file" >&2; exit 2; }
        done'''
      # It comes before either script. The sixth argument is the setting fence_brokers, which may have changed since the fence.
      reminder: |
        r'''mark=$HOME/.selfheal/fenced-brokers-$1
        case $0:${5-} in
          fence:true) { mkdir -p "${mark%/*}" && touch "$mark"; } || : ;;
          unfence:true) rm -f "$mark" ;;
          unfence:*) [ ! -e "$mark" ] || { echo "the brokers of $1 were fenced too; set 'fence_brokers: true', and run it again" >&2; exit 2; } ;;
        esac
        '''
  - id: choose_method
    set:
      script: "reminder + (is_firewall ? firewall : programs)"
      directory: "is_firewall ? settings.fence_directory : parameters.site_folder"
      mistake: >-
        !is_firewall ? (size(control) == 1 ? '' : 'exactly one node needs the role failover_control')
        : size(firewalls) == 0 ? 'no node has the role fence; add one, or set settings.fence_method to program'
        : !parameters.datacenter.matches(r'^[\w.-]+$') ? 'the name of the datacenter may have only letters, digits and _.-'
        : parameters.action != 'unfence' && !brokers.split(',').all(a, a.matches(r'^[\w\[:][\w.:\]-]*:\d+$'))
        ? 'name a cluster with Kafka brokers, or write the brokers as HOST:PORT,HOST:PORT'
        : !settings.fence_allow.matches('^[0-9a-fA-F.:/, ]*$') ? 'settings.fence_allow must have IP addresses or networks, separated by commas'
        : ''
  - id: route
    title: Select the action
    choose:
      - when: mistake != ''
        next: invalid
      - when: parameters.action == 'fence'
        next: fence
      - when: parameters.action == 'unfence'
        next: unfence
      - otherwise: inspect
      - if_unknown: invalid

  - id: fence
    title: Put the fence in place
    run:
      targets: nodes
      command:
        [sh, -c, "${{ script }}", fence, "${{ parameters.datacenter }}", "${{ brokers }}", "${{ settings.fence_allow }}", "${{ directory }}",
         "${{ settings.fence_brokers }}"]
      effect: changes                      # 'fences' would mean that the node itself is taken down
      repeat: safe                         # it writes the whole table
    timeout: 5m
    if_failed: not_done
    if_in_doubt: not_done
    next: inspect
  - id: unfence
    title: Remove the fence
    run:
      targets: nodes
      command:
        [sh, -c, "${{ script }}", unfence, "${{ parameters.datacenter }}", "${{ brokers }}", "${{ settings.fence_allow }}", "${{ directory }}",
         "${{ settings.fence_brokers }}"]
      effect: changes
      repeat: safe                         # removing it twice is harmless
    timeout: 5m
    retry: { attempts: 3, backoff: fixed, initial: 2s }
    if_failed: not_done
    if_in_doubt: not_done

  - id: inspect
    title: Check the fence on every node
    probe:
      targets: nodes
      ssh:
        command:
          - sh
          - -c
          - ${{ script }}
          - "${{ parameters.action == 'ready' ? 'can-fence' : 'is-fenced' }}"
          - ${{ parameters.datacenter }}
          - ${{ brokers }}
          - ${{ settings.fence_allow }}
          - ${{ directory }}
    timeout: 1m
  # A broker that was lost with its datacenter must not prevent the failover.
  - id: reach_brokers
    title: Find the brokers that answer
    when: parameters.action in ['fence', 'unfence'] && size(own_brokers) > 0
    probe: { targets: own_brokers, ssh: { command: ["true"] } }
    timeout: 5s
  - id: each_broker
    title: Change the brokers' own rules
    when: parameters.action in ['fence', 'unfence'] && steps.reach_brokers.succeeded
    for_each: { as: broker, in: own_brokers, serial: 100%, keep_going: true }
    steps:
      - id: change_broker
        title: Change the rules on the broker
        when: "!(broker.name in lost_brokers)"
        run:
          targets: broker
          command:
            - sh
            - -c
            - ${{ firewall }}
            - ${{ parameters.action }}
            - ${{ parameters.datacenter }}
            - ${{ brokers }}
            - ${{ ([settings.fence_allow] + own_brokers.map(n, n.host)).join(',') }}
            - ${{ settings.fence_directory }}
          effect: changes
          repeat: safe                     # as on the other nodes
        timeout: 1m
    if_failed: not_done
  - id: try_as_client
    title: Try to connect as a client
    when: parameters.action in ['fence', 'check'] && size(test_clients) > 0 && brokers != ''
    probe:
      targets: test_clients
      ssh:
        command:
          - sh
          - -c
          - |
            command -v bash >/dev/null && command -v timeout >/dev/null || exit 2
            set -f; IFS=,
            for one in $1; do
              host=${one%:*}; host=${host#\[}; host=${host%\]}
              timeout 3 bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$host" "${one##*:}" 2>/dev/null && echo "$one" &
            done
            wait
          - open-listeners
          - ${{ brokers }}
    timeout: 15s
  - id: summarize
    set:
      # A client that was lost with the datacenter proves nothing, and must not prevent the failover.
      tried: "steps.try_as_client.succeeded ? steps.try_as_client.results.filter(r, r.problem == '' && r.exit_status == 0) : []"
      problems: >-
        steps.inspect.results.filter(r, r.problem != '' || r.exit_status != (parameters.action == 'unfence' ? 1 : 0))
        .map(r, r.target.name + ': ' + (r.problem != '' ? r.problem : ('exit status ' + string(r.exit_status) + ' ' + r.stderr.split('\n')[0]).trim()))
  - id: measure_writes
    title: Check that the cluster's topics have stopped growing
    when: parameters.action in ['fence', 'check'] && size(problems) == 0 && tried.all(r, r.stdout == '')
    probe:
      failover: { source: "${{ parameters.datacenter }}", target: "${{ parameters.datacenter }}", purpose: writes }
    timeout: 2m
  - id: decide
    title: Judge the result
    choose:
      - when: is_written
        next: still_written
      - when: is_unknown
        next: not_measured
      - when: size(problems) == 0 && tried.all(r, r.stdout == '')
        next: done
      - otherwise: not_confirmed

  - id: done
    finish:
      outcome: succeeded
      message: >-
        ${{ parameters.datacenter }}
        ${{ parameters.action == 'ready' ? 'can be fenced' : parameters.action == 'unfence' ? 'is not fenced'
        : size(tried) > 0 ? 'is fenced, as ' + tried.map(r, r.target.name).join(', ') + ' confirmed' : 'is fenced' }}${{
        writes == '' ? '' : '. ' + writes }}${{
        size(lost_brokers) == 0 ? '' : '. The rules on the unreachable ' + lost_brokers.join(', ') + ' were not changed' }}
  - id: still_written
    finish:
      outcome: failed
      message: >-
        ${{ parameters.datacenter }} takes writes although its fence is in place. ${{ writes }}. The fence stays.
        ${{ !settings.fence_brokers ? "To block the clients beside its brokers, set 'fence_brokers: true' under 'settings', and fence it again"
        : size(lost_brokers) > 0 ? 'Fence it again when ' + lost_brokers.join(', ') + ' can be reached over SSH'
        : parameters.action == 'check' ? 'To block the clients on its brokers too, fence it again'
        : "Look for a client on a broker's host or in fence_allow, or for a listener that the fence lacks" }}
  - id: not_measured
    finish: { outcome: failed, message: "${{ parameters.datacenter }} may take writes although its fence is in place. ${{ writes }}. The fence stays" }
  - id: not_confirmed
    finish:
      outcome: failed
      message: >-
        ${{ parameters.datacenter }}
        ${{ parameters.action == 'ready' ? 'cannot be fenced' : parameters.action == 'unfence' ? 'may still be fenced' : 'may accept writes' }}:
        ${{ (problems + tried.filter(r, r.stdout != '').map(r, r.target.name + ' still connects to ' + r.stdout.trim().replace('\n', ', '))).join('; ') }}${{
        !problems.exists(p, p.endsWith('is not blocked')) ? ''
        : '. To complete the fence: selfheal run builtin:failover_fence --param action=fence --param datacenter='
        + parameters.datacenter + ' --param brokers=' + brokers }}
  - id: not_done
    finish: { outcome: failed, message: "${{ parameters.action }} of ${{ parameters.datacenter }} did not succeed: ${{ run.reason }}" }
  - id: invalid
    finish: { outcome: failed, message: "${{ mistake }}" }
