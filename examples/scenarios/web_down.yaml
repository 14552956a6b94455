# yaml-language-server: $schema=../../schemas/scenario.schema.json
scenario: web_down
title: One web server is down, and an operator approves its start
cluster:
  nodes:
    web1: { roles: web, service: nginx }
    web2: { roles: web, service: nginx }
timeline:
  - { at: 10s, kill: web2 }
people:
  dana: { roles: [sre], after: 30s }
start: { at: 1m }
