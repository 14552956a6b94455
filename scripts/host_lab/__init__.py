"""Hosts with a real systemd in private namespaces, and Kafka clusters on them."""
