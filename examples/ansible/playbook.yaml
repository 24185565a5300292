# Forms a cluster of Debian hosts. Run it again to add hosts, or with a newer package to upgrade them.
#
#   head -c 32 /dev/urandom | base64 | ansible-vault encrypt --output secret      # once
#   ansible-playbook -i inventory.yaml --ask-vault-pass -e roster_package=/path/to/roster.deb playbook.yaml
- name: Run Roster
  hosts: roster
  become: true
  gather_facts: false
  any_errors_fatal: true  # If a server does not come back, the next server must not be restarted.
  roles: [roster]
