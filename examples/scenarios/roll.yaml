# yaml-language-server: $schema=../../schemas/scenario.schema.json
#
# A healthy ensemble of five members, each of which is restarted.
scenario: roll
title: A rolling restart of a healthy ensemble of five

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 5

start: { at: 10s }
until: 4h
