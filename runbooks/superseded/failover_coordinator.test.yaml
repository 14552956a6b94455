# yaml-language-server: $schema=../../schemas/test.schema.json
tests: failover_coordinator.yaml

# Keys and values are in Base64: b25l is 'one', and dHdv is 'two'.
given:
  cluster: { brokers: 1 }
  settings: { coordination_service: consul }
  parameters: { holder: one, datacenter: east, bootstrap_servers: "kafka1:9092" }
  start: { at: 1s }

cases:
  - case: the lock in Consul is free
    answers: [{ http: "/v1/kv/selfheal/failover/?recurse&consistent", status: 404, headers: { X-Consul-Index: "1" } }]
    table:
      - row: status
        expect: { outcome: succeeded, reason: the failover lock is free, avoids: [write_consul] }
      - row: take
        parameters: { action: take }
        expect: { outcome: succeeded, path: [..., write_consul, ..., written] }
      - row: check
        parameters: { action: check }
        expect: { outcome: failed, reason: one does not hold the lock }
      - row: release
        parameters: { action: release }
        expect: { outcome: not_needed, avoids: [write_consul] }
      - row: every write is rejected
        parameters: { action: take }
        answers: [{ http: /v1/txn, status: 409 }]
        expect: { outcome: failed, reason: did not accept 3 writes }
      - row: the response is lost, and the next read shows the lock
        parameters: { action: take }
        answers:
          - { http: /v1/txn, silent: true }
          - http: "/v1/kv/selfheal/failover/?recurse&consistent"
            from: 5s
            headers: { X-Consul-Index: "7" }
            body: '[{"Key": "selfheal/failover/lock", "Value": "b25l", "ModifyIndex": 7}]'
        expect: { outcome: succeeded, avoids: ["write_consul#2"] }

  - case: this run holds the lock in etcd
    settings: { coordination_service: etcd }
    answers:
      - http: /v3/kv/range
        body: '{"header": {"revision": "7"}, "kvs": [{"key": "c2VsZmhlYWwvZmFpbG92ZXIvbG9jaw==", "value": "b25l", "mod_revision": "7"}]}'
      - { http: /v3/kv/txn, body: '{"succeeded": true}' }
    table:
      - row: check
        parameters: { action: check }
        expect: { outcome: succeeded, reason: with the token 7 }
      - row: switch
        parameters: { action: switch, clients: producers }
        expect: { outcome: succeeded, reason: 'selfheal/failover/producers is {"bootstrap_servers":"kafka1:9092","datacenter":"east"' }
      - row: another run cannot take it
        parameters: { action: take, holder: two }
        expect: { outcome: failed, reason: held by one, avoids: [write_etcd] }
      - row: the comparison fails
        parameters: { action: record }
        answers: [{ http: /v3/kv/txn, from: 1s, body: "{}" }]
        expect: { outcome: failed, reason: did not accept 3 writes }
      - row: the response is not JSON
        parameters: { action: record }
        answers: [{ http: /v3/kv/txn, from: 1s, body: ok }]
        expect: { outcome: failed, reason: did not accept 3 writes }
      - row: the response to a release is lost
        parameters: { action: release }
        answers:
          - { http: /v3/kv/txn, from: 1s, silent: true }
          - { http: /v3/kv/range, from: 5s, body: '{"header": {"revision": "8"}}' }
        expect: { outcome: succeeded, reason: has released }
      - row: etcd loses its quorum during a write
        parameters: { action: record }
        answers: [{ http: /v3/kv/txn, from: 1s, status: 503 }, { http: /v3/kv/range, from: 1100ms, status: 503 }]
        expect: { outcome: failed, reason: may have taken effect }

  - case: the lock is not taken after another run has failed over
    settings: { coordination_service: etcd }
    parameters: { action: take }
    answers:
      - http: /v3/kv/range
        body: '{"header": {"revision": "9"}, "kvs": [{"key": "c2VsZmhlYWwvZmFpbG92ZXIvYWN0aXZl", "value": "eyJkYXRhY2VudGVyIjoid2VzdCJ9", "mod_revision": "9"}]}'
    expect: { outcome: failed, reason: east is not the active datacenter, avoids: [write_etcd] }

  - case: nothing is written without a valid response
    parameters: { action: take }
    table:
      - row: Consul is silent
        answers: [{ http: "/v1/kv/selfheal/failover/?recurse&consistent", silent: true }]
      - row: status 404 comes from another server
        answers: [{ http: "/v1/kv/selfheal/failover/?recurse&consistent", status: 404, headers: { Server: nginx } }]
      - row: etcd is silent
        settings: { coordination_service: etcd }
        answers: [{ http: /v3/kv/range, silent: true }]
      - row: the server is not etcd
        settings: { coordination_service: etcd }
        answers: [{ http: /v3/kv/range, body: "{}" }]
    expect: { outcome: failed, avoids: [count_write] }

  - case: wrong input is refused before any request
    table:
      - { row: no coordinator, settings: { coordination_service: none }, expect: { reason: no coordinator is configured } }
      - { row: a prefix with a space, settings: { coordination_prefix: a b }, expect: { reason: prefix may have only } }
      - { row: no datacenter, parameters: { action: record, datacenter: "" }, expect: { reason: needs the parameter datacenter } }
      - { row: no brokers, parameters: { action: switch, bootstrap_servers: "" }, expect: { reason: needs the parameter bootstrap_servers } }
      - { row: a share of zero, parameters: { action: switch, share: 0 }, expect: { reason: between 1 and 100 } }
    expect: { outcome: failed, avoids: [read_consul] }

cannot_be_walked:
  - { step: is_valid, on: if_unknown, because: it reads only parameters and the configuration }
