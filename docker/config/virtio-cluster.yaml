# The nodes of docker/virtio-cluster.yml, which sets the variables. docs/reference/configuration.md has every
# key and its default.
node:
  name: ${LABEL}

port:
  driver: vhost_user
  socket: /run/vhost/${LABEL}.sock
  role: frontend # listens at the socket; the switch connects
  mode: owned
  addresses:
    - ${ADDRESS}/24

lcores:
  count: ${LCORES:-1}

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
    - 192.0.2.1:8080
  tags:
    role: ${ROLE:-worker}
    label: ${LABEL}

director:
  enabled: ${IS_DIRECTOR:-false}
  routes:
    - { method: echo, idempotent: true, timeout: 10s, try_timeout: 250ms }
    - { method: echo_stream, idempotent: true, timeout: none, try_timeout: 250ms }
