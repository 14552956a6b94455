# yaml-language-server: $schema=../../schemas/scenario.schema.json
scenario: web_down
title: One web server is down, and the trigger of start_web fires
cluster:
  nodes:
    web1: { roles: web, service: nginx }
    web2: { roles: web, service: nginx }
timeline:
  - { at: 10s, kill: web2 }
start: on_trigger
