# The built-in roll does the checks and the waiting. This site adds only what differs: where its versions are.
runbook: upgrade_kafka
title: Upgrade the Kafka brokers, one at a time
parameters:
  version: { type: string, pattern: '\d+\.\d+\.\d+', description: A version that is unpacked in /opt on every broker }
report_to: [oncall]
steps:
  - title: Upgrade the brokers?
    approve: { message: "Upgrade to Kafka ${{ parameters.version }}?", from: ["role:sre"], timeout: 1h, on_timeout: refused }
  - title: Roll the brokers
    call:
      runbook: builtin:rolling_restart_kafka
      hooks: { before_stop: has_version.yaml, while_stopped: link_version.yaml }
      with: { version: parameters.version }
