# yaml-language-server: $schema=../schemas/runbook.schema.json
#
# Asks the witnesses whether they can connect to a cluster's brokers. A witness needs only SSH, and perl or python3.
#
# A witness whose own network has failed reaches nothing, and would report every cluster as isolated. Its result
# therefore counts only if it reaches a broker of the other cluster.
#
# This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
runbook: failover_witnesses
title: Check from several places whether a cluster is isolated
severity: critical
owner: kafka-platform

parameters:
  datacenter: { type: string, default: "*", description: The cluster to check or its datacenter }
  other_datacenter: { type: string, default: "*", description: The other cluster or its datacenter }
  brokers: { type: string, default: "", description: "In place of datacenter, the brokers to check, as HOST:PORT,HOST:PORT" }
  other_brokers: { type: string, default: "", description: "In place of other_datacenter, its brokers" }
  expect: { type: enum, values: [isolated, reachable], default: isolated, description: The result that a majority of the witnesses must report }
  period: { type: duration, default: 0s, description: How long the brokers must stay isolated }

targets:
  witnesses: { role: witness, cluster: "*" }
  checked: { role: kafka_broker, cluster: "${{ parameters.datacenter }}" }
  others: { role: kafka_broker, cluster: "${{ parameters.other_datacenter }}" }

define:
  checked_servers: checked.map(n, n.host + ':' + string(n.ports.broker)).join(',')
  other_servers: others.map(n, n.host + ':' + string(n.ports.broker)).join(',')
  addresses: "parameters.brokers != '' ? parameters.brokers : checked_servers"
  other_addresses: "parameters.other_brokers != '' ? parameters.other_brokers : other_servers"

deadline: 24h

assume: { caller_notifies: true }

steps:
  - id: prepare
    set:
      # Exit status: 0 if a broker accepts a connection, 1 if none does, and 2 if that is unknown.
      script: |
        r'''set -f
        # Prints 'open' or the name of the error. bash and nc exit with 1 for every error, so they show only a timeout.
        try() {
        if perl -MIO::Socket::IP -e 1 2>/dev/null; then
          perl -MIO::Socket::IP -e 'print IO::Socket::IP->new(PeerHost => $ARGV[0], PeerPort => $ARGV[1], Timeout => $ARGV[2])
            ? "open" : (sort grep { $!{$_} } keys %!)[0]' "$1" "$2" "$3"
        elif command -v python3 >/dev/null; then
          python3 -I -c 'import errno, socket, sys
        try: socket.create_connection(sys.argv[1:3], int(sys.argv[3])); print("open")
        except socket.timeout: print("ETIMEDOUT")
        except OSError as error: print(errno.errorcode.get(error.errno, ""))' "$1" "$2" "$3"
        else
          if command -v bash >/dev/null; then timeout "$3" bash -c 'exec 3<>"/dev/tcp/$0/$1"' "$1" "$2"
          else timeout "$3" nc -w "$3" "$1" "$2" </dev/null; fi >/dev/null 2>&1
          case $? in 0) echo open ;; 124|143) echo ETIMEDOUT ;; esac
        fi
        }
        connect() {
          host=${2%:*} port=${2##*:}; host=${host#\[}; host=${host%\]}
          result=$(try "$host" "$port" 3)
          case $result in
            open) echo "$1 open $2" ;;
            ECONNREFUSED|ETIMEDOUT|EHOSTUNREACH|ENETUNREACH) echo "$1 closed $2" ;;
            *) echo "$1 unknown $2: check its name, and that this node has perl or python3${result:+ ($result)}" ;;
          esac
        }
        found=$(IFS=,; for one in $1; do connect broker "$one" & done; for one in $2; do connect other "$one" & done; wait)
        case $found in
          *"broker open"*) echo "reaches the brokers"; exit 0 ;;
          *"broker unknown"*) echo "$found" | sed -n 's/^broker unknown/cannot check/p' | head -n 1; exit 2 ;;
          *"other open"*) echo "reaches only the other cluster"; exit 1 ;;
          *) echo "reaches neither cluster"; exit 2 ;;
        esac'''
      mistake: >-
        size(witnesses) < 2 ? 'at least 2 nodes need the role witness, and the configuration has ' + string(size(witnesses))
        : [addresses, other_addresses].all(list, list.split(',').all(a, a.matches(r'^[\w\[:][\w.:\]-]*:\d+$'))) ? ''
        : 'name both datacenters, or write the brokers as HOST:PORT,HOST:PORT'
  - id: is_valid
    title: Check the parameters
    choose:
      - when: mistake == ''
        next: watch
      - otherwise: invalid
      - if_unknown: invalid

  - id: watch
    title: Wait for half of the witnesses to reach the brokers
    when: parameters.expect == 'isolated' && parameters.period > duration('0s')
    wait:
      targets: witnesses.filter(n, mistake == '')
      ssh: { command: [sh, -c, "${{ script }}", can-reach, "${{ addresses }}", "${{ other_addresses }}"] }
      until: size(results.filter(r, r.problem == '' && r.exit_status == 0)) * 2 >= size(witnesses)
      every: 10s
    timeout: parameters.period
    if_timed_out: ask                      # too few witnesses reached them
  - id: has_returned
    title: Has a witness reached the brokers?
    choose:
      - when: steps.watch.outcome == 'succeeded'
        next: returned
      - otherwise: ask

  # A witness may have stopped answering during the wait, so all are asked again.
  - id: ask
    title: Ask every witness
    probe:
      targets: witnesses.filter(n, mistake == '')
      ssh: { command: [sh, -c, "${{ script }}", can-reach, "${{ addresses }}", "${{ other_addresses }}"] }
    timeout: 30s
  - id: summarize
    set:
      reports: >-
        steps.ask.results.map(r, (r.target.name + (r.problem == '' ? ' ' + r.stdout : ' cannot be asked: ' + r.problem)).trim()).join('; ')
      statuses: "steps.ask.results.map(r, r.problem == '' ? r.exit_status : 2)"
  - id: decide
    title: Judge the witnesses' reports
    choose:
      - when: "size(statuses.filter(s, s == (parameters.expect == 'isolated' ? 1 : 0))) * 2 > size(witnesses)"
        next: confirmed
      - when: parameters.expect == 'isolated' && 0 in statuses
        next: reachable
      - otherwise: not_confirmed

  - id: confirmed
    finish: { outcome: succeeded, message: "${{ reports }}" }
  - id: reachable
    finish: { outcome: not_needed, message: "${{ reports }}" }
  - id: returned
    finish: { outcome: not_needed, message: "a witness reached the brokers after ${{ run.elapsed }}" }
  - id: not_confirmed
    finish: { outcome: failed, message: "the witnesses do not confirm that the brokers are ${{ parameters.expect }}: ${{ reports }}" }
  - id: invalid
    finish: { outcome: failed, message: "${{ mistake }}" }
