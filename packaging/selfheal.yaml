# The configuration of the Selfheal daemon. As installed, it monitors nothing and starts no runbook.
#
# Check a change:    selfheal config check --config /etc/selfheal/selfheal.yaml
# Start the daemon:  systemctl enable --now selfheal
#
# A running daemon loads changes automatically. Relative paths start at this file's directory. Put secrets into
# /etc/selfheal/environment, readable only by root, and refer to them as ${NAME}.

cluster:
  name: default
  # Replace this node with your own. Runbooks select nodes by role.
  nodes:
    - { name: localhost, host: 127.0.0.1, roles: [local], monitors: [] }
    # - name: web1
    #   host: web1.example.com
    #   roles: [web]
    #   monitors: [{ http: { port: 80, path: /health } }]

# The login for commands on the nodes. Selfheal connects only to hosts whose key is in 'known_hosts'.
# ssh:
#   user: selfheal
#   identity_file: id_ed25519
#   known_hosts: known_hosts

# The commands behind 'service: nginx, do: restart' in a runbook.
# services:
#   nginx:
#     start: [sudo, -n, systemctl, start, nginx]
#     restart: [sudo, -n, systemctl, restart, nginx]

# The operators who may start runs and approve steps. 'unix_user' is their login on this machine.
people:
  - { name: root, unix_user: root, roles: [sre] }

notifications:
  channels:
    # The built-in runbooks notify this channel. Other kinds are smtp, slack and webhook.
    oncall: { kind: file, path: /var/log/selfheal/notices.jsonl }

watch:
  channels: [oncall]
  # The runbooks that the daemon starts when their triggers fire: files, or builtin:NAME from 'selfheal library list'.
  # runbooks: [builtin:repair_service]
  # The approvers of runbooks that do not start automatically.
  # ask: { from: ["role:sre"], timeout: 30m }

# The journal of all runs. Upgrading or removing the package keeps it.
store:
  folder: /var/lib/selfheal
  # The members of this Unix group may use the daemon's control socket, for example to read runs and to approve.
  # group: selfheal
