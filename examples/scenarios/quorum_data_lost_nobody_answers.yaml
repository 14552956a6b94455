# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# Like quorum_data_lost, but only one of the two approvers answers. The timeout counts as a refusal, so no action is
# taken.
scenario: quorum_data_lost_nobody_answers
title: A majority has lost its data, and one of two approvers does not answer

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 3
  brokers: 3

timeline:
  - at: 20s
    wipe: [zk2, zk3]

people:
  ada: { roles: [sre], answer: grant, after: 2m }
  bo: { roles: [sre], answer: never }
  cy: { roles: [developer], answer: grant, after: 10s }

monitors: { every: 15s, down_after: 1 }
start: on_trigger
until: 2h
