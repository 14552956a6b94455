# For development only: it also starts a broker that was stopped on purpose.
runbook: start_broker
title: Start the container of a broker that is down
targets:
  ensemble: { role: zookeeper }
  brokers: { role: kafka_broker }
triggers:
  - condition: brokers.exists(b, b.health == 'down')
    for: 10s
    cooldown: 1m
    limit: 10 per 1h
autonomy: automatic
locks: [cluster]
report_to: [oncall]
properties:
  - before: { first: has_quorum, then: start }
steps:
  - id: has_quorum
    title: ZooKeeper is serving
    ensure: size(ensemble.filter(n, n.serving)) >= quorum(ensemble)
  - set: { stopped: "brokers.filter(b, b.health != 'up')" }
  - title: Start each broker
    for_each: { as: broker, in: stopped }
    steps:
      - id: start
        request:
          method: POST
          url: "http://engine:2375/containers/selfheal-${{ broker.name }}/start"
          effect: starts
          expect_status: [204, 304]        # 304: it is running already
      - title: Wait until it serves
        wait: { targets: broker, kafka: {}, until: result.serving }
        timeout: 3m
  - finish: { outcome: succeeded, message: "These brokers were started, and are serving again: ${{ stopped.map(b, b.name).join(', ') }}" }
