# Unfinished runs continue after a restart.
- name: Restart Selfheal
  ansible.builtin.systemd:
    name: selfheal
    state: restarted
  when: not ansible_check_mode
