# The values of your site. Those marked 'guess' were not read from the cluster.
#
# Still to supply:
# - ssh: the user and the private key with which Selfheal logs in to the nodes
# - host keys: run 'selfheal inventory scan-keys', and compare the fingerprints
# - services: the systemd units or containers, or the commands that start and stop the servers
# - ssh.become: the owner of the servers' data, unless the login may read and write it
# - rights: the login must control the services and run sh as the owner of the data; 'selfheal doctor' prints the missing sudoers lines
# - people: the approvers; some steps need two, with the roles sre and kafka_owner
# - notifications: a channel 'oncall' that reaches people, such as Slack or PagerDuty
# - settings.kafka_bin: the directory of Kafka's tools on the brokers
# - settings.server_config: the brokers' properties file, with which an empty disk is formatted
# - defaults.kraft_quorum_loss.metadata_folder: the controllers' metadata.log.dir
# - consumers: a node with the role 'consumer' and the label 'group' for each one that may be restarted
# - a reserve in each log directory, to delete when the disk is full: fallocate -l 20G DIRECTORY/selfheal-reserve
#
# Then run 'selfheal doctor', and start 'selfheal serve'.

include: [kafka.yaml]

cluster:
  name: kafka  # in messages
  # nodes:
  #   - { name: billing1, host: billing1.example.com, roles: [consumer], labels: { group: billing } }

ssh:
  user: selfheal  # guess
  identity_file: id_ed25519  # guess
  known_hosts: known_hosts  # filled by 'selfheal inventory scan-keys'
  require_host_principals: true  # a host certificate must name its host
  # roles: { kafka_broker: { become: { user: kafka, receipts: /var/lib/selfheal-kafka } } }

services:
  kafka: { systemctl: kafka, sudo: true }  # guess
  kafka_controller: { systemctl: kafka-controller, sudo: true }  # guess
  consumer: { systemctl: consumer, sudo: true }  # guess

people:
  - { name: you, unix_user: root, roles: [sre, kafka_owner] }  # guess
  - { name: colleague, roles: [sre, kafka_owner] }  # guess; cannot approve without a 'unix_user'
security: { rbac: { permissions: { sre: ["*:*"] } } }  # role sre may do everything, also in the console

notifications:
  channels:
    oncall: { kind: console }  # guess; only writes to the daemon's standard error

watch:
  channels: [oncall]
  ask: { from: ["role:sre"] }  # the approvers of a runbook's start
  unattended_repairs: false  # true starts crashed nodes and restarts hung ones without an approval

settings:
  kafka_bin: /opt/kafka/bin  # guess
  server_config: /opt/kafka/config/server.properties  # guess
