runbook: has_version
title: Check that a broker has the new version
parameters:
  node: { type: node, role: kafka_broker }
  version: { type: string }
steps:
  - title: Find the new version
    run:
      targets: parameters.node
      command: [test, -x, "/opt/kafka-${{ parameters.version }}/bin/kafka-server-start.sh"]
      effect: reads
