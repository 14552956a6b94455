tests: upgrade_kafka.yaml
cases:
  - case: each broker is checked, stopped, relinked and started in turn
    parameters: { version: 3.9.1 }
    expect: { outcome: succeeded }
