# A failover from east to west and back, with the MirrorMaker files beside this one (docs/kafka/mirroring.md).
cluster:                                   # the nodes outside both clusters
  name: site
  nodes:
    - { name: witness1, host: 10.3.0.1, roles: [witness] }
    - { name: witness2, host: 10.3.0.3, roles: [witness] }
    - { name: router1, host: 10.3.0.2, roles: [fence] }
    - { name: app1, host: 10.4.0.1, roles: [test_client] }   # tries the fence from the clients' network
clusters:
  east:
    kafka_brokers:
      - { name: east1, host: 10.1.0.1, id: 1 }
      - { name: east2, host: 10.1.0.2, id: 2 }
      - { name: east3, host: 10.1.0.3, id: 3 }
    nodes:
      - name: east-mirror
        host: 10.1.0.9
        roles: [mirror]
        # For Kafka Connect, uncomment the labels of both mirror nodes.
        #labels: { connect_url: "http://10.1.0.9:8083", connectors: "west-to-east-source,west-to-east-checkpoint,west-to-east-heartbeat" }
  west:
    kafka_brokers:
      - { name: west1, host: 10.2.0.1, id: 1 }
      - { name: west2, host: 10.2.0.2, id: 2 }
      - { name: west3, host: 10.2.0.3, id: 3 }
    nodes:
      - name: west-mirror
        host: 10.2.0.9
        roles: [mirror]
        #labels: { connect_url: "http://10.2.0.9:8083", connectors: "east-to-west-source,east-to-west-checkpoint,east-to-west-heartbeat" }
multi_datacenter:
  failover: { automatic: false, detection_threshold: 300 }
  coordination: { primary_dc: east, secondary_dc: west, coordination_service: etcd, url: "http://10.3.0.5:2379" }
settings:
  fence_allow: "10.3.0.0/24, 10.1.0.9, 10.2.0.9"   # Selfheal, the witnesses and the mirrors
  fence_brokers: true                      # also blocks the clients beside the brokers, once those answer
  mirror_policy: identity
services: { mirror_maker: { systemctl: mirror_maker, sudo: true } }
ssh: { user: selfheal, become: root, identity_file: /etc/selfheal/id_ed25519, known_hosts: /etc/selfheal/known_hosts }
people:                                    # unix_user is the person's login on the daemon's machine
  - { name: ada, unix_user: ada, roles: [on_call] }
  - { name: cleo, unix_user: cleo, roles: [cto] }
  - { name: vera, unix_user: vera, roles: [eng_vp] }
notifications: { channels: { oncall: { kind: console } } }
watch: { runbooks: [builtin:multi_dc_failover], ask: { from: [role:on_call] }, channels: [oncall] }
