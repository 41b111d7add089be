# A director and three workers on a bridge of their own: 172.28.82.10 and 172.28.82.11 to .13, UDP
# port 8080.
# tools/topology up cluster starts it. It first makes a missing image or certificate.

x-node: &node
  image: ${RPCNET_IMAGE:-rpcnet}
  cap_add:
    - NET_ADMIN # the XDP program; promiscuous mode, if port.mode is owned
    - NET_RAW # the packet socket
    - SYS_ADMIN # loading the XDP program
  stop_grace_period: 3615s

x-worker: &worker
  <<: *node
  depends_on:
    - director
  volumes:
    - ./config/worker.yaml:/etc/rpcnet/node.yaml:ro
    - ./tls:/etc/rpcnet/tls:ro

services:
  director:
    <<: *node
    container_name: rpcnet-director
    volumes:
      - ./config/director.yaml:/etc/rpcnet/node.yaml:ro
      - ./tls:/etc/rpcnet/tls:ro
    networks:
      rpcnet:
        ipv4_address: 172.28.82.10

  worker-1:
    <<: *worker
    container_name: rpcnet-worker-1
    environment:
      LABEL: worker-1
    networks:
      rpcnet:
        ipv4_address: 172.28.82.11

  worker-2:
    <<: *worker
    container_name: rpcnet-worker-2
    environment:
      LABEL: worker-2
    networks:
      rpcnet:
        ipv4_address: 172.28.82.12

  worker-3:
    <<: *worker
    container_name: rpcnet-worker-3
    environment:
      LABEL: worker-3
    networks:
      rpcnet:
        ipv4_address: 172.28.82.13

networks:
  rpcnet:
    name: rpcnet-cluster
    driver: bridge
    ipam:
      config:
        - subnet: 172.28.82.0/24
