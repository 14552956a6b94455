- name: Write the environment
  ansible.builtin.template:
    src: environment.j2
    dest: "{{ selfheal_directory }}/environment"
    mode: "0600"
  no_log: true
  notify: Restart Selfheal

- name: Write the private files
  ansible.builtin.copy:
    content: "{{ item.value }}"
    dest: "{{ selfheal_directory }}/{{ item.key }}"
    owner: "{{ selfheal_user }}"
    mode: "0600"
  loop: "{{ selfheal_files | dict2items }}"
  no_log: true

- name: Copy the runbooks
  ansible.builtin.copy:
    src: "{{ item }}"
    dest: "{{ selfheal_directory }}/runbooks/"
    mode: "0644"
  loop: "{{ selfheal_runbooks }}"

- name: Write the configuration
  ansible.builtin.template:
    src: selfheal.yaml.j2
    dest: "{{ selfheal_directory }}/selfheal.yaml"
    mode: "0644"
    # Relative paths start at the file's directory, so the check needs a copy there.
    validate: >-
      sh -ec 'set -a; . "$0/environment"; draft=$(mktemp "$0/draft.XXXXXX.yaml"); trap "rm -f \"\$draft\"" EXIT;
      cat "$1" >"$draft"; selfheal config check --config "$draft"' {{ selfheal_directory | quote }} %s
  notify: Restart Selfheal
