# The package fixes these.
selfheal_directory: /etc/selfheal
selfheal_user: selfheal
