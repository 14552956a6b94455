# Required: the Debian package from 'make package', as a path on the control machine.
selfheal_package: ""

# Required: the contents of selfheal.yaml. 'store.folder' defaults to /var/lib/selfheal.
# The role adds no listener. For one beyond loopback, put the certificate and the key of 'http.tls' in selfheal_files.
selfheal_config: {}

# Files on the control machine that are copied to /etc/selfheal/runbooks. Ansible does not template them.
selfheal_runbooks: []

# Secrets for ${NAME} in the configuration, as a mapping from names to values.
selfheal_environment: {}

# Files in /etc/selfheal that only the daemon can read, such as id_ed25519, as a mapping from names to contents.
selfheal_files: {}
