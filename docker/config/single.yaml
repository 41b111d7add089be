# The node of docker/single.yml. docs/reference/configuration.md has every key and its default.
node:
  name: single

port:
  driver: af_packet
  interface: eth0
  mode: shared
  listen_port: 8080

tls:
  cert: /etc/rpcnet/tls/node.crt
  key: /etc/rpcnet/tls/node.key
  enforce_expiry: true
