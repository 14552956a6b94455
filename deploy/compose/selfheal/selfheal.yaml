cluster:
  name: development
  zookeeper_nodes:
    - { host: zookeeper }
  kafka_brokers:
    - { host: kafka1, id: 1 }
    - { host: kafka2, id: 2 }
    - { host: kafka3, id: 3 }

monitoring: { interval: 10s, timeout: 5s }

people:
  - { name: developer, roles: [sre] }

notifications:
  channels:
    oncall: { kind: smtp, server: "smtp://mail:1025", tls: never, from: selfheal@example.com, to: [oncall@example.com] }

watch:
  runbooks: [start_broker.yaml]
  channels: [oncall]

http:
  listen: "0.0.0.0:9480"
  url: "http://127.0.0.1:9480"
  # Only this project's containers can reach the port, and compose.yaml publishes it on the host's loopback alone.
  allow_plain_http: true
  allow_anonymous: [metrics]
store: { folder: /var/lib/selfheal }
