# A worker of docker/cluster.yml and docker/ten-workers.yml, which set the variable LABEL.
# docs/reference/configuration.md has every key and its default.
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
  enforce_expiry: true
  ca: /etc/rpcnet/tls/node.crt # all nodes share this self-signed certificate

rpc:
  trusted_directors: ["dns:localhost"] # handlers see the director's caller, not the director

cluster:
  enabled: true
  peers: ["dns:localhost"] # its name: clients cannot take part in gossip
  seeds:
    - director:8080 # Docker's DNS knows each service by its name
  tags:
    role: worker
    label: ${LABEL}
