"""Tests on hosts with a real systemd, sudo and Podman."""
