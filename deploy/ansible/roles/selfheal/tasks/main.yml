- name: Check the role's variables
  ansible.builtin.assert:
    that: [selfheal_package | length > 0, selfheal_config is mapping, selfheal_config | length > 0]
    fail_msg: Set selfheal_package to the path of the .deb file, and selfheal_config to the configuration.
    quiet: true

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ selfheal_package }}"
    dest: /var/cache/selfheal.deb
    mode: "0644"
  register: selfheal_copy

# An upgrade restarts a running daemon.
- name: Install the package
  ansible.builtin.apt:
    deb: /var/cache/selfheal.deb
    cache_valid_time: 3600
  when: not (ansible_check_mode and selfheal_copy is changed)

- name: Configure Selfheal
  ansible.builtin.import_tasks: configure.yml

- name: Enable and start the service
  ansible.builtin.systemd:
    name: selfheal
    enabled: true
    state: started
  when: not (ansible_check_mode and selfheal_copy is changed)
