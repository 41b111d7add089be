# A director and two workers behind a virtual switch: 192.0.2.1 to .3, UDP port 8080. They and their
# client share a directory with sockets. They have no network, no capability, and are not root.
# tools/topology up virtio-cluster starts them, tools/topology bench virtio-cluster starts the
# client. tools/topology sets the variables used below.

x-apart: &apart
  image: ${RPCNET_IMAGE:-rpcnet}
  user: "${RPCNET_UID:-8080}:${RPCNET_UID:-8080}"
  network_mode: none
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-node: &node
  <<: *apart
  stop_grace_period: 3615s
  tmpfs: /run/rpcnet:uid=${RPCNET_UID:-8080},mode=0700 # sockets between its processes
  volumes:
    - vhost:/run/vhost
    - ./config/virtio-cluster.yaml:/etc/rpcnet/node.yaml:ro
    - ${RPCNET_TLS:-./tls}:/etc/rpcnet/tls:ro

services:
  switch:
    image: ${RPCNET_SWITCH_IMAGE:-rpcnet-switch}
    container_name: ${COMPOSE_PROJECT_NAME:-rpcnet-virtio-cluster}-switch
    init: true
    network_mode: none
    cap_drop: [ALL]
    # for the interface that each bridge has; its network namespace contains nothing else
    cap_add: [NET_ADMIN]
    devices: [/dev/net/tun]
    entrypoint: [sh, /switch, director, worker-1, worker-2, client]
    volumes:
      - vhost:/run/vhost
      - ./switch:/switch:ro

  director:
    <<: *node
    container_name: ${COMPOSE_PROJECT_NAME:-rpcnet-virtio-cluster}-director
    environment:
      LABEL: director
      ADDRESS: 192.0.2.1
      LCORES: ${RPCNET_LCORES:-1}
      ROLE: director
      IS_DIRECTOR: "true"

  worker-1:
    <<: *node
    container_name: ${COMPOSE_PROJECT_NAME:-rpcnet-virtio-cluster}-worker-1
    environment:
      LABEL: worker-1
      ADDRESS: 192.0.2.2
      LCORES: ${RPCNET_LCORES:-1}

  worker-2:
    <<: *node
    container_name: ${COMPOSE_PROJECT_NAME:-rpcnet-virtio-cluster}-worker-2
    environment:
      LABEL: worker-2
      ADDRESS: 192.0.2.3
      LCORES: ${RPCNET_LCORES:-1}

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
      o: uid=${RPCNET_UID:-8080},mode=0755,size=1m # the switch runs as another user
