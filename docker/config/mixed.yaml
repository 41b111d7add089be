# The director of docker/mixed.yml. docs/operations/cluster.md explains it, docs/reference/configuration.md has
# every key and its default.
node:
  name: director

port:
  interface: eth0
  listen_port: 8080

tls:
  cert: /etc/rpcnet/tls/node.crt
  key: /etc/rpcnet/tls/node.key
  enforce_expiry: true

cluster:
  enabled: true
  tags:
    role: director
  # to find the workers again after a restart: they do not look for the director
  state_file: /var/tmp/members.json

director:
  enabled: true
  routes:
    - method: "*" # every method goes to the members with the tag role: worker
