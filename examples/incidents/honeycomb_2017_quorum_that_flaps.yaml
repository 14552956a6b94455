# yaml-language-server: $schema=../../schemas/runbook.schema.json
#
# Restarts the brokers as soon as there is a quorum.
runbook: zookeeper_quorum_loss
targets:
  ensemble: { role: zookeeper }
  brokers: { role: kafka_broker }
steps:
  - id: wait_for_quorum
    wait: { targets: ensemble, zookeeper: { ask: [srvr] }, until: "size(results.filter(r, r.serving)) >= quorum(ensemble)", every: 5s }
    timeout: 30m
  - id: restart_brokers
    run: { targets: brokers, service: kafka, do: restart, batch: { size: 100% } }
    timeout: 5m
  - id: let_them_come
    pause: 2m
