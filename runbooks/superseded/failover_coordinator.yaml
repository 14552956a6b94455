# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Manages the failover lock, the clients' keys and the record of the active datacenter, in Consul or etcd.
#
# The lock is a key whose value is its holder. It has no lease, so it outlives a crash of the engine, and a paused engine
# cannot lose it unnoticed. The index at which it was written is the fencing token. Each write is one transaction that the
# coordinator rejects if the lock or the key has changed since it was read, so a late or repeated request changes nothing.
#
# This is a building block: it notifies no channel, and leaves that to the runbook that calls it.
runbook: failover_coordinator
title: Take, check or release the failover lock, or write a key under it
severity: critical
owner: kafka-platform

parameters:
  action:
    type: enum
    values: [status, take, check, switch, record, release]
    default: status
    description: What to do; status changes nothing, and succeeds if take would succeed
  holder: { type: string, default: "", description: The holder of the lock; by default the id of this run }
  datacenter:
    type: string
    default: ""
    description: For switch and record, the new datacenter. For status and take, the datacenter that must still be active
  clients: { type: enum, values: [consumers, producers], default: consumers, description: The clients to switch }
  bootstrap_servers: { type: string, default: "", description: "The new brokers of the clients, as HOST:PORT,HOST:PORT" }
  share: { type: int, default: 100, description: The percentage of the clients to switch }

