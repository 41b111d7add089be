# A worker of docker/cluster.yml and docker/ten-workers.yml, which set the variable LABEL.
# docs/configuration.md has every key and its default.
node:
  name: ${LABEL}

port:
  driver: af_packet
  interface: eth0
  mode: shared
  listen_port: 8080

tls:
  cert: /etc/rpcnet/tls/node.crt
  key: /etc/rpcnet/tls/node.key

cluster:
  enabled: true
  seeds:
    - director:8080 # Docker's DNS knows each service by its name
  tags:
    role: worker
    label: ${LABEL}
