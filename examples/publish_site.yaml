# yaml-language-server: $schema=../schemas/runbook.schema.json
# Each push to main publishes the site. The configuration needs:
#   http: { webhooks: { push: { sender: github, signing_key: "${PUSH_SECRET}" } } }
runbook: publish_site
title: Publish the site
parameters:
  commit: { type: string, pattern: "[0-9a-f]{40}" }
targets:
  web: { role: web }
triggers:
  - webhook: push
    job: true                              # without it, the second push within an hour needs an approval
    labels: { ref: refs/heads/main }
    parameters: { commit: after }
autonomy: automatic
locks: [site]                              # one push after another, in their order
deadline: 30m
steps:
  - title: Publish the commit
    run: { targets: web, command: [publish-site, "${{ parameters.commit }}"], effect: changes }
    timeout: 5m
