# Installs Selfheal on the hosts of the group 'selfheal'. Set the role's variables in group_vars/selfheal.yml.
- name: Install Selfheal
  hosts: selfheal
  become: true
  roles: [selfheal]
