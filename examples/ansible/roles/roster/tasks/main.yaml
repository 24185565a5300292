- name: Set up the servers
  when: "'roster_servers' in group_names"
  block:
    - name: Find the servers that have joined and are running
      ansible.builtin.shell: test -d /var/lib/roster/authority && systemctl is-active roster
      register: roster_running
      changed_when: false
      failed_when: false
      check_mode: false

    - name: Set up the new and the stopped servers together, because founding needs all servers
      ansible.builtin.include_tasks: host.yaml
      when: roster_running.rc != 0

    - name: Check the servers before one of them is restarted
      ansible.builtin.import_tasks: health.yaml

    - name: Set up the running servers, one at a time
      ansible.builtin.include_tasks: host.yaml
      loop: "{{ [inventory_hostname] }}"  # Ansible runs includes with different items one after the other.
      when: roster_running.rc == 0

- name: Set up the other hosts
  when: "'roster_servers' not in group_names"
  block:
    - name: Make the token on a server, so that no other host needs the secret
      ansible.builtin.command: roster invite --secret-file /etc/roster/secret
      delegate_to: "{{ groups.roster_servers[0] }}"
      register: roster_token
      changed_when: false  # The same secret always gives the same token.
      check_mode: false
      no_log: true

    - name: Set up these hosts together
      ansible.builtin.import_tasks: host.yaml
