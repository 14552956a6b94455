# yaml-language-server: $schema=../schemas/test.schema.json
tests: failover_checks.yaml

given:
  cluster:
    brokers: { east1: { datacenter: east }, west1: { datacenter: west } }
    nodes:
      east_mirror: { roles: mirror, service: mirror_maker, datacenter: east }
      west_mirror: { roles: mirror, service: mirror_maker, datacenter: west }
      witness1: { roles: witness }
      witness2: { roles: witness }
      router: { roles: [fence, failover_control] }
  settings: { switch_method: program }
  parameters: { source: east, target: west }
  answers: [{ ssh: "true" }, { ssh: can-fence }, { ssh: can-switch }, { ssh: can-reach }, { failover: east, mirrored: true }]
  start: { at: 10s }

cases:
  - case: nothing is in the way
    table:
      - { row: of a planned move, parameters: { is_planned: true } }
      - { row: of a failover without the mirror back, timeline: [{ at: 1s, cut: east_mirror }] }
      - { row: in an outage with dead hosts, parameters: { is_outage: true }, timeline: [{ at: 1s, cut: [west_mirror, witness1] }] }
    expect: { outcome: succeeded, reason: found no problem, commands: [] }

  - case: a finding does not hide the others
    parameters: { is_planned: true }
    timeline: [{ at: 1s, cut: [witness1, router, east_mirror, west_mirror] }]
    table:
      - { row: the witnesses, expect: { reason: the witnesses do not confirm } }
      - { row: the fence, expect: { reason: east cannot be fenced } }
      - { row: the mirror, expect: { reason: the mirror into west cannot be controlled } }
      - { row: the mirror back, expect: { reason: the mirror into east cannot be controlled } }
      - { row: the clients, expect: { reason: "Risk: the clients cannot be switched" } }
    expect: { commands: [] }
