# yaml-language-server: $schema=../../schemas/runbook.schema.json
runbook: zookeeper_quorum_loss
targets: { ensemble: { role: zookeeper } }
steps:
  - id: look
    probe: { targets: ensemble, zookeeper: { ask: [srvr, disk_epoch] } }
  - id: may_i
    approve: { message: "Start the members with empty disks?", from: [role:sre], needed: 2, timeout: 15m, on_timeout: refused }
  - id: start_them
    run: { targets: "steps.look.results.filter(r, r.data == 'lost').map(r, r.target)", service: zookeeper, do: start, batch: { size: 100% } }
    timeout: 2m
  - id: they_serve
    pause: 2m
