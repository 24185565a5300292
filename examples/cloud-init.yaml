#cloud-config
# A Debian host that joins a cluster at its first boot. Replace the servers' name, the package's URL and TOKEN.
# `roster invite --secret-file secret --disposable` prints the token, also before the cluster exists.
#
# For a server, write the secret to /etc/roster/secret instead of the token, and replace the line with token_file by these:
#   secret_file = "/etc/roster/secret"
#   voters = 3
#   tokens = ["hosts"]
#
# In most clouds, every program on a machine can read its user data. If that is too wide, fetch the token or the secret in runcmd.

# The token needs its group before the package exists. `defer: true` would wait for `packages`, but not for runcmd.
bootcmd:
  - groupadd --system --force roster

write_files:
  - path: /etc/roster/roster.d/cluster.toml
    content: |
      [cluster]
      servers = ["roster.example"]  # This name has the addresses of all servers.
      token_file = "/etc/roster/token"
  - path: /etc/roster/token
    owner: root:roster
    permissions: "0640"
    content: TOKEN

package_update: true

# The package starts the agent. The last command makes `cloud-init status` fail if the host has not joined.
runcmd:
  - curl --fail --silent --show-error --location --retry 5 --output /var/cache/roster.deb https://packages.example/roster.deb
  - DEBIAN_FRONTEND=noninteractive apt-get install --yes /var/cache/roster.deb
  - roster ready --synced --wait 10m
