scenario: roll
title: An ensemble of five is rolled while it serves

cluster:
  name: kafka-prod
  id: 4L6g3nShT-eMCtK--X86sw
  zookeeper: 5

start: { at: 10s }
until: 4h
