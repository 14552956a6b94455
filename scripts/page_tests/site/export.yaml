runbook: export
title: Export the orders
targets:
  server: { nodes: [web1] }
triggers: [{ cron: "*/5 * * * *" }]
autonomy: automatic
deadline: 4m
properties: [{ every_path: { ends_within: 10m } }]
report_to: [oncall]
steps:
  - id: export_orders
    title: Write the export
    run: { targets: server, command: [webctl, export], effect: changes }
