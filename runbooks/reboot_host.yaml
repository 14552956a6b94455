# yaml-language-server: $schema=../schemas/runbook.schema.json
runbook: reboot_host
title: Reboot one host, and wait until it is ready
severity: warning
description: Reboots a host. The reboot counts only when the host has a new boot id and passes its readiness check.

parameters:
  node: { type: node, description: The host to reboot }

settings:
  reboot_command: { type: string, default: systemctl reboot, description: The shell command that reboots the host }
  boot_id_command:
    type: string
    default: cat /proc/sys/kernel/random/boot_id
    description: A shell command whose output changes with every boot
  ready_command:
    type: string
    default: systemctl is-system-running
    description: A shell command that succeeds when the host is ready for work

define:
  old_boot: steps.read_boot_id.results[0]

autonomy: observe                          # only an operator or a calling runbook can say that a reboot is needed
deadline: 1h
locks: ["reboot-${{ parameters.node.name }}"]

assume:
  prints: [first boot, second boot]
properties:
  - before: { first: read_boot_id, then: reboot }
  - every_path: { notifies: oncall }
  - every_path: { ends_within: 1h }
  - possible: { ends: succeeded }

report_to: [oncall]
if_failed: escalate
steps:
  - id: read_boot_id
    title: Read the boot id
    probe:
      targets: parameters.node
      ssh: &boot_id { command: [sh, -c, "${{ settings.boot_id_command }}", boot-id] }
    timeout: 30s
  - title: The boot id is known            # without it, the reboot could not be confirmed
    ensure: old_boot.exit_status == 0 && old_boot.stdout != ''
    else: &no_boot_id
      escalate: >-
        ${{ parameters.node }} was not rebooted, because its boot id could not be read.
        ${{ old_boot.problem != '' ? old_boot.problem : old_boot.stderr.trim() }}
    if_unknown: *no_boot_id

  - { id: before_stop, call: { hook: before_stop, with: { node: parameters.node } } }
  - id: reboot
    title: Reboot the host
    run:
      targets: parameters.node
      command: [sh, -c, "${{ settings.reboot_command }}"]
      effect: restarts
      whole_machine: true
    timeout: 15m
    verify:
      ssh: *boot_id
      expect: result.exit_status == 0 && result.stdout != steps.read_boot_id.results[0].stdout
      every: 5s
  - id: becomes_ready
    title: Wait until the host is ready
    wait:
      targets: parameters.node
      ssh: { command: [sh, -c, "${{ settings.ready_command }}", is-ready] }
      # systemd says `degraded` for any failed unit, so the node's own monitors decide then.
      until: result.exit_status == 0 || result.stdout.trim() == 'degraded' && parameters.node.serving
      every: 5s
    timeout: 15m
  - { id: after_recovery, call: { hook: after_recovery, with: { node: parameters.node } } }
  - finish: { outcome: succeeded, message: "${{ parameters.node }} was rebooted, and is ready after ${{ run.elapsed }}." }
