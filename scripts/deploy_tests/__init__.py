"""Tests deploy/, and the runbooks for Ansible, AWX and Cruise Control. SELFHEAL names the program."""
