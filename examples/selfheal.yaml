# yaml-language-server: $schema=../schemas/selfheal.schema.json
#
# An example configuration: one Kafka cluster and its ZooKeeper ensemble, in two datacenters. Copy it, change the hosts
# and paste their host keys. Pass it to commands with '--config selfheal.yaml'.
#
# "${NAME}" is replaced with the environment variable NAME. Use this for every secret: under systemd,
# 'EnvironmentFile=/etc/selfheal/environment' reads them from a file that only root can read. Relative paths start at
# this file's directory.

cluster:
  name: kafka-prod
  # The value of /cluster/id in ZooKeeper. A recovery that finds another id has restored the wrong data, and stops.
  id: q1Xk2hBTQ8aR7xEw0L5c3A
  # zookeeper_chroot: /kafka               # if Kafka's zookeeper.connect ends in a path

  # Role 'zookeeper', port 'client'. An ensemble of five survives the loss of two members, such as the smaller
  # datacenter.
  zookeeper_nodes:
    - name: zk1
      host: zk1.east.example.com
      port: 2181                           # the default
      id: 1                                # the value in 'myid'
      datacenter: us-east-1
      rack: east-a
      data_dir: /var/lib/zookeeper         # the directory that contains 'myid' and 'version-2'
      log_dir: /var/lib/zookeeper-log      # only needed if 'dataLogDir' is set
      ports: { admin: 8080 }               # further ports, which probes refer to by name
      # From /etc/ssh/ssh_host_ed25519_key.pub on the node. Nothing is run on a host whose key is not pinned here.
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOOJgTOPd9THr85yZqguD/bY+5+/AC2r7nvs4SV2BAJ8 zk1 }
    - name: zk2
      host: zk2.east.example.com
      id: 2
      datacenter: us-east-1
      rack: east-b
      data_dir: /var/lib/zookeeper
      log_dir: /var/lib/zookeeper-log
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIFRqW9YdB9hPUfqxOVSOziMOMuQLsgmfbRcvHLZ6olkt zk2 }
    - name: zk3
      host: zk3.east.example.com
      id: 3
      datacenter: us-east-1
      rack: east-c
      data_dir: /var/lib/zookeeper
      log_dir: /var/lib/zookeeper-log
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAICrFh3M5gf3Qa9qDllNDUxAYDxhxbyWsTqqTi8KFBseg zk3 }
    - name: zk4
      host: zk4.west.example.com
      id: 4
      datacenter: us-west-2
      rack: west-a
      data_dir: /var/lib/zookeeper
      log_dir: /var/lib/zookeeper-log
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIIQs9HdvSZTvYZZ+qsqEnUvWPJxccKGlLE/9bXzY563e zk4 }
    - name: zk5
      host: zk5.west.example.com
      id: 5
      datacenter: us-west-2
      rack: west-b
      data_dir: /var/lib/zookeeper
      log_dir: /var/lib/zookeeper-log
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILUkMBrBTp2JQPIna33dTI4INAdcDZ13Vimzu2qLgAUH zk5 }

  # Role 'kafka_broker', port 'broker'.
  kafka_brokers:
    - name: kafka1
      host: kafka1.east.example.com
      port: 9092                           # the default
      id: 1                                # 'broker.id'
      jmx_port: 9999
      datacenter: us-east-1
      rack: east-a
      labels: { tier: gold }               # for your own expressions: n.labels['tier']
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINaqa8h9UYIBH1YAGJB8DRso6mOltZrLoKlaHnQ5iM+v kafka1 }
    - name: kafka2
      host: kafka2.east.example.com
      id: 2
      jmx_port: 9999
      datacenter: us-east-1
      rack: east-b
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHTuKvEl42qPupOtq71ND+7D/GIoRPWeQG2KyV+23BsC kafka2 }
    - name: kafka3
      host: kafka3.west.example.com
      id: 3
      jmx_port: 9999
      datacenter: us-west-2
      rack: west-a
      ssh:
        host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIK94c2rIEND/pTdURUyrbEo99R6kTEPxpoH/drbtpQev kafka3
        address: 10.20.0.33                # only needed if the SSH address differs from 'host'
        port: 2222

  # Other nodes, which runbooks select by role.
  nodes:
    - name: mirror1
      host: mirror1.west.example.com
      roles: [mirror]
      datacenter: us-west-2
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIO5IVXTF8K0A9FiFTphnbIS+tBW3RmTgDp5xhP2s01qL mirror1 }
    - name: witness1
      host: witness1.west.example.com
      roles: [witness]
      datacenter: us-west-2
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIF58AZser6C2dfkU6rPH+v8NBR2r97QyzHj8JGDPtdw4 witness1 }
    - name: witness2
      host: witness2.central.example.com
      roles: [witness]
      datacenter: us-central-1
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILF8kbqExa0glashlxN542U2mNVEcadP8bA+EZtHrO3W witness2 }
    - name: control1
      host: control1.central.example.com
      roles: [failover_control]
      datacenter: us-central-1
      ssh: { host_key: ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEmQuNe415nr3qaUnQeJRFkW+EyMoN/xNzvduyGPfBlM control1 }

