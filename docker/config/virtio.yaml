# The node of docker/virtio.yml. docs/operations/drivers.md explains the driver, docs/reference/configuration.md has
# every key and its default.
node:
  name: virtio

port:
  driver: vhost_user
  socket: /run/vhost/client.sock
  # Connects to the process that listens at the socket, here rpcnet-bench. Connects again when
  # that process was restarted.
  role: backend
  mode: owned
  addresses:
    - 192.0.2.1/24
  listen_port: 8080

tls:
  cert: /etc/rpcnet/tls/node.crt
  key: /etc/rpcnet/tls/node.key
  enforce_expiry: true
