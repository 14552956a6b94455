runbook: link_version
title: Point a stopped broker at the new version
parameters:
  node: { type: node, role: kafka_broker }
  version: { type: string }
report_to: [oncall]
steps:
  - title: Link the new version
    run:
      targets: parameters.node
      command: [ln, -sfn, "/opt/kafka-${{ parameters.version }}", /opt/kafka]
      effect: changes