settings:
  coordination_service: { type: enum, values: [none, consul, etcd], default: none, description: The kind of coordinator }
  coordination_url: { type: string, default: "", description: The coordinator's URL; by default its usual port on this machine }
  coordination_prefix: { type: string, default: selfheal/failover, description: The prefix of the keys }

deadline: 10m

steps:
  - id: prepare
    set:
      is_consul: settings.coordination_service == 'consul'
      server: >-
        settings.coordination_url == ''
        ? (settings.coordination_service == 'consul' ? 'http://127.0.0.1:8500' : 'http://127.0.0.1:2379')
        : regex.extract(settings.coordination_url, '^(.*?)/*$').orValue('')
      prefix: regex.extract(settings.coordination_prefix, '^/*(.*?)/*$').orValue('')
      holder: "parameters.holder == '' ? run.id : parameters.holder"
      key: "parameters.action == 'switch' ? parameters.clients : parameters.action == 'record' ? 'active' : 'lock'"
      # A write also depends on this key being unchanged.
      guard: "parameters.action in ['switch', 'record'] ? 'lock' : 'active'"
      writes: "0"
  - id: validate
    set:
      mistake: >-
        settings.coordination_service == 'none'
        ? 'no coordinator is configured; set multi_datacenter.coordination.coordination_service to consul or etcd'
        : !prefix.matches(r'^[\w-][\w./-]*$') ? 'multi_datacenter.coordination.prefix may have only letters, digits and _./-'
        : key != 'lock' && parameters.datacenter == '' ? 'the action ' + parameters.action + ' needs the parameter datacenter'
        : parameters.action == 'switch' && parameters.bootstrap_servers == '' ? 'the action switch needs the parameter bootstrap_servers'
        : parameters.share < 1 || parameters.share > 100 ? 'the parameter share must be between 1 and 100'
        : ''
  - id: is_valid
    choose:
      - when: mistake == ''
        next: read_consul
      - otherwise: invalid
      - if_unknown: invalid

  # ── Read all keys. A write that failed, or whose response was lost, returns here to learn its result. ──
  - id: read_consul
    when: is_consul
    wait:
      http: { url: "${{ server }}/v1/kv/${{ prefix }}/?recurse&consistent" }
      # Status 404 means that there are no keys, but only if it comes from Consul's key-value store.
      until: result.status in [200, 404] && 'x-consul-index' in result.headers
      every: 3s
    timeout: 7s
    max_visits: 4
    if_failed: unavailable
  - id: read_etcd
    when: "!is_consul"
    request:
      method: POST
      url: ${{ server }}/v3/kv/range
      # '0' is the character after '/'.
      body: "${{ toJSON({'key': bytes(prefix + '/'), 'range_end': bytes(prefix + '0')}) }}"
      effect: reads
    timeout: 10s
    retry: { attempts: 4, backoff: exponential, initial: 500ms }
    max_visits: 4
    if_failed: unavailable
  # Consul sends null for an empty value. etcd omits empty values and lists, but always sends a revision.
  - id: decode
    set:
      entries: >-
        is_consul
        ? (steps.read_consul.results[0].status == 404 ? [] : steps.read_consul.results[0].json.map(r,
        [r.Key, r.Value == null ? '' : r.Value, r.ModifyIndex]))
        : (int(steps.read_etcd.result.json.header.revision) == 0 ? [] : steps.read_etcd.result.json.?kvs.orValue([]).map(r,
        [dyn(string(base64.decode(r.key))), r.?value.orValue(''), r.mod_revision]))
    max_visits: 4
  - id: index
    set:
      values: "entries.transformMapEntry(i, e, {string(e[0]).substring(size(prefix) + 1): string(base64.decode(e[1]))})"
      indexes: "entries.transformMapEntry(i, e, {string(e[0]).substring(size(prefix) + 1): int(e[2])})"
    max_visits: 4
  - id: interpret
    set:
      is_held: "'lock' in values && values['lock'] == holder"
      lock_state: "'lock' in values ? 'the failover lock is held by ' + values['lock'] : 'the failover lock is free'"
      active: "'active' in values ? string(fromJSON(values['active']).datacenter) : ''"
      token: indexes[?'lock'].orValue(0)
      value: >-
        key == 'lock' ? holder
        : key == 'active' ? toJSON({'datacenter': parameters.datacenter, 'token': indexes[?'lock'].orValue(0), 'run': holder})
        : toJSON({'datacenter': parameters.datacenter, 'bootstrap_servers': parameters.bootstrap_servers,
        'share': parameters.share, 'token': indexes[?'lock'].orValue(0), 'run': holder})
    max_visits: 4

  - id: decide
    choose:
      - when: parameters.action == 'release' && !is_held && writes == 0
        next: not_held
      - when: parameters.action == 'release' && !is_held
        next: written
      - when: "!is_held && ('lock' in values || !(parameters.action in ['status', 'take']))"
        next: locked_out
      # Without this check, a second engine would repeat a failover that the first one has completed.
      - when: "!is_held && parameters.datacenter != '' && !(active in ['', parameters.datacenter])"
        next: not_active
      - when: parameters.action in ['status', 'check']
        next: report
      - when: parameters.action != 'release' && key in values && values[key] == value
        next: written
      - when: writes < 3
        next: count_write
      - otherwise: not_written
      - if_unknown: unreadable
    max_visits: 4

  # ── Write in one transaction ──
  - id: count_write
    set: { writes: writes + 1 }
    max_visits: 3
  - id: write_consul
    when: is_consul
    request:
      method: PUT
      url: ${{ server }}/v1/txn
      body: >-
        ${{ toJSON([
        {'KV': {'Verb': guard in indexes ? 'check-index' : 'check-not-exists', 'Key': prefix + '/' + guard,
        'Index': indexes[?guard].orValue(0)}},
        {'KV': {'Verb': parameters.action == 'release' ? 'delete-cas' : 'cas', 'Key': prefix + '/' + key,
        'Index': indexes[?key].orValue(0), 'Value': bytes(value)}}]) }}
      effect: changes
      repeat: safe                         # the indexes no longer match after the first write
    timeout: 10s
    max_visits: 3
    if_failed: back_off
  - id: write_etcd
    when: "!is_consul"
    request:
      method: POST
      url: ${{ server }}/v3/kv/txn
      body: >-
        ${{ toJSON({
        'compare': [guard, key].map(k, {'key': bytes(prefix + '/' + k), 'target': 'MOD', 'result': 'EQUAL',
        'mod_revision': string(indexes[?k].orValue(0))}),
        'success': [parameters.action == 'release' ? {'request_delete_range': {'key': bytes(prefix + '/' + key)}}
        : {'request_put': {'key': bytes(prefix + '/' + key), 'value': bytes(value)}}]}) }}
      effect: changes
      repeat: safe                         # the revisions no longer match after the first write
    timeout: 10s
    max_visits: 3
    if_failed: back_off
  # Consul rejects a transaction with status 409. etcd answers 200 without 'succeeded'.
  - id: was_accepted
    choose:
      - when: is_consul || steps.write_etcd.result.json.?succeeded.orValue(false) == true
        next: written
      - otherwise: back_off
      - if_unknown: back_off
    max_visits: 3
  - id: back_off
    pause: 200ms
    max_visits: 3
    next: read_consul

  - id: written
    finish:
      outcome: succeeded
      message: >-
        ${{ parameters.action == 'take' ? holder + ' holds the failover lock'
        : parameters.action == 'release' ? holder + ' has released the failover lock'
        : prefix + '/' + key + ' is ' + value }}
  - id: report
    finish:
      outcome: succeeded
      message: >-
        ${{ lock_state }}${{ is_held ? ' with the token ' + string(token) : '' }};
        ${{ active == '' ? 'no datacenter is recorded as active' : active + ' is active' }}
  - id: not_held
    finish: { outcome: not_needed, message: "${{ holder }} holds nothing to release: ${{ lock_state }}" }
  - id: locked_out
    finish: { outcome: failed, message: "${{ holder }} does not hold the lock: ${{ lock_state }}" }
  - id: not_active
    finish:
      outcome: failed
      message: ${{ parameters.datacenter }} is not the active datacenter; ${{ prefix }}/active names ${{ active }}
  - id: not_written
    finish:
      outcome: failed
      message: >-
        ${{ settings.coordination_service }} at ${{ server }} did not accept ${{ writes }} writes of ${{ prefix }}/${{ key }}:
        ${{ run.reason }}
  - id: unavailable
    finish:
      outcome: failed
      message: >-
        ${{ settings.coordination_service }} at ${{ server }} cannot be read: ${{ !is_consul ? run.reason
        : steps.read_consul.results.map(r, r.problem != '' ? r.problem : 'status ' + string(r.status) + ' ' + r.body.split('\n')[0]).join('') }}${{ writes == 0 ? '' :
        '; the write of ' + prefix + '/' + key + ' may have taken effect' }}
  - id: unreadable
    finish:
      outcome: failed
      message: >-
        the response of ${{ server }} is not valid; check that it is ${{ settings.coordination_service }}, and that
        ${{ prefix }}/active is a JSON object with a datacenter
  - id: invalid
    finish: { outcome: failed, message: "${{ mistake }}" }
