tests: restore_zookeeper.yaml
given:
  cluster: { zookeeper: 3, brokers: 3 }
  timeline: [{ at: 1s, kill: [zk2, zk3] }]
  people: { ada: { roles: sre } }
  start: on_trigger
cases:
  - case: each disk is checked before its member starts
    expect:
      outcome: succeeded
      commands: [{ zk2: mountpoint /data }, { zk2: start zookeeper }, { zk3: mountpoint /data }, { zk3: start zookeeper }]
  - case: a member is not started without its disk
    commands: [{ on: zk2, step: find_disk, fails: always }]
    expect:
      outcome: escalated
      commands: [{ zk2: mountpoint /data }, { zk3: mountpoint /data }, { zk3: start zookeeper }]
