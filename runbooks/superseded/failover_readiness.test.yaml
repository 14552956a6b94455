# yaml-language-server: $schema=../../schemas/test.schema.json
tests: failover_readiness.yaml

given:
  cluster:
    brokers: { east1: { datacenter: east }, west1: { datacenter: west } }
    nodes:
      east_mirror: { roles: mirror, service: mirror_maker, datacenter: east }
      west_mirror: { roles: mirror, service: mirror_maker, datacenter: west }
      witness1: { roles: witness }
      witness2: { roles: witness }
      router: { roles: fence }
      control: { roles: failover_control }
  settings: { coordination_service: etcd, switch_method: program }
  durations: { command: 2s, probe: 1s, notice: 1s }
  start: { at: 1m }
  parameters: { source: east, destination: west }
  answers:
    # The simulated coordinator keeps no state, so it always names this run as the holder of the lock.
    - http: /v3/kv/range
      body: '{"header": {"revision": "7"}, "kvs": [{"key": "c2VsZmhlYWwvZmFpbG92ZXIvbG9jaw==", "value": "cmVoZWFyc2Fs", "mod_revision": "7"}]}'
    - { ssh: "true" }
    - { ssh: can-fence }
    - { ssh: can-switch }

cases:
  - case: everything is ready
    expect: { outcome: succeeded, avoids: [write_etcd] }

  - case: the source need not be reachable
    timeline: [{ at: 1s, cut: east1 }]
    expect: { outcome: succeeded }

  - case: each problem is reported
    table:
      - row: a broker is down
        timeline: [{ at: 1s, kill: west1 }]
        expect: { reason: west1 }
      - row: the coordinator is down
        answers: [{ http: /v3/kv/range, from: 1s, status: 503 }]
        expect: { reason: cannot be read }
      - row: the firewall is unreachable
        timeline: [{ at: 1s, cut: router }]
        expect: { reason: east cannot be fenced }
      - row: the mirror is unreachable
        timeline: [{ at: 1s, cut: west_mirror }]
        expect: { reason: cannot be controlled }
      - row: the program is missing, which does not hide a second problem
        answers: [{ ssh: can-switch, from: 1s, exit_status: 1 }]
        expect: { reason: "; the producers cannot be switched" }
    expect: { outcome: failed }
