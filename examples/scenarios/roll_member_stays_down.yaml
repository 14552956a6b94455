# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# The second member does not come back after its restart. The run stops there.
scenario: roll_member_stays_down
title: A member does not come back from its restart

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 5

commands:
  - { do: restart, on: zk2, fails: always, status: 1, says: "No space left on device" }

start: { at: 10s }
until: 4h
