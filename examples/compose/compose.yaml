# Three servers, an application with three instances, a client and a balancer.
#
#   docker compose up                       the client prints which instance answers
#   curl localhost:8080                     through the balancer
#   http://localhost:18500/ui/              the web page
#   docker compose up --scale web=5
#   docker compose exec server1 roster status
name: roster

x-roster: &roster
  image: &image roster:0.6.0
  read_only: true
  cap_drop: [ALL]
  restart: unless-stopped

x-server: &server
  <<: *roster
  environment: &forms
    ROSTER_CLUSTER_SERVERS: server1,server2,server3
    ROSTER_CLUSTER_SECRET_FILE: /run/secret/secret

# An agent beside a program. It keeps nothing, and the cluster forgets it when it stops.
x-sidecar: &sidecar
  <<: *roster
  tmpfs: ["/var/lib/roster:uid=65532,gid=65532,mode=700"]
  volumes: [token:/run/token:ro]
  environment: &joins
    ROSTER_CLUSTER_TOKEN_FILE: /run/token/token
    ROSTER_CLUSTER_SIDECAR: "true"

services:
  server1:
    <<: *server
    build: {context: ../.., dockerfile: packaging/Containerfile}  # in a checkout, unless the image is there
    hostname: server1
    ports: [127.0.0.1:18500:8500]  # An agent of the host itself may have port 8500.
    environment:
      <<: *forms
      # A browser's requests come from the gateway of Docker's network. These networks may read everything, and change nothing.
      ROSTER_HTTP_ALLOW: 10.0.0.0/8,172.16.0.0/12,192.168.0.0/16
    volumes: [server1:/var/lib/roster, secret:/run/secret:ro, token:/run/token]
    entrypoint: [sh, -c]
    command:  # This one also makes the sidecars' token, at each start.
      - |
        until roster ready --wait 1d && roster invite --hosts 10000 --for 365d >/run/token/new && mv /run/token/new /run/token/token
        do sleep 1; done &
        exec roster agent
  server2:
    <<: *server
    hostname: server2
    volumes: [server2:/var/lib/roster, secret:/run/secret:ro]
  server3:
    <<: *server
    hostname: server3
    volumes: [server3:/var/lib/roster, secret:/run/secret:ro]

  # Makes the servers' secret, once. They wait for it.
  setup:
    image: *image
    user: root
    network_mode: none
    healthcheck: {disable: true}
    volumes: [secret:/run/secret, token:/run/token]
    entrypoint: [sh, -ec]
    command:
      - |
        busybox chown 65532 /run/token
        test -s /run/secret/secret || head -c 32 /dev/urandom | busybox base64 >/run/secret/secret

  # Each instance answers with its host name, and is registered as long as it runs. If it ends, so does the agent, and
  # Docker starts the container again.
  web:
    <<: *sidecar
    deploy: {replicas: 3}
    working_dir: /tmp
    entrypoint: [sh, -ec]
    command:
      - |
        hostname >index.html
        (trap 'kill 1' EXIT; roster ready --wait 1d; roster run --name web --port 8080 -- httpd -f -p 8080) &
        exec roster agent

  # wget knows nothing of Roster: Docker passes its DNS queries to the agent in the same container.
  client:
    <<: *sidecar
    dns: 127.0.0.1
    sysctls: {net.ipv4.ip_unprivileged_port_start: 53}
    environment:
      <<: *joins
      ROSTER_DNS_LISTEN: 127.0.0.1:53
    entrypoint: [sh, -ec]
    command:
      - |
        while sleep 2; do timeout 2 wget -q -O - http://web.service.roster.internal:8080/ || true; done &
        exec roster agent

  balancer:
    image: haproxy:3.0
    depends_on: [server1, server2, server3]
    restart: unless-stopped
    volumes: [./haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro]
    ports: [127.0.0.1:8080:8080]

volumes: {server1: {}, server2: {}, server3: {}, secret: {}, token: {}}
