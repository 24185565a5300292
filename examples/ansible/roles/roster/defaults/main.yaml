# The hosts of the group roster_servers are the servers. roster_package has no default: it is a .deb on the machine that runs Ansible.
roster_names: "{{ groups.roster_servers }}"  # cluster.servers: the names or addresses by which all hosts find the servers
roster_voters: 3
roster_secret: "{{ lookup('file', 'secret') }}"  # 32 or more random characters
roster_wait: 600  # seconds for a host to join, and for the servers to be healthy; a new server gets a dead one's vote after 300
