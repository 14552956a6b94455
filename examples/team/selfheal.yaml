# A team's project: one daemon serves staging and production from a checkout of this directory.
include: [site.yaml]
watch: { runbooks: [runbooks], channels: [oncall], ask: { from: ["role:sre"] } }
clusters:
  production:
    settings: { keep_logs_for: 30 }
  staging:
    # Staging wakes no one, and developers approve there.
    watch: { channels: [chat], ask: { from: ["role:developer"] } }
    names: { channels: { oncall: chat }, roles: { sre: developer } }
    settings: { keep_logs_for: 3 }
