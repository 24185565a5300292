- name: Copy the package
  ansible.builtin.copy:
    src: "{{ roster_package }}"
    dest: /var/cache/roster.deb
    mode: "0644"

- name: Install the package, which starts or restarts the agent
  ansible.builtin.apt:
    deb: /var/cache/roster.deb

- name: Write the secret on a server, or the token on another host
  ansible.builtin.copy:
    content: "{{ roster_secret if 'roster_servers' in group_names else roster_token.stdout }}\n"
    dest: /etc/roster/{{ 'secret' if 'roster_servers' in group_names else 'token' }}
    owner: root
    group: roster
    mode: "0640"
  no_log: true

- name: Write the configuration
  ansible.builtin.template:
    src: cluster.toml.j2
    dest: /etc/roster/roster.d/cluster.toml
    mode: "0644"
    validate: roster validate %s
  register: roster_configuration

- name: Start the agent, or restart it with the new configuration
  ansible.builtin.systemd:
    name: roster
    state: "{{ 'restarted' if roster_configuration is changed else 'started' }}"

# If a new version rejects the configuration, the package leaves the old agent running. Only `validate` notices that.
- name: Wait until the agent has joined and caught up
  ansible.builtin.shell: roster validate && roster ready --synced --wait {{ roster_wait }}s
  changed_when: false

- name: Check the servers before the next server is restarted
  ansible.builtin.import_tasks: health.yaml
  when: "'roster_servers' in group_names"
