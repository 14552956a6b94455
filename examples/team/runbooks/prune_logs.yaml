runbook: prune_logs
title: Delete old logs
settings:
  keep_logs_for: { type: int, default: 30, description: The number of days }
targets:
  servers: { role: web }
triggers:
  - cron: "30 3 * * *"
autonomy: automatic
locks: [logs]
deadline: 10m
properties:
  - every_path: { ends_within: 15m }
report_to: [oncall]
steps:
  - title: Delete the logs
    run:
      targets: servers
      script_file: ../scripts/prune-logs.sh
      env: { DAYS: "${{ settings.keep_logs_for }}" }
      effect: changes
    timeout: 5m
