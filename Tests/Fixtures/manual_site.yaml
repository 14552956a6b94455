# A site with every role, service, person and channel that the manual's runbooks name.
cluster:
  name: manual
  zookeeper_nodes:
    - { name: zk1, host: zk1.example.com, id: 1, ports: { admin: 8080 } }
    - { name: zk2, host: zk2.example.com, id: 2, ports: { admin: 8080 } }
    - { name: zk3, host: zk3.example.com, id: 3, ports: { admin: 8080 } }
  kafka_brokers:
    - { name: kafka1, host: kafka1.example.com, id: 1, jmx_port: 9999, ports: { ssh: 22 }, datacenter: east }
    - { name: kafka2, host: kafka2.example.com, id: 2, jmx_port: 9999, ports: { ssh: 22 }, datacenter: west }
  nodes:
    - { name: web1, host: web1.example.com, port: 80, ports: { http: 80 }, roles: [web], labels: { tier: canary } }
    - { name: web2, host: web2.example.com, port: 80, ports: { http: 80 }, roles: [web, worker, app] }
    - { name: edge1, host: edge1.example.com, port: 80, ports: { http: 80 }, roles: [balancer, lb, proxy] }
    - { name: tools1, host: tools1.example.com, port: 80, roles: [witness, failover_control, consumer, ceph_mon, ceph_osd] }
    - { name: db1, host: db1.example.com, port: 5432, roles: [postgres], labels: { pg: primary } }
    - { name: store1, host: store1.example.com, port: 6379, roles: [redis] }
    - { name: store2, host: store2.example.com, port: 6379, roles: [redis] }
services:
  kafka: systemctl
  zookeeper: systemctl
  nginx: systemctl
  postgres: systemctl
  proxy: systemctl
  web: systemctl
  consumer: systemctl
ssh: { user: selfheal, identity_file: id_ed25519, known_hosts: known_hosts }
kubernetes: { in_cluster: true }
people:
  - { name: ada, unix_user: ada, roles: [sre, on_call, dba, lead, cto] }
  - { name: lin, unix_user: lin, roles: [sre, on_call, dba, lead, cto] }
notifications:
  channels:
    oncall: { kind: file, path: oncall.jsonl }
    log: { kind: file, path: log.jsonl }