# Defaults for every node. A node's own 'ssh' overrides them.
ssh:
  user: selfheal
  port: 22
  identity_file: id_ed25519                # relative to this file

# The commands behind 'service: kafka, do: restart'. No shell interprets them: each word is passed unchanged.
services:
  zookeeper: { systemctl: zookeeper, sudo: true }
  kafka:
    systemctl: kafka.service               # or 'docker: NAME', or 'podman: NAME'
    sudo: true                             # 'selfheal doctor' prints the line for sudoers
    logs: [tail, -n, "200", /var/log/kafka/server.log]
  mirror_maker: { systemctl: kafka-mirror-maker@prod.service, sudo: true }

# Site-wide values for the settings of runbooks, and further clusters, which take the keys of 'cluster'.
# settings: { kafka_bin: /usr/lib/kafka/bin }
# clusters: { mirror: { id: Zk2hBTQ8aR7xEw0L5c3Aq1, datacenter: us-west-2 } }

# The operators who may approve steps and settle commands in doubt. 'unix_user' is their login on this machine, which they need to vote.
people:
  - { name: ada, unix_user: ada, roles: [sre, on_call] }
  - { name: lin, unix_user: lin, roles: [sre] }
  - { name: dana, unix_user: dana, roles: [sre, kafka_owner] }
  - { name: grace, unix_user: grace, roles: [cto] }
  - { name: edsger, unix_user: edsger, roles: [eng_vp] }

# Runbooks refer to these channels by name: 'notify: { channels: [oncall] }'.
notifications:
  channels:
    oncall:
      kind: smtp
      server: smtp://mail.example.com:587  # STARTTLS is required before the password is sent
      user: selfheal
      password: ${SMTP_PASSWORD}
      from: Selfheal <selfheal@example.com>
      to: [oncall@example.com]
    incidents:
      kind: webhook
      url: https://alerts.example.com/hooks/selfheal
      headers: { Authorization: "Bearer ${ALERTS_TOKEN}" }
      signing_key: ${ALERTS_SIGNING_KEY}   # HMAC-SHA256 over time and body, in X-Selfheal-Signature
    chat: { kind: slack, url: "${SLACK_URL}" }
    record: { kind: file, path: /var/log/selfheal/notices.jsonl }

# The runbooks that 'selfheal serve' starts automatically, their approvers and its notifications. See docs/write-runbooks/triggers.md.
watch:
  # runbooks: [runbooks/zookeeper_quorum_loss.yaml]
  ask: { from: ["role:on_call"], timeout: 30m }
  channels: [oncall]

# The journal of all runs, from which the engine resumes after a restart. To back it up, see docs/production/backup.md.
store:
  folder: /var/lib/selfheal

security:
  requester_may_approve: false             # the user who starts a run cannot approve it
