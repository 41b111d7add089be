# A node and its client, which share only a directory with a socket. They have no network and no
# capability, and are not root. The node is 192.0.2.1, UDP port 8080, for the process that listens
# at the socket.
# tools/topology up virtio starts the node, tools/topology bench virtio starts the client.
# tools/topology sets the variables used below.

x-apart: &apart
  image: ${RPCNET_IMAGE:-rpcnet}
  user: "${RPCNET_UID:-8080}:${RPCNET_UID:-8080}"
  network_mode: none
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  node:
    <<: *apart
    container_name: ${COMPOSE_PROJECT_NAME:-rpcnet-virtio}-node
    stop_grace_period: 3615s
    tmpfs: /run/rpcnet:uid=${RPCNET_UID:-8080},mode=0700 # sockets between its processes
    volumes:
      - vhost:/run/vhost
      - ./config/virtio.yaml:/etc/rpcnet/node.yaml:ro
      - ${RPCNET_TLS:-./tls}:/etc/rpcnet/tls:ro

  bench:
    <<: *apart
    profiles: [bench]
    init: true # forwards signals, so that the bench can be interrupted
    entrypoint: [rpcnet-bench, --port, "vhost_user:/run/vhost/client.sock,192.0.2.9/24"]
    volumes:
      - vhost:/run/vhost

volumes:
  vhost: # in memory; removed with the last container
    driver_opts:
      type: tmpfs
      device: tmpfs
      o: uid=${RPCNET_UID:-8080},mode=0700,size=1m
