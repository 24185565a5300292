roster:
  vars:
    roster_names: [roster.example]  # This name has the addresses of all servers.
  children:
    roster_servers:
      hosts:
        server[1:3]:
    web:
      hosts:
        web1:
